"""Helpers for tests of supervisors."""

import json
from copy import deepcopy

from tests.support.druid.environment import KAFKA, IngestionEnvironment, edited

CLICKS = "checkout_clicks"
QUERY = "REPLACE INTO docks OVERWRITE ALL SELECT * FROM staging PARTITIONED BY ALL"
SCHEDULE = {
    "type": "scheduled_batch",
    "schedulerConfig": {"type": "unix", "schedule": "0 3 * * *"},
    "spec": {"query": QUERY, "context": {"maxNumTasks": 2}},
    "dataSource": "docks",
}


def of_datasource(name: str) -> str:
    return edited(KAFKA, "spec", "dataSchema", "dataSource", value=name)


def with_duration(duration: str) -> str:
    return edited(KAFKA, "spec", "ioConfig", "taskDuration", value=duration)


def run(
    env: IngestionEnvironment,
    text: str = KAFKA,
    type_: str = "kafka",
    *,
    name: str = "load",
    **spec: object,
) -> None:
    """Create a supervisor and sync until it settles."""
    env.make(text, type_, name=name, **spec)
    env.settle(name)


def submit_by_hand(env, text):
    """Submit a supervisor directly to Druid, and return the newest supervisor's ID."""
    env.druid.supervisors.submit(json.loads(text), skip_unmodified=False)
    return list(env.druid.supervisors)[-1]


def edit_in_console(env: IngestionEnvironment) -> None:
    """Edit and resubmit Druid's copy of the supervisor, as the Druid console does."""
    copy = deepcopy(env.druid.supervisors[CLICKS].spec)
    for holder in (copy, copy["spec"]):
        holder["ioConfig"] = {**holder["ioConfig"], "taskDuration": "PT60S"}
    env.druid.supervisors.submit(copy, skip_unmodified=False)


def start_task(env, *, supervisor_id="", partitions=(), task_id=""):
    """Start a task of the only supervisor."""
    (supervisor,) = env.druid.supervisors.values()
    type_ = f"index_{supervisor.spec['type']}"
    datasource = supervisor.status["dataSource"]
    start = {
        "stream": supervisor.status["stream"],
        "partitionSequenceNumberMap": dict.fromkeys(
            partitions or supervisor.partitions or ["0"], 0
        ),
    }
    payload = {
        "groupId": f"{type_}_{supervisor_id or supervisor.id}",
        "ioConfig": {"startSequenceNumbers": start},
    }
    env.wait(5)
    task_id = task_id or f"task{env.now.timestamp()}"
    return env.druid.tasks.add(task_id, type_, datasource, payload)


def fail_unnoticed(env, error, count=3):
    """Fail new tasks between two runs of the only supervisor, which stays healthy."""
    for _ in range(count):
        env.druid.tasks.fail(start_task(env).id, error)


def fail_task(env, error, **options):
    """Fail a new task, and make the only supervisor report UNHEALTHY_TASKS."""
    task = start_task(env, **options)
    env.druid.tasks.fail(task.id, error)
    (supervisor,) = env.druid.supervisors.values()
    supervisor.state = supervisor.detailed_state = "UNHEALTHY_TASKS"
    supervisor.healthy = False
    return task

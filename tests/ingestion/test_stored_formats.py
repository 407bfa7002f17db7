"""Objects and Druid state stored by previous releases remain compatible.

Each file has objects with the status that the release wrote, and what it had sent to Druid; a
further release is one more file.
"""

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from tests.support.druid.environment import IngestionEnvironment, batch

FOLDER = Path(__file__).parents[1] / "fixtures" / "druid" / "stored"
STORED = {
    f"{file.stem}: {name}": entry
    for file in sorted(FOLDER.glob("*.json"))
    for name, entry in json.loads(file.read_text()).items()
}
UNGUARDED = "458ac60e: schedule, running"
"""The only object for which an upgrade writes to Druid."""
UNCHANGED = [name for name in STORED if name != UNGUARDED]


def load_stored(env: IngestionEnvironment, name: str) -> dict[str, Any]:
    """Load a stored object and its submissions into the environment; return its status."""
    entry = deepcopy(STORED[name])
    env.parents["load"] = entry["object"]
    for one in entry["submissions"]:
        body = one["body"]
        if one["endpoint"] == "supervisor":
            env.druid.supervisors.submit(body, skip_unmodified=False)
        elif one["endpoint"] == "sql":
            context = {"sqlQueryContext": body["context"], "sqlQuery": body["query"]}
            env.druid.tasks.add(one["id"], "query_controller", "", context)
        else:
            datasource = body["spec"]["dataSchema"]["dataSource"]
            env.druid.tasks.add(one["id"], body["type"], datasource, body)
    env.druid.supervisors.settle()
    for past in entry["object"]["status"]["history"]:
        if past["state"] == "Stopped":
            env.druid.tasks.end(past["id"])
        if past["state"] == "Succeeded":
            env.druid.tasks.succeed(past["id"])
    status: dict[str, Any] = deepcopy(entry["object"]["status"])
    return status


def restarts(env: IngestionEnvironment) -> list[int]:
    return [one.restarts for one in env.druid.supervisors.values()]


@pytest.mark.parametrize("name", [name for name in UNCHANGED if "written down" not in name])
def test_upgrade_keeps_status_and_resubmits_nothing(env: IngestionEnvironment, name: str) -> None:
    before = load_stored(env, name)
    restarted = restarts(env)
    env.wait(60)
    env.settle()
    assert env.runs == []
    assert restarts(env) == restarted
    status = env.status()
    for field in ("taskId", "state", "currentIngestionSpec.json", "type", "reason"):
        assert status[field] == before[field]
    assert env.conditions() == {
        entry["type"]: (entry["status"], entry["reason"]) for entry in before["conditions"]
    }


@pytest.mark.parametrize(
    "name", [name for name in UNCHANGED if name.startswith(("458ac60e", "8d036f73"))]
)
def test_upgrade_writes_nothing_to_druid_although_a_rule_has_changed(env, name):
    before = load_stored(env, name)
    env.edit(drift="Restore")  # so that a finished batch is evaluated again
    requests = env.requests_of(env.settle)
    assert [one for one in requests if not one.startswith("GET")] == []
    assert env.status()["history"] == before["history"]
    assert env.condition().status == ("Unknown" if "batch, running" in name else "True")


def test_upgrade_from_0_10_9_adds_the_guard_to_a_schedule_once(env):
    before = load_stored(env, UNGUARDED)
    requests = env.requests_of(env.settle)
    (supervisor,) = env.druid.supervisors.values()
    assert supervisor.spec["spec"]["context"]["failOnEmptyInsert"] is True
    writes = [one for one in requests if not one.startswith("GET")]
    assert writes == ["POST /druid/indexer/v1/supervisor"]
    assert env.status()["history"] == before["history"]
    assert env.condition() == ("True", "SupervisorRunning")


@pytest.mark.parametrize("name", UNCHANGED)
def test_retry_policy_edit_after_upgrade_reruns_nothing(
    env: IngestionEnvironment, name: str
) -> None:
    load_stored(env, name)
    restarted = restarts(env)
    env.edit(retryPolicy={"maxRetries": 0, "backoffSeconds": 30})
    env.settle()
    running = [one.id for one in env.druid.tasks.values()] or list(env.druid.supervisors)
    assert len(env.runs) == ("written down" in name)
    assert env.status()["taskId"] in running
    assert restarts(env) == restarted


@pytest.mark.parametrize("name", [name for name in STORED if "batch, running" in name])
def test_spec_change_after_upgrade_replaces_running_task(
    env: IngestionEnvironment, name: str
) -> None:
    load_stored(env, name)
    before = env.running
    env.edit(batch("2026-05-01/2026-05-02"))
    env.settle()
    assert env.running == env.runs
    assert len(env.runs) == 1
    assert set(before) & set(env.runs) == set()


@pytest.mark.parametrize("name", STORED)
def test_deletion_after_upgrade_stops_tasks_and_supervisors(
    env: IngestionEnvironment, name: str
) -> None:
    load_stored(env, name)
    env.delete()
    for _ in range(10):
        if "load" in env.parents:
            env.sync()
        env.wait(60)
    assert env.parents == {}
    assert env.running == []
    assert list(env.druid.supervisors) == []


def test_drift_is_detected_after_upgrade(env: IngestionEnvironment) -> None:
    load_stored(env, "3fb8a7e: kafka, running")
    (supervisor,) = env.druid.supervisors.values()
    supervisor.spec["spec"]["ioConfig"]["taskCount"] = 9
    env.settle()
    assert env.condition() == ("False", "Drifted")

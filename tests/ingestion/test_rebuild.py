"""A batch that has run before is held if it appends, or if the cluster was rebuilt since."""

import json
import re

import pytest

from hooks.core.errors import Denied, Unavailable
from hooks.ingestion.batch.previous import MAX_PAYLOAD_READS
from hooks.shared import manifests
from hooks_demo.druid.server import Fault
from hooks_demo.shipped import crds
from metalocal.cluster.memory import MemoryCluster
from tests.support.docs.kubectl import Kubectl
from tests.support.docs.shell import Shell
from tests.support.druid.builders import spec
from tests.support.druid.environment import BATCH, HADOOP, NAMESPACE, SQL, edited
from tests.support.tables import rows

APPEND = edited(BATCH, "spec", "ioConfig", "appendToExisting", value=True)
INSERT = SQL.replace("REPLACE", "INSERT").replace(" OVERWRITE ALL", "")
HELD, RUNNING = ("False", "PreviousRunFound"), ("Unknown", "TaskRunning")
UNCHECKED = "could not check whether this batch has run before: "

appending = pytest.mark.parametrize(
    "batch", [(APPEND, "native-batch"), (INSERT, "sql")], ids=["native", "sql"]
)
replacing = pytest.mark.parametrize(
    "batch", [(BATCH, "native-batch"), (SQL, "sql")], ids=["native", "sql"]
)


def run_and_rebuild(env, text=APPEND, type_="native-batch"):
    """Run a batch, rebuild the cluster a month later, and return the task's ID."""
    env.start(text, type_)
    env.succeed()
    env.wait(30 * 86400)
    env.rebuild_cluster()
    return env.task()


def recreate(env, text=APPEND, type_="native-batch"):
    env.make(text, type_)["metadata"]["uid"] = f"recreated-{len(env.runs)}"
    env.settle()


def edit_and_fail(env):
    env.edit(edited(APPEND, "context", "typo", value=1))
    env.settle()
    env.druid.tasks.fail(env.runs[-1], "No worker")
    env.settle()


@appending
def test_printed_command_accepts_the_previous_run(env, tmp_path, batch):
    first = run_and_rebuild(env, *batch)
    env.settle()
    assert env.condition() == HELD
    assert env.status()["state"] == "Held"
    assert env.runs == [first]

    api = MemoryCluster(crds(), lambda: env.now, namespaces=(NAMESPACE,))
    api.create(env.parents["load"])
    (command,) = re.findall(r"`(kubectl .*?)`", env.message())
    Shell(tmp_path, Kubectl(api, tmp_path)).run_shell(command)
    (annotated,) = api.list(next(kind for kind in api.kinds if kind.kind == "DruidIngestion"))
    env.parents["load"]["metadata"]["annotations"] = manifests.annotations(annotated)
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")
    assert env.status()["taskId"] == first
    assert env.runs == [first]


@pytest.mark.parametrize(
    ("before", "after", "type_"),
    [
        (APPEND, edited(APPEND, "context", "rerun", value=1), "native-batch"),
        (INSERT, INSERT.replace("INSERT", "/* again */ INSERT"), "sql"),
    ],
    ids=["native", "sql"],
)
def test_edit_runs_a_held_batch(env, before, after, type_):
    run_and_rebuild(env, before, type_)
    env.settle()
    env.edit(after)
    env.settle()
    assert env.condition() == RUNNING
    assert len(env.runs) == 2
    assert len(env.status()["history"]) == 1


@replacing
def test_replacing_batch_is_held_after_a_rebuild(env, batch):
    first = run_and_rebuild(env, *batch)
    env.settle()
    assert env.condition() == HELD
    assert "could overwrite later rows" in env.message()
    assert env.runs == [first]


@replacing
def test_replacing_batch_runs_again_in_a_recreated_namespace(env, batch):
    env.start(*batch)
    env.succeed()
    env.wait(60)
    env.create_namespace(NAMESPACE)
    recreate(env, *batch)
    assert env.condition() == RUNNING
    assert len(env.runs) == 2


def test_replacing_batch_is_held_only_until_it_has_run_in_the_new_cluster(env):
    run_and_rebuild(env, BATCH)
    for text in (edited(BATCH, "context", "rerun", value=1), BATCH):
        env.edit(text)
        env.settle()
        env.wait(60)
        env.succeed()
    recreate(env, BATCH)
    assert env.condition() == RUNNING
    assert len(env.runs) == 4


@appending
def test_recreated_object_is_held_in_the_same_cluster(env, batch):
    env.start(*batch)
    env.succeed()
    recreate(env, *batch)
    assert env.condition() == HELD
    assert "would append its rows again" in env.message()
    assert len(env.runs) == 1


OWN = {"type": "druid", "dataSource": "bike_dock_events", "interval": "2026/2027"}
OTHER = OWN | {"dataSource": "staging"}
FILES = {"type": "local", "baseDir": "docks/", "filter": "*.json"}


def combining(*delegates):
    return {"type": "combining", "delegates": list(delegates)}


def reading(source):
    return edited(BATCH, "spec", "ioConfig", "inputSource", value=source)


@rows(
    ("source", "expected"),
    {
        "own rows and files": (combining(OWN, FILES), True),
        "own rows and another datasource": (combining(OTHER, OWN), True),
        "nested": (combining(combining(OWN, FILES)), True),
        "reindexing": (OWN, False),
        "only own rows": (combining(OWN, combining(OWN | {"interval": "2025/2026"})), False),
        "only other rows": (combining(OTHER, FILES), False),
        "malformed delegate": (combining(OWN, "files"), False),
        "malformed list": ({"type": "combining", "delegates": 1}, False),
    },
)
def test_batch_appends_if_it_combines_its_own_rows_with_others(source, expected):
    assert spec("native-batch", reading(source)).appends is expected


PATHS = {"type": "static", "paths": "hdfs://archive/parcels/late.json"}


def stored_rows(datasource="parcel_scans_archive", **fields):
    selection = {"dataSource": datasource, "intervals": ["2026/2027"], **fields}
    return {"type": "dataSource", "ingestionSpec": selection}


def multi(*children):
    return {"type": "multi", "children": list(children)}


def hadoop_reading(source):
    return edited(HADOOP, "spec", "ioConfig", "inputSpec", value=source)


@rows(
    ("source", "expected"),
    {
        "own rows and files": (multi(stored_rows(), PATHS), True),
        "own rows and another datasource": (multi(stored_rows("staging"), stored_rows()), True),
        "null segments": (multi(stored_rows(segments=None), PATHS), True),
        "listed segments": (multi(stored_rows(segments=[{"version": "1"}]), PATHS), False),
        "files": (PATHS, False),
        "reindexing": (stored_rows(), False),
        "only own rows": (multi(stored_rows(), stored_rows(intervals=["2025/2026"])), False),
        "only other rows": (multi(stored_rows("staging"), PATHS), False),
        "malformed child": (multi({"type": "dataSource", "ingestionSpec": 1}, PATHS), False),
        "malformed list": ({"type": "multi", "children": "files"}, False),
    },
)
def test_hadoop_task_appends_if_it_combines_its_own_rows_with_others(source, expected):
    assert spec("index-hadoop", hadoop_reading(source)).appends is expected


@rows(
    ("text", "type_"),
    {
        "combining": (reading(combining(OWN, FILES)), "native-batch"),
        "Hadoop": (hadoop_reading(multi(stored_rows(), PATHS)), "index-hadoop"),
        "after a comment": (json.dumps({"query": "// a\r" + json.loads(INSERT)["query"]}), "sql"),
    },
)
def test_less_obvious_append_is_held_too(env, text, type_):
    env.start(text, type_)
    env.succeed()
    recreate(env, text, type_)
    assert env.condition() == HELD
    assert len(env.runs) == 1


@rows(("is_purged", "edits"), {"only in the status": (True, 1), "only in Druid": (False, 3)})
def test_revert_of_a_failed_edit_is_held(env, is_purged, edits):
    env.start(APPEND)
    env.succeed()
    first = env.task()
    for number in range(edits):
        env.edit(edited(APPEND, "context", "typo", value=number))
        env.settle()
        env.druid.tasks.fail(env.runs[-1], "No worker")
    if is_purged:
        env.druid.tasks.forget(first)
    env.edit(APPEND)
    env.settle()
    assert env.condition() == HELD
    assert f"adopt-id={first}" in env.message()
    assert len(env.runs) == 1 + edits


@rows("edits", {"one failed edit": 1, "two failed edits": 2})
def test_revert_can_be_accepted_although_druid_has_purged_the_task(env, edits):
    env.start(APPEND)
    env.succeed()
    first = env.task()
    env.druid.tasks.forget(first)
    for number in range(edits):
        env.edit(edited(APPEND, "context", "typo", value=number))
        env.settle()
        env.druid.tasks.fail(env.runs[-1], "No worker")
    env.edit(APPEND)
    env.settle()
    env.annotate("adopt-id", first)
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")
    assert env.status()["taskId"] == first


def test_accepted_task_still_holds_the_next_revert(env):
    env.start(APPEND)
    env.succeed()
    edit_and_fail(env)
    env.edit(APPEND)
    env.settle()
    env.annotate("adopt-id", env.runs[0])
    env.settle()
    env.annotate("adopt-id", "")
    env.druid.tasks.forget(env.runs[0])
    edit_and_fail(env)
    env.edit(APPEND)
    env.settle()
    assert env.condition() == HELD


def test_edit_after_an_accepted_revert_gets_a_new_task(env):
    env.start(APPEND)
    env.succeed()
    edit_and_fail(env)
    env.edit(APPEND)
    env.settle()
    env.annotate("adopt-id", env.runs[0])
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")

    for id_ in env.runs:
        env.druid.tasks.forget(id_)
    env.edit(edited(APPEND, "context", "day", value=2))
    env.settle()
    assert len(set(env.runs)) == 3


def test_lost_status_is_held_although_the_first_task_is_purged(env):
    env.start(edited(APPEND, "context", "day", value=1))
    env.succeed()
    env.edit(APPEND)
    env.settle()
    env.succeed()
    env.druid.tasks.forget(env.runs[0])
    env.lose_status()
    env.settle()
    assert env.condition() == HELD
    assert len(env.runs) == 2


def test_own_task_of_a_concurrent_sync_does_not_hold_the_batch(env):
    env.start(APPEND)
    env.lose_status()
    not_yet = "Cannot find any task with id"
    env.druid.faults.append(Fault("GET", "/status", status=404, body=not_yet))
    env.sync()
    assert env.condition() != HELD
    env.settle()
    assert env.condition() == RUNNING
    assert len(env.runs) == 1


@rows("is_recreated", {"recreated": True, "reverted": False})
def test_task_that_rejected_every_row_does_not_hold_the_batch(env, is_recreated):
    env.start(APPEND)
    env.druid.tasks.succeed(env.task(), processed=0, unparseable=3)
    env.settle()
    edit_and_fail(env)
    if is_recreated:
        recreate(env)
    else:
        env.edit(APPEND)
        env.settle()
    assert env.condition() == RUNNING


def test_replacing_batch_that_wrote_no_rows_is_held_after_a_rebuild(env):
    env.start(edited(BATCH, "spec", "ioConfig", "dropExisting", value=True))
    env.druid.tasks.succeed(env.task(), processed=0, unparseable=3)
    env.wait(60)
    env.rebuild_cluster()
    env.settle()
    assert env.condition() == HELD


def test_task_with_an_unreadable_report_holds_the_batch(env):
    run_and_rebuild(env)
    env.druid.faults.append(Fault("GET", "/reports", status=403))
    env.settle()
    assert env.condition() == HELD


def test_running_task_holds_the_batch_and_survives_its_deletion(env):
    env.start(APPEND)
    env.rebuild_cluster()
    env.settle()
    assert env.condition() == HELD
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.running == env.runs


def test_failed_task_does_not_hold_the_batch(env):
    env.druid.tasks.fail(run_and_rebuild(env), "No worker")
    env.settle()
    assert env.condition() == RUNNING


def hold_by_running_task(env, text=APPEND):
    """Rebuild the cluster while a batch runs, and return the ID of the task that then holds it."""
    env.start(text)
    env.wait(60)
    env.rebuild_cluster()
    env.settle()
    return env.task()


def sync_after(env, seconds):
    env.wait(seconds)
    env.sync()


@rows("text", {"append": APPEND, "replacement": BATCH})
def test_hold_ends_two_minutes_after_its_task_has_failed(env, text):
    env.druid.tasks.fail(hold_by_running_task(env, text), "No worker")
    sync_after(env, 3600)
    sync_after(env, 119)
    assert env.condition() == HELD
    env.wait(1)
    env.settle()
    assert env.condition() == RUNNING
    assert len(env.runs) == 2


def test_task_that_briefly_appears_as_failed_keeps_the_hold(env):
    task = env.druid.tasks[hold_by_running_task(env)]
    for state in ("FAILED", "RUNNING", "FAILED", "SUCCESS"):
        task.state = state
        sync_after(env, 120)
        assert env.condition() == HELD


def test_failed_task_that_druid_then_forgets_keeps_the_hold(env):
    first = hold_by_running_task(env)
    env.druid.tasks.fail(first, "No worker")
    env.sync()
    env.druid.tasks.forget(first)
    sync_after(env, 120)
    assert env.condition() == HELD


def test_older_task_takes_over_the_hold_of_a_failed_one(env):
    env.start(BATCH)
    env.succeed()
    env.wait(60)
    recreate(env, BATCH)
    first, second = env.runs
    env.wait(60)
    env.rebuild_cluster()
    env.settle()
    assert f"adopt-id={second}" in env.message()

    env.druid.tasks.fail(second, "No worker")
    env.sync()
    sync_after(env, 120)
    assert env.condition() == HELD
    assert f"adopt-id={first}" in env.message()


def test_held_batch_reads_its_task_and_writes_nothing(env):
    first = run_and_rebuild(env)
    env.settle()
    writes = env.writes
    requests = env.requests_of(lambda: sync_after(env, 600))
    assert len(requests) == 2
    assert first in requests[-1]
    assert env.writes == writes


def test_unreadable_task_keeps_the_hold(env):
    run_and_rebuild(env)
    env.settle()
    env.druid.faults.append(Fault("GET", env.task(), status=403, times=99))
    env.sync()
    sync_after(env, 120)
    assert env.condition() == HELD


@rows("status", {"forbidden": 403, "not forwarded": 404})
def test_append_searches_again_after_a_refusal(env, status):
    first = run_and_rebuild(env)
    env.druid.faults.append(Fault("GET", "/tasks", status=status))
    env.settle()
    assert env.condition() == HELD
    assert env.message("Accepted") == "the spec is valid"
    assert env.runs == [first]


def test_rejected_append_searches_again_before_its_next_submission(env):
    first = run_and_rebuild(env)
    env.druid.faults.append(Fault("GET", "/tasks", status=403, times=2))
    env.druid.faults.append(Fault("POST", "/task", status=400))
    env.settle()
    assert env.condition() == ("False", "SubmissionFailed")
    sync_after(env, 60)
    assert env.condition() == HELD
    assert env.runs == [first]


@rows(("refusals", "note"), {"once": (1, "the spec is valid"), "always": (99, UNCHECKED)})
def test_new_append_is_submitted_with_a_note_only_if_both_searches_are_refused(env, refusals, note):
    env.druid.faults.append(Fault("GET", "/tasks", status=403, times=refusals))
    env.make(APPEND)
    env.sync()
    env.sync()
    assert env.condition() == RUNNING
    assert env.message("Accepted").startswith(note)


def test_suspended_append_does_not_search_again(env):
    env.druid.faults.append(Fault("GET", "/tasks", status=403, times=99))
    env.make(APPEND)
    env.sync()
    env.edit(suspend=True)
    requests = env.requests_of(env.settle)
    assert "GET /druid/indexer/v1/tasks" not in requests


def test_task_of_another_name_does_not_hold_the_batch(env):
    env.start(APPEND, name="load-2")
    env.rebuild_cluster()
    env.start(APPEND)
    assert env.condition() == RUNNING


def test_deletion_of_a_held_batch_stops_a_submission_that_arrived_late(env):
    run_and_rebuild(env)
    env.edit(BATCH)
    env.sync()
    unconfirmed = env.status()
    env.settle()
    late = env.druid.tasks[env.runs[1]]
    env.druid.tasks.forget(late.id)
    env.parents["load"]["status"] = unconfirmed
    env.edit(APPEND)
    env.sync()

    env.druid.tasks.add(late.id, late.type, late.datasource, late.payload)
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.running == []


def test_hold_outlasts_the_task_history_and_a_wrong_adoption(env):
    first = run_and_rebuild(env)
    env.settle()
    env.druid.tasks.forget(first)
    for adopt_id, expected in ((first, ("False", "TaskLost")), ("", HELD)):
        env.annotate("adopt-id", adopt_id)
        env.settle()
        assert env.condition() == expected
        assert env.runs == [first]


def test_edit_of_an_unconfirmed_run_is_held_too(env):
    first = run_and_rebuild(env)
    env.edit(BATCH)
    env.sync()
    env.edit(APPEND)
    for _ in range(2):
        env.settle()
        env.wait(120)
    assert env.condition() == HELD
    assert env.runs == [first]


def test_batch_is_submitted_with_a_warning_if_the_listing_is_too_large(env):
    env.druid.faults.append(Fault("GET", "/tasks", times=2, status=200, body=f"[{' ' * 2**21}]"))
    env.start(APPEND)
    env.succeed()
    assert env.message("Accepted").startswith(UNCHECKED)
    assert "longer than" in env.message("Accepted")


@pytest.mark.exhaustive
def test_batch_is_submitted_with_a_warning_if_its_name_has_too_many_tasks(env):
    env.start(APPEND)
    for day in range(MAX_PAYLOAD_READS):
        env.succeed()
        env.edit(edited(APPEND, "context", "day", value=day))
        env.settle()
    env.succeed()
    env.edit(edited(APPEND, "context", "day", value="last"))
    env.settle()
    assert env.message("Accepted") == "the spec is valid"

    recreate(env)
    assert env.condition() == RUNNING
    assert env.message("Accepted") == f"{UNCHECKED}Druid has more than 20 tasks of this name"


@rows(
    ("path", "status", "reason"),
    {
        "leader election": ("/tasks", 503, "NoLeader"),
        "bad gateway": ("/tasks", 502, "DruidUnavailable"),
        "server error": ("/tasks", 500, "DruidUnavailable"),
        "no response": ("/tasks", None, "DruidUnavailable"),
        "report": ("/reports", 502, "DruidUnavailable"),
    },
)
def test_passing_failure_delays_the_check(env, path, status, reason):
    first = run_and_rebuild(env)
    env.druid.faults.append(Fault("GET", path, status=status))
    env.sync()
    assert env.condition() == ("False", reason)
    env.settle()
    assert env.condition() == HELD
    assert env.runs == [first]


@appending
def test_own_id_ends_the_wait_for_a_list_that_always_times_out(env, batch):
    text, type_ = batch
    env.druid.faults.append(Fault("GET", "/tasks", status=504, times=99))
    env.make(text, type_)
    env.sync()
    assert env.condition() == ("False", "DruidUnavailable")
    assert env.runs == []
    assert env.message().endswith("#batches-that-have-run-before")
    path = ("context", "sqlQueryId") if type_ == "sql" else ("id",)
    env.edit(edited(text, *path, value="load-1"))
    env.settle()
    assert env.condition() == RUNNING


def test_unavailable_api_server_delays_the_check(env):
    first = run_and_rebuild(env)
    env.kubernetes.errors["namespaces"] = Unavailable("Kubernetes", "timeout")
    env.settle()
    assert env.condition() == ("False", "DependencyUnavailable")
    assert env.runs == [first]


def test_appending_batch_is_held_although_rbac_hides_the_namespaces(env):
    run_and_rebuild(env)
    env.kubernetes.errors["namespaces"] = Denied("Kubernetes", "forbidden")
    env.settle()
    assert env.condition() == HELD


def test_replacing_batch_is_submitted_with_a_warning_if_rbac_hides_the_namespaces(env):
    env.kubernetes.errors["namespaces"] = Denied("Kubernetes", "forbidden")
    env.start(BATCH)
    assert env.condition() == RUNNING
    assert env.message("Accepted") == f"{UNCHECKED}the Namespace kube-system cannot be read"

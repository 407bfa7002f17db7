"""Ingestions that write no rows, wait or fail say why, on a real Druid."""

import json
import re

import pytest
import yaml

from hooks.ingestion.batch import rows
from tests.e2e.druid import specs
from tests.e2e.druid.specs import ROWS
from tests.support.docs.output import own_blocks
from tests.support.docs.pages import INGESTION
from tests.support.druid.real.releases import STREAMING
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])

BAD_ROW = {"at": "the first of March", "dock": "D-017", "free": 4}
TASKS = "/druid/indexer/v1/task"
RANGE_PARTITIONS = {
    "type": "index_parallel",
    "forceGuaranteedRollup": True,
    "partitionsSpec": {"type": "range", "partitionDimensions": ["dock"], "maxRowsPerSegment": 100},
}
HASH_PARTITIONS = RANGE_PARTITIONS | {"partitionsSpec": {"type": "hashed"}}


def documented(title):
    block, *_ = own_blocks(INGESTION, title)
    return yaml.safe_load(block.text)


@pytest.fixture
def document(datasource):
    """The ingestion spec of the guide's first example."""
    native = documented("Load a native batch")["spec"]["ingestion"]["nativeSpec"]
    native["spec"]["dataSchema"]["dataSource"] = datasource
    return native


def parallel(datasource, folder, records):
    """Return a batch with one subtask for each record."""
    for index, record in enumerate(records):
        (folder / f"{index}.json").write_text(json.dumps(record))
    batch = specs.native(datasource, {"type": "local", "baseDir": str(folder), "filter": "*.json"})
    batch["spec"]["tuningConfig"] |= {
        "maxNumConcurrentSubTasks": 2,
        "maxRetry": 1,
        "splitHintSpec": {"type": "maxSize", "maxNumFiles": 1},
    }
    return batch


def await_message(env, part):
    until(lambda: env.sync() and part in env.message())


def test_wrong_timestamp_column_is_not_ready_until_it_is_corrected(env, document):
    timestamp = document["spec"]["dataSchema"]["timestampSpec"]
    timestamp["column"] = "bordered"
    env.make(document)
    env.until("RowsRejected")
    assert "succeeded: 0 rows written, 3 unparseable" in env.message()
    assert env.warning() == rows.UNPARSEABLE

    timestamp["column"] = "boarded"
    env.edit(document)
    env.until("TaskSucceeded")
    assert env.message().endswith("succeeded: 3 rows written")
    assert env.warning() == ""


def test_wrong_intervals_are_not_ready(env, document):
    document["spec"]["dataSchema"]["granularitySpec"]["intervals"] = ["2025-04-02/P1D"]
    env.make(document)
    env.until("RowsRejected")
    assert env.warning() == rows.THROWN_AWAY


def test_range_partitions_without_a_valid_row_warn(env, datasource, tmp_path):
    batch = parallel(datasource, tmp_path, [BAD_ROW])
    batch["spec"]["tuningConfig"] = RANGE_PARTITIONS
    env.make(batch)
    status = env.until("TaskSucceeded")
    assert status["task"]["error"].startswith("No valid rows for range partitioning")
    assert "succeeded, but wrote no rows" in env.message()
    assert env.warning() == rows.NO_VALID_ROWS


def test_only_the_report_shows_an_expired_wait_for_segments(env, server, document):
    document["spec"]["tuningConfig"] = {
        "type": "index_parallel",
        "awaitSegmentAvailabilityTimeoutMillis": 1,
    }
    env.make(document)
    status = env.until("TaskSucceeded")
    report = server.call("GET", f"{TASKS}/{status['taskId']}/reports")
    assert env.message().endswith("succeeded: 3 rows written")
    assert report["ingestionStatsAndErrors"]["payload"]["segmentAvailabilityConfirmed"] is False


def test_filter_that_matches_no_row_does_not_warn(env, document):
    nothing = {"type": "selector", "dimension": "pier", "value": "East"}
    document["spec"]["dataSchema"]["transformSpec"] = {"filter": nothing}
    env.make(document)
    env.until("TaskSucceeded")
    assert env.message().endswith("succeeded: 0 rows written, 3 thrown away")
    assert env.warning() == ""


def test_unparseable_input_replaces_data_only_within_the_documented_limit(
    env, server, datasource, document
):
    spec = document["spec"]
    env.make(document)
    env.until("TaskSucceeded")
    until(lambda: server.rows(datasource) == 3)
    segments = f"/druid/coordinator/v1/metadata/datasources/{datasource}/segments"
    before = server.call("POST", segments, ["2026/2027"])

    spec["dataSchema"]["timestampSpec"]["column"] = "bordered"
    spec["ioConfig"]["dropExisting"] = True
    env.edit(document)
    env.until("TaskFailed")
    assert "set spec.tuningConfig.maxParseExceptions" in env.message()
    assert server.call("POST", segments, ["2026/2027"]) == before
    assert server.rows(datasource) == 3

    spec["ioConfig"]["inputSource"]["data"] += '{"bordered":"2026-04-02T07:00:00Z"}'
    spec |= documented("Fail before data is replaced")
    env.edit(document)
    env.until("TaskSucceeded")
    until(lambda: server.rows(datasource) == 1)


@pytest.mark.parametrize(
    "partitions", [{}, HASH_PARTITIONS, RANGE_PARTITIONS], ids=["dynamic", "hashed", "range"]
)
def test_parallel_batch_names_the_guard_that_failed_it(env, datasource, tmp_path, partitions):
    batch = parallel(datasource, tmp_path, [BAD_ROW, ROWS[0]])
    batch["spec"]["tuningConfig"] |= partitions
    del batch["spec"]["tuningConfig"]["maxParseExceptions"]
    batch["spec"]["ioConfig"]["dropExisting"] = True
    env.make(batch)
    env.until("TaskFailed")
    assert "set spec.tuningConfig.maxParseExceptions" in env.message()


@pytest.mark.parametrize(("free", "subject"), [(0, "is"), (1, "has subtasks that are")])
def test_batch_without_a_slot_says_so(env, datasource, tmp_path, free, subject):
    with env.druid.without_slots(free=free):
        env.make(parallel(datasource, tmp_path, ROWS[:2]))
        await_message(env, f"{subject} waiting for a task slot")
        assert env.condition() == ("Unknown", "TaskRunning")
    env.until("TaskSucceeded")
    assert env.message().endswith("succeeded: 2 rows written")


def test_batch_behind_a_lock_says_so(env, datasource, held):
    env.make(specs.native(datasource, held.input_source), name="first")
    env.until("TaskRunning", name="first")
    until(held.is_requested)
    env.make(specs.batch(datasource))
    env.until("TaskRunning")
    assert env.message().endswith("has not started yet")
    env.sync()
    assert "probably for another task's lock" in env.message()


def test_parallel_batch_names_its_failed_subtask(env, server, datasource, tmp_path):
    env.make(parallel(datasource, tmp_path, [BAD_ROW, ROWS[0]]))
    env.until("TaskFailed")
    cause = re.search(r"Subtask (\S+) failed: .*Max parse exceptions", env.message())
    assert cause, env.message()
    assert server.tasks(datasource)[cause[1]] == "FAILED"


def test_cancelled_batch_does_not_blame_a_retried_subtask(env, server, datasource, held):
    def subtasks(state):
        tasks = server.tasks(datasource)
        return [id_ for id_ in tasks if tasks[id_] == state and id_ != parent]

    batch = specs.native(datasource, held.input_source)
    batch["spec"]["tuningConfig"]["maxNumConcurrentSubTasks"] = 2
    env.make(batch)
    parent = env.until("TaskRunning")["taskId"]
    until(held.is_requested)
    (first,) = subtasks("RUNNING")
    server.call("POST", f"{TASKS}/{first}/shutdown")
    until(lambda: subtasks("FAILED") and subtasks("RUNNING"))

    server.call("POST", f"{TASKS}/{parent}/shutdown")
    env.until("TaskFailed")
    assert env.message() == f"task {parent} failed: Shutdown request from user"


def test_supervisor_names_its_failed_task(env, server, kafka, datasource):
    kafka.produce(datasource, ROWS)
    stream = specs.stream(datasource, datasource, kafka.address)
    stream["spec"]["tuningConfig"]["maxParseExceptions"] = 0
    # Druid needs three failures, and counts only the tasks that the supervisor has seen running.
    stream["spec"]["ioConfig"]["replicas"] = 3
    env.make(stream, "kafka")
    env.until("SupervisorRunning")
    status = f"/druid/indexer/v1/supervisor/{datasource}/status"
    until(lambda: len(server.call("GET", status)["payload"]["activeTasks"]) == 3)

    kafka.produce(datasource, [BAD_ROW])
    await_message(env, "is UNHEALTHY_TASKS. Task")  # the controller may notice the failures first
    assert "Max parse exceptions" in env.message()
    cause = re.search(r"is UNHEALTHY_TASKS\. Task (\S+) failed", env.message())
    assert cause, env.message()
    assert server.tasks(datasource)[cause[1]] == "FAILED"


def test_tasks_that_fail_unnoticed_are_not_ready_until_an_update(env, server, kafka, datasource):
    kafka.produce(datasource, [*ROWS, BAD_ROW])
    stream = specs.stream(datasource, datasource, kafka.address)
    stream["spec"]["tuningConfig"]["maxParseExceptions"] = 0
    stream["spec"]["ioConfig"]["period"] = "PT10M"  # so that even a slow task fails between runs
    # Without the short timeouts, because the first run has to reach the broker.
    stream["spec"]["ioConfig"]["consumerProperties"] = {"bootstrap.servers": kafka.address}
    env.make(stream, "kafka")
    until(lambda: env.sync() and env.warning())
    warning = env.warning()
    assert "Max parse exceptions" in warning
    assert env.condition() == ("False", "SupervisorUnhealthy")

    count = len(server.tasks(datasource))
    until(lambda: env.sync() and len(server.tasks(datasource)) > count + 5)
    assert env.warning() == warning

    del stream["spec"]["tuningConfig"]["maxParseExceptions"]
    env.edit(stream)
    env.until("Submitting")
    env.until("SupervisorRunning")
    until(lambda: env.sync() and server.rows(datasource) == 3)
    reasons = env.events.take_reasons()
    assert env.warning() == ""
    assert reasons.count("SupervisorStalled") == 1

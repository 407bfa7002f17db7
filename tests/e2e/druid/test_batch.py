"""Native and Hadoop batches through the hooks, on a real Druid."""

import pytest

from tests.e2e.druid import specs
from tests.e2e.druid.source import HeldSource
from tests.e2e.druid.specs import DAY, ROWS
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.releases import STREAMING
from tests.support.druid.real.server import DruidServer
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])


@pytest.fixture
def endless(datasource: str, held: HeldSource) -> specs.Document:
    """A batch that runs for ever."""
    return specs.native(datasource, held.input_source)


def test_batch_succeeds_and_reports_row_counts(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.batch(datasource))
    status = env.until("TaskSucceeded")
    task = status["task"]
    assert status["taskId"] == task["id"]
    assert status["state"] == "Succeeded"
    assert status["type"] == "DruidIngestionControllerCreateSuccess"
    assert status["status"] == "True"
    assert task["state"] == "SUCCESS"
    assert task["rows"] == {"processed": 3, "withError": 0, "unparseable": 0, "thrownAway": 0}
    assert server.tasks(datasource) == {task["id"]: "SUCCESS"}
    until(lambda: server.rows(datasource) == 3)
    env.sync()
    assert env.status() == status


def test_unparseable_row_fails_task_until_spec_is_fixed(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    bad = {"at": "the first of March", "dock": "D-017", "free": 4}
    env.make(specs.batch(datasource, [ROWS[0], bad]))
    failed = env.until("TaskFailed")
    assert env.condition() == ("False", "TaskFailed")
    assert "Timestamp[the first of March] is unparseable" in env.message()
    assert failed["task"]["rows"]["unparseable"] == 1
    for _ in range(3):
        env.sync()
    assert server.tasks(datasource) == {failed["taskId"]: "FAILED"}
    env.edit(specs.batch(datasource))
    recovered = env.until("TaskSucceeded")
    assert server.tasks(datasource) == {failed["taskId"]: "FAILED", recovered["taskId"]: "SUCCESS"}


def test_rejected_spec_reports_druid_error_and_creates_no_task(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    document = specs.native(datasource, {"type": "nowhere"})
    env.make(document)
    env.until("SubmissionRejected")
    assert "Could not resolve type id 'nowhere'" in env.message()
    assert server.tasks(datasource) == {}


def test_edit_stops_running_batch_and_submits_new_one(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, endless: specs.Document
) -> None:
    env.make(endless)
    first = env.until("TaskRunning")["taskId"]
    env.edit(specs.batch(datasource))
    second = env.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {first: "FAILED", second: "SUCCESS"}


def test_deletion_stops_running_batch(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, endless: specs.Document
) -> None:
    env.make(endless)
    task_id = env.until("TaskRunning")["taskId"]
    env.delete()
    env.until_gone()
    assert server.tasks(datasource) == {task_id: "FAILED"}


def test_suspended_batch_is_not_submitted_until_resumed(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.batch(datasource), suspend=True)
    env.until("Suspended")
    assert server.tasks(datasource) == {}
    env.edit(suspend=False)
    env.until("TaskSucceeded")


def test_lost_status_is_recovered_without_resubmission(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.batch(datasource))
    task_id = env.until("TaskSucceeded")["taskId"]
    env.lose_status()
    status = env.until("TaskSucceeded")
    assert status["taskId"] == task_id
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_reverting_to_previous_spec_runs_new_task(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.batch(datasource))
    first = env.until("TaskSucceeded")["taskId"]
    env.edit(specs.batch(datasource, ROWS[:1]))
    env.sync()
    second = env.until("TaskSucceeded")["taskId"]
    env.edit(specs.batch(datasource))
    env.sync()
    third = env.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == dict.fromkeys({first, second, third}, "SUCCESS")
    assert len({first, second, third}) == 3


def test_recreated_object_runs_new_task(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    ids = set()
    for _ in range(2):
        env.make(specs.batch(datasource))
        ids.add(env.until("TaskSucceeded")["taskId"])
        env.delete()
        env.until_gone()
    assert server.tasks(datasource) == dict.fromkeys(ids, "SUCCESS")
    assert len(ids) == 2


def test_hadoop_batch_without_dependencies_fails_permanently(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.hadoop(datasource), "index-hadoop")
    status = env.until("TaskFailed")
    assert env.condition() == ("False", "TaskFailed")
    assert "Hadoop dependency" in env.message()
    env.sync()
    assert env.status() == status
    assert server.tasks(datasource) == {status["taskId"]: "FAILED"}


def test_rules_and_compaction_are_applied_and_removed(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    rules = [{"type": "loadForever", "tieredReplicants": {"_default_tier": 1}}]
    ingestion = {
        "type": "native-batch",
        "nativeSpec": specs.batch(datasource),
        "compaction": {"dataSource": datasource, "skipOffsetFromLatest": "P2D"},
        "rules": rules,
    }
    env.make({}, ingestion=ingestion)
    env.until("TaskSucceeded")
    [rule] = server.call("GET", f"/druid/coordinator/v1/rules/{datasource}")
    assert rule["type"] == "loadForever"
    assert rule["tieredReplicants"] == {"_default_tier": 1}
    compaction = f"/druid/coordinator/v1/config/compaction/{datasource}"
    assert server.call("GET", compaction)["skipOffsetFromLatest"] == "P2D"
    env.edit(ingestion={"compaction": None, "rules": None})
    env.sync()
    env.until("TaskSucceeded")
    assert server.call("GET", f"/druid/coordinator/v1/rules/{datasource}") == []
    configs = server.call("GET", "/druid/coordinator/v1/config/compaction")["compactionConfigs"]
    assert [one for one in configs if one["dataSource"] == datasource] == []


def test_new_run_replaces_rows_of_same_day(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.batch(datasource))
    env.until("TaskSucceeded")
    until(lambda: server.rows(datasource) == 3)
    more = [{"at": f"{DAY}T23:00:00Z", "dock": "D-099", "free": 1}]
    env.edit(specs.batch(datasource, more))
    env.sync()
    env.until("TaskSucceeded")
    until(lambda: server.rows(datasource) == 1)

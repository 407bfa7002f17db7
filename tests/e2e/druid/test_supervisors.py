"""Generic supervisors and both compaction modes through the hooks, on a real Druid."""

import json
from collections.abc import Iterator

import pytest

from hooks.shared.manifests import Manifest
from tests.e2e.druid import specs
from tests.support.druid.examples import STREAMS
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.kafka import KafkaBroker
from tests.support.druid.real.releases import STREAMING
from tests.support.druid.real.server import DruidServer
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])


@pytest.fixture
def _by_supervisors(server: DruidServer) -> Iterator[None]:
    """Run compaction on the Overlord for one test, instead of on the Coordinator."""
    path = "/druid/indexer/v1/compaction/config/cluster"
    server.call("POST", path, {"useSupervisors": True})
    yield
    server.call("POST", path, {"useSupervisors": False})


@pytest.mark.parametrize("ingestion", STREAMS.values(), ids=STREAMS)
def test_druid_operator_stream_spec_runs_unchanged(
    env: RealIngestionEnvironment, ingestion: Manifest, kafka: KafkaBroker
) -> None:
    ingestion = json.loads(json.dumps(ingestion).replace("localhost:9092", kafka.address))
    kafka.produce("loads", specs.ROWS)
    env.make({}, "kafka", suspend=False, ingestion=ingestion)
    status = env.until("SupervisorRunning")
    assert status["taskId"] == "lift-loads"
    assert status["applied"]["compactor"] == "Coordinator"
    env.delete()
    env.until_gone()


def test_scheduled_batch_is_created_suspended_resumed_and_deleted(
    env: RealIngestionEnvironment, datasource: str
) -> None:
    schedule = {
        "type": "scheduled_batch",
        "schedulerConfig": {"type": "unix", "schedule": "15 2 * * *"},
        "dataSource": datasource,
        "spec": specs.replace(datasource),
    }
    env.make(schedule, "supervisor")
    before = env.until("SupervisorRunning")
    env.sync()
    assert env.status() == before
    env.edit(suspend=True)
    env.until("Suspended")
    env.edit(suspend=False)
    env.until("SupervisorRunning")
    env.delete()
    env.until_gone()


@pytest.mark.parametrize("suspend", [False, True], ids=["running", "suspended"])
def test_schedule_gets_its_guard_and_keeps_its_secrets_and_console_edits(
    env, server, datasource, suspend
):
    source = {"type": "http", "uris": [server.url], "httpAuthenticationPassword": "in-the-query"}
    query = specs.replace(datasource, source=source)
    query["context"]["password"] = "in-the-context"
    query["parameters"] = [{"type": "VARCHAR", "value": "in-a-parameter"}]
    schedule = {
        "type": "scheduled_batch",
        "schedulerConfig": {"type": "unix", "schedule": "15 2 * * *"},
        "dataSource": datasource,
        "spec": query,
    }
    env.make(schedule, "supervisor", suspend=suspend)
    before = env.until("Suspended" if suspend else "SupervisorRunning")
    path = f"/druid/indexer/v1/supervisor/{before['taskId']}"
    unguarded = server.call("GET", path)
    del unguarded["spec"]["context"]["failOnEmptyInsert"]
    unguarded["spec"]["context"]["sqlTimeZone"] = "Asia/Tokyo"
    server.call("POST", "/druid/indexer/v1/supervisor", unguarded)
    versions = len(server.call("GET", f"{path}/history"))

    env.sync()
    env.sync()

    copy = server.call("GET", path)
    assert copy["spec"]["context"].pop("failOnEmptyInsert", None) is True
    assert copy == unguarded
    assert copy["spec"]["query"] == query["query"]
    assert copy["spec"]["parameters"] == query["parameters"]
    assert copy["spec"]["context"]["password"] == "in-the-context"
    assert len(server.call("GET", f"{path}/history")) == versions + 1
    assert env.status()["conditions"] == before["conditions"]


def test_disabled_compaction_supervisor_is_reported_unhealthy(
    env: RealIngestionEnvironment, datasource: str
) -> None:
    compaction = {"type": "autocompact", "spec": {"dataSource": datasource}}
    env.make(compaction, "supervisor")
    env.until("SupervisorUnhealthy")
    assert "NOT_ENABLED" in env.message()
    env.delete()
    env.until_gone()


@pytest.mark.usefixtures("_by_supervisors")
def test_compaction_uses_supervisor_when_enabled(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    ingestion = {
        "type": "native-batch",
        "nativeSpec": specs.batch(datasource),
        "compaction": {"skipOffsetFromLatest": "P2D"},
    }
    env.make({}, ingestion=ingestion)
    status = env.until("TaskSucceeded")
    assert status["applied"]["compactor"] == "Supervisor"
    path = f"/druid/indexer/v1/supervisor/autocompact__{datasource}"
    assert server.call("GET", path)["spec"]["skipOffsetFromLatest"] == "P2D"
    until(lambda: server.call("GET", f"{path}/status")["payload"]["scheduleStatus"] == "RUNNING")
    env.delete()
    env.until_gone()
    assert f"autocompact__{datasource}" not in server.call("GET", "/druid/indexer/v1/supervisor")


@pytest.mark.usefixtures("_by_supervisors")
def test_compaction_supervisor_runs_as_standalone_ingestion(
    env: RealIngestionEnvironment, datasource: str
) -> None:
    compaction = {"type": "autocompact", "spec": {"dataSource": datasource}}
    env.make(compaction, "supervisor")
    before = env.until("SupervisorRunning")
    env.sync()
    assert env.status()["history"] == before["history"]
    env.edit(suspend=True)
    env.until("Suspended")
    env.delete()
    env.until_gone()


@pytest.mark.usefixtures("_by_supervisors")
@pytest.mark.parametrize("reason", ["SupervisorUnhealthy", "CompactionRejected"])
def test_invalid_compaction_is_not_ready(
    env: RealIngestionEnvironment, datasource: str, reason: str
) -> None:
    config = {"engine": "msq", "taskContext": {"maxNumTasks": 1}}
    if reason == "SupervisorUnhealthy":
        env.make(
            {"type": "autocompact", "spec": {"dataSource": datasource, **config}}, "supervisor"
        )
    else:
        env.make(specs.batch(datasource), ingestion={"compaction": config})
    status = env.until(reason)
    assert "spec is invalid. Reason[MSQ: Context maxNumTasks[1]" in json.dumps(status)
    env.delete()
    env.until_gone()

"""Supervisors of any kind through the hooks, on a real Druid that compacts in either way."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from hooks.core.manifests import Manifest
from tests.e2e.druid import specs
from tests.e2e.druid.kafka import KafkaBroker
from tests.e2e.druid.releases import STREAMING
from tests.e2e.druid.server import DruidServer
from tests.e2e.druid.waiting import until
from tests.e2e.druid.world import IngestionWorld
from tests.ingestion.examples import STREAMS

RELEASES = (STREAMING,)


@pytest.fixture
def _by_supervisors(server: DruidServer) -> Iterator[None]:
    """Let the Overlord compact for the time of a test; the Coordinator does by default."""
    path = "/druid/indexer/v1/compaction/config/cluster"
    server.call("POST", path, {"useSupervisors": True})
    yield
    server.call("POST", path, {"useSupervisors": False})


@pytest.mark.parametrize("ingestion", STREAMS.values(), ids=STREAMS)
def test_a_stream_like_those_of_druid_operator_is_taken_as_it_is(
    ingestions: IngestionWorld, ingestion: Manifest, kafka: KafkaBroker
) -> None:
    ingestion = json.loads(json.dumps(ingestion).replace("localhost:9092", kafka.address))
    kafka.produce("loads", specs.ROWS)
    ingestions.make("kafka", {}, suspend=False, ingestion=ingestion)
    status = ingestions.until("SupervisorRunning")
    assert (status["taskId"], status["applied"]["compactor"]) == ("lift-loads", "Coordinator")
    ingestions.delete()
    ingestions.until_gone()


def test_a_schedule_is_followed_suspended_and_ended(
    ingestions: IngestionWorld, datasource: str
) -> None:
    schedule = {
        "type": "scheduled_batch",
        "schedulerConfig": {"type": "unix", "schedule": "15 2 * * *"},
        "dataSource": datasource,
        "spec": specs.replace(datasource),
    }
    ingestions.make("supervisor", schedule)
    before = ingestions.until("SupervisorRunning")
    ingestions.sync()
    assert ingestions.status() == before
    ingestions.edit(suspend=True)
    ingestions.until("Suspended")
    ingestions.edit(suspend=False)
    ingestions.until("SupervisorRunning")
    ingestions.delete()
    ingestions.until_gone()


def test_a_compaction_that_never_runs_is_told(ingestions: IngestionWorld, datasource: str) -> None:
    compaction = {"type": "autocompact", "spec": {"dataSource": datasource}}
    ingestions.make("supervisor", compaction)
    ingestions.until("SupervisorUnhealthy")
    assert "NOT_ENABLED" in ingestions.message()
    ingestions.delete()
    ingestions.until_gone()


@pytest.mark.usefixtures("_by_supervisors")
def test_compaction_runs_where_supervisors_do_it(
    ingestions: IngestionWorld, server: DruidServer, datasource: str
) -> None:
    ingestion = {
        "type": "native-batch",
        "nativeSpec": specs.batch(datasource),
        "compaction": {"skipOffsetFromLatest": "P2D"},
    }
    ingestions.make("native-batch", {}, ingestion=ingestion)
    status = ingestions.until("TaskSucceeded")
    assert status["applied"]["compactor"] == "Supervisor"
    path = f"/druid/indexer/v1/supervisor/autocompact__{datasource}"
    assert server.call("GET", path)["spec"]["skipOffsetFromLatest"] == "P2D"
    until(lambda: server.call("GET", f"{path}/status")["payload"]["scheduleStatus"] == "RUNNING")
    ingestions.delete()
    ingestions.until_gone()
    assert f"autocompact__{datasource}" not in server.call("GET", "/druid/indexer/v1/supervisor")


@pytest.mark.usefixtures("_by_supervisors")
def test_a_compaction_may_be_an_ingestion_of_its_own(
    ingestions: IngestionWorld, datasource: str
) -> None:
    compaction = {"type": "autocompact", "spec": {"dataSource": datasource}}
    ingestions.make("supervisor", compaction)
    before = ingestions.until("SupervisorRunning")
    ingestions.sync()
    assert ingestions.status()["history"] == before["history"]
    ingestions.edit(suspend=True)
    ingestions.until("Suspended")
    ingestions.delete()
    ingestions.until_gone()

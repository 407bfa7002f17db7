"""Kafka supervisors through the hooks, on a real Druid and a real broker."""

from collections.abc import Callable

import pytest

from tests.e2e.druid import specs
from tests.e2e.druid.specs import DAY, ROWS, Document
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.kafka import KafkaBroker
from tests.support.druid.real.releases import STREAMING
from tests.support.druid.real.server import DruidServer
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])

SUPERVISORS = "/druid/indexer/v1/supervisor"
NO_BROKER = "127.0.0.1:1"


@pytest.fixture
def idle(datasource: str) -> Document:
    """A supervisor that is submitted suspended, so that it needs no broker."""
    return specs.stream(datasource, "nothing", NO_BROKER) | {"suspended": True}


def copy(server: DruidServer, id_: str) -> Document:
    """Return a supervisor as Druid has it."""
    found = server.call("GET", f"{SUPERVISORS}/{id_}")
    assert isinstance(found, dict)
    return found


def versions(server: DruidServer, id_: str) -> int:
    """Count how often a supervisor was submitted."""
    return len(server.call("GET", f"{SUPERVISORS}/{id_}/history"))


def test_supervisor_is_created_suspended_resumed_updated_and_deleted(
    env: RealIngestionEnvironment, server: DruidServer, kafka: KafkaBroker, datasource: str
) -> None:
    document = specs.stream(datasource, datasource, kafka.address)
    kafka.produce(datasource, ROWS)
    env.make(document, "kafka")
    status = env.until("SupervisorRunning")
    assert status["taskId"] == datasource
    assert status["supervisor"]["healthy"] is True
    until(lambda: server.rows(datasource) == 3)

    env.edit(suspend=True)
    env.sync()
    status = env.until("Suspended")
    assert env.condition() == ("True", "Suspended")
    assert status["state"] == "Suspended"
    assert copy(server, datasource)["suspended"] is True
    kafka.produce(datasource, [{"at": f"{DAY}T20:00:00Z", "dock": "D-099", "free": 7}])

    env.edit(suspend=False)
    env.sync()
    env.until("SupervisorRunning")
    until(lambda: server.rows(datasource) == 4)

    document["spec"]["ioConfig"]["taskDuration"] = "PT30M"
    env.edit(document)
    env.sync()
    status = env.until("SupervisorRunning")
    assert status["type"] == "DruidIngestionControllerUpdateSuccess"
    assert copy(server, datasource)["spec"]["ioConfig"]["taskDuration"] == "PT1800S"

    env.delete()
    env.until_gone()
    assert server.call("GET", SUPERVISORS) == []


def test_unreachable_broker_reports_supervisor_unhealthy(
    env: RealIngestionEnvironment, datasource: str
) -> None:
    env.make(specs.stream(datasource, "nothing", NO_BROKER), "kafka")
    ready = set()

    def is_unhealthy() -> bool:
        env.sync()
        ready.add(env.condition().status)
        return env.status().get("supervisor", {}).get("healthy") is False

    until(is_unhealthy)
    assert env.condition() == ("False", "SupervisorUnhealthy")
    assert ready == {"Unknown", "False"}
    seen = env.status()["supervisor"]
    assert seen["state"] == "UNHEALTHY_SUPERVISOR"
    assert seen["detailedState"] == "UNABLE_TO_CONNECT_TO_STREAM"
    assert any("Timeout" in error for error in seen["errors"])


def test_supervisor_that_cannot_start_is_not_ready_until_fixed(
    env: RealIngestionEnvironment, kafka: KafkaBroker, datasource: str
) -> None:
    document = specs.stream(datasource, datasource, kafka.address)
    properties = document["spec"]["ioConfig"]["consumerProperties"]
    properties["security.protocol"] = "SASL_PLAINTEXT"  # without a JAAS configuration
    env.make(document, "kafka")
    seen = env.until("SupervisorUnhealthy")["supervisor"]
    assert env.condition() == ("False", "SupervisorUnhealthy")
    assert seen["state"] == "PENDING"
    assert seen["healthy"] is True
    assert seen["errors"] == ["Failed to construct kafka consumer"]

    del properties["security.protocol"]
    kafka.produce(datasource, ROWS)
    env.edit(document)
    status = env.until("SupervisorRunning")
    assert status["supervisor"]["detailedState"] == "RUNNING"


def test_update_keeps_supervisor_suspended(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, idle: Document
) -> None:
    del idle["suspended"]
    env.make(idle, "kafka", suspend=True)
    env.until("Suspended")
    idle["spec"]["ioConfig"]["taskDuration"] = "PT30M"
    env.edit(idle)
    env.sync()
    env.until("Suspended")
    seen = copy(server, datasource)
    assert seen["suspended"] is True
    assert seen["spec"]["ioConfig"]["taskDuration"] == "PT1800S"


def test_idle_sync_writes_nothing(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, idle: Document
) -> None:
    idle["spec"]["ioConfig"]["startDelay"] = "PT1H"  # its first run would change its state
    env.make(idle, "kafka")
    env.until("Suspended")
    env.sync()
    status = env.status()
    for _ in range(11):
        env.wait(60)
        env.sync()
        assert env.status() == status
    assert versions(server, datasource) == 1


def test_datasource_change_terminates_old_supervisor(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, idle: Document
) -> None:
    env.make(idle, "kafka")
    env.until("Suspended")
    idle["spec"]["dataSchema"]["dataSource"] = f"{datasource}_2"
    env.edit(idle)
    env.sync()
    env.until("Suspended")
    assert server.call("GET", SUPERVISORS) == [f"{datasource}_2"]


def test_datasource_overrides_custom_id_before_druid_34(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, idle: Document
) -> None:
    env.make(idle | {"id": f"{datasource}.eu"}, "kafka")
    status = env.until("Suspended")
    assert status["taskId"] == datasource
    env.delete()
    env.until_gone()
    assert server.call("GET", SUPERVISORS) == []


@pytest.mark.parametrize("own_id", ["", ".eu"])
def test_id_conflict_leaves_existing_supervisor_unchanged(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, idle: Document, own_id: str
) -> None:
    env.make(idle, "kafka", name="first")
    env.until("Suspended", name="first")
    env.make(idle | {"id": f"{datasource}{own_id}"}, "kafka", name="second")
    env.until("IdConflict", name="second")
    env.delete("second")
    env.until_gone("second")
    assert versions(server, datasource) == 1
    env.sync("first")
    assert env.condition(name="first") == ("True", "Suspended")


def test_lost_status_is_recovered_without_resubmission(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, idle: Document
) -> None:
    env.make(idle, "kafka")
    env.until("Suspended")
    env.lose_status()
    status = env.until("Suspended")
    assert status["taskId"] == datasource
    assert versions(server, datasource) == 1


def resume(server: DruidServer, id_: str) -> None:
    server.call("POST", f"{SUPERVISORS}/{id_}/resume")


def terminate(server: DruidServer, id_: str) -> None:
    server.call("POST", f"{SUPERVISORS}/{id_}/terminate")


def edit(server: DruidServer, id_: str) -> None:
    changed = copy(server, id_)
    changed["spec"]["ioConfig"]["taskDuration"] = "PT2H"
    server.call("POST", SUPERVISORS, changed)


@pytest.mark.parametrize(
    ("meddle", "reason"),
    [(resume, "Drifted"), (terminate, "SupervisorLost"), (edit, "Drifted")],
)
@pytest.mark.parametrize("drift", ["Report", "Restore"])
def test_manual_change_is_reported_or_reverted_per_drift_policy(
    env: RealIngestionEnvironment,
    server: DruidServer,
    idle: Document,
    meddle: Callable[[DruidServer, str], None],
    reason: str,
    drift: str,
) -> None:
    datasource = idle["spec"]["dataSchema"]["dataSource"]
    env.make(idle, "kafka", drift=drift)
    env.until("Suspended")
    before = copy(server, datasource)
    meddle(server, datasource)
    for _ in range(11):
        env.wait(60)
        env.sync()
    if drift == "Report":
        assert env.condition() == ("False", reason)
        return
    assert env.condition() == ("True", "Suspended")
    assert copy(server, datasource) == before


def test_rejected_update_leaves_supervisor_unchanged(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, idle: Document
) -> None:
    env.make(idle, "kafka")
    env.until("Suspended")
    before = copy(server, datasource)
    idle["spec"]["ioConfig"]["taskCount"] = "many"
    env.edit(idle)
    env.sync()
    env.until("SubmissionRejected")
    assert "not a valid `int` value" in env.message()
    assert copy(server, datasource) == before


@pytest.mark.parametrize(
    ("io_config", "exception"),
    [
        ({"topic": None, "topicPattern": "["}, "PatternSyntaxException"),
        ({"autoScalerConfig": specs.BAD_AUTOSCALER}, "ArithmeticException"),
    ],
    ids=["topicPattern", "autoScalerConfig"],
)
def test_supervisor_stopped_by_rejected_update_is_restored(
    env: RealIngestionEnvironment,
    server: DruidServer,
    datasource: str,
    idle: Document,
    io_config: Document,
    exception: str,
) -> None:
    """This Druid has showDetailedJettyErrors=false."""
    env.make(idle, "kafka")
    env.until("Suspended")
    before = copy(server, datasource)
    idle["spec"]["ioConfig"] |= io_config
    env.edit(idle)
    env.sync()
    env.until("SubmissionRejected")
    assert "is still running with its previous spec" in env.message()
    assert exception in env.message()
    assert copy(server, datasource) == before


def test_key_beside_spec_applies_only_after_the_advised_move(env, server, idle, datasource):
    # Druid parses the outer section before it ignores it, and would reject one without a topic.
    outer = idle["spec"]["ioConfig"] | {"taskDuration": "PT1800S"}
    env.make(idle | {"ioConfig": outer}, "kafka")
    env.until("Suspended")
    assert "Druid ignores 'ioConfig.taskDuration' beside 'spec'" in env.message("Accepted")
    assert copy(server, datasource)["spec"]["ioConfig"]["taskDuration"] == "PT3600S"

    idle["spec"]["ioConfig"] = outer
    env.edit(idle)
    env.sync()
    env.until("Suspended")
    assert copy(server, datasource)["spec"]["ioConfig"]["taskDuration"] == "PT1800S"


def test_export_of_a_suspended_supervisor_resumes_as_advised(env, server, kafka, datasource):
    kafka.produce(datasource, ROWS)
    env.make(specs.stream(datasource, datasource, kafka.address), "kafka", suspend=True)
    env.until("Suspended")
    exported = copy(server, datasource)
    env.edit(exported, suspend=False)
    env.sync()
    env.until("Suspended")
    assert 'Until you remove "suspended"' in env.message()
    assert "beside 'spec'" not in env.message("Accepted")

    del exported["suspended"]
    env.edit(exported)
    env.sync()
    env.until("SupervisorRunning")
    assert copy(server, datasource)["suspended"] is False

"""Submissions during an Overlord outage, each of which results in exactly one task."""

import signal

import pytest
import requests

from tests.e2e.druid import specs
from tests.e2e.druid.source import HeldSource
from tests.e2e.druid.specs import ROWS
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.releases import STREAMING
from tests.support.druid.real.server import DruidServer

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])

AWAY = {"DruidUnavailable", "NoLeader"}
SUPERVISORS = "/druid/indexer/v1/supervisor"


@pytest.fixture
def intended(env: RealIngestionEnvironment, datasource: str) -> RealIngestionEnvironment:
    """A batch whose ID is recorded, but which has not been submitted."""
    env.make(specs.batch(datasource))
    env.sync()
    [record] = env.status()["history"]
    assert record["state"] == "Submitting"
    return env


def test_batch_runs_once_after_graceful_overlord_restart(
    intended: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    server.stop_overlord()
    intended.sync()
    assert intended.condition().reason in AWAY
    server.start_overlord()
    task_id = intended.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_batch_runs_once_after_overlord_crash(
    intended: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    server.stop_overlord(how=signal.SIGKILL)
    intended.sync()
    assert intended.condition().reason in AWAY
    server.start_overlord()
    task_id = intended.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_task_accepted_after_timeout_is_adopted(
    intended: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    with server.paused_overlord():
        intended.sync()
        assert intended.condition() == ("False", "DruidUnavailable")
    task_id = intended.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_submission_lost_in_overlord_crash_is_retried(
    intended: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    with server.paused_overlord():
        intended.sync()
        assert intended.condition() == ("False", "DruidUnavailable")
        server.stop_overlord(how=signal.SIGKILL)
    server.start_overlord()
    task_id = intended.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_running_batch_is_tracked_across_overlord_restart(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, held: HeldSource
) -> None:
    env.make(specs.native(datasource, held.input_source))
    running = env.until("TaskRunning")
    server.stop_overlord(how=signal.SIGKILL)
    env.sync()
    assert env.condition().reason in AWAY
    server.start_overlord()
    env.sync()
    assert env.condition() == ("Unknown", "TaskRunning")
    held.release()
    status = env.until("TaskSucceeded")
    assert status["task"]["rows"]["processed"] == len(ROWS)
    assert server.tasks(datasource) == {running["taskId"]: "SUCCESS"}


def test_supervisor_accepted_after_timeout_is_adopted(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    document = specs.stream(datasource, "nowhere", "127.0.0.1:1") | {"suspended": True}
    env.make(document, "kafka")
    env.sync()
    with server.paused_overlord():
        env.sync()
        assert env.condition() == ("False", "DruidUnavailable")
    status = env.until("Suspended")
    assert status["taskId"] == datasource
    assert len(server.call("GET", f"{SUPERVISORS}/{datasource}/history")) == 1
    env.delete()
    env.until_gone()


def test_deletion_waits_for_overlord(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.stream(datasource, "nowhere", "127.0.0.1:1"), "kafka")
    env.sync()
    env.sync()
    assert datasource in server.call("GET", SUPERVISORS)
    server.stop_overlord(how=signal.SIGKILL)
    env.delete()
    env.sync()
    assert env.condition().reason in AWAY
    server.start_overlord()
    env.until_gone()
    assert datasource not in server.call("GET", SUPERVISORS)


def test_deleted_supervisor_that_a_failed_update_had_stopped_is_not_revived(
    env, server, datasource
):
    env.make(specs.stream(datasource, "nowhere", "127.0.0.1:1") | {"suspended": True}, "kafka")
    env.until("Suspended")
    edited = server.call("GET", f"{SUPERVISORS}/{datasource}")
    edited["spec"]["ioConfig"]["autoScalerConfig"] = specs.BAD_AUTOSCALER
    with pytest.raises(requests.HTTPError):
        server.call("POST", SUPERVISORS, edited)
    env.until("SupervisorLost")

    env.delete()
    env.until_gone()
    server.stop_overlord()
    server.start_overlord()
    assert datasource not in server.call("GET", SUPERVISORS)

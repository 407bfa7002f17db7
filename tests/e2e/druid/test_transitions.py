"""Supervisors across restores, edits and drift, on a real Druid."""

from datetime import timedelta

import pytest

from hooks.ingestion.supervisors import schedule
from tests.e2e.druid import specs
from tests.support.druid.real.releases import STREAMING
from tests.support.manifests.files import SAMPLES, load
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])

SUPERVISORS = "/druid/indexer/v1/supervisor"


def suspended_stream(datasource):
    """Return a supervisor with an ID, which needs no broker."""
    return specs.stream(datasource, "nothing", "127.0.0.1:1") | {"id": "eu", "suspended": True}


@pytest.mark.parametrize("has_saved_id", [True, False], ids=["saved ID", "advised ID"])
def test_restored_sample_keeps_its_one_schedule(env, server, has_saved_id):
    (sample,) = load(SAMPLES / "druidingestion-supervisor.yaml")
    env.make({}, ingestion=sample["spec"]["ingestion"])
    saved_id = env.until("SupervisorRunning")["taskId"]
    env.rebuild_cluster()
    if not has_saved_id:
        env.sync()
        assert env.message().endswith(f"adopt-id: {saved_id}")

    env.annotate("adopt-id", saved_id)
    env.until("SupervisorRunning")
    del env.parents["load"]["metadata"]["annotations"]
    env.sync()
    assert server.call("GET", SUPERVISORS) == [saved_id]
    assert env.condition() == ("True", "SupervisorRunning")

    env.lose_status()
    env.until("SupervisorRunning")
    assert server.call("GET", SUPERVISORS) == [saved_id]


def test_edit_of_the_datasource_with_an_id_terminates_the_previous_supervisor(
    env, server, datasource
):
    env.make(suspended_stream(datasource), "kafka")
    env.until("Suspended")
    env.edit(suspended_stream(f"{datasource}_2"))
    env.until("Suspended")
    assert server.call("GET", SUPERVISORS) == [f"{datasource}_2"]


def test_edit_of_the_datasource_with_an_id_keeps_another_objects_supervisor(
    env, server, datasource
):
    taken = f"{datasource}_2"
    for name, each in (("other", taken), ("load", datasource)):
        env.make(suspended_stream(each), "kafka", name=name)
        env.until("Suspended", name=name)
    before = server.call("GET", f"{SUPERVISORS}/{taken}")
    env.edit(suspended_stream(taken))
    env.sync()
    env.sync()
    assert server.call("GET", f"{SUPERVISORS}/{taken}") == before
    assert env.condition() == ("False", "IdConflict")


def test_suspension_is_applied_during_drift(env, server, kafka, datasource):
    kafka.produce(datasource, specs.ROWS)
    env.make(specs.stream(datasource, datasource, kafka.address), "kafka")
    env.until("SupervisorRunning")
    edited = server.call("GET", f"{SUPERVISORS}/{datasource}")
    edited["spec"]["ioConfig"]["taskDuration"] = "PT2H"
    server.call("POST", SUPERVISORS, edited)
    env.until("Drifted")

    env.edit(suspend=True)
    until(lambda: env.sync() and env.condition("Suspended").status == "True", seconds=60)
    assert server.call("GET", f"{SUPERVISORS}/{datasource}")["suspended"] is True
    assert env.condition() == ("False", "Drifted")


def test_copied_annotation_keeps_another_objects_supervisor(env, server, datasource):
    env.make(suspended_stream(datasource), "kafka", name="original", deletionPolicy="Orphan")
    env.until("Suspended", name="original")
    before = server.call("GET", f"{SUPERVISORS}/{datasource}")
    env.make(suspended_stream(datasource), "kafka")
    env.annotate("adopt-id", datasource)
    env.sync()
    env.sync()
    assert env.condition() == ("False", "IdConflict")
    assert server.call("GET", f"{SUPERVISORS}/{datasource}") == before

    env.delete("original")
    env.until_gone("original")
    status = env.until("Suspended")
    assert status["taskId"] == datasource


def test_schedule_whose_submissions_fail_is_not_ready_until_an_edit(env, datasource, monkeypatch):
    """This Druid has no SQL ingestion."""
    monkeypatch.setattr(schedule, "GRACE", timedelta(seconds=2))
    document = {
        "type": "scheduled_batch",
        "schedulerConfig": {"type": "quartz", "schedule": "0/10 * * * * ?"},
        "spec": specs.replace(datasource),
        "dataSource": datasource,
    }
    env.make(document, "supervisor")
    status = env.until("SupervisorUnhealthy")
    assert status["supervisor"]["detailedState"] == "RUN_MISSED"

    document["schedulerConfig"]["schedule"] = "0 0 3 1 1 ? 2099"
    env.edit(document)
    status = env.until("SupervisorRunning")
    assert status["runDueAt"].startswith("2099-01-01")

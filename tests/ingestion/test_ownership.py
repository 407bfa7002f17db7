"""Supervisor ownership: owned supervisors stay tracked, and unowned ones are not modified."""

import json
from copy import deepcopy

from hooks.ingestion.ownership import request_body
from hooks.ingestion.runs import next_run
from hooks.ingestion.spec.model import Spec
from hooks.ingestion.spec.parsing import parse
from hooks.shared.manifests import Manifest
from hooks_demo.druid.server import Fault
from tests.support.druid.environment import KAFKA, IngestionEnvironment, edited, text_of
from tests.support.druid.supervisors import (
    CLICKS,
    edit_in_console,
    of_datasource,
    run,
    with_duration,
)

UNUSABLE = edited(KAFKA, "spec", "ioConfig", "consumerProperties", value=None)


def sync_for_minutes(env: IngestionEnvironment, count: int, *names: str) -> None:
    """Sync every minute."""
    for _ in range(count):
        for name in names or ("load",):
            env.sync(name)
        env.wait(60)
        env.druid.supervisors.settle()


def sent(env: IngestionEnvironment) -> Manifest:
    """Return the request body for the current spec."""
    spec = parse(env.parents["load"])
    assert isinstance(spec, Spec)
    sent: Manifest = json.loads(request_body(next_run((), spec, env.now), spec))
    return sent


def of_task_duration(env: IngestionEnvironment) -> str:
    return str(env.druid.supervisors[CLICKS].spec["ioConfig"]["taskDuration"])


def adopted_by_another(env: IngestionEnvironment, drift: str = "Report") -> None:
    """Let the DruidIngestion `two` adopt the supervisor of `one`, as from another cluster."""
    run(env, name="one", drift=drift)
    elsewhere = env.parents.pop("one")
    env.make(with_duration("PT5M"), "kafka", name="two", drift=drift)
    env.annotate("adopt-id", CLICKS, name="two")
    env.settle("two")
    env.parents["one"] = elsewhere


def test_previous_owner_does_not_restore_adopted_supervisor(env: IngestionEnvironment) -> None:
    adopted_by_another(env, drift="Restore")
    known = len(env.runs)
    sync_for_minutes(env, 25, "one", "two")
    assert len(env.runs) == known
    assert env.condition("Ready", "one") == ("False", "IdConflict")
    assert env.condition("Ready", "two") == ("True", "SupervisorRunning")
    written = env.writes
    sync_for_minutes(env, 12, "one", "two")
    assert env.writes == written


def test_previous_owner_does_not_suspend_adopted_supervisor(env: IngestionEnvironment) -> None:
    adopted_by_another(env)
    env.edit(name="one", suspend=True)
    env.settle("one")
    assert not env.druid.supervisors[CLICKS].suspended
    assert env.condition("Submitted", "one") == ("False", "IdConflict")


def test_adopt_id_applies_once_after_uid_change(
    env: IngestionEnvironment,
) -> None:
    run(env)
    env.parents["load"]["metadata"]["uid"] = "restored-from-a-backup"
    sync_for_minutes(env, 12)
    assert env.condition() == ("False", "IdConflict")
    env.annotate("adopt-id", CLICKS)
    sync_for_minutes(env, 3)
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.runs == [CLICKS, CLICKS]
    env.parents["load"]["metadata"]["uid"] = "yet-another"
    sync_for_minutes(env, 12)
    assert env.condition() == ("False", "IdConflict")
    assert env.runs == [CLICKS, CLICKS]


def test_deletion_keeps_unmanaged_replacement_supervisor(env: IngestionEnvironment) -> None:
    run(env)
    env.terminate_by_hand()
    env.druid.supervisors.submit(json.loads(KAFKA), skip_unmodified=False)
    env.delete()
    env.settle()
    assert "load" not in env.parents
    assert list(env.druid.supervisors) == [CLICKS]


def test_supervisor_id_is_stable_after_upgrade_to_druid_34(env: IngestionEnvironment) -> None:
    run(env, text_of(8))
    assert list(env.druid.supervisors) == [CLICKS]
    env.druid.behaviour.version = "34.0.0"
    env.edit(edited(text_of(8), "spec", "ioConfig", "taskDuration", value="PT20M"))
    env.settle()
    assert list(env.druid.supervisors) == [CLICKS]
    assert of_task_duration(env) == "PT1200S"


def test_failed_drift_restore_reports_druid_error(env: IngestionEnvironment) -> None:
    run(env, drift="Restore")
    edit_in_console(env)
    env.druid.faults.append(Fault("POST", "/supervisor", 999, status=400, body='{"error":"no"}'))
    sync_for_minutes(env, 12)
    assert env.condition() == ("False", "Drifted")
    assert "Restoring it failed: no" in env.message()
    written = env.writes
    sync_for_minutes(env, 12)
    assert env.writes == written
    env.druid.faults.clear()
    sync_for_minutes(env, 3)
    assert env.condition() == ("True", "SupervisorRunning")


def test_values_reformatted_by_upgrade_do_not_cause_restore_loop(
    env: IngestionEnvironment,
) -> None:
    run(env, drift="Restore")
    env.druid.supervisors[CLICKS].spec["spec"]["ioConfig"]["taskDuration"] = "PT0.5H"
    env.druid.behaviour.version = "40.0.0"
    sync_for_minutes(env, 12)
    assert env.condition() == ("True", "SupervisorRunning")
    known = len(env.runs)
    sync_for_minutes(env, 25)
    assert len(env.runs) == known


def test_out_of_order_submission_is_overwritten(env: IngestionEnvironment) -> None:
    run(env)
    env.edit(with_duration("PT10M"))
    env.sync()
    late = sent(env)
    env.druid.faults.append(Fault("POST", "/supervisor"))
    env.sync()
    env.edit(with_duration("PT20M"))
    env.settle()
    env.druid.supervisors.submit(late, skip_unmodified=False)
    sync_for_minutes(env, 12)
    assert of_task_duration(env) == "PT1200S"
    assert env.condition() == ("True", "SupervisorRunning")


def test_delayed_submission_for_old_datasource_is_terminated(
    env: IngestionEnvironment,
) -> None:
    env.make(KAFKA, "kafka")
    env.sync()
    env.wait(600)
    late = sent(env)
    env.druid.faults.append(Fault("POST", "/supervisor"))
    env.sync()
    env.edit(of_datasource("moved"))
    env.sync()
    env.druid.supervisors.submit(late, skip_unmodified=False)
    sync_for_minutes(env, 6)
    assert list(env.druid.supervisors) == ["moved"]


class TestARefusedUpdate:
    def resubmit_error(self, env: IngestionEnvironment, *, healed: bool = True) -> None:
        """Make an update stop the supervisor, and make its restoration fail."""
        run(env)
        env.druid.behaviour.creation_error = "no more room"
        env.edit(with_duration("PT10M"))
        env.settle()
        assert dict(env.druid.supervisors) == {}
        if healed:
            env.druid.behaviour.creation_error = ""

    def test_stopped_supervisor_is_restored_when_druid_recovers(
        self, env: IngestionEnvironment
    ) -> None:
        self.resubmit_error(env)
        sync_for_minutes(env, 2)
        assert list(env.druid.supervisors) == [CLICKS]
        assert of_task_duration(env) == "PT1800S"
        assert env.condition() == ("False", "SubmissionRejected")
        assert "is still running with its previous spec" in env.message()

    def test_supervisor_terminated_after_rollback_is_not_restored(
        self, env: IngestionEnvironment
    ) -> None:
        self.resubmit_error(env)
        sync_for_minutes(env, 2)
        env.terminate_by_hand()
        sync_for_minutes(env, 3)
        assert dict(env.druid.supervisors) == {}
        assert env.condition() == ("False", "SupervisorLost")
        assert "terminated outside Kubernetes" in env.message()

    def test_reverting_spec_runs_previous_supervisor(self, env: IngestionEnvironment) -> None:
        self.resubmit_error(env)
        env.edit(KAFKA)
        env.settle()
        assert of_task_duration(env) == "PT1800S"
        assert env.condition() == ("True", "SupervisorRunning")

    def test_deletion_terminates_supervisor_revived_by_new_leader(
        self, env: IngestionEnvironment
    ) -> None:
        run(env)
        copy = deepcopy(env.druid.supervisors[CLICKS].spec)
        env.druid.behaviour.creation_error = "no more room"
        env.edit(with_duration("PT10M"))
        env.settle()
        env.druid.behaviour.creation_error = ""
        env.druid.supervisors.submit(copy, skip_unmodified=False)
        env.delete()
        env.settle()
        assert "load" not in env.parents
        assert dict(env.druid.supervisors) == {}

    def test_supervisor_stays_tracked_after_many_rejected_updates(
        self, env: IngestionEnvironment
    ) -> None:
        run(env)
        for number in range(12):
            env.edit(edited(UNUSABLE, "spec", "ioConfig", "taskCount", value=number))
            env.settle()
        assert len(env.status()["history"]) == 1
        env.delete()
        env.settle()
        assert dict(env.druid.supervisors) == {}


def test_unowned_task_with_same_id_requires_adopt_id(env: IngestionEnvironment) -> None:
    own = "nightly-meter-load_2026-05-05"
    other = edited(text_of(1), "id", value=own)
    env.make(other, name="other")
    env.settle("other")
    env.make(text_of(9))
    env.settle()
    assert env.condition() == ("False", "IdConflict")
    assert env.status()["taskId"] == ""
    env.annotate("adopt-id", own)
    env.settle()
    assert env.status()["taskId"] == own

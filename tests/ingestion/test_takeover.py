"""Takeover of druid-operator objects, and adoption of unmanaged tasks and supervisors."""

import json

import pytest

from hooks.ingestion.spec.model import OTHER_FINALIZER
from hooks.shared.manifests import Manifest
from hooks_demo.druid.server import Fault
from tests.support.druid import supervisors
from tests.support.druid.environment import BATCH, KAFKA, IngestionEnvironment, edited
from tests.support.tables import rows

CLICKS = "checkout_clicks"
MOVED = supervisors.of_datasource("moved")


def make_legacy(env: IngestionEnvironment, id_: str, stored: str) -> Manifest:
    """Give the object a status as druid-operator writes it."""
    status = {
        "taskId": id_,
        "currentIngestionSpec.json": stored,
        "type": "DruidIngestionControllerCreateSuccess",
        "message": "DruidIngestionControllerCreateSuccess",
        "reason": json.dumps({"task": id_}),
        "status": "True",
        "lastUpdateTime": "2023-05-06T21:34:29Z",
    }
    env.parents["load"]["status"] = status
    if OTHER_FINALIZER not in env.parents["load"]["metadata"]["finalizers"]:
        env.annotate("take-over", "true")
    return status


def submit_by_hand(env: IngestionEnvironment, text: str, id_: str) -> None:
    """Submit a task directly to Druid."""
    document = {**json.loads(text), "id": id_}
    env.druid.tasks.add(id_, "index_parallel", "bike_dock_events", document)


def as_floats(text: str) -> str:
    """Serialize an ingestion spec as druid-operator does: sorted, with 64-bit floats."""
    return json.dumps(json.loads(text, parse_int=float), sort_keys=True)


def test_running_druid_operator_task_is_tracked(env: IngestionEnvironment) -> None:
    submit_by_hand(env, BATCH, "theirs")
    env.make(BATCH)
    words = make_legacy(env, "theirs", as_floats(BATCH))
    env.settle()
    assert env.runs == []
    assert env.condition() == ("Unknown", "TaskRunning")
    assert {key: env.status()[key] for key in ("taskId", "type", "reason", "status")} == {
        key: words[key] for key in ("taskId", "type", "reason", "status")
    }
    env.druid.tasks.succeed("theirs")
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")


def test_spec_changed_before_takeover_is_applied_as_update(env: IngestionEnvironment) -> None:
    submit_by_hand(env, BATCH, "theirs")
    env.make(edited(BATCH, "spec", "tuningConfig", "maxRowsInMemory", value=5))
    make_legacy(env, "theirs", as_floats(BATCH))
    env.settle()
    assert env.druid.tasks["theirs"].state == "FAILED"
    assert len(env.runs) == 1
    assert env.status()["type"] == "DruidIngestionControllerUpdateSuccess"


def test_druid_operator_supervisor_is_adopted_without_restart(
    env: IngestionEnvironment,
) -> None:
    env.druid.supervisors.submit(json.loads(KAFKA), skip_unmodified=False)
    env.druid.supervisors.settle()
    env.make(KAFKA, "kafka")
    make_legacy(env, CLICKS, as_floats(KAFKA))
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.druid.supervisors[CLICKS].restarts == 0
    env.edit(edited(KAFKA, "spec", "ioConfig", "taskDuration", value="PT10M"))
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.druid.supervisors[CLICKS].restarts == 1
    env.delete()
    env.settle()
    assert dict(env.druid.supervisors) == {}


def test_suspend_ignored_by_druid_operator_is_reported_as_drift(
    env: IngestionEnvironment,
) -> None:
    env.druid.supervisors.submit(json.loads(KAFKA), skip_unmodified=False)
    env.druid.supervisors.settle()
    env.make(KAFKA, "kafka", suspend=True)
    make_legacy(env, CLICKS, as_floats(KAFKA))
    env.settle()
    assert not env.druid.supervisors[CLICKS].suspended
    assert env.condition() == ("False", "Drifted")
    assert f"supervisor {CLICKS} is running, but spec.suspend is true" in env.message()
    for suspend, reason in ((False, "SupervisorRunning"), (True, "Suspended")):
        env.edit(suspend=suspend)
        env.settle()
        assert env.druid.supervisors[CLICKS].suspended is suspend
        assert env.condition() == ("True", reason)


def test_object_with_druid_operator_finalizer_is_not_reconciled(
    env: IngestionEnvironment,
) -> None:
    env.make(BATCH)
    env.parents["load"]["metadata"]["finalizers"].append(OTHER_FINALIZER)
    make_legacy(env, "theirs", as_floats(BATCH))
    sent = env.requests_of(env.settle)
    assert sent == []
    assert env.condition("Accepted") == ("False", "OtherController")
    assert env.condition() == ("False", "OtherController")
    assert "take-over" in env.message()


def test_take_over_annotation_enables_reconciliation(env: IngestionEnvironment) -> None:
    submit_by_hand(env, BATCH, "theirs")
    env.make(BATCH)
    env.parents["load"]["metadata"]["finalizers"].append(OTHER_FINALIZER)
    make_legacy(env, "theirs", as_floats(BATCH))
    env.settle()
    env.annotate("take-over", "true")
    env.settle()
    assert env.condition() == ("Unknown", "TaskRunning")
    assert env.runs == []


@pytest.mark.parametrize("known", [True, False])
def test_adopt_id_adopts_task_only_if_it_exists(env: IngestionEnvironment, *, known: bool) -> None:
    if known:
        submit_by_hand(env, BATCH, "restored")
    env.make(BATCH)
    env.annotate("adopt-id", "restored")
    env.settle()
    assert env.runs == []
    if known:
        assert env.condition() == ("Unknown", "TaskRunning")
        assert env.status()["taskId"] == "restored"
    else:
        assert env.condition() == ("False", "TaskLost")
        assert "adopt-id" in env.message()


def test_adopt_id_adopts_supervisor(env: IngestionEnvironment) -> None:
    env.druid.supervisors.submit(json.loads(KAFKA), skip_unmodified=False)
    env.start(KAFKA, "kafka")
    assert env.condition() == ("False", "IdConflict")
    assert "adopt-id: checkout_clicks" in env.message()
    env.annotate("adopt-id", CLICKS)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    env.delete()
    env.settle()
    assert dict(env.druid.supervisors) == {}


def test_invalid_spec_at_takeover_keeps_task_id(
    env: IngestionEnvironment,
) -> None:
    submit_by_hand(env, BATCH, "theirs")
    env.make("{")
    make_legacy(env, "theirs", as_floats(BATCH))
    env.settle()
    assert env.status()["taskId"] == "theirs"
    env.edit(BATCH)
    env.settle()
    assert env.condition() == ("Unknown", "TaskRunning")
    assert env.runs == []


def test_deletion_without_takeover_keeps_druid_operator_task(env: IngestionEnvironment) -> None:
    submit_by_hand(env, BATCH, "theirs")
    env.make(BATCH)
    env.parents["load"]["metadata"]["finalizers"].append(OTHER_FINALIZER)
    make_legacy(env, "theirs", as_floats(BATCH))
    env.settle()
    env.delete()
    env.settle()
    assert "load" not in env.parents
    assert env.running == ["theirs"]


def test_deletion_with_invalid_spec_stops_task_by_recorded_id(env: IngestionEnvironment) -> None:
    submit_by_hand(env, BATCH, "theirs")
    env.make("{")
    make_legacy(env, "theirs", as_floats(BATCH))
    env.delete()
    env.settle()
    assert "load" not in env.parents
    assert env.running == []


def test_druid_operator_rules_removed_from_spec_are_cleared(
    env: IngestionEnvironment,
) -> None:
    rules = [{"type": "loadForever"}]
    submit_by_hand(env, BATCH, "theirs")
    env.druid.coordinator.rules["bike_dock_events"] = rules
    env.make(BATCH)
    make_legacy(env, "theirs", as_floats(BATCH))["rules"] = rules
    env.settle()
    assert env.druid.coordinator.rules["bike_dock_events"] == []


def test_leftover_adopt_id_does_not_readopt_after_status_loss(env: IngestionEnvironment) -> None:
    submit_by_hand(env, BATCH, "restored")
    env.make(BATCH)
    env.annotate("adopt-id", "restored")
    env.settle()
    changed = edited(BATCH, "spec", "tuningConfig", "maxRowsInMemory", value=5)
    env.edit(changed)
    env.settle()
    (mine,) = env.runs
    assert env.running == [mine]
    env.lose_status()
    env.settle()
    assert env.status()["taskId"] == mine
    assert env.runs == [mine]


def test_leftover_adopt_id_does_not_readopt_after_many_edits(
    env: IngestionEnvironment,
) -> None:
    submit_by_hand(env, BATCH, "restored")
    env.druid.tasks.succeed("restored")
    env.make(BATCH)
    env.annotate("adopt-id", "restored")
    env.settle()
    for number in range(1, 13):
        env.edit(edited(BATCH, "spec", "tuningConfig", "maxRowsInMemory", value=number))
        env.settle()
        assert len(env.runs) == number
        env.succeed()
    assert env.status()["taskId"] == env.runs[-1]


def take_over_supervisor(env, text=KAFKA):
    """Hand over the object of a supervisor that druid-operator submitted, and return its ID."""
    id_ = supervisors.submit_by_hand(env, text)
    env.make(text, "kafka")
    make_legacy(env, id_, as_floats(text))
    return id_


def sync_while_termination_fails(env, status=503):
    env.druid.faults.append(Fault("POST", "/terminate", times=99, status=status))
    for _ in range(4):
        env.sync()
        env.druid.supervisors.settle()
    env.druid.faults.clear()


@pytest.fixture
def doubled(env):
    """The first edit after a take-over has left the previous datasource's supervisor running."""
    take_over_supervisor(env)
    env.settle()
    env.edit(MOVED)
    sync_while_termination_fails(env)


@rows("status", {"no leader": 503, "forbidden": 403, "no response": None})
def test_failed_termination_after_the_first_edit_is_retried(env, status):
    take_over_supervisor(env)
    env.settle()
    env.edit(MOVED)
    sync_while_termination_fails(env, status)
    assert env.condition().status != "True"

    env.wait(91)
    env.settle()
    assert list(env.druid.supervisors) == ["moved"]
    assert env.condition() == ("True", "SupervisorRunning")


def test_failed_termination_of_a_schedule_that_a_take_over_replaces_is_retried(env):
    previous = take_over_supervisor(env, json.dumps(supervisors.SCHEDULE))
    sync_while_termination_fails(env)
    env.settle()
    assert list(env.druid.supervisors) == [env.status()["taskId"]]
    assert previous not in env.druid.supervisors


@pytest.mark.usefixtures("doubled")
def test_deletion_terminates_the_supervisor_that_was_taken_over_too(env):
    env.delete()
    env.settle()
    assert list(env.druid.supervisors) == []


@pytest.mark.usefixtures("doubled")
def test_reverted_edit_returns_to_the_supervisor_that_was_taken_over(env):
    env.edit(KAFKA)
    env.settle()
    assert list(env.druid.supervisors) == [CLICKS]
    assert env.condition() == ("True", "SupervisorRunning")


@pytest.mark.usefixtures("doubled")
@rows("removed", {"without the annotation": "annotation", "not adopted": "adopted"})
def test_history_alone_approves_no_supervisor(env, removed):
    if removed == "annotation":
        env.annotate("take-over", "")
    else:
        del env.status()["history"][1]["adopted"]
    env.settle()
    assert list(env.druid.supervisors) == [CLICKS, "moved"]


@pytest.mark.usefixtures("doubled")
def test_take_over_does_not_approve_a_later_supervisor_with_a_terminated_id(env):
    env.settle()
    supervisors.submit_by_hand(env, KAFKA)
    env.edit(KAFKA)
    env.settle()
    assert env.condition() == ("False", "IdConflict")

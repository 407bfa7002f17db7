"""Lives of streaming ingestions."""

from __future__ import annotations

from copy import deepcopy
from datetime import timedelta

import pytest

from hooks_demo.druid.server import Fault
from hooks_demo.druid.supervisors import SimulatedSupervisor
from tests.ingestion.world import KAFKA, KINESIS, IngestionWorld, edited, text_of

CLICKS = "checkout_clicks"
MINUTE = 60


def of_datasource(name: str) -> str:
    return edited(KAFKA, "spec", "dataSchema", "dataSource", value=name)


def with_duration(duration: str) -> str:
    return edited(KAFKA, "spec", "ioConfig", "taskDuration", value=duration)


def run(
    world: IngestionWorld,
    text: str = KAFKA,
    type_: str = "kafka",
    *,
    name: str = "load",
    **spec: object,
) -> None:
    """Create a supervisor and let it become steady."""
    world.make(text, type_, name=name, **spec)
    world.settle(name)


def edit_in_console(world: IngestionWorld) -> None:
    """Take Druid's copy of the supervisor, change it and send it, as its console does."""
    copy = deepcopy(world.druid.supervisors[CLICKS].spec)
    for holder in (copy, copy["spec"]):
        holder["ioConfig"] = {**holder["ioConfig"], "taskDuration": "PT60S"}
    world.druid.supervisors.submit(copy, skip_unmodified=False)


def round_of(world: IngestionWorld) -> list[str]:
    """Sync ten times, a minute apart, and return what Druid was asked."""

    def ten() -> None:
        for _ in range(10):
            world.wait(MINUTE)
            world.sync()

    return world.asked(ten)


@pytest.mark.parametrize("suspend", [False, True], ids=["running", "suspended"])
def test_a_steady_supervisor_is_two_questions_a_sync_and_no_write(
    world: IngestionWorld, *, suspend: bool
) -> None:
    run(world, suspend=suspend)
    written = world.writes
    asked = round_of(world)
    path = f"GET /druid/indexer/v1/supervisor/{CLICKS}"
    assert sorted(asked) == sorted([path, f"{path}/status"] * 10)
    assert world.writes == written


def submit(world: IngestionWorld, **spec: object) -> SimulatedSupervisor:
    """Create a supervisor that has not started yet."""
    world.make(KAFKA, "kafka", **spec)
    world.sync()
    world.sync()
    return world.druid.supervisors[CLICKS]


@pytest.mark.parametrize(
    ("state", "detailed_state"),
    [
        ("PENDING", "PENDING"),
        ("RUNNING", "CONNECTING_TO_STREAM"),
        ("RUNNING", "DISCOVERING_INITIAL_TASKS"),
        ("RUNNING", "CREATING_TASKS"),
    ],
)
def test_a_supervisor_is_not_ready_before_it_has_started(
    world: IngestionWorld, state: str, detailed_state: str
) -> None:
    supervisor = submit(world)
    supervisor.state, supervisor.detailed_state = state, detailed_state
    assert world.sync().recheck == 5
    assert world.condition() == ("Unknown", "SupervisorStarting")
    supervisor.errors.append("Failed to construct kafka consumer")
    world.sync()
    assert world.condition() == ("False", "SupervisorUnhealthy")
    assert world.status()["supervisor"]["errors"] == supervisor.errors
    written = world.writes
    round_of(world)
    assert world.writes == written


@pytest.mark.parametrize("state", ["RUNNING", "IDLE"])
def test_errors_from_before_a_supervisor_started_do_not_count(
    world: IngestionWorld, state: str
) -> None:
    supervisor = submit(world)
    supervisor.errors.append("Timeout expired while fetching topic metadata")
    supervisor.state = supervisor.detailed_state = state
    world.sync()
    assert world.condition() == ("True", "SupervisorRunning")


def test_a_suspended_supervisor_is_ready_without_starting(world: IngestionWorld) -> None:
    submit(world, suspend=True).errors.append("Failed to construct kafka consumer")
    world.sync()
    assert world.condition() == ("True", "Suspended")


def test_a_supervisor_whose_state_could_not_be_read_is_not_ready(world: IngestionWorld) -> None:
    world.druid.faults.append(Fault("GET", "/status"))
    submit(world)
    assert world.condition("Submitted") == ("True", "Submitted")
    assert world.condition() == ("Unknown", "SupervisorStarting")


def test_an_update_goes_to_the_running_supervisor(world: IngestionWorld) -> None:
    run(world)
    world.edit(with_duration("PT10M"))
    world.settle()
    supervisor = world.druid.supervisors[CLICKS]
    assert supervisor.spec["ioConfig"]["taskDuration"] == "PT600S"
    assert supervisor.restarts == 1
    assert [entry["state"] for entry in world.status()["history"]] == ["Running"]
    assert world.status()["type"] == "DruidIngestionControllerUpdateSuccess"


def test_an_update_of_a_suspended_supervisor_leaves_it_suspended(world: IngestionWorld) -> None:
    run(world, suspend=True)
    assert world.condition() == ("True", "Suspended")
    assert world.condition("Suspended") == ("True", "Suspended")
    world.edit(with_duration("PT10M"))
    world.settle()
    assert world.druid.supervisors[CLICKS].suspended


def test_suspend_and_resume_are_one_call_each(world: IngestionWorld) -> None:
    run(world)
    for suspend, verb in ((True, "suspend"), (False, "resume")):
        world.edit(suspend=suspend)
        asked = world.asked(world.settle)
        assert [one for one in asked if one.startswith("POST")] == [
            f"POST /druid/indexer/v1/supervisor/{CLICKS}/{verb}"
        ]
        assert world.druid.supervisors[CLICKS].suspended is suspend
        assert world.condition("Suspended")[0] == str(suspend)


def test_an_invalid_update_is_refused_and_the_old_supervisor_runs_on(
    world: IngestionWorld,
) -> None:
    run(world)
    world.edit(edited(KAFKA, "spec", "ioConfig", "consumerProperties", value=None))
    world.settle()
    assert world.conditions()["Submitted"] == ("False", "SubmissionRejected")
    assert "is still running with its previous spec" in world.message()
    assert world.status()["taskId"] == CLICKS
    assert world.status()["type"] == "DruidIngestionControllerUpdateFail"
    assert world.status()["status"] == "False"
    posted = [one for one in round_of(world) if one.startswith("POST")]
    assert posted == []
    world.edit(KAFKA)
    world.settle()
    assert world.condition() == ("True", "SupervisorRunning")
    assert world.druid.supervisors[CLICKS].restarts == 0


BAD_AUTOSCALER = edited(
    KAFKA, "spec", "ioConfig", "autoScalerConfig", value={"lagCollectionIntervalMillis": 0}
)


@pytest.mark.parametrize("detailed_errors", [True, False])
def test_a_supervisor_that_a_rejected_update_stopped_is_restored(
    world: IngestionWorld, *, detailed_errors: bool
) -> None:
    world.druid.conduct.detailed_errors = detailed_errors
    run(world)
    before = world.druid.supervisors[CLICKS].spec
    world.edit(BAD_AUTOSCALER)
    world.settle()
    assert world.condition() == ("False", "SubmissionRejected")
    assert "java.lang.ArithmeticException" in world.message()
    assert world.druid.supervisors[CLICKS].spec == before
    assert [one for one in round_of(world) if one.startswith("POST")] == []


@pytest.mark.parametrize("body", ["", "<title>Error 500 the page of a proxy</title>"])
def test_a_supervisor_is_restored_after_an_update_failed_without_a_message(
    world: IngestionWorld, body: str
) -> None:
    run(world)
    before = world.druid.supervisors[CLICKS].spec
    world.druid.faults.append(Fault("POST", "/v1/supervisor", acted=True, status=500, body=body))
    world.edit(BAD_AUTOSCALER)
    world.sync()
    world.sync()
    assert world.condition() == ("False", "SubmissionFailed")
    assert "proxy" not in world.message()
    assert world.druid.supervisors[CLICKS].spec == before


def test_a_topic_cannot_change_and_what_to_do_is_said(world: IngestionWorld) -> None:
    world.druid.conduct.version = "34.0.0"
    run(world)
    world.edit(edited(KAFKA, "spec", "ioConfig", "topic", value="another"))
    world.settle()
    assert world.condition() == ("False", "StreamChangeNotAllowed")
    assert "reset" in world.message()
    assert world.druid.supervisors[CLICKS].spec["ioConfig"]["topic"] == "shop.checkout.v3"


def test_an_id_of_its_own_is_honoured_by_a_druid_that_can(world: IngestionWorld) -> None:
    world.druid.conduct.version = "34.0.0"
    run(world, text_of(8))
    assert list(world.druid.supervisors) == ["checkout_clicks.eu-backfill"]
    assert world.status()["taskId"] == "checkout_clicks.eu-backfill"


def test_a_druid_that_ignores_ids_is_followed_under_its_own(world: IngestionWorld) -> None:
    run(world, text_of(8))
    assert world.status()["taskId"] == CLICKS
    assert world.condition() == ("True", "Suspended")
    changed = edited(text_of(8), "spec", "ioConfig", "taskDuration", value="PT20M")
    world.edit(changed)
    world.settle()
    assert world.condition() == ("True", "Suspended")
    assert world.druid.supervisors[CLICKS].restarts == 1
    assert world.druid.supervisors[CLICKS].spec["ioConfig"]["taskDuration"] == "PT1200S"
    world.delete()
    world.settle()
    assert dict(world.druid.supervisors) == {}


def test_a_druid_that_ignores_ids_does_not_replace_a_strangers_supervisor(
    world: IngestionWorld,
) -> None:
    run(world, KAFKA, name="first")
    world.make(text_of(8), "kafka", name="second")
    world.settle("second")
    assert world.condition("Ready", "second") == ("False", "IdConflict")
    assert world.druid.supervisors[CLICKS].spec["ioConfig"]["topic"] == "shop.checkout.v3"


def test_two_objects_never_share_a_supervisor(world: IngestionWorld) -> None:
    run(world, name="first")
    world.make(with_duration("PT5M"), "kafka", name="second")
    world.settle("second")
    assert world.condition("Submitted", "second") == ("False", "IdConflict")
    world.delete("second")
    world.wait(121)
    world.settle("second")
    assert "second" not in world.parents
    assert list(world.druid.supervisors) == [CLICKS]
    assert world.druid.supervisors[CLICKS].restarts == 0


class TestDrift:
    def reported(self, world: IngestionWorld) -> None:
        round_of(world)
        assert world.condition()[0] == "False"

    def test_a_supervisor_that_somebody_terminated_is_reported(self, world: IngestionWorld) -> None:
        run(world)
        world.terminate_by_hand()
        self.reported(world)
        assert world.condition() == ("False", "SupervisorLost")
        assert "supervisor" not in world.status()
        assert world.runs == [CLICKS]

    def test_a_supervisor_that_somebody_edited_is_reported(self, world: IngestionWorld) -> None:
        run(world)
        edit_in_console(world)
        self.reported(world)
        assert world.condition() == ("False", "Drifted")
        assert "edited" in world.message()
        written = world.writes
        round_of(world)
        assert world.writes == written

    def test_a_supervisor_that_somebody_edited_is_restored(self, world: IngestionWorld) -> None:
        run(world, drift="Restore")
        edit_in_console(world)
        round_of(world)
        world.settle()
        assert world.druid.supervisors[CLICKS].spec["ioConfig"]["taskDuration"] == "PT1800S"
        assert world.condition() == ("True", "SupervisorRunning")

    def test_defaults_that_an_upgrade_adds_are_no_drift(self, world: IngestionWorld) -> None:
        run(world)
        spec = world.druid.supervisors[CLICKS].spec
        for holder in (spec, spec["spec"]):
            holder["tuningConfig"]["brandNew"] = 5
        written = world.writes
        round_of(world)
        assert world.writes == written

    def test_the_autoscalers_task_count_is_no_drift(self, world: IngestionWorld) -> None:
        run(world, KINESIS, "kinesis")
        spec = world.druid.supervisors["depot_telemetry"].spec
        for holder in (spec, spec["spec"]):
            holder["ioConfig"]["taskCount"] = 4
        written = world.writes
        round_of(world)
        assert world.writes == written


def test_another_datasource_that_druid_refuses_leaves_the_old_supervisor(
    world: IngestionWorld,
) -> None:
    run(world)
    no = Fault("POST", "/v1/supervisor", times=2, status=400, body='{"error":"no"}')
    world.druid.faults.append(no)
    world.edit(of_datasource("clicks_2"))
    world.settle()
    assert world.condition() == ("False", "SubmissionRejected")
    assert f"supervisor {CLICKS} is still running with its previous spec" in world.message()
    assert list(world.druid.supervisors) == [CLICKS]
    world.edit(suspend=True)
    world.settle()
    assert world.druid.supervisors[CLICKS].suspended
    world.edit(KAFKA, suspend=False)
    world.settle()
    assert world.condition() == ("True", "SupervisorRunning")
    assert len(world.runs) == 1


def test_the_old_supervisor_is_terminated_until_it_is_gone(world: IngestionWorld) -> None:
    run(world)
    world.druid.faults.append(Fault("POST", "/terminate", times=2))
    world.edit(of_datasource("clicks_2"))
    world.sync()
    world.sync()
    assert world.condition() == ("Unknown", "Stopping")
    assert sorted(world.druid.supervisors) == [CLICKS, "clicks_2"]
    world.now += timedelta(seconds=200)
    for _ in range(4):
        world.sync()
        world.wait(100)
    assert list(world.druid.supervisors) == ["clicks_2"]

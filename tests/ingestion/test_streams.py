"""Lifecycle of streaming ingestions."""

from copy import deepcopy

import pytest

from hooks.ingestion.supervisors import drift
from hooks_demo.druid import specs
from hooks_demo.druid.server import Fault
from hooks_demo.druid.supervisors import SimulatedSupervisor
from tests.support.druid.environment import KAFKA, KINESIS, IngestionEnvironment, edited, text_of
from tests.support.druid.supervisors import (
    CLICKS,
    edit_in_console,
    of_datasource,
    run,
    with_duration,
)

MINUTE = 60
AUTOSCALER_FLAG = ("spec", "ioConfig", "autoScalerConfig", "enableTaskAutoScaler")


def sync_ten_times(env: IngestionEnvironment) -> list[str]:
    """Sync ten times, a minute apart, and return the requests that Druid received."""

    def ten() -> None:
        for _ in range(10):
            env.wait(MINUTE)
            env.sync()

    return env.requests_of(ten)


@pytest.mark.parametrize("suspend", [False, True], ids=["running", "suspended"])
def test_steady_supervisor_needs_few_reads_and_no_write_per_sync(
    env: IngestionEnvironment, *, suspend: bool
) -> None:
    run(env, suspend=suspend)
    written = env.writes
    sent = sync_ten_times(env)
    path = f"GET /druid/indexer/v1/supervisor/{CLICKS}"
    assert sorted(sent) == sorted([path, f"{path}/status", "GET /druid/indexer/v1/tasks"] * 10)
    assert env.writes == written


def submit(env: IngestionEnvironment, **spec: object) -> SimulatedSupervisor:
    """Create a supervisor that has not started yet."""
    env.make(KAFKA, "kafka", **spec)
    env.sync()
    env.sync()
    return env.druid.supervisors[CLICKS]


@pytest.mark.parametrize(
    ("state", "detailed_state"),
    [
        ("PENDING", "PENDING"),
        ("RUNNING", "CONNECTING_TO_STREAM"),
        ("RUNNING", "DISCOVERING_INITIAL_TASKS"),
        ("RUNNING", "CREATING_TASKS"),
    ],
)
def test_starting_supervisor_is_not_ready(
    env: IngestionEnvironment, state: str, detailed_state: str
) -> None:
    supervisor = submit(env)
    supervisor.state, supervisor.detailed_state = state, detailed_state
    response = env.sync()
    assert response.recheck == 5
    assert env.condition() == ("Unknown", "SupervisorStarting")
    supervisor.errors.append("Failed to construct kafka consumer")
    env.sync()
    assert env.condition() == ("False", "SupervisorUnhealthy")
    assert env.status()["supervisor"]["errors"] == supervisor.errors
    written = env.writes
    sync_ten_times(env)
    assert env.writes == written


@pytest.mark.parametrize("state", ["RUNNING", "IDLE"])
def test_startup_errors_are_ignored_once_supervisor_runs(
    env: IngestionEnvironment, state: str
) -> None:
    supervisor = submit(env)
    supervisor.errors.append("Timeout expired while fetching topic metadata")
    supervisor.state = supervisor.detailed_state = state
    env.sync()
    assert env.condition() == ("True", "SupervisorRunning")


def test_suspended_supervisor_is_ready_without_starting(env: IngestionEnvironment) -> None:
    submit(env, suspend=True).errors.append("Failed to construct kafka consumer")
    env.sync()
    assert env.condition() == ("True", "Suspended")


def test_supervisor_with_unreadable_state_is_not_ready(env: IngestionEnvironment) -> None:
    env.druid.faults.append(Fault("GET", "/status"))
    submit(env)
    assert env.condition("Submitted") == ("True", "Submitted")
    assert env.condition() == ("Unknown", "SupervisorStarting")


def test_update_is_applied_to_running_supervisor(env: IngestionEnvironment) -> None:
    run(env)
    env.edit(with_duration("PT10M"))
    env.settle()
    supervisor = env.druid.supervisors[CLICKS]
    assert supervisor.spec["ioConfig"]["taskDuration"] == "PT600S"
    assert supervisor.restarts == 1
    assert [entry["state"] for entry in env.status()["history"]] == ["Running"]
    assert env.status()["type"] == "DruidIngestionControllerUpdateSuccess"


def test_update_keeps_supervisor_suspended(env: IngestionEnvironment) -> None:
    run(env, suspend=True)
    assert env.condition() == ("True", "Suspended")
    assert env.condition("Suspended") == ("True", "Suspended")
    env.edit(with_duration("PT10M"))
    env.settle()
    assert env.druid.supervisors[CLICKS].suspended


def test_suspend_and_resume_send_one_post_each(env: IngestionEnvironment) -> None:
    run(env)
    for suspend, verb in ((True, "suspend"), (False, "resume")):
        env.edit(suspend=suspend)
        sent = env.requests_of(env.settle)
        assert [one for one in sent if one.startswith("POST")] == [
            f"POST /druid/indexer/v1/supervisor/{CLICKS}/{verb}"
        ]
        assert env.druid.supervisors[CLICKS].suspended is suspend
        assert env.condition("Suspended").status == str(suspend)


def test_rejected_update_keeps_previous_supervisor_running(
    env: IngestionEnvironment,
) -> None:
    run(env)
    env.edit(edited(KAFKA, "spec", "ioConfig", "consumerProperties", value=None))
    env.settle()
    assert env.conditions()["Submitted"] == ("False", "SubmissionRejected")
    assert "is still running with its previous spec" in env.message()
    assert env.status()["taskId"] == CLICKS
    assert env.status()["type"] == "DruidIngestionControllerUpdateFail"
    assert env.status()["status"] == "False"
    posted = [one for one in sync_ten_times(env) if one.startswith("POST")]
    assert posted == []
    env.edit(KAFKA)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.druid.supervisors[CLICKS].restarts == 0


BAD_AUTOSCALER = edited(
    KAFKA, "spec", "ioConfig", "autoScalerConfig", value={"lagCollectionIntervalMillis": 0}
)


@pytest.mark.parametrize("detailed_errors", [True, False])
def test_supervisor_stopped_by_rejected_update_is_restored(
    env: IngestionEnvironment, *, detailed_errors: bool
) -> None:
    env.druid.behaviour.detailed_errors = detailed_errors
    run(env)
    before = env.druid.supervisors[CLICKS].spec
    env.edit(BAD_AUTOSCALER)
    env.settle()
    assert env.condition() == ("False", "SubmissionRejected")
    assert "java.lang.ArithmeticException" in env.message()
    assert env.druid.supervisors[CLICKS].spec == before
    sent = sync_ten_times(env)
    assert [one for one in sent if one.startswith("POST")] == []


@pytest.mark.parametrize("body", ["", "<title>Error 500 the page of a proxy</title>"])
def test_supervisor_is_restored_after_update_fails_without_message(
    env: IngestionEnvironment, body: str
) -> None:
    run(env)
    before = env.druid.supervisors[CLICKS].spec
    env.druid.faults.append(Fault("POST", "/v1/supervisor", processed=True, status=500, body=body))
    env.edit(BAD_AUTOSCALER)
    env.sync()
    env.sync()
    assert env.condition() == ("False", "SubmissionFailed")
    assert "proxy" not in env.message()
    assert env.druid.supervisors[CLICKS].spec == before


def test_topic_change_is_rejected_with_remediation(env: IngestionEnvironment) -> None:
    env.druid.behaviour.version = "34.0.0"
    run(env)
    env.edit(edited(KAFKA, "spec", "ioConfig", "topic", value="another"))
    env.settle()
    assert env.condition() == ("False", "StreamChangeNotAllowed")
    assert "reset" in env.message()
    assert env.druid.supervisors[CLICKS].spec["ioConfig"]["topic"] == "shop.checkout.v3"
    env.edit(KAFKA)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")


def test_explicit_supervisor_id_is_used_on_druid_34(env: IngestionEnvironment) -> None:
    env.druid.behaviour.version = "34.0.0"
    run(env, text_of(8))
    assert list(env.druid.supervisors) == ["checkout_clicks.eu-backfill"]
    assert env.status()["taskId"] == "checkout_clicks.eu-backfill"


def test_supervisor_is_tracked_by_datasource_when_druid_ignores_id(
    env: IngestionEnvironment,
) -> None:
    run(env, text_of(8))
    assert env.status()["taskId"] == CLICKS
    assert env.condition() == ("True", "Suspended")
    changed = edited(text_of(8), "spec", "ioConfig", "taskDuration", value="PT20M")
    env.edit(changed)
    env.settle()
    assert env.condition() == ("True", "Suspended")
    assert env.druid.supervisors[CLICKS].restarts == 1
    assert env.druid.supervisors[CLICKS].spec["ioConfig"]["taskDuration"] == "PT1200S"
    env.delete()
    env.settle()
    assert dict(env.druid.supervisors) == {}


def test_unowned_supervisor_is_not_replaced_when_druid_ignores_id(
    env: IngestionEnvironment,
) -> None:
    run(env, KAFKA, name="first")
    env.make(text_of(8), "kafka", name="second")
    env.settle("second")
    assert env.condition("Ready", "second") == ("False", "IdConflict")
    assert env.druid.supervisors[CLICKS].spec["ioConfig"]["topic"] == "shop.checkout.v3"


def test_two_objects_never_share_a_supervisor(env: IngestionEnvironment) -> None:
    run(env, name="first")
    env.make(with_duration("PT5M"), "kafka", name="second")
    env.settle("second")
    assert env.condition("Submitted", "second") == ("False", "IdConflict")
    env.delete("second")
    env.wait(121)
    env.settle("second")
    assert "second" not in env.parents
    assert list(env.druid.supervisors) == [CLICKS]
    assert env.druid.supervisors[CLICKS].restarts == 0


class TestDrift:
    def reported(self, env: IngestionEnvironment) -> None:
        sync_ten_times(env)
        assert env.condition().status == "False"

    def test_externally_terminated_supervisor_is_reported(self, env: IngestionEnvironment) -> None:
        run(env)
        env.terminate_by_hand()
        self.reported(env)
        assert env.condition() == ("False", "SupervisorLost")
        assert "supervisor" not in env.status()
        assert env.runs == [CLICKS]

    def test_externally_edited_supervisor_is_reported(self, env: IngestionEnvironment) -> None:
        run(env)
        edit_in_console(env)
        self.reported(env)
        assert env.condition() == ("False", "Drifted")
        assert "edited" in env.message()
        written = env.writes
        sync_ten_times(env)
        assert env.writes == written

    def test_reverting_the_edit_in_druid_ends_the_drift(self, env: IngestionEnvironment) -> None:
        run(env)
        original = deepcopy(env.druid.supervisors[CLICKS].spec)
        edit_in_console(env)
        env.settle()
        assert "revert it in Druid" in env.message()
        env.druid.supervisors.submit(original, skip_unmodified=False)
        env.settle()
        assert env.condition() == ("True", "SupervisorRunning")

    def test_externally_edited_supervisor_is_restored(self, env: IngestionEnvironment) -> None:
        run(env, drift="Restore")
        edit_in_console(env)
        sync_ten_times(env)
        env.settle()
        assert env.druid.supervisors[CLICKS].spec["ioConfig"]["taskDuration"] == "PT1800S"
        assert env.condition() == ("True", "SupervisorRunning")

    def test_defaults_added_by_upgrade_are_not_drift(self, env: IngestionEnvironment) -> None:
        run(env)
        spec = env.druid.supervisors[CLICKS].spec
        for holder in (spec, spec["spec"]):
            holder["tuningConfig"]["brandNew"] = 5
        written = env.writes
        sync_ten_times(env)
        assert env.writes == written

    @pytest.mark.parametrize("flag", [True, "true", "True"])
    def test_autoscaled_task_count_is_not_drift(self, env: IngestionEnvironment, flag) -> None:
        run(env, edited(KINESIS, *AUTOSCALER_FLAG, value=flag), "kinesis")
        spec = env.druid.supervisors["depot_telemetry"].spec
        for holder in (spec, spec["spec"]):
            holder["ioConfig"]["taskCount"] = 4
        written = env.writes
        sync_ten_times(env)
        assert env.writes == written
        assert env.condition() == ("True", "SupervisorRunning")

    def test_stored_digest_with_the_task_count_is_not_drift(self, env, monkeypatch) -> None:
        with monkeypatch.context() as earlier_release:
            earlier_release.setattr(drift, "is_true", lambda flag: flag is True)
            run(env, edited(KINESIS, *AUTOSCALER_FLAG, value="true"), "kinesis")
        env.sync()
        assert env.condition() == ("True", "SupervisorRunning")
        written = env.writes
        spec = env.druid.supervisors["depot_telemetry"].spec
        for holder in (spec, spec["spec"]):
            holder["ioConfig"]["taskCount"] = 4
        sync_ten_times(env)
        assert env.writes == written
        assert env.condition() == ("True", "SupervisorRunning")


@pytest.mark.parametrize(
    ("section", "field", "value"),
    [
        ("ioConfig", "taskCount", 4),
        ("dataSchema", "transformSpec", {"filter": {"type": "null", "column": "user"}}),
    ],
    ids=["task count", "row filter"],
)
def test_field_that_only_the_console_sets_is_not_drift(env, section, field, value):
    run(env, edited(KAFKA, "spec", section, field, value=None))
    copy = deepcopy(env.druid.supervisors[CLICKS].spec)
    copy["spec"][section][field] = value
    env.druid.supervisors.submit(copy, skip_unmodified=False)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.druid.supervisors[CLICKS].spec[section][field] == value


class TestUpgradeThatDropsAField:
    @pytest.fixture(autouse=True)
    def upgraded(self, env, monkeypatch):
        """Run a supervisor with chatAsync, which Druid then neither returns nor stores."""
        run(env, edited(KAFKA, "spec", "tuningConfig", "chatAsync", value=True))
        normalize = specs.supervisor

        def without_chat_async(document, *, own_id):
            copy = normalize(document, own_id=own_id)
            copy["spec"]["tuningConfig"].pop("chatAsync", None)
            return copy

        monkeypatch.setattr(specs, "supervisor", without_chat_async)
        del env.druid.supervisors[CLICKS].spec["spec"]["tuningConfig"]["chatAsync"]
        env.settle()

    def test_upgrade_is_named_as_a_possible_cause(self, env):
        assert env.condition() == ("False", "Drifted")
        assert "or an upgrade of Druid dropped a field" in env.message()
        assert env.runs == [CLICKS]

    @pytest.mark.parametrize(
        ("advice", "edit"),
        [
            ("remove that field from the ingestion spec", {"text": KAFKA}),
            ("set spec.drift to Restore", {"drift": "Restore"}),
        ],
        ids=["remove the field", "restore"],
    )
    def test_remedy_ends_the_drift_with_one_submission(self, env, advice, edit):
        assert advice in env.message()
        env.edit(**edit)
        env.settle()
        sent = sync_ten_times(env)
        assert env.condition() == ("True", "SupervisorRunning")
        assert env.runs == [CLICKS, CLICKS]
        assert [request for request in sent if request.startswith("POST")] == []

    def test_later_edit_in_druid_is_still_reported(self, env):
        env.edit(KAFKA)
        env.settle()
        assert env.condition() == ("True", "SupervisorRunning")
        edit_in_console(env)
        env.settle()
        assert env.condition() == ("False", "Drifted")


def test_rejected_datasource_change_keeps_old_supervisor(
    env: IngestionEnvironment,
) -> None:
    run(env)
    no = Fault("POST", "/v1/supervisor", times=2, status=400, body='{"error":"no"}')
    env.druid.faults.append(no)
    env.edit(of_datasource("clicks_2"))
    env.settle()
    assert env.condition() == ("False", "SubmissionRejected")
    assert f"Supervisor {CLICKS} is still running with its previous spec" in env.message()
    assert list(env.druid.supervisors) == [CLICKS]
    env.edit(suspend=True)
    env.settle()
    assert env.druid.supervisors[CLICKS].suspended
    env.edit(KAFKA, suspend=False)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert len(env.runs) == 1


def test_termination_of_old_supervisor_is_retried(env: IngestionEnvironment) -> None:
    run(env)
    env.druid.faults.append(Fault("POST", "/terminate", times=2))
    env.edit(of_datasource("clicks_2"))
    env.sync()
    env.sync()
    assert env.condition() == ("Unknown", "Stopping")
    assert sorted(env.druid.supervisors) == [CLICKS, "clicks_2"]
    env.wait(200)
    for _ in range(4):
        env.sync()
        env.wait(100)
    assert list(env.druid.supervisors) == ["clicks_2"]


def test_completed_bounded_supervisor_is_ready_and_not_called_running(env):
    env.start(KAFKA, "kafka")
    (supervisor,) = env.druid.supervisors.values()
    supervisor.state = supervisor.detailed_state = "COMPLETED"
    env.sync()
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.message() == f"supervisor {supervisor.id} has completed its bounded range of offsets"

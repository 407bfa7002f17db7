"""The decision of each ingestion gate for given facts, and the order of the gates."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from hooks.clients.druid.values import DruidUnavailable, Router, Supervisor
from hooks.core.decision import Met, Stuck, Wait
from hooks.core.errors import OutOfTime
from hooks.ingestion.connection.secrets import ResolvedConnection
from hooks.ingestion.facts import Facts
from hooks.ingestion.gates import BATCH, DELETION, STREAM, evaluate
from hooks.ingestion.policies.applied import Applied, Refusal
from hooks.ingestion.policies.comparison import PendingWrite
from hooks.ingestion.reasons import Fault
from hooks.ingestion.runs import Run, State
from hooks.ingestion.spec.model import Owner
from hooks.ingestion.writes import (
    Action,
    PutBack,
    Resume,
    ShutDown,
    Submit,
    Suspend,
    Terminate,
    WritePolicy,
)
from tests.support.druid.builders import spec
from tests.support.druid.environment import KAFKA
from tests.support.tables import rows

NOW = datetime(2026, 3, 1, 12, 0, 0, tzinfo=UTC)
EARLIER, JUST_NOW = "2026-03-01T11:00:00Z", "2026-03-01T11:59:30Z"
CLICKS = "checkout_clicks"
DOWN = DruidUnavailable("Druid", "it does not answer")
HEALTHY = Supervisor(CLICKS, "RUNNING", "RUNNING", healthy=True, suspended=False)

TASK = spec()
STREAMED = spec("kafka", KAFKA)
HELD = replace(TASK, suspend=True)
SUSPENDED = replace(STREAMED, suspend=True)
RESTORES = replace(STREAMED, restore_drift=True)
DONE = Run("task-1", 1, TASK.hash, TASK.type, "tiny", "Succeeded")
STEADY = Run(CLICKS, 1, STREAMED.hash, "kafka", "tiny", "Running", suspended=False)
OLD = replace(DONE, id="task-0", hash="other", state="Running")
OLD_STREAM = replace(STEADY, id="another", hash="other")


def batch(state: State = "Running", *others: Run, **changes: Any) -> Facts:
    run = replace(DONE, state=state, error=changes.pop("error", ""), ended_at=EARLIER)
    access = ResolvedConnection(Router("http://router"))
    return replace(
        Facts(Owner("uid-1", "load"), TASK, NOW, (run, *others), connection=access), **changes
    )


def stream(state: State = "Running", *others: Run, **changes: Any) -> Facts:
    run = replace(STEADY, state=state, error=changes.pop("error", ""))
    facts = batch(runs=(run, *others), spec=STREAMED, supervisor=HEALTHY)
    return replace(facts, **changes)


def deleted(run: Run, **changes: Any) -> Facts:
    return batch(runs=(run,), spec=None, **changes)


@rows(
    "facts",
    {
        "a batch that succeeded": batch("Succeeded"),
        "a healthy supervisor": stream(),
        "a supervisor that reports no health": stream(supervisor=replace(HEALTHY, healthy=None)),
        "a suspended one needs no health": stream(
            runs=(replace(STEADY, suspended=True),),
            spec=SUSPENDED,
            supervisor=replace(HEALTHY, suspended=True, healthy=False),
        ),
        "a deletion without active runs": deleted(DONE),
    },
)
def test_desired_state_needs_no_action(facts: Facts) -> None:
    assert isinstance(evaluate(facts).verdict, Met)


@rows(
    ("facts", "action"),
    {
        "submit": (batch("Submitting"), Submit("task-1")),
        "stop the previous task": (batch(runs=(OLD,)), ShutDown("task-0")),
        "repeat the stop request": (
            batch(runs=(replace(OLD, state="Stopping", stopping_at=EARLIER),)),
            ShutDown("task-0"),
        ),
        "submit the new one": (stream("Submitting", OLD_STREAM), Submit(CLICKS)),
        "then end the old": (stream("Running", OLD_STREAM), Terminate("another")),
        "end one while another is awaited": (
            stream(
                "Running", replace(OLD_STREAM, id="unconfirmed", state="Submitting"), OLD_STREAM
            ),
            Terminate("another"),
        ),
        "restore after a failed update": (
            stream("Rejected", supervisor=None, previous_spec={"type": "kafka"}),
            PutBack(CLICKS),
        ),
        "suspend after a rejected update": (
            stream("Rejected", spec=SUSPENDED),
            Suspend(CLICKS),
        ),
        "suspend": (stream(spec=SUSPENDED), Suspend(CLICKS)),
        "resume": (
            stream(
                runs=(replace(STEADY, suspended=True),), supervisor=replace(HEALTHY, suspended=True)
            ),
            Resume(CLICKS),
        ),
        "recreate a lost supervisor": (stream("Lost", spec=RESTORES), Submit(CLICKS)),
        "undo an edit": (stream(drift="edited", spec=RESTORES), Submit(CLICKS)),
        "undo a suspension": (
            stream(supervisor=replace(HEALTHY, suspended=True), spec=RESTORES),
            Resume(CLICKS),
        ),
        "write a policy while it runs": (
            batch(findings=(PendingWrite("rules", TASK.datasource, ""),)),
            WritePolicy(PendingWrite("rules", TASK.datasource, "")),
        ),
        "remove a policy on deletion": (
            deleted(DONE, findings=(PendingWrite("compaction", "d", ""),)),
            WritePolicy(PendingWrite("compaction", "d", "")),
        ),
        "stop a leftover task": (
            deleted(
                replace(STEADY, state="Stopping", stopping_at=EARLIER),
                leftover_tasks=("index_kafka",),
            ),
            ShutDown("index_kafka"),
        ),
    },
)
def test_state_yields_expected_action(facts: Facts, action: Action) -> None:
    assert evaluate(facts).action == action


TOPIC = "Update of the input source stream from [a] to [b] is not supported"


@rows(
    ("facts", "met", "kind", "reason"),
    {
        "other": (
            batch(spec=replace(TASK, is_operator_managed=True)),
            "",
            Stuck,
            "OtherController",
        ),
        "cluster": (batch(runs=(replace(DONE, cluster="x"),)), "", Stuck, "ImmutableField"),
        "type": (batch(runs=(replace(DONE, type="sql"),)), "", Stuck, "ImmutableField"),
        "no router": (
            batch(connection=Fault("RouterNotFound", "none")),
            "",
            Wait,
            "RouterNotFound",
        ),
        "out of time": (batch(connection=OutOfTime("Kubernetes", "late")), "", Wait, "Reconciling"),
        "conflict": (batch(conflict=Fault("IdConflict", "x")), "Accepted", Stuck, "IdConflict"),
        "held back": (batch(runs=(), spec=HELD), "Accepted", Wait, "Suspended"),
        "previous task still running": (
            batch(runs=(OLD,), spec=HELD),
            "Accepted",
            Wait,
            "Suspended",
        ),
        "held back late": (batch("Submitting", spec=HELD), "Accepted", Wait, "Suspended"),
        "stop just requested": (
            batch(runs=(replace(OLD, state="Stopping", stopping_at=JUST_NOW),)),
            "Accepted",
            Wait,
            "Stopping",
        ),
        "not shown": (batch(runs=(replace(OLD, state="Lost"),)), "Accepted", Wait, "Stopping"),
        "old, unread": (batch(runs=(OLD,), druid_error=DOWN), "Accepted", Wait, "DruidUnavailable"),
        "unread": (batch(runs=(), druid_error=DOWN), "Accepted", Wait, "DruidUnavailable"),
        "just recorded": (
            batch("Submitting", just_recorded=True),
            "Accepted",
            Wait,
            "Submitting",
        ),
        "refused": (batch("Rejected", error="no"), "Accepted", Stuck, "SubmissionRejected"),
        "topic": (stream("Rejected", error=TOPIC), "Accepted", Stuck, "StreamChangeNotAllowed"),
        "rejected, and restoring failed": (
            stream(
                "Rejected", supervisor=None, previous_spec={"type": "kafka"}, resubmit_error="no"
            ),
            "Accepted",
            Stuck,
            "SupervisorLost",
        ),
        "running": (batch(), "Submitted", Wait, "TaskRunning"),
        "running, unread": (batch(druid_error=DOWN), "Submitted", Wait, "DruidUnavailable"),
        "failed": (batch("Failed", error="x"), "Submitted", Stuck, "TaskFailed"),
        "failed, and run again": (
            batch("Failed", error="x", spec=replace(TASK, max_retries=1)),
            "Submitted",
            Wait,
            "TaskFailed",
        ),
        "a SELECT is not run again": (
            batch("Failed", error="__query_select", spec=replace(TASK, max_retries=1)),
            "Submitted",
            Stuck,
            "TaskFailed",
        ),
        "lost": (batch("Lost"), "Submitted", Stuck, "TaskLost"),
        "terminated": (stream("Lost"), "Submitted", Stuck, "SupervisorLost"),
        "edited": (stream(drift="edited"), "Submitted", Stuck, "Drifted"),
        "edited, and restoring it failed": (
            stream(drift="edited", resubmit_error="no", spec=RESTORES),
            "Submitted",
            Stuck,
            "Drifted",
        ),
        "suspended in Druid": (
            stream(supervisor=replace(HEALTHY, suspended=True)),
            "Submitted",
            Stuck,
            "Drifted",
        ),
        "unhealthy": (
            stream(supervisor=replace(HEALTHY, healthy=False)),
            "Submitted",
            Wait,
            "SupervisorUnhealthy",
        ),
        "rules refused": (
            batch("Succeeded", applied=Applied(refusals=(Refusal("rules", "x", "no"),))),
            "Submitted",
            Stuck,
            "RulesRejected",
        ),
        "tasks that publish": (
            deleted(replace(STEADY, state="Stopping", stopping_at=JUST_NOW), leftover_tasks=("x",)),
            "",
            Wait,
            "Stopping",
        ),
    },
)
def test_state_without_action_yields_expected_reason(
    facts: Facts, met: str, kind: type[Wait | Stuck], reason: str
) -> None:
    decision = evaluate(facts)
    assert isinstance(decision.verdict, kind)
    assert decision.phase == met
    assert decision.verdict.reason == reason


def test_gates_are_in_expected_order() -> None:
    """A batch stops its previous run first; a stream only once Druid has the new one."""
    accepted = ["NoOtherController", "Unchanged", "RouterFound", "IdFree"]
    submitted = ["SubmissionRecorded", "Submitted"]
    assert [gate.name for gate in BATCH] == [
        *(*accepted, "OthersEnded", "NotHeld", *submitted),
        *("PoliciesWritten", "Succeeded", "PoliciesInSync"),
    ]
    assert [gate.name for gate in STREAM] == [
        *(*accepted, *submitted, "StopsRequested"),
        *("PoliciesWritten", "InSync", "OthersEnded", "Healthy", "PoliciesInSync"),
    ]
    assert [gate.name for gate in DELETION] == ["RouterFound", "OthersEnded", "PoliciesWritten"]


def test_gates_are_named_after_their_functions() -> None:
    for gate in (*BATCH, *STREAM, *DELETION):
        assert gate.name == gate.check.__name__.title().replace("_", "")

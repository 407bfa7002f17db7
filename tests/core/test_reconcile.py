"""The reconcile loop: reads, locking, writes, termination and the resulting decision."""

from collections.abc import Callable
from dataclasses import dataclass, field

from hooks.core.decision import Act, Decision, Evidence, Gate, Met, Stuck, Verdict, Wait, decide
from hooks.core.errors import (
    Blocked,
    EffectError,
    Misconfigured,
    OutOfTime,
    Refused,
    Taken,
    Unavailable,
)
from hooks.core.reconcile import ReconcileResult, Reconciliation, reconcile
from tests.support.postgres.sqlstates import OBJECT_IN_USE
from tests.support.tables import rows

STEPS = ("row", "role", "database")


@dataclass
class FakeSystem:
    """A system in which three things must be created, with injectable faults."""

    created: list[str] = field(default_factory=list)
    free: bool = True
    faults: dict[str, Callable[[], None]] = field(default_factory=dict)
    effects: list[tuple[str, str]] = field(default_factory=list)
    locked: bool = False
    observations: list[bool] = field(default_factory=list)
    """For each observation, whether the lock was held."""
    lasting: bool = True
    has_lock: bool = True

    def run(self) -> ReconcileResult[tuple[str, ...], str]:
        return reconcile(
            Reconciliation(
                gather=self.gather,
                decide=lambda facts: decide(GATES, facts),
                act=self.act,
                lock=self.lock if self.has_lock else None,
                on_effect=lambda action, outcome: self.effects.append((action, outcome)),
            )
        )

    def gather(self) -> tuple[str, ...]:
        self.observations.append(self.locked)
        return tuple(self.created)

    def act(self, action: str, _facts: tuple[str, ...]) -> None:
        if action in self.faults:
            self.faults.pop(action)()
        if self.lasting:
            self.created.append(action)

    def lock(self) -> bool:
        self.locked = self.free
        return self.free


def gate(step: str) -> Gate[tuple[str, ...], str]:
    def judge(facts: tuple[str, ...]) -> Verdict[str]:
        return Met() if step in facts else Act(step, "ProvisioningFailed", f"making {step}")

    return Gate(step, judge, phase=step.title())


GATES = tuple(gate(step) for step in STEPS)


def fail(error: EffectError) -> Callable[[], None]:
    def raise_it() -> None:
        raise error

    return raise_it


def test_converged_state_is_read_once_without_lock() -> None:
    system = FakeSystem(created=list(STEPS))
    outcome = system.run()
    assert outcome == ReconcileResult(STEPS, Decision("Database", "", Met()))
    assert system.observations == [False]


def test_writes_use_facts_read_under_lock() -> None:
    system = FakeSystem()
    outcome = system.run()
    assert outcome == ReconcileResult(STEPS, Decision("Database", "", Met()))
    assert system.observations == [False, True, True, True, True]
    assert system.effects == [("row", "ok"), ("role", "ok"), ("database", "ok")]


def test_nothing_is_written_while_lock_is_busy() -> None:
    system = FakeSystem(free=False)
    outcome = system.run()
    assert outcome.busy is True
    assert system.created == []


def test_failed_write_ends_loop_with_its_reason() -> None:
    system = FakeSystem(faults={"role": fail(Unavailable("PostgreSQL", "timed out"))})
    outcome = system.run()
    assert outcome.decision == Decision(
        "Row",
        "role",
        Wait("DependencyUnavailable", "making role failed. PostgreSQL: timed out"),
    )
    assert system.effects == [("row", "ok"), ("role", "Unavailable")]


def test_rejected_write_keeps_gate_reason() -> None:
    system = FakeSystem(
        faults={"role": fail(Blocked("PostgreSQL", "it is in use", code=OBJECT_IN_USE))}
    )
    outcome = system.run()
    assert outcome.decision.verdict == Wait(
        "ProvisioningFailed", "making role failed. PostgreSQL: it is in use (55006)"
    )


def test_ineffective_write_is_not_repeated() -> None:
    system = FakeSystem(lasting=False)
    outcome = system.run()
    assert outcome.decision.verdict == Stuck("ProvisioningFailed", "making row")
    assert system.effects == [("row", "ok")]


def test_lost_race_is_reevaluated_after_new_read() -> None:
    system = FakeSystem()

    def somebody_else_did() -> None:
        system.created.append("role")
        raise Taken("PostgreSQL", "the role exists")

    system.faults["role"] = somebody_else_did
    outcome = system.run()
    assert outcome.decision == Decision("Database", "", Met())
    assert system.created == list(STEPS)


def test_lost_race_without_progress_ends_as_stuck() -> None:
    system = FakeSystem()
    system.lasting = False
    system.faults["row"] = fail(Taken("PostgreSQL", "the row exists"))
    outcome = system.run()
    assert outcome.decision.verdict == Stuck("ProvisioningFailed", "making row")


def test_exceeded_deadline_leaves_action_pending() -> None:
    system = FakeSystem(faults={"role": fail(OutOfTime("PostgreSQL", "not asked"))})
    outcome = system.run()
    assert outcome.decision.verdict == Act("role", "ProvisioningFailed", "making role")


def test_misconfiguration_ends_as_stuck() -> None:
    system = FakeSystem(faults={"row": fail(Misconfigured("OpenBao", "no such mount"))})
    decision = system.run().decision
    assert decision.verdict == Stuck(
        "ProvisioningFailed", "making row failed. OpenBao: no such mount"
    )
    assert decision.cap == 300


def test_lock_error_is_reported_as_dependency_unavailable() -> None:
    system = FakeSystem()

    def broken() -> bool:
        raise Unavailable("PostgreSQL", "the connection is gone")

    outcome = reconcile(
        Reconciliation(
            gather=system.gather,
            decide=lambda facts: decide(GATES, facts),
            act=system.act,
            lock=broken,
            on_effect=lambda _action, _outcome: None,
        )
    )
    assert outcome.decision.verdict == Wait(
        "DependencyUnavailable", "making row failed. PostgreSQL: the connection is gone"
    )


@rows(
    ("error", "expected"),
    {
        "unavailable": (
            Unavailable("OpenBao", "sealed", retry_after=7),
            Wait("DependencyUnavailable", "OpenBao: sealed", evidence=Evidence.NONE, recheck=7),
        ),
        "out-of-time": (
            OutOfTime("OpenBao", "not asked"),
            Wait("Reconciling", "OpenBao: not asked", evidence=Evidence.NONE),
        ),
    },
)
def test_failed_read_yields_inconclusive_wait(error: EffectError, expected: Wait) -> None:
    assert Wait.on(error) == expected


@rows(
    ("error", "expected"),
    {
        "rejection": (Refused("PostgreSQL", "pg_hba.conf has no entry"), Evidence.OBSTACLE),
        "outage": (Unavailable("PostgreSQL", "no connection"), Evidence.NONE),
        "out-of-time": (OutOfTime("PostgreSQL", "not asked"), Evidence.NONE),
    },
)
def test_failed_login_is_a_result_only_if_it_was_rejected(error, expected):
    wait = Wait.on_login(error, reason="ProvisioningFailed")
    assert wait.evidence is expected


def test_without_a_lock_the_first_observation_is_acted_on() -> None:
    system = FakeSystem(created=list(STEPS[:-1]), has_lock=False)
    outcome = system.run()
    assert outcome.facts == STEPS
    assert system.observations == [False, False]

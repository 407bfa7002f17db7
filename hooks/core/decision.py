"""Decide on the next action, with an ordered list of gates over one set of facts.

A gate is a pure check. The first unmet gate reports the problem and requests at most one action,
which `reconcile` performs.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import wraps

from hooks.core.conditions import MAX_BACKOFF_MANUAL, MAX_BACKOFF_TRANSIENT, RECONCILING
from hooks.core.errors import EffectError, Misconfigured, OutOfTime, Remedy, Unavailable
from hooks.core.messages import failure, sentences


@dataclass(frozen=True, slots=True)
class Met:
    """The gate's requirement is met; a note is appended to the message of a Ready object.

    Example: `Met()` if the role can log in, or `Met("annotation x is unknown")` with a warning.
    """

    note: str = ""


@dataclass(frozen=True, slots=True)
class Act[A]:
    """An action is needed to meet the gate.

    Example: the database is missing, so the gate asks for `CreateDatabase`, with a message such as
    "creating the database". The controller performs it, and evaluates the gates again.

    Attributes:
        action: what to do, as data that holds no secrets.
        reason: the condition reason if the action fails; empty to use that of the error.
        message: the work, such as "creating the database", to which a failure adds "failed".
        states_problem: the message instead states the problem that the action repairs.
    """

    action: A
    reason: str
    message: str
    states_problem: bool = False


class Evidence(Enum):
    """What a sync has observed when it decides to wait."""

    STATE = auto()
    """The state of what the object manages, such as a Secret that does not exist yet."""
    OBSTACLE = auto()
    """Only what prevents reading that state, such as a missing Instance. The phase is kept."""
    NONE = auto()
    """Nothing, as after a failed read. The phase is kept, and a sync request stays pending."""


@dataclass(frozen=True, slots=True)
class Wait:
    """No action is possible now, but the problem may resolve itself.

    Example: External Secrets has not created the Secret yet. If OpenBao could not be read, the
    gate returns `Wait.on(error)`.

    Attributes:
        evidence: what the sync has observed.
        recheck: the initial seconds until the next sync; None for the usual backoff.
        overdue: the reason to report once the wait is overdue; empty if it never is.
        grace: for how many seconds a new object reports this as progress instead of a failure.
    """

    reason: str
    message: str
    evidence: Evidence = Evidence.STATE
    recheck: float | None = None
    overdue: str = ""
    remedy: Remedy | None = None
    grace: float = 0

    @property
    def inconclusive(self) -> bool:
        """Whether the state was not observed, so that nothing is known to have changed."""
        return self.evidence is not Evidence.STATE

    @classmethod
    def on(
        cls, error: EffectError, *, reason: str | None = None, subject: str = "", context: str = ""
    ) -> Wait:
        """Wait for a read that failed.

        Args:
            error: why it failed.
            reason: the condition reason; None to use that of the error.
            subject: what was being checked, such as "the registry".
            context: the first sentence of a failure, if not that checking the subject failed.
        """
        if isinstance(error, OutOfTime):
            progress = f"{subject}: {error}" if subject else str(error)
            return cls(RECONCILING, progress, evidence=Evidence.NONE)
        if subject and not context:
            context = f"checking {subject} failed"
        text = failure(str(error), context=context)
        reason = reason or error.reason
        return cls(
            reason, text, evidence=Evidence.NONE, recheck=error.retry_after, remedy=error.remedy
        )

    @classmethod
    def on_login(cls, error: EffectError, *, reason: str, subject: str = "") -> Wait:
        """Wait for a login that failed. Unlike an outage, a rejection is the result of a sync."""
        wait = cls.on(error, reason=reason, subject=subject)
        return wait if isinstance(error, Unavailable) else replace(wait, evidence=Evidence.OBSTACLE)


@dataclass(frozen=True, slots=True)
class Stuck:
    """The problem needs a manual fix.

    Example: a database with the requested name exists, and belongs to another Tenant.
    """

    reason: str
    message: str
    remedy: Remedy | None = None


@dataclass(frozen=True, slots=True)
class Ended(Stuck):
    """The object asks to stop at this gate until it is edited, so it is Ready with this reason.

    Example: a login has expired. Helm and Flux would wait for any other status until they time out.

    Attributes:
        phase: the phase that the object has at least reached; empty for that of the earlier gates.
    """

    phase: str = ""


type Verdict[A] = Met | Act[A] | Wait | Stuck


@dataclass(frozen=True, slots=True)
class Gate[F, A]:
    """One requirement of a resource.

    Attributes:
        name: an adjective or participle, like a condition type.
        check: a pure function from facts to a verdict.
        phase: the phase that is reached when it is met, if any.
        reasons: the failures that it can report.
        keeps_phase: nothing is missing while it is unmet, so the phase does not move back.
    """

    name: str
    check: Callable[[F], Verdict[A]]
    phase: str = ""
    reasons: frozenset[str] = frozenset()
    keeps_phase: bool = False

    @property
    def requirement(self) -> str:
        """The first line of the check's docstring, which `hooks why` shows."""
        return (self.check.__doc__ or "").partition("\n")[0]

    def on[Whole](self, select: Callable[[Whole], F]) -> Gate[Whole, A]:
        """Return this gate for larger facts, from which `select` picks the part that it checks."""
        selected = wraps(self.check)(lambda facts: self.check(select(facts)))
        return Gate(self.name, selected, self.phase, self.reasons, self.keeps_phase)


@dataclass(frozen=True, slots=True)
class Decision[A]:
    """The result of evaluating the gates.

    Attributes:
        phase: the phase of the last gate that was met; empty when none was.
        gate: the name of the first unmet gate; empty when all are met.
        verdict: the verdict of that gate; Met when all are met.
        reasons: the failures that the unmet gate can report.
        keeps_phase: as for the unmet gate.
    """

    phase: str
    gate: str
    verdict: Verdict[A]
    reasons: frozenset[str] = frozenset()
    keeps_phase: bool = False

    def reworded(self, reword: Callable[[str], str]) -> Decision[A]:
        """Return the decision with a rewritten message."""
        if isinstance(self.verdict, Met):
            return self
        return replace(self, verdict=replace(self.verdict, message=reword(self.verdict.message)))

    @property
    def action(self) -> A | None:
        """The requested action, if any."""
        return self.verdict.action if isinstance(self.verdict, Act) else None

    @property
    def inconclusive(self) -> bool:
        """Return whether nothing is known to have changed; see Wait."""
        return isinstance(self.verdict, Wait) and self.verdict.inconclusive

    @property
    def remedy(self) -> Remedy | None:
        """What a user should do next, if the verdict specifies it."""
        return self.verdict.remedy if isinstance(self.verdict, Wait | Stuck) else None

    @property
    def cap(self) -> float:
        """The longest delay before the next sync, in seconds."""
        return MAX_BACKOFF_MANUAL if isinstance(self.verdict, Stuck) else MAX_BACKOFF_TRANSIENT


def decide[F, A](gates: Sequence[Gate[F, A]], facts: F) -> Decision[A]:
    """Evaluate the gates in order, and stop at the first that is not met."""
    phase = ""
    notes = []
    for gate in gates:
        verdict = gate.check(facts)
        if not isinstance(verdict, Met):
            return Decision(phase, gate.name, verdict, gate.reasons, gate.keeps_phase)
        phase = gate.phase or phase
        notes.append(verdict.note)
    return Decision(phase, "", Met(sentences(*notes)))


def failed(error: EffectError, act: Act[object]) -> Wait | Stuck:
    """Return the verdict of a gate whose action failed."""
    if isinstance(error, OutOfTime):
        return Wait(RECONCILING, f"{act.message}: {error}")
    context = act.message if act.states_problem else f"{act.message} failed"
    text = failure(str(error), context=context)
    # An unreachable system has the same reason for every action.
    reason = error.reason if isinstance(error, Unavailable) else act.reason or error.reason
    if isinstance(error, Misconfigured):
        return Stuck(reason, text)
    return Wait(reason, text, recheck=error.retry_after)

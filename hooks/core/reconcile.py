"""The reconcile loop: observe, decide, act.

The first observation takes no lock, so an idle sync writes nothing and never waits. If an action is
needed, the object's lock is taken and everything is read again. Actions run only under the lock, on
facts that were read under it. A resource whose actions are safe to run concurrently has no lock,
and acts on its first observation.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace

from hooks.core.conditions import RECONCILING
from hooks.core.decision import Act, Decision, Evidence, Stuck, Wait, failed
from hooks.core.errors import EffectError, OutOfTime, Taken


@dataclass(frozen=True, slots=True)
class ReconcileResult[F, A]:
    """The last facts and decision; the verdict is still an Act if time ran out.

    Attributes:
        busy: another request holds the lock, so nothing was written and the facts are unreliable.
    """

    facts: F
    decision: Decision[A]
    busy: bool = False


@dataclass(frozen=True, slots=True)
class Reconciliation[F, A]:
    """The steps of a reconciliation.

    Attributes:
        act: performs an action and returns the updated facts, or None to have them gathered again.
        lock: tries to take the object's lock until the request ends; None if it needs none.
        on_effect: receives each action and its outcome ("ok" or the class name of an error).
        refresh: reads, after the last action, what others may have changed meanwhile.
        writes_expected: take the lock first, which saves one observation.
    """

    gather: Callable[[], F]
    decide: Callable[[F], Decision[A]]
    act: Callable[[A, F], F | None]
    lock: Callable[[], bool] | None
    on_effect: Callable[[A, str], None]
    refresh: Callable[[F], F] = lambda facts: facts
    writes_expected: bool = False


def reconcile[F, A](parts: Reconciliation[F, A]) -> ReconcileResult[F, A]:
    """Run the loop until no action is needed, one fails or repeats, or time runs out."""
    if parts.lock is None:
        return _converge(parts)
    if parts.writes_expected:
        with suppress(EffectError):  # the observation below reports the error
            return _converge(parts) if parts.lock() else _busy(parts, parts.gather())
    facts = parts.gather()
    decision = parts.decide(facts)
    if not isinstance(decision.verdict, Act):
        return ReconcileResult(facts, decision)
    try:
        return _converge(parts) if parts.lock() else _busy(parts, facts)
    except EffectError as error:
        return ReconcileResult(facts, replace(decision, verdict=failed(error, decision.verdict)))


def _busy[F, A](parts: Reconciliation[F, A], facts: F) -> ReconcileResult[F, A]:
    """Report no result: the lock's holder was writing while these facts were read."""
    held = Wait(RECONCILING, "another request is reconciling this object", evidence=Evidence.NONE)
    return ReconcileResult(facts, replace(parts.decide(facts), verdict=held), busy=True)


def _converge[F, A](parts: Reconciliation[F, A]) -> ReconcileResult[F, A]:
    """Act until nothing is left to do. Two rules keep the result true and the loop finite.

    Success is reported only from facts that were read after the last action. The facts that an
    action returns save a read before the next action, but lack what others have changed meanwhile,
    such as a Secret that took the name while the database was being created.

    No action runs twice. One that is needed again had no effect or was undone, and repeating it
    would hold the lock until the deadline without reporting a cause.
    """
    done: list[A] = []
    updated_facts: F | None = None
    refreshed = False
    while True:
        refreshed = refreshed or updated_facts is None
        facts = parts.gather() if updated_facts is None else updated_facts
        decision = parts.decide(facts)
        verdict = decision.verdict
        if not isinstance(verdict, Act):
            if refreshed:
                return ReconcileResult(facts, decision)
            updated_facts = parts.refresh(facts)
            refreshed = True
            continue
        if verdict.action in done:
            stuck = Stuck(verdict.reason, verdict.message)
            return ReconcileResult(facts, replace(decision, verdict=stuck))
        try:
            updated_facts = parts.act(verdict.action, facts)
            outcome = "ok"
        except OutOfTime:
            return ReconcileResult(facts, decision)
        except Taken:  # the winner may be another replica, so only a new read shows a conflict
            updated_facts = None
            outcome = "Taken"
        except EffectError as error:
            parts.on_effect(verdict.action, type(error).__name__)
            return ReconcileResult(facts, replace(decision, verdict=failed(error, verdict)))
        parts.on_effect(verdict.action, outcome)
        done.append(verdict.action)
        refreshed = False

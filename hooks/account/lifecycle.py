"""Run the gates of a kind that has an account, and build the response to Metacontroller."""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Generic, TypeVar

from hooks import diagnosis
from hooks.account import (
    client_endpoint,
    external_secret,
    limits,
    role,
    rotation,
    rotation_status,
    secret,
    status,
)
from hooks.account.deletion import Removal
from hooks.account.facts import Provision
from hooks.account.gates import F, evaluate
from hooks.account.reasons import INVALID_SPEC
from hooks.account.rotation_status import ROTATED
from hooks.account.session import AccountSession
from hooks.account.spec import PENDING
from hooks.clients import Services, SessionInfo, StoredCredential
from hooks.clients.postgres.errors import LimitReached
from hooks.core import contract, manifests, report
from hooks.core.conditions import (
    MAX_BACKOFF_MANUAL,
    MAX_BACKOFF_TRANSIENT,
    MIN_RECHECK,
    READY,
    Condition,
    backoff,
)
from hooks.core.contract import Request, Response
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, decide
from hooks.core.errors import EffectError, OutOfTime, Taken, read_or_error
from hooks.core.manifests import Manifest
from hooks.core.reconcile import ReconcileResult, Reconciliation, reconcile
from hooks.diagnosis import Diagnosis

D = TypeVar("D")

READY_RECHECK = 600
READY_SPREAD = 120

_ROTATION_GATES = frozenset(gate.name for gate in rotation.GATES)
_CHILD_GATES = frozenset({"", *(gate.name for gate in secret.GATES)})
"""If the evaluation reaches one of these, everything that the ExternalSecret needs is verified."""


@dataclass(frozen=True, slots=True)
class Provisioner(Generic[F]):
    """Reconciles the live objects of one kind.

    Attributes:
        refresh: observes again after the last action.
        fields: returns the kind's status fields.
        on_effect: receives each action and its outcome.
        urgent: yields actions that run even if a gate is unmet or another action fails. It cannot
            rely on the gates, and must verify ownership itself.
        conditions: returns the kind's conditions other than Ready.
    """

    gates: Sequence[Gate[F, Provision]]
    refresh: Callable[[F, AccountSession], F]
    fields: Callable[[F], Manifest]
    on_effect: Callable[[object, str], None]
    urgent: Callable[[F], Iterable[Act[Provision]]] = role.password_change
    conditions: Callable[[F], Sequence[Condition]] = lambda _facts: ()

    @property
    def phases(self) -> list[str]:
        """The phases of the status, in order."""
        return [gate.phase for gate in self.gates]

    def reject(self, request: Request, problems: list[str], now: datetime) -> Response:
        """Report an invalid spec, and change nothing else."""
        decision: Decision[Provision] = Decision(
            PENDING, "", Stuck(INVALID_SPEC, "; ".join(problems))
        )
        reported = status.present({}, decision, request.parent, self.phases, now)
        return Response(reported, contract.unchanged_children(request), MAX_BACKOFF_MANUAL)

    def sync(
        self,
        request: Request,
        session: AccountSession,
        gather: Callable[[], F],
        *,
        lock: str,
        writes_expected: bool = False,
    ) -> Response:
        """Reconcile an object; actions run under the advisory lock with this key."""

        def act(action: Provision, facts: F) -> F | None:
            try:
                account = action(facts.account, session)
            except (OutOfTime, Taken):
                raise
            except EffectError:
                self._run_urgent(facts, session, failed=action)
                raise
            return None if account is None else replace(facts, observation=account)

        result = reconcile(
            Reconciliation(
                gather=gather,
                decide=self._decide,
                act=act,
                lock=lambda: session.admin().try_lock(lock),
                on_effect=self.on_effect,
                refresh=lambda facts: self.refresh(facts, session),
                writes_expected=writes_expected,
            )
        )
        if result.busy and report.is_current(request.parent):
            return _busy(request, session.services.now)
        return self._respond(request, result, session.services)

    def _respond(
        self, request: Request, result: ReconcileResult[F, Provision], services: Services
    ) -> Response:
        parent, facts, now = request.parent, result.facts, services.now
        last = decision = result.decision.reworded(services.credentials.named)
        if last.gate in _ROTATION_GATES:  # they never affect Ready
            decision = evaluate(self.gates, facts)
        others: dict[str, Condition | None] = {each.type: each for each in self.conditions(facts)}
        if facts.row and facts.row.opened and not result.busy:
            others[ROTATED] = rotation_status.condition(facts.account, last.verdict)
        reported = status.present(self.fields(facts), decision, parent, self.phases, now)
        reported["conditions"] += status.others(others, parent, now)
        children = _children(replace(result, decision=decision)) or _kept_children(result, request)
        if not isinstance(decision.verdict, Met):
            return Response(reported, children, report.recheck(decision, reported, now))
        # The UID spreads the resyncs of Ready objects over time.
        offset = zlib.crc32(manifests.uid(parent).encode()) % (2 * READY_SPREAD + 1) - READY_SPREAD
        recheck = float(READY_RECHECK + offset)
        if facts.account.is_rotating:
            recheck = min(recheck, rotation_status.recheck(facts.account, last.verdict))
        return Response(reported, children, recheck)

    def explain(self, facts: F, found: Manifest, services: Services) -> Diagnosis:
        """Diagnose an object without changing anything."""
        decision = evaluate(self.gates, facts).reworded(services.credentials.named)
        result = diagnosis.of_decision(self.gates, decision, found, services.now)
        if facts.row is None:
            return result
        details = rotation_status.summary(facts.row.rotation, found, services.now)
        return replace(result, details=details)

    def _decide(self, facts: F) -> Decision[Provision]:
        """Prefer a revocation, then the gates, then urgent actions, then a rotation."""
        decision = evaluate(self.gates, facts)
        if facts.row and (revocation := rotation.revocation(facts.account)):
            return replace(decision, verdict=revocation)
        if decision.action is None:
            decision = replace(decision, verdict=next(self._urgent(facts), decision.verdict))
        if isinstance(decision.verdict, Met) and facts.account.is_rotating:
            step = decide(rotation.GATES, facts.account)
            return step if step.gate else decision
        return decision

    def _urgent(self, facts: F) -> Iterator[Act[Provision]]:
        yield from self.urgent(facts)
        if facts.row is not None:
            yield from limits.corrections(facts.account)
            yield from rotation.repairs(facts.account)

    def _run_urgent(self, facts: F, session: AccountSession, *, failed: Provision) -> None:
        for action in (each.action for each in self._urgent(facts) if each.action != failed):
            result = read_or_error(partial(action, facts.account, session))
            has_failed = isinstance(result, EffectError)
            self.on_effect(action, type(result).__name__ if has_failed else "ok")


def _kept_children(result: ReconcileResult[F, Provision], request: Request) -> tuple[Manifest, ...]:
    """Return the observed ExternalSecret, kept in step with the role's password."""
    children = contract.unchanged_children(request)
    if result.busy or result.facts.row is None:
        return children
    facts = result.facts.account
    credential, accepted = (
        facts.verified_credential,
        isinstance(facts.probe, SessionInfo | LimitReached),
    )
    if credential is None or not (accepted or role.is_password_rejected(facts)):
        return children
    return tuple(
        external_secret.following_role(each, credential, is_accepted=accepted) for each in children
    )


def _children(result: ReconcileResult[F, Provision]) -> tuple[Manifest] | None:
    """Return the desired ExternalSecret, or None to keep the observed one."""
    if result.busy or result.decision.gate not in _CHILD_GATES:
        return None
    facts = result.facts.account
    credential, store, before = facts.credential, facts.store, facts.external_secret
    if (
        secret.name_conflict(facts)
        or not isinstance(credential, StoredCredential)
        or not isinstance(store, str)
    ):
        return None
    return (
        external_secret.render(
            facts.spec,
            client_endpoint.for_secret(facts),
            credential,
            store,
            before,
            rotating=facts.is_rotating,
        ),
    )


@dataclass(frozen=True, slots=True)
class Finalizer(Generic[D]):
    """Deletes the objects of one kind.

    Attributes:
        keeps_child: the names of the gates that must be met before the ExternalSecret is deleted.
    """

    gates: Sequence[Gate[D, Removal]]
    evaluate: Callable[[D], Decision[Removal]]
    keeps_child: frozenset[str]
    on_effect: Callable[[object, str], None]

    def finalize(
        self, request: Request, session: AccountSession, gather: Callable[[], D], *, lock: str
    ) -> Response:
        """Take the next steps of a deletion, under the advisory lock with this key."""
        parent, now = request.parent, session.services.now
        result = reconcile(
            Reconciliation(
                gather=gather,
                decide=self.evaluate,
                act=lambda action, _facts: action(session),
                lock=lambda: session.admin().try_lock(lock),
                on_effect=self.on_effect,
            )
        )
        if result.busy and manifests.condition(parent, READY):
            return _busy(request, now)
        decision = result.decision.reworded(session.services.credentials.named)
        reported = status.deleting(decision, parent, now)
        if isinstance(decision.verdict, Met):
            return Response(reported, finalized=True)
        keep = result.busy or decision.gate in self.keeps_child
        children = contract.unchanged_children(request) if keep else ()
        return Response(reported, children, report.recheck(decision, reported, now))

    def explain(self, facts: D, found: Manifest, services: Services) -> Diagnosis:
        """Diagnose a deletion without changing anything."""
        decision = self.evaluate(facts).reworded(services.credentials.named)
        return diagnosis.of_decision(self.gates, decision, found, services.now)


def _busy(request: Request, now: datetime) -> Response:
    """Change nothing while another request holds the object's lock."""
    ready = manifests.condition(request.parent, READY)
    later = backoff(ready, now=now, cap=MAX_BACKOFF_TRANSIENT)
    recheck = MIN_RECHECK if ready.get("status") == "True" else later
    return Response(request.parent["status"], contract.unchanged_children(request), recheck)

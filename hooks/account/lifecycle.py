"""Run the gates of a kind that has an account, and build the response to Metacontroller."""

from __future__ import annotations

import math
import zlib
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Generic, TypeVar

from hooks import diagnosis
from hooks.account import (
    client_endpoint,
    priorities,
    projection,
    role,
    rotation,
    rotation_status,
    secret,
    status,
)
from hooks.account.deletion import Removal
from hooks.account.facts import (
    CLIENT_ENDPOINT_VERIFIED,
    PROJECTED,
    AccountFacts,
    Previous,
    Provision,
)
from hooks.account.gates import F, evaluate
from hooks.account.projection import Projection
from hooks.account.reasons import INVALID_SPEC
from hooks.account.rotation_status import ROTATED
from hooks.account.session import AccountSession
from hooks.account.spec import PENDING
from hooks.clients import Services
from hooks.core import contract, manifests, report
from hooks.core.conditions import (
    MAX_BACKOFF_MANUAL,
    MAX_BACKOFF_TRANSIENT,
    MIN_RECHECK,
    READY,
    Condition,
    recheck_after,
)
from hooks.core.contract import Request, Response
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, Verdict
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


@dataclass(frozen=True, slots=True, kw_only=True)
class Provisioner(Generic[F]):
    """Reconciles the live objects of one kind.

    Attributes:
        refresh: observes again after the last action.
        fields: returns the kind's status fields.
        owns_database: returns whether the ownership of the account's database is verified.
        kv_path: returns the path of an object's credential, even if its spec is invalid.
        on_effect: receives each action and its outcome.
        urgent: yields actions that run even if a gate is unmet or another action fails. It cannot
            rely on the gates, and must verify ownership itself.
        conditions: returns the kind's conditions other than Ready.
        recheck: returns the most seconds until the next sync of a Ready object.
    """

    gates: Sequence[Gate[F, Provision]]
    refresh: Callable[[F, AccountSession], F]
    fields: Callable[[F], Manifest]
    owns_database: Callable[[F], bool]
    kv_path: Callable[[Manifest], str]
    on_effect: Callable[[object, str], None]
    urgent: Callable[[F], Iterable[Act[Provision]]] = role.password_change
    conditions: Callable[[F], Sequence[Condition]] = lambda _facts: ()
    recheck: Callable[[F], float] = lambda _facts: math.inf

    @property
    def phases(self) -> list[str]:
        """The phases of the status, in order."""
        return [gate.phase for gate in self.gates]

    def reject(self, request: Request, problems: list[str], services: Services) -> Response:
        """Report an invalid spec, and leave the Secret as it is."""
        parent, now = request.parent, services.now
        decision: Decision[Provision] = Decision(
            PENDING, "", Stuck(INVALID_SPEC, "; ".join(problems))
        )
        reported = status.present({}, decision, parent, self.phases, now)
        kept = self._keep(request, None, services)
        others = {PROJECTED: kept.condition, **report.warning(decision, reported)}
        others |= rotation_status.unobserved(parent)
        reported["conditions"] += report.others(others, parent, now)
        return _response(report.acknowledged(reported, parent), kept.children, MAX_BACKOFF_MANUAL)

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
        done: list[Provision] = []

        def act(action: Provision, facts: F) -> F | None:
            try:
                account = action(facts.account, session)
            except (OutOfTime, Taken):
                raise
            except EffectError:
                self._run_urgent(facts, session, failed=action)
                raise
            done.append(action)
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
        if changed := role.password_changed(done, result.facts):
            session.services.events.add(changed)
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
        fields = self.fields(facts)
        if (row := facts.row_if_read) and row.opened and not result.busy:
            others[ROTATED] = rotation_status.condition(facts.account, last.verdict)
            fields |= rotation_status.fields(facts.account, parent)
        else:
            others |= rotation_status.unobserved(parent)
        reported = status.present(fields, decision, parent, self.phases, now)
        children = contract.unchanged_children(request)
        if not result.busy:
            projected = self._project(request, facts, decision, services)
            children = projected.children
            others[PROJECTED] = None if report.is_ready(reported) else projected.condition
            others[CLIENT_ENDPOINT_VERIFIED] = client_endpoint.condition(
                facts.observation, Previous.of(parent)
            )
        others |= report.warning(decision, reported)
        reported["conditions"] += report.others(others, parent, now)
        if report.is_result(decision) and not result.busy:
            reported = report.acknowledged(reported, parent)
        if not isinstance(decision.verdict, Met):
            return _response(reported, children, report.recheck(decision, reported, now))
        recheck = min(_ready_recheck(facts.account, last.verdict), self.recheck(facts))
        return _response(reported, children, recheck)

    def _project(
        self, request: Request, facts: F, decision: Decision[Provision], services: Services
    ) -> Projection:
        if decision.gate in _CHILD_GATES:  # Ready reports on the Secret
            child = projection.desired(facts.account)
            kept = (child,) if child else self._keep(request, facts.account, services).children
            return Projection(kept, projection.restoring(facts.account))
        row = facts.row_if_read
        is_owned = row is not None and row.opened and self.owns_database(facts)
        maintained = is_owned and projection.maintain(facts.account, request.parent, services.now)
        return maintained or self._keep(request, facts.observation, services)

    def _keep(self, request: Request, observation: object, services: Services) -> Projection:
        children, previous = contract.unchanged_children(request), Previous.of(request.parent)
        if isinstance(observation, AccountFacts):
            credential, is_accepted = observation.credential, observation.is_accepted
            return projection.keep(children, credential, previous, is_accepted=is_accepted)
        # The server was not read, so no new password can be set. A Secret can still be refreshed.
        read = partial(services.credentials.read, self.kv_path(request.parent))
        newest = read_or_error(read) if children else None
        return projection.keep(children, newest, previous, is_accepted=False)

    def explain(self, facts: F, found: Manifest, services: Services) -> Diagnosis:
        """Diagnose an object without changing anything."""
        decision = evaluate(self.gates, facts).reworded(services.credentials.named)
        result = diagnosis.of_decision(self.gates, decision, found, services.now)
        planned = self._decide(facts).reworded(services.credentials.named).verdict
        if isinstance(planned, Act) and planned != decision.verdict:  # urgent, or a rotation
            result = diagnosis.with_pending_action(result, planned.message, found)
        if isinstance(planned, Act):
            unmet = (each for each in self.conditions(facts) if each.status == "False")
            differences = (
                each.message for each in unmet if each.message not in result.ready.message
            )
            result = replace(result, notes=(*differences, *result.notes))
        if facts.row_if_read is None:
            return result
        details = rotation_status.summary(facts.row_if_read.rotation, found, services.now)
        return replace(result, details={**result.details, **details})

    def _decide(self, facts: F) -> Decision[Provision]:
        gates = evaluate(self.gates, facts)
        return priorities.choose(priorities.Candidates(facts, gates, partial(self.urgent, facts)))

    def _run_urgent(self, facts: F, session: AccountSession, *, failed: Provision) -> None:
        urgent = priorities.urgent_actions(facts, self.urgent(facts))
        for action in (each.action for each in urgent if each.action != failed):
            result = read_or_error(partial(action, facts.account, session))
            has_failed = isinstance(result, EffectError)
            self.on_effect(action, type(result).__name__ if has_failed else "ok")


@dataclass(frozen=True, slots=True, kw_only=True)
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


def _ready_recheck(facts: AccountFacts, verdict: Verdict[Provision]) -> float:
    """Return the seconds until the next sync of a Ready object; its UID spreads them over time."""
    offset = zlib.crc32(facts.spec.identity.uid.encode()) % (2 * READY_SPREAD + 1) - READY_SPREAD
    recheck = float(READY_RECHECK + offset)
    if client_endpoint.is_move_postponed(facts):
        recheck = client_endpoint.POSTPONED_RECHECK * (1 + offset / (2 * READY_SPREAD))
    if facts.is_rotating:
        recheck = min(recheck, rotation_status.recheck(facts, verdict))
    return recheck


def _response(reported: Manifest, children: tuple[Manifest, ...], recheck: float) -> Response:
    rotated = manifests.condition({"status": reported}, ROTATED)
    logged = {"rotation": rotated.get("reason")} if rotated else {}
    return Response(reported, children, recheck, logged=logged)


def _busy(request: Request, now: datetime) -> Response:
    """Change nothing while another request holds the object's lock."""
    ready = manifests.condition(request.parent, READY)
    later = recheck_after(ready, now=now, cap=MAX_BACKOFF_TRANSIENT)
    recheck = MIN_RECHECK if ready.get("status") == "True" else later
    return _response(request.parent["status"], contract.unchanged_children(request), recheck)

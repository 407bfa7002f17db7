"""The three hooks that a Tenant and a login have in common: parse, reconcile, report."""

from __future__ import annotations

import zlib
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from operator import attrgetter

from hooks import standing
from hooks.account import deletion, facts, projection, status
from hooks.account.deletion import HOLDS_CHILDREN, Remaining
from hooks.account.facts import Facts, Previous
from hooks.account.ownership import object_stranger
from hooks.account.reasons import INVALID_SPEC
from hooks.account.spec import Config, Identity, Spec
from hooks.account.writes import Provision, Removal
from hooks.clients import Credential, Services
from hooks.clients.instances import InstanceSession
from hooks.clients.parents import live
from hooks.core import contract, manifests
from hooks.core.conditions import MAX_BACKOFF_MANUAL, MAX_BACKOFF_TRANSIENT, MIN_RECHECK, backoff
from hooks.core.contract import Request, Response
from hooks.core.decision import Decision, Gate, Met
from hooks.core.manifests import Manifest
from hooks.core.reconcile import ReconcileResult, Reconciliation, reconcile
from hooks.core.report import recheck
from hooks.standing import Kind, Standing

READY_RECHECK = 600
READY_SPREAD = 120

CHILD_GATES = frozenset({"", projection.OBSERVED, projection.PROJECTED, projection.LOGIN_WORKS})
"""Where one of these stops, or none does, everything that the ExternalSecret needs is proved."""


class AccountHooks(ABC):
    """Sync and finalize of a kind that has a role, a credential and a Secret.

    Attributes:
        kind: the parents.
        table: where the registry has them.
        phases: of the status, in their order.
        gates_present, gates_absent: what has to be true of it, and of one that is deleted.
        holds_children: the names of those of the latter before which the ExternalSecret stays.
    """

    children = projection.KINDS
    decorates = False
    kind: Kind
    table: str
    phases: tuple[str, ...]
    gates_present: tuple[Gate[Facts, Provision], ...]
    gates_absent: tuple[Gate[Remaining, Removal], ...]
    holds_children = HOLDS_CHILDREN

    def __init__(self, config: Config, on_effect: Callable[[object, str], None]) -> None:
        self._config = config
        self._on_effect = on_effect

    @abstractmethod
    def parse(self, parent: Manifest) -> Spec | list[str]:
        """Read the spec, or everything that is wrong with it."""

    @abstractmethod
    def begin(self, parent: Manifest) -> Remaining:
        """Return what a parent that is being deleted says itself."""

    @abstractmethod
    def lock(self, identity: Identity) -> str:
        """Return the key of the lock under which the object is changed."""

    @abstractmethod
    def evaluate(self, seen: Facts) -> Decision[Provision]:
        """Judge what a live object needs."""

    @abstractmethod
    def evaluate_removal(self, left: Remaining) -> Decision[Removal]:
        """Judge what an object still needs to be gone."""

    def gather(self, spec: Spec, previous: Previous, access: InstanceSession) -> Facts:
        """Look at everything that a sync needs."""
        return facts.gather(spec, previous, access)

    def gather_remaining(self, before: Remaining, access: InstanceSession) -> Remaining:
        """Look at everything that is left."""
        return deletion.gather(before, access)

    def writes_expected(self, spec: Spec, previous: Previous, access: InstanceSession) -> bool:  # noqa: ARG002  for those who know
        """Return whether the lock is taken before the first look, which saves one."""
        return False

    def retains(self, parent: Manifest) -> bool:  # noqa: ARG002  for those who may
        """Return whether a parent that is deleted leaves everything there."""
        return False

    def retained(self, parent: Manifest, before: Remaining, access: InstanceSession) -> bool:  # noqa: ARG002  for those who may be
        """Let a parent go and leave everything there, if that is wanted; return whether it was."""
        return False

    def sync(self, request: Request, services: Services) -> Response:
        """Bring a live object nearer to Ready and say how far it is."""
        request = live(request, self.kind.resource, services.kubernetes)
        parent = request.parent
        spec = self.parse(parent)
        if not isinstance(spec, Spec):
            reported = status.invalid(spec, parent, self.phases, services.now)
            return Response(reported, contract.unchanged_children(request), MAX_BACKOFF_MANUAL)
        with ExitStack() as stack:
            access = self.access(services, stack)
            outcome = self._reconcile(spec, Previous.of(parent), access)
            if outcome.busy and parent.get("status"):
                return Response(
                    parent["status"], contract.unchanged_children(request), _busy(parent, services)
                )
            reported = status.present(
                outcome.facts, outcome.decision, parent, self._config, self.phases, services.now
            )
            if isinstance(outcome.decision.verdict, Met):
                again = _ready_recheck(spec.identity)
            else:
                again = recheck(outcome.decision, reported, services.now)
            return Response(reported, self._children(outcome, request), again)

    def access(self, services: Services, stack: ExitStack) -> InstanceSession:
        """Return how a call reaches the Instance."""
        return InstanceSession(
            services, self._config.controller_namespace, stack, table=attrgetter(self.table)
        )

    def _reconcile(
        self, spec: Spec, previous: Previous, access: InstanceSession
    ) -> ReconcileResult[Facts, Provision]:
        outcome = reconcile(
            Reconciliation(
                gather=lambda: self.gather(spec, previous, access),
                decide=self.evaluate,
                act=lambda action, seen: action(seen, access),
                lock=lambda: access.admin().try_lock(self.lock(spec.identity)),
                on_effect=self._on_effect,
                look_again=lambda seen: facts.look_again(seen, access),
                writes_expected=self.writes_expected(spec, previous, access),
            )
        )
        told = outcome.decision.told(access.services.credentials.named)
        return replace(outcome, decision=told)

    def _children(
        self, outcome: ReconcileResult[Facts, Provision], request: Request
    ) -> tuple[Manifest, ...]:
        """Return the ExternalSecret as the spec asks for it; until that is proved, as it is."""
        seen = outcome.facts
        proved = outcome.decision.gate in CHILD_GATES and object_stranger(seen) is None
        credential, store = seen.credential, seen.store
        if outcome.busy or not proved or not isinstance(credential, Credential):
            return contract.unchanged_children(request)
        if not isinstance(store, str) or not store:
            return contract.unchanged_children(request)
        endpoint, before = seen.the_instance.endpoint, seen.external_secret
        return (
            projection.external_secret(
                seen.spec, endpoint, credential, self._config, store, before
            ),
        )

    def explain(self, found: Manifest, services: Services) -> Standing:
        """Say how an object stands: look as a sync does, and write nothing."""
        with ExitStack() as stack:
            access = self.access(services, stack)
            if manifests.deleting(found):
                if self.retains(found):
                    return self.kind.by_status(found)
                decision = self.evaluate_removal(self.gather_remaining(self.begin(found), access))
                decision = decision.told(services.credentials.named)
                return standing.judged(self.gates_absent, decision, found, services.now)
            spec = self.parse(found)
            if not isinstance(spec, Spec):
                return standing.invalid(INVALID_SPEC, spec)
            seen = self.gather(spec, Previous.of(found), access)
            decided = self.evaluate(seen).told(services.credentials.named)
            return standing.judged(self.gates_present, decided, found, services.now)

    def finalize(self, request: Request, services: Services) -> Response:
        """Destroy what is proved to be ours, step by step, unless it is to be retained."""
        request = live(request, self.kind.resource, services.kubernetes)
        parent = request.parent
        previous = parent.get("status") or {}
        if not contract.must_finalize(request):
            return Response(previous, contract.unchanged_children(request), finalized=True)
        with ExitStack() as stack:
            access = self.access(services, stack)
            before = self.begin(parent)
            if self.retained(parent, before, access):
                return Response(previous, finalized=True)
            return self._remove(request, before, access)

    def _remove(self, request: Request, before: Remaining, access: InstanceSession) -> Response:
        parent, now = request.parent, access.services.now
        outcome = reconcile(
            Reconciliation(
                gather=lambda: self.gather_remaining(before, access),
                decide=self.evaluate_removal,
                act=lambda action, _seen: action(access),
                lock=lambda: access.admin().try_lock(self.lock(before.identity)),
                on_effect=self._on_effect,
            )
        )
        decision = outcome.decision.told(access.services.credentials.named)
        reported = status.deleting(decision, parent, now)
        if outcome.busy:
            again = _busy(parent, access.services)
            return Response(
                parent.get("status") or reported, contract.unchanged_children(request), again
            )
        if isinstance(outcome.decision.verdict, Met):
            return Response(reported, finalized=True)
        held = (
            contract.unchanged_children(request)
            if outcome.decision.gate in self.holds_children
            else ()
        )
        return Response(reported, held, recheck(outcome.decision, reported, now))


def _busy(parent: Manifest, services: Services) -> float:
    """Return when to look again while another call works on the object."""
    ready = manifests.condition(parent, "Ready")
    if ready.get("status") == "True":
        return MIN_RECHECK
    return backoff(ready, now=services.now, cap=MAX_BACKOFF_TRANSIENT)


def _ready_recheck(identity: Identity) -> float:
    """Return when to look at a Ready object again; the UID spreads them over the round."""
    offset = zlib.crc32(identity.uid.encode()) % (2 * READY_SPREAD + 1) - READY_SPREAD
    return float(READY_RECHECK + offset)

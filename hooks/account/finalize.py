"""The finalize hook of a Tenant or PostgreSQLLogin: the steps of `sync.py`, for a deletion."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from hooks import diagnosis
from hooks.account import status
from hooks.account.deletion import Removal
from hooks.account.lock import Lock
from hooks.account.response import busy
from hooks.account.session import AccountSession
from hooks.clients import Services
from hooks.core import contract, report
from hooks.core.conditions import READY
from hooks.core.contract import Request, Response
from hooks.core.decision import Decision, Gate, Met
from hooks.core.reconcile import Reconciliation, reconcile
from hooks.diagnosis import Diagnosis
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True, kw_only=True)
class Finalizer[D]:
    """Deletes the objects of one kind.

    Attributes:
        keeps_child: the names of the gates that must be met before the ExternalSecret is deleted.
    """

    gates: Sequence[Gate[D, Removal]]
    evaluate: Callable[[D], Decision[Removal]]
    keeps_child: frozenset[str]
    on_effect: Callable[[object, str], None]

    def finalize(
        self, request: Request, session: AccountSession, gather: Callable[[], D], *, lock: Lock
    ) -> Response:
        """Take the next steps of a deletion, under the lock."""
        parent = request.parent
        now = session.services.now
        result = reconcile(
            Reconciliation(
                gather=gather,
                decide=self.evaluate,
                act=lambda action, _facts: action(session),
                lock=lock.take,
                on_effect=self.on_effect,
            )
        )
        if result.busy and manifests.condition(parent, READY):
            return busy(request, lock.retry_after())
        decision = result.decision.reworded(session.services.credentials.reword)
        reported = status.deleting(decision, parent, now)
        if isinstance(decision.verdict, Met):
            return Response(reported, finalized=True)
        if result.busy:
            return Response(reported, contract.unchanged_children(request), lock.retry_after())
        keep = decision.gate in self.keeps_child
        children = contract.unchanged_children(request) if keep else ()
        return Response(reported, children, report.seconds_until_recheck(decision, reported, now))

    def explain(self, facts: D, manifest: Manifest, services: Services) -> Diagnosis:
        """Diagnose a deletion without changing anything."""
        decision = self.evaluate(facts).reworded(services.credentials.reword)
        return diagnosis.of_decision(self.gates, decision, manifest, services.now)

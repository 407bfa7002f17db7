"""The three hooks of a PostgreSQLLogin."""

from __future__ import annotations

from dataclasses import replace

from hooks.account import deletion
from hooks.account.deletion import Remaining
from hooks.account.facts import Facts, Previous
from hooks.account.hooks import AccountHooks
from hooks.account.spec import Identity, Spec
from hooks.account.writes import Provision, Removal
from hooks.clients.instances import InstanceSession
from hooks.core import manifests
from hooks.core.contract import Request
from hooks.core.decision import Decision
from hooks.core.manifests import Manifest
from hooks.login import facts
from hooks.login.deletion import ABSENT, HOLDS_CHILDREN, evaluate_removal
from hooks.login.explain import KIND
from hooks.login.gates import PRESENT, evaluate
from hooks.login.spec import PHASES, adopt_tenant, identity_of, parse


class LoginHooks(AccountHooks):
    """PostgreSQLLogin at `/login/sync`, `/login/finalize` and `/login/customize`."""

    resource = "login"
    kind = KIND
    table = "logins"
    phases = PHASES
    gates_present = PRESENT
    gates_absent = ABSENT
    holds_children = HOLDS_CHILDREN

    def customize(self, request: Request) -> list[Manifest]:
        """Name the Tenant as related, so that its changes wake the login."""
        return [
            {
                "apiVersion": "database.ddupan.top/v1alpha1",
                "resource": "postgresqltenants",
                "namespace": manifests.namespace(request.parent),
                "names": [identity_of(request.parent).tenant],
            }
        ]

    def parse(self, parent: Manifest) -> Spec | list[str]:
        """Read the spec, or everything that is wrong with it."""
        return parse(parent, self._config)

    def begin(self, parent: Manifest) -> Remaining:
        """Return what a login that is being deleted says itself."""
        # The Tenant, which names the Instance, may be gone.
        instance = str((parent.get("status") or {}).get("instance") or "")
        identity = identity_of(parent)
        before = deletion.begin(parent, identity, self._config, instance=instance)
        return replace(before, adopt_tenant=adopt_tenant(identity, self._config))

    def lock(self, identity: Identity) -> str:
        """Return one key for all logins of a Tenant: their rights are in the same catalog rows."""
        return f"logins of {identity.namespace}/{identity.tenant}"

    def gather(self, spec: Spec, previous: Previous, access: InstanceSession) -> Facts:
        """Look at everything that a sync needs."""
        return facts.gather(spec, previous, access)

    def gather_remaining(self, before: Remaining, access: InstanceSession) -> Remaining:
        """Look at everything that is left."""
        return facts.gather_remaining(before, access)

    def evaluate(self, seen: Facts) -> Decision[Provision]:
        """Judge what a live login needs."""
        return evaluate(seen)

    def evaluate_removal(self, left: Remaining) -> Decision[Removal]:
        """Judge what a login still needs to be gone."""
        return evaluate_removal(left)

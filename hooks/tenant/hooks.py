"""The three hooks of a PostgreSQLTenant."""

from __future__ import annotations

from hooks.account import deletion
from hooks.account.deletion import Remaining
from hooks.account.facts import Facts, Instance, Previous
from hooks.account.hooks import AccountHooks
from hooks.account.spec import Identity, Spec
from hooks.account.writes import Provision, Removal
from hooks.clients.instances import InstanceSession
from hooks.core.contract import Request
from hooks.core.decision import Decision
from hooks.core.errors import EffectError, read_or_error
from hooks.core.manifests import Manifest
from hooks.tenant.deletion import ABSENT, evaluate_removal
from hooks.tenant.explain import KIND
from hooks.tenant.gates import PRESENT, evaluate
from hooks.tenant.spec import PHASES, instance_of, parse
from hooks.tenant.writes import MarkUnmanaged


class TenantHooks(AccountHooks):
    """PostgreSQLTenant at `/tenant/sync`, `/tenant/finalize` and `/tenant/customize`."""

    resource = "tenant"
    kind = KIND
    table = "tenants"
    phases = PHASES
    gates_present = PRESENT
    gates_absent = ABSENT

    def customize(self, request: Request) -> list[Manifest]:
        """Name the Instance as related, so that its changes wake the Tenant."""
        instance = instance_of(request.parent)
        if not instance:
            return []
        return [
            {
                "apiVersion": "database.ddupan.top/v1alpha1",
                "resource": "postgresqlinstances",
                "names": [instance],
            }
        ]

    def parse(self, parent: Manifest) -> Spec | list[str]:
        """Read the spec, or everything that is wrong with it."""
        return parse(parent, self._config)

    def begin(self, parent: Manifest) -> Remaining:
        """Return what a Tenant that is being deleted says itself."""
        identity = Identity.of(parent)
        return deletion.begin(parent, identity, self._config, instance=instance_of(parent))

    def lock(self, identity: Identity) -> str:
        """Return the Tenant's UID."""
        return identity.uid

    def evaluate(self, seen: Facts) -> Decision[Provision]:
        """Judge what a live Tenant needs."""
        return evaluate(seen)

    def evaluate_removal(self, left: Remaining) -> Decision[Removal]:
        """Judge what a Tenant with policy Delete still needs to be gone."""
        return evaluate_removal(left)

    def writes_expected(self, spec: Spec, previous: Previous, access: InstanceSession) -> bool:
        """Return whether there is no database yet, and an Instance to make it on."""
        if previous.phase not in ("", *PHASES[:4]):
            return False
        instance = read_or_error(lambda: access.instance_ahead(spec.instance))
        return isinstance(instance, dict) and Instance.of(instance).usable

    def retains(self, parent: Manifest) -> bool:
        """Return whether the policy leaves everything there."""
        return not _delete(parent)

    def retained(self, parent: Manifest, before: Remaining, access: InstanceSession) -> bool:
        """Retain: let go at once. Delete stays Delete once it was written down."""
        return not _delete(parent) and not before.recorded and self._retain(before, access)

    def _retain(self, before: Remaining, access: InstanceSession) -> bool:
        """Mark the row unmanaged, if the server can be reached; False when Delete was decided."""
        action = MarkUnmanaged(before.identity.uid)
        try:
            access.instance(before.instance_name)
            locked = access.admin().try_lock(before.identity.uid)
            row = access.admin().tenants.rows.row(before.identity.uid)
            if row is not None and row.state == "deleting":
                return False
            if row is None or row.state == "unmanaged" or not locked:
                return True
            action(access)
        except EffectError as error:
            self._on_effect(action, type(error).__name__)
            return True
        self._on_effect(action, "ok")
        return True


def _delete(parent: Manifest) -> bool:
    spec = parent.get("spec")
    return isinstance(spec, dict) and spec.get("deletionPolicy") == "Delete"

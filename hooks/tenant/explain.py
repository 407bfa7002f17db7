"""The commands that `hooks why` suggests for a PostgreSQLTenant."""

from collections.abc import Iterator

from hooks.account.explain import commands
from hooks.clients import TENANTS
from hooks.core.errors import Remedy
from hooks.diagnosis import Diagnosis, ExplainedKind
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.spec import child_name


def next_steps(tenant: Manifest, why: Diagnosis, controller_namespace: str) -> Iterator[str]:  # noqa: ARG001  required by ExplainedKind
    """Yield the commands to run next."""
    name = manifests.name(tenant)
    child = child_name(tenant["spec"]["instanceRef"], name)
    remedy = why.next_step(conflict=Remedy.DESCRIBE if manifests.deleting(tenant) else Remedy.ADOPT)
    yield from commands(
        tenant,
        remedy,
        short="pgtenant",
        child=child,
        tenant=name,
    )


KIND = ExplainedKind("PostgreSQLTenant", "pgtenant", TENANTS, next_steps)

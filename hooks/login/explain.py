"""The commands that `hooks why` suggests for a PostgreSQLLogin."""

from collections.abc import Iterator

from hooks.account.explain import commands
from hooks.account.reasons import TENANT_NOT_READY
from hooks.account.spec import login_child_name
from hooks.clients import LOGINS
from hooks.diagnosis import Diagnosis, ExplainedKind, kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


def next_steps(login: Manifest, why: Diagnosis, controller_namespace: str) -> Iterator[str]:  # noqa: ARG001  required by ExplainedKind
    """Yield the commands to run next."""
    if why.ready.reason == TENANT_NOT_READY:
        yield f"{kubectl(login)} get pgtenant -o wide"
        return
    tenant = login["spec"]["tenantRef"]
    child = login_child_name(manifests.name(login))
    yield from commands(
        login,
        why.next_step(),
        short="pglogin",
        child=child,
        tenant=tenant,
    )


KIND = ExplainedKind("PostgreSQLLogin", "pglogin", LOGINS, next_steps)

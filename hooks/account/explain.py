"""The commands that `hooks why` suggests for an account."""

from __future__ import annotations

from hooks.core import manifests, messages
from hooks.core.errors import Remedy
from hooks.core.manifests import Manifest
from hooks.diagnosis import kubectl


def commands(
    found: Manifest,
    remedy: Remedy,
    *,
    short: str,
    child: str,
    tenant: str,
) -> list[str]:
    """Return the commands for a remedy.

    Args:
        found: the object.
        remedy: from the diagnosis.
        short: the short name of its kind.
        child: the name of its ExternalSecret.
        tenant: the name of the Tenant that is adopted for it.
    """
    here, target = kubectl(found), f"{short} {manifests.name(found)}"
    namespace = manifests.namespace(found)
    onboard = f"{messages.PLUGIN} onboard {namespace}"
    describe_child = f"{here} describe externalsecret {child}"
    return {
        Remedy.EDIT: [f"{here} edit {target}"],
        Remedy.WATCH: [f"{here} get {target} --watch"],
        Remedy.ADOPT: [messages.adopt_tenant_command(namespace, tenant)],
        Remedy.INSPECT_SERVER: ["kubectl get pginstance -o wide"],
        Remedy.INSPECT_STORE: [
            f"{here} get secretstore",
            f"{onboard}  # if there is none; prints a script",
            describe_child,
        ],
        Remedy.INSPECT_CHILD: [describe_child],
    }.get(remedy, [f"{here} describe {target}"])

"""The commands that `hooks why` suggests for an account."""

from __future__ import annotations

from hooks.core import manifests
from hooks.core.errors import Remedy
from hooks.core.manifests import Manifest
from hooks.diagnosis import kubectl


def commands(found: Manifest, remedy: Remedy, *, short: str, child: str, adopt: str) -> list[str]:
    """Return the commands for a remedy.

    Args:
        found: the object.
        remedy: from the diagnosis.
        short: the short name of its kind.
        child: the name of its ExternalSecret.
        adopt: the command that shows its adoption steps.
    """
    here, target = kubectl(found), f"{short} {manifests.name(found)}"
    describe_child = f"{here} describe externalsecret {child}"
    return {
        Remedy.EDIT: [f"{here} edit {target}"],
        Remedy.WATCH: [f"{here} get {target} --watch"],
        Remedy.ADOPT: [adopt],
        Remedy.INSPECT_SERVER: ["kubectl get pginstance -o wide"],
        Remedy.INSPECT_STORE: [f"{here} get secretstore", describe_child],
        Remedy.INSPECT_CHILD: [describe_child],
    }.get(remedy, [f"{here} describe {target}"])

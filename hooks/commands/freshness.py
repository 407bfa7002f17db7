"""Tell from an object alone whether the controller has yet to sync it."""

from collections.abc import Iterable

from hooks.commands.kinds import LOGIN, POSTGRESQL, TENANT
from hooks.core import report
from hooks.core.conditions import READY
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_NOT_SYNCED = (
    "if the status stays missing or outdated, the controller may be paused or stopped: ask an"
    " administrator, or see docs/operate/troubleshooting.md#no-status-or-an-old-one"
)
_VAULT = "a sync request stays pending while the vault is sealed, down or refuses the controller"


def advice(objects: Iterable[Manifest]) -> str:
    """Return the possible causes of a missing or outdated status among these objects."""
    if any(map(_may_wait_for_vault, objects)):
        return f"{_VAULT}; otherwise, {_NOT_SYNCED}"
    return _NOT_SYNCED


def _may_wait_for_vault(manifest: Manifest) -> bool:
    has_credential = manifest.get("kind") in (TENANT.name, LOGIN.name)
    return has_credential and report.pending_sync_request(manifest) is not None


def is_outdated(manifest: Manifest) -> bool:
    """Return whether the status predates an edit, a deletion or a sync request."""
    status = manifests.status(manifest)
    if status.get("observedGeneration") != manifests.generation(manifest):
        return True
    # Some failures leave a request unanswered, and only the PostgreSQL kinds answer at all.
    is_ready = manifests.condition(manifest, READY).get("status") == "True"
    answers = any(manifest.get("kind") == kind.name for kind in POSTGRESQL)
    return is_ready and answers and report.acknowledge_sync_request(status, manifest) != status

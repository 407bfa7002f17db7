"""Tell from an object alone whether the controller has yet to sync it."""

from __future__ import annotations

from hooks.commands.kinds import GROUP
from hooks.core import report
from hooks.core.conditions import READY
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

NOT_SYNCED = (
    "if the status stays missing or outdated, the controller may be paused or stopped: ask an"
    " administrator, or see docs/operate/troubleshooting.md#no-status-or-an-old-one"
)


def is_outdated(manifest: Manifest) -> bool:
    """Return whether the status predates an edit, a deletion or a sync request."""
    status = manifests.status(manifest)
    if status.get("observedGeneration") != manifests.generation(manifest):
        return True
    # Some failures leave a request unanswered, and only the PostgreSQL kinds answer at all.
    is_ready = manifests.condition(manifest, READY).get("status") == "True"
    answers = str(manifest.get("apiVersion")).startswith(f"{GROUP}/")
    return is_ready and answers and report.acknowledge_sync_request(status, manifest) != status

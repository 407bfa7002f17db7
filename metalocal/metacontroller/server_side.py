"""Metacontroller's alternative apply strategy: forced server-side apply.

The API server tracks the applied fields, so there is no annotation. An in-memory cache skips the
request if neither the desired nor the observed child has changed since the last one.

An invalid change is not detected before a Recreate.
"""

import json
from typing import TYPE_CHECKING

from hooks.shared import manifests
from hooks.shared.manifests import LAST_APPLIED, SYSTEM_FIELDS
from metalocal.metacontroller import apply
from metalocal.metacontroller.state import SyncError
from metalocal.metacontroller.writes import add_owner

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.strategy import Task
    from metalocal.metacontroller.writes import Writer

MANAGER = "metacontroller"
_Key = tuple[str, str, str, str]


class ServerSideApply:
    """The strategy `server-side-apply`."""

    def __init__(self) -> None:
        self._seen: dict[_Key, tuple[str, str, str]] = {}

    def reconcile(self, writer: Writer, task: Task) -> None:
        """Apply a child by its update method, unless nothing changed."""
        observed = task.observed
        if observed is None:
            self._apply(writer, task)
        elif not manifests.deleting(observed) and not self.is_current(task):
            match task.method:
                case "OnDelete":
                    self._seen[_key(task)] = _state(task, observed)
                case "Recreate":
                    self._recreate(writer, task, observed)
                case "InPlace":
                    self._apply(writer, task)

    def is_current(self, task: Task) -> bool:
        """Return whether nothing has changed since the last request."""
        observed = task.observed or {}
        return self._seen.get(_key(task)) == _state(task, observed)

    def forget(self) -> None:
        """Clear the cache. Field ownership is stored by the API server."""
        self._seen.clear()

    def _apply(self, writer: Writer, task: Task) -> None:
        """Send the apply request, which creates the child or takes over an existing object."""
        if task.observed is not None:
            _drop_annotation(writer, task, task.observed)
        result = writer.apply(_applied(task), MANAGER)
        self._seen[_key(task)] = _state(task, result)

    def _recreate(self, writer: Writer, task: Task, observed: Manifest) -> None:
        """Delete a child that the apply would change; if it has a generation, only for metadata.

        Raises:
            SyncError: The dry run changes the generation, which counts as a concurrent change.
        """
        merged = writer.cluster.apply(_applied(task), manager=MANAGER, dry=True)
        if apply.deep_equal(_comparable(merged), _comparable(observed)):
            self._seen[_key(task)] = _state(task, observed)
            return
        if manifests.generation(merged) != manifests.generation(observed):
            raise SyncError("generation or UID changed during dry run for server-side apply")
        writer.delete(task.kind, observed)
        self._seen.pop(_key(task), None)


def _key(task: Task) -> _Key:
    meta = manifests.metadata(task.desired)
    return task.kind.group, task.kind.kind, meta.get("namespace", ""), meta.get("name", "")


def _state(task: Task, obj: Manifest) -> tuple[str, str, str]:
    """Return the values that must be unchanged for a request to be skipped."""
    generation = manifests.generation(obj)
    version = f"g{generation}" if generation else str(obj["metadata"].get("resourceVersion"))
    return json.dumps(_applied(task), sort_keys=True), version, manifests.uid(obj)


def _applied(task: Task) -> Manifest:
    """Return the request body: with the owner, and without status, system fields and nulls."""
    sent: Manifest = manifests.without_nulls(_comparable(task.desired))
    add_owner(sent, task.parent)
    return sent


def _comparable(obj: Manifest) -> Manifest:
    result = apply.without_last_applied(obj)
    result.pop("status", None)
    for field in SYSTEM_FIELDS:
        result["metadata"].pop(field, None)
    return result


def _drop_annotation(writer: Writer, task: Task, live: Manifest) -> None:
    """Remove the annotation of dynamic apply from an observed child, in a separate request."""
    if task.observed is None or LAST_APPLIED not in manifests.annotations(task.observed):
        return

    def change(current: Manifest) -> bool:
        return current["metadata"].get("annotations", {}).pop(LAST_APPLIED, None) is not None

    live.update(writer.change(task.kind, live, change, part="child"))

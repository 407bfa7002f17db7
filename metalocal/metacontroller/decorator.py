"""Sync one parent of a DecoratorController, in the same steps as Metacontroller.

A decorator adds to objects that it does not own. Its children are the objects that it created,
identified by an annotation; nothing is adopted or released. The parent's labels, annotations and
status change only as the hook specifies. They are written before the children, with the observed
resourceVersion, so a concurrent write wins and ends the sync.
"""

import copy
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import ApiError
from metalocal.metacontroller import response
from metalocal.metacontroller.apply import deep_equal
from metalocal.metacontroller.children import Children, grouped
from metalocal.metacontroller.claim import Objects, key
from metalocal.metacontroller.state import SyncError
from metalocal.metacontroller.sync import Controller
from metalocal.metacontroller.writes import IGNORED_REASONS, Writer, has_finalizer, remove_finalizer

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.kinds import ApiKind
    from metalocal.metacontroller.response import DecoratorResponse

ANNOTATION = "metacontroller.k8s.io/decorator-controller"


class Decorator(Controller):
    """A running DecoratorController."""

    def may_adopt(self, parent: Manifest, orphan: Manifest) -> bool:  # noqa: ARG002 - never
        """Return False: a decorator has no selector for children."""
        return False

    def _sync(self, writer: Writer, parent: Manifest) -> None:
        observed = self._attachments(parent, stale=self._inject_stale_children(writer.item))
        name = self._hook(parent)
        request = self._request(name, parent, children_key="attachments", children=observed)
        body = self._call(name, writer.item, request | {"object": parent})
        reply = response.parse_decorator(name, body, strict=self.spec.hooks[name].strict)
        self._resync_after(writer.item, reply.resync_after)
        if not self._decorate(writer, parent, reply):
            return
        desired = grouped(parent, reply.attachments)
        self._annotate(child for group in desired.values() for child in group.values())
        # Use the observed parent, which has the finalizer even if it was just removed.
        if self._manages_children(parent):
            Children(self.spec, writer, self._parts.strategy).manage(observed, desired, parent)

    def _attachments(self, parent: Manifest, *, stale: bool) -> dict[ApiKind, Objects]:
        """Return the attachments of a parent, with a possibly empty group for each kind."""
        uid = manifests.uid(parent)
        namespace = manifests.namespace(parent)

        def is_attachment(obj: Manifest) -> bool:
            is_in_scope = namespace in ("", manifests.namespace(obj))
            is_annotated = manifests.annotations(obj).get(ANNOTATION) == self.spec.name
            return is_in_scope and is_annotated and manifests.controller_uid(obj) == uid

        cache = self._parts.cache
        return {
            kind: {key(obj): obj for obj in cache.owned(kind, uid, is_attachment, stale=stale)}
            for kind in self.spec.children
        }

    def _decorate(self, writer: Writer, parent: Manifest, reply: DecoratorResponse) -> bool:
        """Write the hook's changes to the parent, and return whether the sync continues.

        Raises:
            SyncError: The parent cannot be written.
        """
        changed = copy.deepcopy(parent)
        meta = changed["metadata"]
        differs = [
            _update(meta.setdefault("labels", {}), reply.labels),
            _update(meta.setdefault("annotations", {}), reply.annotations),
            reply.status is not None and not deep_equal(parent.get("status"), reply.status),
            reply.finalized and has_finalizer(parent, self.spec.finalizer),
        ]
        if not any(differs):
            return True
        try:
            if differs[2]:
                changed["status"] = reply.status
            if differs[2] and self._kind(parent) in writer.cluster.with_status:
                written = writer.put(changed, part="status")
                meta["resourceVersion"] = written["metadata"]["resourceVersion"]
            if reply.finalized:
                remove_finalizer(self.spec.finalizer)(changed)
            writer.put(changed, part="parent")
        except ApiError as error:
            if error.reason in IGNORED_REASONS:
                return False
            raise SyncError(f"can't update {parent['kind']} {key(parent)}: {error}") from error
        return True

    def _annotate(self, children: Iterable[Manifest]) -> None:
        """Annotate children with the controller's name. A non-string annotation drops the rest."""
        for child in children:
            existing = child["metadata"].get("annotations") or {}
            kept = existing if all(isinstance(value, str) for value in existing.values()) else {}
            child["metadata"]["annotations"] = {**kept, ANNOTATION: self.spec.name}


def _update(values: dict[str, str], changes: Mapping[str, str | None]) -> bool:
    """Set the values, delete those that are None, and return whether anything changed."""
    before = dict(values)
    for name, value in changes.items():
        if value is None:
            values.pop(name, None)
        else:
            values[name] = value
    return values != before

"""Sync one parent of a CompositeController, in the same steps as Metacontroller.

The steps are: claim children, collect related objects, call the hook, schedule a resync, remove the
finalizer, reconcile children, write the status. A failed step ends the sync, except that the status
is still written after reconciling children fails.
"""

import copy
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import ApiError
from metalocal.metacontroller import response
from metalocal.metacontroller.apply import deep_equal
from metalocal.metacontroller.children import Children, desired_children
from metalocal.metacontroller.claim import Claims, child_selector
from metalocal.metacontroller.labels import matches
from metalocal.metacontroller.state import SyncError
from metalocal.metacontroller.sync import Controller
from metalocal.metacontroller.writes import IGNORED_REASONS, Writer, remove_finalizer

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest


class Composite(Controller):
    """A running CompositeController."""

    def may_adopt(self, parent: Manifest, orphan: Manifest) -> bool:
        """Return whether an object matches the parent's selector."""
        try:
            return matches(child_selector(self.spec, parent), orphan)
        except SyncError:
            return False

    def _sync(self, writer: Writer, parent: Manifest) -> None:
        stale = self._inject_stale_children(writer.item)
        observed = Claims(self.spec, writer, parent).children(self._parts.cache, stale=stale)
        name = self._hook(parent)
        request = self._request(name, parent, children_key="children", children=observed)
        body = self._call(name, writer.item, request | {"parent": parent})
        reply = response.parse_composite(name, body, strict=self.spec.hooks[name].strict)
        self._resync_after(writer.item, reply.resync_after)
        if reply.finalized:
            parent = self._without_finalizer(writer, parent)
        desired = desired_children(self.spec, parent, reply.children)
        problem: SyncError | None = None
        if self._manages_children(parent):
            try:
                Children(self.spec, writer, self._parts.strategy).manage(observed, desired, parent)
            except SyncError as error:
                problem = error
        self._write_status(writer, parent, reply.status)
        if problem is not None:
            raise problem

    def _without_finalizer(self, writer: Writer, parent: Manifest) -> Manifest:
        change = remove_finalizer(self.spec.finalizer)
        try:
            return writer.change(self.spec.parent, parent, change, part="parent")
        except ApiError as error:
            raise SyncError(f"can't remove finalizer: {error}") from error

    def _write_status(self, writer: Writer, parent: Manifest, status: Manifest) -> None:
        """Replace the status if it differs from the live one, overwriting other writers."""
        wanted = {**status, "observedGeneration": manifests.generation(parent)}

        def change(live: Manifest) -> bool:
            if deep_equal(live.get("status"), wanted):
                return False
            live["status"] = copy.deepcopy(wanted)
            return True

        try:
            writer.change(self.spec.parent, parent, change, part="status")
        except ApiError as error:
            if error.reason not in IGNORED_REASONS:
                raise SyncError(f"can't update status: {error}") from error

"""Claim the children of a parent: adopt orphans that match its selector, release mismatches."""

from typing import TYPE_CHECKING

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from metalocal.cluster.kinds import ApiError
from metalocal.metacontroller.labels import matches
from metalocal.metacontroller.state import SyncError
from metalocal.metacontroller.writes import controller_reference

if TYPE_CHECKING:
    from metalocal.cluster.kinds import ApiKind
    from metalocal.metacontroller.cache import Cache
    from metalocal.metacontroller.config import ControllerSpec
    from metalocal.metacontroller.writes import Writer

CONTROLLER_UID = "controller-uid"

Objects = dict[str, Manifest]
"""Objects by `namespace/name`, or name when cluster-scoped."""


def key(obj: Manifest) -> str:
    """Return the key of an object within its group."""
    return f"{manifests.namespace(obj)}/{manifests.name(obj)}".lstrip("/")


def child_selector(spec: ControllerSpec, parent: Manifest) -> Manifest:
    """Return the selector that a parent's children match.

    Raises:
        SyncError: The parent's spec must have a selector, and has none.
    """
    if spec.generate_selector:
        return {"matchLabels": {CONTROLLER_UID: manifests.uid(parent)}}
    selector = (parent.get("spec") or {}).get("selector") or {}
    if not selector.get("matchLabels") and not selector.get("matchExpressions"):
        raise SyncError(".spec.selector must have either matchLabels, matchExpressions, or both")
    return dict(selector)


class Claims:
    """Claims the children during one sync of one parent."""

    def __init__(self, spec: ControllerSpec, writer: Writer, parent: Manifest) -> None:
        self._spec = spec
        self._writer = writer
        self._parent = parent
        self._selector = child_selector(spec, parent)

    def children(self, cache: Cache, *, stale: bool) -> dict[ApiKind, Objects]:
        """Return the children, with a possibly empty group for each kind.

        Raises:
            SyncError: An object cannot be adopted or released, or the selector is invalid.
        """
        found: dict[ApiKind, Objects] = {}
        for kind in self._spec.children:
            uid = manifests.uid(self._parent)
            candidates = cache.owned(kind, uid, self._is_in_scope, stale=stale)
            try:
                found[kind] = {key(obj): obj for obj in candidates if self._claim(kind, obj)}
            except (ApiError, SyncError) as error:
                raise SyncError(f"can't claim {kind.kind} children: {error}") from error
        return found

    def _is_in_scope(self, obj: Manifest) -> bool:
        """Return whether the parent can own an object; a namespaced one only in its namespace."""
        namespace = manifests.namespace(self._parent)
        return not self._spec.parent.namespaced or manifests.namespace(obj) == namespace

    def _claim(self, kind: ApiKind, obj: Manifest) -> bool:
        owned = manifests.controller_uid(obj) is not None
        matching = matches(self._selector, obj)
        if owned or not matching:
            if owned and not matching and not manifests.deleting(self._parent):
                self._change(kind, obj, adopt=False)
            return owned and matching
        if manifests.deleting(self._parent) or manifests.deleting(obj):
            return False
        self._require_live_parent()
        return self._change(kind, obj, adopt=True)

    def _change(self, kind: ApiKind, obj: Manifest, *, adopt: bool) -> bool:
        """Adopt or release an object, and return whether it still existed."""
        uid = manifests.uid(self._parent)

        def change(live: Manifest) -> bool:
            before = live["metadata"].get("ownerReferences") or []
            kept = [reference for reference in before if reference.get("uid") != uid]
            after = [*kept, controller_reference(self._parent)] if adopt else kept
            live["metadata"]["ownerReferences"] = after
            return bool(after != before)

        try:
            self._writer.change(kind, obj, change, part="child")
        except ApiError as error:
            if error.reason != "NotFound":
                raise
            return False
        return True

    def _require_live_parent(self) -> None:
        name = manifests.name(self._parent)
        live = self._writer.cluster.get(self._spec.parent, manifests.namespace(self._parent), name)
        if live is None or manifests.uid(live) != manifests.uid(self._parent):
            raise SyncError(f"original {self._spec.parent.kind} {name} is gone")
        if manifests.deleting(live):
            raise SyncError(f"{self._spec.parent.kind} {name} has just been deleted")

"""Write to the cluster as Metacontroller's client does, retrying on conflict."""

from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import ApiError, not_found
from metalocal.metacontroller.events import ChildNameTaken, EventHandler, Part, WriteCompleted

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Cluster
    from metalocal.cluster.kinds import ApiKind
    from metalocal.metacontroller.state import Item

_MAX_ATTEMPTS = 4
IGNORED_REASONS = ("NotFound", "Conflict")
"""Errors that do not fail a sync: the object was deleted or changed concurrently."""


@dataclass(frozen=True, slots=True)
class Writer:
    """Writes for one parent."""

    cluster: Cluster
    emit: EventHandler
    item: Item

    def change(
        self, kind: ApiKind, original: Manifest, change: Callable[[Manifest], bool], *, part: Part
    ) -> Manifest:
        """Read, modify and write the live object, retrying on conflict.

        Args:
            kind: the object's kind.
            original: identifies the object; a recreated one with the same name does not count.
            change: modifies the object, and returns whether it did.
            part: what is written; `status` writes the status subresource.

        Raises:
            ApiError: The object no longer exists, or cannot be written.
        """
        write = self.cluster.replace_status if part == "status" else self.cluster.replace
        for left in reversed(range(_MAX_ATTEMPTS)):
            live = self._live(kind, original)
            if not change(live):
                break
            try:
                with self._reporting(part, "changed", live):
                    return write(live)
            except ApiError as error:
                if error.reason != "Conflict" or not left:
                    raise
        return live

    def put(self, obj: Manifest, *, part: Part) -> Manifest:
        """Write an object with its observed resourceVersion; `status` writes the subresource."""
        write = self.cluster.replace_status if part == "status" else self.cluster.replace
        with self._reporting(part, "changed", obj):
            return write(obj)

    def create(self, obj: Manifest) -> Manifest:
        """Create a child."""
        with self._reporting("child", "created", obj):
            return self.cluster.create(obj)

    def report_name_taken(self, kind: ApiKind, obj: Manifest, parent: Manifest) -> None:
        """Report that a child's name is taken, unless the parent controls the existing object."""
        live = self.cluster.get(kind, manifests.namespace(obj), manifests.name(obj))
        if live is None or manifests.controller_uid(live) == manifests.uid(parent):
            return
        owner = manifests.controller(live)
        owner_name = f"{owner.get('kind')} {owner.get('name')}" if owner else "no controller"
        text = (
            f"{self._describe(obj)} was not created: it already exists and is owned by {owner_name}"
        )
        self.emit(ChildNameTaken(self.item, text))

    def apply(self, obj: Manifest, manager: str) -> Manifest:
        """Write a child with server-side apply."""
        with self._reporting("child", "applied", obj):
            return self.cluster.apply(obj, manager=manager)

    def replace(self, obj: Manifest) -> Manifest:
        """Write a child, but not its status."""
        with self._reporting("child", "changed", obj):
            return self.cluster.replace(obj)

    def delete(self, kind: ApiKind, obj: Manifest) -> None:
        """Delete a child by its UID; one that is already deleted counts as success."""
        namespace = manifests.namespace(obj)
        name = manifests.name(obj)
        try:
            with self._reporting("child", "deleted", obj):
                self.cluster.delete(kind, namespace, name, uid=manifests.uid(obj))
        except ApiError as error:
            if error.reason != "NotFound":
                raise

    @contextmanager
    def _reporting(self, part: Part, verb: str, obj: Manifest) -> Iterator[None]:
        """Emit an event when the write in the block completes, with any error."""
        other = "status" if part == "status" else "metadata"
        what = f"{verb} {self._describe(obj)}" if part == "child" else other
        try:
            yield
        except ApiError as error:
            self.emit(WriteCompleted(self.item, part, what, refused=str(error)))
            raise
        self.emit(WriteCompleted(self.item, part, what))

    def _describe(self, child: Manifest) -> str:
        namespace = manifests.namespace(child)
        prefix = f"{namespace}/" if namespace != self.item.namespace else ""
        return f"{child['kind']} {prefix}{manifests.name(child)}"

    def _live(self, kind: ApiKind, original: Manifest) -> Manifest:
        name = manifests.name(original)
        live = self.cluster.get(kind, manifests.namespace(original), name)
        if live is None or manifests.uid(live) != manifests.uid(original):
            raise not_found(kind, name)
        return live


def has_finalizer(obj: Manifest, name: str) -> bool:
    """Return whether an object has a finalizer."""
    return name in (manifests.metadata(obj).get("finalizers") or ())


def add_finalizer(name: str) -> Callable[[Manifest], bool]:
    """Return the change that adds a finalizer."""

    def change(obj: Manifest) -> bool:
        if has_finalizer(obj, name):
            return False
        obj["metadata"]["finalizers"] = [*(obj["metadata"].get("finalizers") or ()), name]
        return True

    return change


def remove_finalizer(name: str) -> Callable[[Manifest], bool]:
    """Return the change that removes a finalizer."""

    def change(obj: Manifest) -> bool:
        if not has_finalizer(obj, name):
            return False
        obj["metadata"]["finalizers"] = [
            one for one in obj["metadata"]["finalizers"] if one != name
        ]
        return True

    return change


def controller_reference(parent: Manifest) -> Manifest:
    """Return the reference by which a parent owns its children."""
    return {
        "apiVersion": parent["apiVersion"],
        "kind": parent["kind"],
        "name": manifests.name(parent),
        "uid": manifests.uid(parent),
        "controller": True,
        "blockOwnerDeletion": True,
    }


def add_owner(obj: Manifest, parent: Manifest) -> None:
    """Make a parent the controller of an object, unless it owns it already."""
    references = obj["metadata"].get("ownerReferences") or []
    if all(reference.get("uid") != manifests.uid(parent) for reference in references):
        obj["metadata"]["ownerReferences"] = [*references, controller_reference(parent)]

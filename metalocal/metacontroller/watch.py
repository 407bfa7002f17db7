"""Map a cluster event to the parents that it causes to be synced."""

from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.metacontroller.state import SyncError, TooManyRequests

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change
    from metalocal.cluster.kinds import ApiKind
    from metalocal.metacontroller.config import ParentRule
    from metalocal.metacontroller.sync import Controller

_Version = tuple["ApiKind", "Manifest"]


def triggered_parents(
    controller: Controller, kind: ApiKind, change: Change, old: Manifest | None, new: Manifest
) -> Iterator[tuple[Manifest, str]]:
    """Yield the parents that an event causes to be synced, each with the reason.

    Args:
        controller: the controller of the parents.
        kind: the kind of the changed object.
        change: the type of event.
        old: the cached object before the event.
        new: the object after the event, or its last state if it was deleted.
    """
    rule = controller.spec.parents.get(kind)
    if rule is not None and not _is_ignored(rule, old, new):
        yield new, f"it {_describe_change(change, old, new)}"
    what = f"{kind.kind} {manifests.name(new)} {_describe_change(change, old, new)}"
    if kind in controller.spec.children:
        yield from ((parent, what) for parent in _parents_of(controller, change, new))
    if controller.related.is_watching(kind):
        versions = [(kind, obj) for obj in (old, new) if obj is not None]
        for parent in controller.parents():
            if _is_related(controller, parent, versions):
                yield parent, what


def _describe_change(change: Change, old: Manifest | None, new: Manifest) -> str:
    """Describe an event, for use as the reason of a sync."""
    if change == "DELETED":
        return "was deleted"
    if old is None:
        return "was created"
    if manifests.deleting(new) and not manifests.deleting(old):
        return "is being deleted"
    parts = {key for key in new.keys() | old.keys() if new.get(key) != old.get(key)}
    return (
        "has a new status"
        if parts <= {"status", "metadata"} and "status" in parts
        else ("was changed")
    )


def _is_ignored(rule: ParentRule, old: Manifest | None, new: Manifest) -> bool:
    """Return whether `ignoreStatusChanges` suppresses this change."""
    if not rule.ignore_status_changes or old is None or manifests.deleting(new):
        return False
    before = manifests.metadata(old)
    after = manifests.metadata(new)
    return all(before.get(key) == after.get(key) for key in ("generation", "labels", "annotations"))


def _parents_of(controller: Controller, change: Change, child: Manifest) -> Sequence[Manifest]:
    """Return the parent that owns a child, or those that might adopt it."""
    owner = manifests.controller(child)
    if owner is not None:
        return controller.owners(child, owner)
    if change == "DELETED" or manifests.deleting(child):
        return []

    def wanted(parent: Manifest) -> bool:
        is_in_scope = manifests.namespace(parent) in ("", manifests.namespace(child))
        return is_in_scope and controller.may_adopt(parent, child)

    return controller.parents(wanted)


def _is_related(controller: Controller, parent: Manifest, versions: list[_Version]) -> bool:
    """Return whether an object is related to a parent; False if the customize hook fails."""
    try:
        return controller.related.is_related(parent, versions)
    except SyncError, TooManyRequests:
        return False

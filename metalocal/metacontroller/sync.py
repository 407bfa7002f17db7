"""The sync steps that both types of controller share.

For a parent that is selected or still has the controller's finalizer, the finalizer is added or
removed first. composite.py or decorator.py then continues the sync.

ControllerRevisions are not implemented.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import ApiError
from metalocal.metacontroller import response
from metalocal.metacontroller.related import Related
from metalocal.metacontroller.state import Item, SyncError
from metalocal.metacontroller.writes import Writer, add_finalizer, has_finalizer, remove_finalizer

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Cluster
    from metalocal.cluster.kinds import ApiKind
    from metalocal.metacontroller.cache import Cache
    from metalocal.metacontroller.claim import Objects
    from metalocal.metacontroller.config import ControllerSpec, HookName, ParentRule
    from metalocal.metacontroller.events import EventHandler
    from metalocal.metacontroller.queue import Time, WorkQueue
    from metalocal.metacontroller.state import FaultInjector
    from metalocal.metacontroller.strategy import Strategy
    from metalocal.metacontroller.webhook import Webhooks

_GARBAGE_COLLECTOR = {"foregroundDeletion", "orphan"}


@dataclass(frozen=True, slots=True)
class Parts:
    """The components that all controllers of one process share."""

    cluster: Cluster
    cache: Cache
    queue: WorkQueue
    time: Time
    webhooks: Webhooks
    strategy: Strategy
    emit: EventHandler
    fault_injector: FaultInjector


class Controller(ABC):
    """A running controller."""

    def __init__(self, spec: ControllerSpec, parts: Parts) -> None:
        self.spec = spec
        customize = spec.hooks.get("customize")
        relative = customize is not None and customize.relative
        self.related = Related(self._rules, parts.cache, parts.time, relative=relative)
        self._parts = parts

    def item(self, parent: Manifest) -> Item:
        """Return the queue item for a parent."""
        kind = f"{parent['kind']}.{parent['apiVersion']}"
        return Item(self.spec.key, kind, manifests.namespace(parent), manifests.name(parent))

    def parents(self, wanted: Callable[[Manifest], bool] = lambda _: True) -> Sequence[Manifest]:
        """Return the cached parents that match `wanted`."""
        cache = self._parts.cache
        return [parent for kind in self.spec.parents for parent in cache.select(kind, wanted)]

    def owners(self, child: Manifest, owner: Manifest) -> Sequence[Manifest]:
        """Return the parent that a child's owner reference points to, if this controller has it."""
        namespaces = {"", manifests.namespace(child)}
        cache = self._parts.cache
        name = str(owner.get("name"))
        found = [
            cache.get(kind, namespace, name)
            for kind in self.spec.parents
            for namespace in namespaces
        ]
        return [each for each in found if each and manifests.uid(each) == owner.get("uid")]

    def parent(self, item: Item, *, stale: bool = False) -> Manifest | None:
        """Return the parent of a queue item, or None if it no longer exists."""
        for kind in self.spec.parents:
            if f"{kind.kind}.{kind.api_version}" == item.kind:
                return self._parts.cache.get(kind, item.namespace, item.name, stale=stale)
        return None

    def is_managed(self, parent: Manifest) -> bool:
        """Return whether a parent is selected, or still has this controller's finalizer."""
        return has_finalizer(parent, self.spec.finalizer) or self._selected(parent)

    def sync(self, item: Item) -> None:
        """Sync a parent, if it exists.

        Raises:
            SyncError: The sync failed.
            TooManyRequests: A hook returned 429.
            RunnerCrashed: Metacontroller would have crashed.
        """
        stale = self._parts.fault_injector.consume("stale_parent")
        if stale:
            self._parts.queue.add(item, why="the cache was stale")
        parent = self.parent(item, stale=stale)
        if parent is not None and self.is_managed(parent):
            writer = Writer(self._parts.cluster, self._parts.emit, item)
            parent = self._with_finalizer(writer, parent)
            if self.is_managed(parent):
                self._sync(writer, parent)

    @abstractmethod
    def may_adopt(self, parent: Manifest, orphan: Manifest) -> bool:
        """Return whether a parent would adopt an object that has no controller."""

    @abstractmethod
    def _sync(self, writer: Writer, parent: Manifest) -> None:
        """Call the hook and apply its response."""

    def _resync_after(self, item: Item, seconds: float) -> None:
        """Schedule the resync that the hook requested, if any."""
        if seconds > 0:
            why = f"the hook requested a resync after {seconds:g} s"
            self._parts.queue.add_after(item, seconds, why=why)

    def _inject_stale_children(self, item: Item) -> bool:
        """Return whether this sync sees stale children, and if so requeue the parent."""
        stale = self._parts.fault_injector.consume("stale_children")
        if stale:
            self._parts.queue.add(item, why="the cache was stale")
        return stale

    def _hook(self, parent: Manifest) -> HookName:
        """Return which hook to call for a parent."""
        is_finalizing = manifests.deleting(parent) or not self._selected(parent)
        return "finalize" if "finalize" in self.spec.hooks and is_finalizing else "sync"

    def _request(
        self,
        name: HookName,
        parent: Manifest,
        *,
        children_key: str,
        children: Mapping[ApiKind, Objects],
    ) -> Manifest:
        """Return the request body for a hook.

        Args:
            name: the hook.
            parent: the parent.
            children_key: `children` or `attachments`, depending on the type of controller.
            children: the observed children.
        """
        related = self.related.objects(parent) if "customize" in self.spec.hooks else {}
        relative_to = parent if self.spec.hooks[name].relative else None
        return {
            "controller": self.spec.manifest,
            children_key: groups(children, relative_to=relative_to),
            "related": groups(related, relative_to=relative_to),
            "finalizing": name == "finalize",
        }

    def _rules(self, parent: Manifest) -> list[Manifest]:
        request: Manifest = {"controller": self.spec.manifest, "parent": parent}
        body = self._call("customize", self.item(parent), request)
        return response.parse_customize(body, strict=self.spec.hooks["customize"].strict)

    def _call(self, name: HookName, item: Item, request: Manifest) -> bytes:
        """Call a hook and return the body of its response.

        Raises:
            SyncError: There is no response that Metacontroller would accept.
            TooManyRequests: The hook returned 429.
        """
        return self._parts.webhooks.call(item, name, self.spec.hooks[name], request)

    def _kind(self, parent: Manifest) -> ApiKind:
        return next(kind for kind in self.spec.parents if kind == self._parts.cache.kind_of(parent))

    def _selected(self, parent: Manifest) -> bool:
        rule: ParentRule = self.spec.parents[self._kind(parent)]
        return rule.selects(parent)

    def _with_finalizer(self, writer: Writer, parent: Manifest) -> Manifest:
        """Add the finalizer, or remove it from a parent that no longer needs it."""
        wanted = "finalize" in self.spec.hooks
        if has_finalizer(parent, self.spec.finalizer) == wanted:
            return parent
        if wanted and manifests.deleting(parent):
            return parent
        change = (add_finalizer if wanted else remove_finalizer)(self.spec.finalizer)
        try:
            return writer.change(self._kind(parent), parent, change, part="parent")
        except ApiError as error:
            raise SyncError(f"can't sync finalizer: {error}") from error

    def _manages_children(self, parent: Manifest) -> bool:
        """Return whether to reconcile children; for a terminating parent, only while finalizing."""
        if not manifests.deleting(parent):
            return True
        finalizers = manifests.metadata(parent).get("finalizers") or ()
        return (
            "finalize" in self.spec.hooks
            and self.spec.finalizer in finalizers
            and not _GARBAGE_COLLECTOR.intersection(finalizers)
        )


def groups(objects: Mapping[ApiKind, Objects], *, relative_to: Manifest | None) -> Manifest:
    """Return objects in the format of a hook request: by kind and version, then by name.

    A v1 hook with a namespaced parent gets only the objects in that namespace, by their bare name.
    """
    scope = manifests.namespace(relative_to) if relative_to else ""
    return {
        f"{kind.kind}.{kind.api_version}": {
            manifests.name(obj) if scope else name: obj
            for name, obj in group.items()
            if scope in ("", manifests.namespace(obj))
        }
        for kind, group in objects.items()
    }

"""Related objects, which a customize hook selects.

The hook's rules are cached by the parent's UID and generation, so they may depend only on the spec.
An object that matches a rule, before or after a change, triggers a sync of the parent.
"""

import threading
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import NAMESPACE, ApiKind
from metalocal.metacontroller.claim import Objects, key
from metalocal.metacontroller.config import BadController, find_kind
from metalocal.metacontroller.labels import matches
from metalocal.metacontroller.state import SyncError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.cache import Cache
    from metalocal.metacontroller.queue import Time

RULES_TTL = 20 * 60.0


class Related:
    """The related objects of one controller's parents."""

    def __init__(
        self,
        call_hook: Callable[[Manifest], list[Manifest]],
        cache: Cache,
        clock: Time,
        *,
        relative: bool,
    ) -> None:
        """Use `call_hook` to call the customize hook for a parent.

        With `relative`, as for a v1 hook, related objects are limited to the parent's namespace.
        """
        self._call_hook = call_hook
        self._relative = relative
        self._cache = cache
        self._time = clock
        self._lock = threading.Lock()
        self._rules: dict[tuple[str, int], tuple[float, list[Manifest]]] = {}
        self._kinds: set[ApiKind] = set()

    def objects(self, parent: Manifest) -> dict[ApiKind, Objects]:
        """Return the objects that the parent's rules select, with a group for each rule's kind.

        Raises:
            SyncError: The hook fails, or a rule is invalid.
        """
        found: dict[ApiKind, Objects] = {}
        for rule in self.rules(parent):
            kind = self._kind(rule)
            wanted = self._filter(kind, rule, parent)
            selected = self._cache.select(kind, wanted)
            found.setdefault(kind, {}).update((key(obj), obj) for obj in selected)
        return found

    def is_related(self, parent: Manifest, changed: Iterable[tuple[ApiKind, Manifest]]) -> bool:
        """Return whether the parent's rules select one of these versions of an object.

        Raises:
            SyncError: The hook fails, or a rule is invalid. No sync is triggered then.
        """
        versions = list(changed)
        for rule in self.rules(parent):
            kind = self._kind(rule)
            wanted = self._filter(kind, rule, parent)
            if any(of == kind and wanted(obj) for of, obj in versions):
                return True
        return False

    def is_watching(self, kind: ApiKind) -> bool:
        """Return whether a rule has ever named a kind."""
        with self._lock:
            return kind in self._kinds

    def rules(self, parent: Manifest) -> list[Manifest]:
        """Return the rules of a parent, calling the hook unless they are cached and fresh.

        Raises:
            SyncError: The hook fails.
        """
        cache_key = (manifests.uid(parent), manifests.generation(parent))
        now = self._time.now()
        with self._lock:
            fetched_at, rules = self._rules.get(cache_key, (None, []))
        if fetched_at is not None and now - fetched_at < RULES_TTL:
            return rules
        rules = self._call_hook(parent)
        with self._lock:
            self._rules[cache_key] = (now, rules)
        return rules

    def _kind(self, rule: Manifest) -> ApiKind:
        try:
            kind = find_kind(self._cache.kinds, rule)
        except BadController as error:
            raise SyncError(str(error)) from error
        with self._lock:
            self._kinds.add(kind)
        return kind

    def _filter(
        self, kind: ApiKind, rule: Manifest, parent: Manifest
    ) -> Callable[[Manifest], bool]:
        """Return the predicate that a rule applies to the objects of its kind."""
        scope = manifests.namespace(parent) if self._relative and kind.namespaced else ""
        labels = rule.get("labelSelector")
        namespaces = rule.get("namespaceSelector")
        namespace = rule.get("namespace") or ""
        names = rule.get("names") or ()
        if names and (labels is not None or namespaces is not None):
            raise SyncError("related rule cannot have both names and labelSelector specified")
        if namespace and namespaces is not None:
            raise SyncError("related rule cannot have both namespace and namespaceSelector")
        if namespaces is not None and not kind.namespaced:
            raise SyncError("namespaceSelector is only supported for namespaced related resources")
        if scope and (namespaces is not None or namespace not in ("", scope)):
            raise SyncError(
                f"related objects of a v1 hook must be in the parent's namespace {scope}"
            )
        namespace = scope or namespace

        def wanted(obj: Manifest) -> bool:
            is_in_scope = (
                not (namespace and kind.namespaced) or manifests.namespace(obj) == namespace
            )
            named = not names or manifests.name(obj) in names
            return (
                is_in_scope
                and named
                and matches(labels, obj)
                and self._in_namespace(namespaces, obj)
            )

        return wanted

    def _in_namespace(self, selector: Manifest | None, obj: Manifest) -> bool:
        if selector is None:
            return True
        found = self._cache.get(NAMESPACE, "", manifests.namespace(obj))
        return found is not None and matches(selector, found)

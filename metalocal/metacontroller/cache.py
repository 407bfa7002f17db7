"""The runner's informer cache.

Each kind is listed on first use, in all namespaces, and then updated from events. The previous
version of each object is also kept, to simulate a stale cache.

A filter passed to `select` receives the cached objects themselves, and must not modify them.
"""

import copy
import threading
from typing import TYPE_CHECKING

from hooks.shared import manifests

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change, Cluster
    from metalocal.cluster.kinds import ApiKind

Key = tuple[str, str]


class Cache:
    """The objects of the watched kinds."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._lock = threading.RLock()
        self._newest: dict[ApiKind, dict[Key, Manifest]] = {}
        self._previous: dict[ApiKind, dict[Key, Manifest | None]] = {}
        self._owned: dict[tuple[ApiKind, str | None], dict[Key, Manifest]] = {}
        self._kinds = {(kind.api_version, kind.kind): kind for kind in cluster.kinds}

    @property
    def kinds(self) -> Sequence[ApiKind]:
        """Return the kinds that can be watched."""
        return tuple(self._kinds.values())

    def kind_of(self, obj: Manifest) -> ApiKind | None:
        """Return the kind of an object, None when it is not served."""
        return self._kinds.get((str(obj.get("apiVersion")), str(obj.get("kind"))))

    def watch(self, kind: ApiKind) -> None:
        """Start caching a kind."""
        with self._lock:
            if kind not in self._newest:
                self._previous[kind] = {}
                self._newest[kind] = {}
                for obj in self._cluster.list(kind):
                    self._store(kind, obj)

    def update(self, change: Change, obj: Manifest) -> tuple[ApiKind, Manifest | None] | None:
        """Apply an event; return its kind and the previous object, or None if it is ignored."""
        kind = self.kind_of(obj)
        with self._lock:
            if kind is None or kind not in self._newest:
                return None
            known = self._newest[kind].get(_key(obj))
            if known is not None and _version(obj) <= _version(known):
                return None
            self._previous[kind][_key(obj)] = known
            if known is not None:
                del self._newest[kind][_key(obj)]
                del self._owned[kind, manifests.controller_uid(known)][_key(obj)]
            if change != "DELETED":
                self._store(kind, obj)
            return kind, known

    def _store(self, kind: ApiKind, obj: Manifest) -> None:
        self._newest[kind][_key(obj)] = obj
        self._owned.setdefault((kind, manifests.controller_uid(obj)), {})[_key(obj)] = obj

    def get(
        self, kind: ApiKind, namespace: str, name: str, *, stale: bool = False
    ) -> Manifest | None:
        """Return an object, or with `stale` its previous version."""
        self.watch(kind)
        key = (namespace, name)
        with self._lock:
            before = self._previous[kind]
            found = before[key] if stale and key in before else self._newest[kind].get(key)
            return copy.deepcopy(found)

    def select(self, kind: ApiKind, wanted: Callable[[Manifest], bool]) -> list[Manifest]:
        """Return the matching objects, sorted by namespace and name."""
        self.watch(kind)
        with self._lock:
            return _sorted_copies(self._newest[kind].values(), wanted)

    def owned(
        self, kind: ApiKind, uid: str, wanted: Callable[[Manifest], bool], *, stale: bool = False
    ) -> list[Manifest]:
        """Return the matching objects that this owner controls or that have no controller."""
        self.watch(kind)
        with self._lock:
            if stale:
                versions = (self._newest[kind] | self._previous[kind]).values()
                found = [obj for obj in versions if obj is not None]
                return _sorted_copies(
                    (obj for obj in found if manifests.controller_uid(obj) in (None, uid)), wanted
                )
            groups = (self._owned.get((kind, owner), {}) for owner in (None, uid))
            return _sorted_copies((obj for group in groups for obj in group.values()), wanted)


def _sorted_copies(
    objects: Iterable[Manifest], wanted: Callable[[Manifest], bool]
) -> list[Manifest]:
    found = [obj for obj in objects if wanted(obj)]
    return [copy.deepcopy(obj) for obj in sorted(found, key=_key)]


def _key(obj: Manifest) -> Key:
    return manifests.namespace(obj), manifests.name(obj)


def _version(obj: Manifest) -> int:
    """Return the resourceVersion as an integer, which it is on every API server so far."""
    return int(manifests.metadata(obj).get("resourceVersion") or 0)

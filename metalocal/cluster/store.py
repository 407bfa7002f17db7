"""Store objects by kind, namespace and name, version each change, and notify listeners.

Changes are queued under the lock and delivered outside it, one at a time, by a writing thread.
Listeners therefore see changes in resourceVersion order, and may write too. `touched` holds the
changes that the garbage collector has not processed yet.

The store returns its objects without copying them. Only the cluster may use it, and copies them.
"""

import copy
import threading
from collections import deque
from contextlib import contextmanager
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.admission import json_equal
from metalocal.cluster.kinds import NAMESPACE, ApiKind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change, Listener

Key = tuple[str, str, str]
"""The kind with its group, which is the same in all versions, then the namespace and the name."""
NAMESPACES = str(NAMESPACE)


def key_for(kind: ApiKind, namespace: str | None, name: str) -> Key:
    """Return the key of an object; a cluster-scoped one has no namespace."""
    return str(kind), (namespace or "") if kind.namespaced else "", name


class Store:
    """The stored objects, protected by one lock."""

    def __init__(self) -> None:
        self.touched: deque[tuple[Key, Manifest]] = deque()
        self.version = 0
        self._lock = threading.RLock()
        self._objects: dict[Key, Manifest] = {}
        self._keys: dict[str, Key] = {}
        self._external_owners: set[str] = set()
        self._listeners: tuple[Listener, ...] = ()
        self._pending: deque[tuple[Change, Manifest]] = deque()
        self._is_notifying = False

    def fork(self, wanted: Callable[[Manifest], bool]) -> Store:
        """Return an independent store that starts with the objects that match `wanted`."""
        other = Store()
        with self._lock:
            other.version = self.version
            other._objects = {key: obj for key, obj in self._objects.items() if wanted(obj)}
            other._keys = {manifests.uid(obj): key for key, obj in other._objects.items()}
            other._external_owners = set(self._external_owners)
        return other

    @contextmanager
    def reading(self) -> Iterator[None]:
        """Hold the lock."""
        with self._lock:
            yield

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Hold the lock, then notify the listeners of the changes."""
        try:
            with self._lock:
                yield
        finally:
            self._notify()

    def get(self, key: Key) -> Manifest | None:
        """Return the stored object."""
        return self._objects.get(key)

    def key_of(self, uid: str) -> Key | None:
        """Return the key of the object with a UID."""
        return self._keys.get(uid)

    def keys(self, wanted: Callable[[Key, Manifest], bool]) -> list[Key]:
        """Return the keys of matching objects by namespace and name."""
        found = [key for key, obj in self._objects.items() if wanted(key, obj)]
        return sorted(found, key=lambda key: key[1:])

    def put(self, key: Key, obj: Manifest) -> Manifest:
        """Store an object if it changed. A terminating object without finalizers is removed."""
        old = self._objects.get(key)
        if old is not None and json_equal(obj, old):
            return old
        if (
            manifests.deleting(obj)
            and not obj["metadata"].get("finalizers")
            and key[0] != NAMESPACES
        ):
            self.remove(key, obj)
            return obj
        self.touched.append((key, obj))
        return self._set(key, obj)

    def load(self, key: Key, obj: Manifest) -> Manifest:
        """Store an object from another cluster. Its owners count as existing until deleted here."""
        self._external_owners.update(owner["uid"] for owner in manifests.owners(obj))
        return self._set(key, obj)

    def is_external(self, uid: str) -> bool:
        """Return whether an owner is known only from a reference in a loaded object."""
        return uid in self._external_owners and uid not in self._keys

    def _set(self, key: Key, obj: Manifest) -> Manifest:
        old = self._objects.get(key)
        if old is not None:
            del self._keys[manifests.uid(old)]
        self.version += 1
        obj["metadata"]["resourceVersion"] = str(self.version)
        self._objects[key] = obj
        self._keys[manifests.uid(obj)] = key
        self._enqueue(obj, "MODIFIED" if old else "ADDED")
        return obj

    def remove(self, key: Key, last: Manifest | None = None) -> None:
        """Remove an object; `last` is the final state to send to the listeners."""
        stored = self._objects.pop(key)
        del self._keys[manifests.uid(stored)]
        self._external_owners.discard(manifests.uid(stored))
        deleted = last or copy.deepcopy(stored)
        self.version += 1
        deleted["metadata"]["resourceVersion"] = str(self.version)
        self.touched.append((key, deleted))
        self._enqueue(deleted, "DELETED")

    def subscribe(self, listener: Listener) -> Callable[[], None]:
        """Call a listener for each future change; return a function that unsubscribes it."""
        with self._lock:
            self._listeners = (*self._listeners, listener)

        def unsubscribe() -> None:
            with self._lock:
                self._listeners = tuple(one for one in self._listeners if one is not listener)

        return unsubscribe

    def _enqueue(self, obj: Manifest, change: Change) -> None:
        self._pending.append((change, copy.deepcopy(obj)))

    def _notify(self) -> None:
        """Deliver the queued changes, unless another thread or an outer call is doing so."""
        while True:
            with self._lock:
                if self._is_notifying or not self._pending:
                    return
                self._is_notifying = True
                change, obj = self._pending.popleft()
                listeners = self._listeners
            try:
                for listener in listeners:
                    listener(change, copy.deepcopy(obj))
            finally:
                with self._lock:
                    self._is_notifying = False

"""List and watch one kind on a real API server, as an informer does.

A watch that ends is reopened at its last resourceVersion. If that version has expired, a new list
is compared with the known objects, and the differences are sent as events. The known objects are
kept only for this comparison.

A kind is watched in all namespaces. Several changes between two lists produce one event.
"""

import copy
import threading
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import ApiError

if TYPE_CHECKING:
    from collections.abc import Callable

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change, Listener
    from metalocal.remote.client import KubeClient, Watch

_RETRY_SECONDS = 0.5
_GONE = 410
_JOIN_SECONDS = 10.0
_CHANGES: dict[str, Change] = {"ADDED": "ADDED", "MODIFIED": "MODIFIED", "DELETED": "DELETED"}
_Key = tuple[str, str]


class Informer:
    """Watches one kind in a thread, from construction until `close`."""

    def __init__(
        self,
        client: KubeClient,
        path: str,
        list_all: Callable[[], tuple[list[Manifest], str]],
        listener: Listener,
    ) -> None:
        """List the kind immediately, so that no later change is missed.

        Args:
            client: the API client.
            path: the kind's URL path, for all namespaces.
            list_all: returns the objects of the kind and the list's resourceVersion.
            listener: receives each change, in the watch thread.

        Raises:
            ApiError: The kind cannot be listed.
        """
        self._client = client
        self._path = path
        self._list_all = list_all
        self._listener = listener
        self._closed = threading.Event()
        self._lock = threading.Lock()
        self._watch: Watch | None = None
        found, self._version = list_all()
        self._known = {_key(obj): obj for obj in found}
        self._thread = threading.Thread(target=self._run, name=f"watch {path}", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """End the watch and wait for the thread."""
        with self._lock:
            self._closed.set()
            if self._watch is not None:
                self._watch.interrupt()
        self._thread.join(_JOIN_SECONDS)

    def _run(self) -> None:
        while not self._closed.is_set():
            try:
                if not self._version:
                    self._relist()
                self._run_watch()
            except ApiError as error:
                if error.status == _GONE:
                    self._version = ""
                else:
                    self._closed.wait(_RETRY_SECONDS)

    def _run_watch(self) -> None:
        watch = self._client.watch(self._path, self._version)
        with self._lock:
            self._watch = watch
            if self._closed.is_set():
                watch.interrupt()
        for event in watch.events():
            self._handle_event(event)

    def _handle_event(self, event: Manifest) -> None:
        obj: Manifest = event["object"]
        change = _CHANGES.get(str(event.get("type")))
        if change is not None:
            self._update(change, obj)
        self._version = str(obj["metadata"]["resourceVersion"])

    def _update(self, change: Change, obj: Manifest) -> None:
        if change == "DELETED":
            self._known.pop(_key(obj), None)
        else:
            self._known[_key(obj)] = obj
        self._listener(change, copy.deepcopy(obj))

    def _relist(self) -> None:
        """List again and emit the differences; a deletion gets the list's resourceVersion."""
        found, version = self._list_all()
        now = {_key(obj): obj for obj in found}
        for key in self._known.keys() - now.keys():
            deleted = copy.deepcopy(self._known[key])
            deleted["metadata"]["resourceVersion"] = version
            self._update("DELETED", deleted)
        for key, obj in now.items():
            before = self._known.get(key)
            if before is None or _version(before) != _version(obj):
                self._update("MODIFIED" if before else "ADDED", obj)
        self._version = version


def _key(obj: Manifest) -> _Key:
    return manifests.namespace(obj), manifests.name(obj)


def _version(obj: Manifest) -> object:
    return manifests.metadata(obj).get("resourceVersion")

"""Run a function in a background thread whenever objects of certain kinds change.

The loop is level-triggered: the function reads the current state itself, so all changes that arrive
while it runs cause one more run.
"""

import threading
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change, Cluster
    from metalocal.cluster.kinds import ApiKind

_STOP_SECONDS = 40.0


class ChangeWorker:
    """A thread that calls `work` after each change."""

    def __init__(
        self, cluster: Cluster, kinds: Collection[ApiKind], work: Callable[[], object]
    ) -> None:
        self._cluster = cluster
        self._kinds = {kind.kind for kind in kinds}
        self._work = work
        self._due = threading.Event()
        self._stopping = False
        self._thread = threading.Thread(target=self._loop, daemon=True)
        self._unsubscribe: Callable[[], None] = lambda: None

    def start(self) -> None:
        """Call `work` now, and after each change."""
        self._unsubscribe = self._cluster.subscribe(self._on_change)
        self._due.set()
        self._thread.start()

    def stop(self) -> None:
        """Wait for the current run to finish, and stop the thread."""
        self._unsubscribe()
        self._stopping = True
        self._due.set()
        if self._thread.is_alive():
            self._thread.join(_STOP_SECONDS)

    def _loop(self) -> None:
        while True:
            self._due.wait()
            self._due.clear()
            if self._stopping:
                return
            self._work()

    def _on_change(self, _change: Change, obj: Manifest, /) -> None:
        if obj["kind"] in self._kinds:
            self._due.set()

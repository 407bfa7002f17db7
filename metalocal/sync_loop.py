"""Detect an object in a sync loop, so that `run --once` still exits."""

import threading
from collections import Counter
from typing import TYPE_CHECKING

from metalocal.metacontroller.events import Event, SyncEnded, WriteCompleted

if TYPE_CHECKING:
    from metalocal.metacontroller.state import Item

_MAX_WRITES = 100
"""Per child. A hook that is only waiting does not write one child this often."""
_MAX_SYNCS = 1000


class SyncLoopDetector:
    """Counts the syncs and child writes of each parent.

    Attributes:
        message: describes the loop; empty until one is detected.
    """

    def __init__(self) -> None:
        self.message = ""
        self._lock = threading.Lock()
        self._counts: Counter[tuple[Item, str]] = Counter()

    def handle(self, event: Event) -> None:
        """Count a write of a child, or a sync."""
        match event:
            case WriteCompleted(part="child"):
                self._count(event.item, event.what, _MAX_WRITES)
            case SyncEnded():
                self._count(event.item, "synced it", _MAX_SYNCS)
            case _:
                pass

    def _count(self, item: Item, what: str, limit: int) -> None:
        with self._lock:
            self._counts[item, what] += 1
            if self._counts[item, what] == limit:
                self.message = f"{item} is in a sync loop: Metacontroller has {what} {limit} times"

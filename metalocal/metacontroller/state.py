"""Types shared across the runner: queue items, errors and fault injection."""

import threading
from collections import Counter
from dataclasses import dataclass
from typing import Literal

FaultKind = Literal["stale_parent", "stale_children", "duplicate_call", "lost_response"]


class SyncError(Exception):
    """A sync failed: the parent gets an Event and is retried later."""


class TooManyRequests(Exception):
    """A hook returned 429."""

    def __init__(self, after: float) -> None:
        super().__init__(f"too many requests, retry after {after:g} s")
        self.after = after


class RunnerCrashed(Exception):
    """The real Metacontroller process would have crashed here, stopping all its controllers."""


class NotSettled(Exception):
    """The syncs do not stop: there is a hot loop, or the limit is too low."""


@dataclass(frozen=True, slots=True, order=True)
class Item:
    """A queue item: one parent of a controller or, without a name, all of its parents."""

    controller: str
    kind: str = ""
    namespace: str = ""
    name: str = ""

    def __str__(self) -> str:
        return f"{self.kind.partition('.')[0]} {self.namespace}/{self.name}".replace(" /", " ")


class FaultInjector:
    """Counts the faults that are still to be injected.

    Kinds:
        stale_parent, stale_children: a sync sees the previous version. As with a lagging watch, the
            parent is synced again afterwards.
        duplicate_call: a hook is called twice with the same body, and the second response is used.
        lost_response: a hook is called, but its response does not arrive in time.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pending: Counter[FaultKind] = Counter()

    def inject(self, fault: FaultKind, times: int = 1) -> None:
        """Inject a fault at the next `times` opportunities."""
        with self._lock:
            self._pending[fault] += times

    def consume(self, fault: FaultKind) -> bool:
        """Return whether to inject a fault now, and decrement its count if so."""
        with self._lock:
            if self._pending[fault] <= 0:
                return False
            self._pending[fault] -= 1
            return True

"""The runner's work queue and clock.

An item is queued at most once, and processed by one worker at a time. A later due time never
replaces an earlier one, and each failure doubles the item's delay. The clock can skip ahead, so
that a test can simulate an hour instantly.

The real queue's overall rate limit of 10 retries per second is not implemented.
"""

import threading
import time
from collections import Counter
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

    from metalocal.metacontroller.state import Item

_MAX_DOUBLINGS = 20


class Time:
    """A monotonic clock that can skip ahead. Share it between components that must agree."""

    def __init__(self, source: Callable[[], float] = time.monotonic) -> None:
        self._source = source
        self._skipped = 0.0

    def now(self) -> float:
        """Return the seconds since an arbitrary start."""
        return self._source() + self._skipped

    def skip_to(self, moment: float) -> None:
        """Advance the clock to a time; a time in the past has no effect."""
        self._skipped += max(moment - self.now(), 0.0)


class WorkQueue:
    """A queue of items to process now or after a delay."""

    def __init__(
        self, clock: Time, *, first_delay: float = 0.005, longest_delay: float = 1000.0
    ) -> None:
        """Set the retry delay after the first failure, and its maximum."""
        self._time = clock
        self._first_delay = first_delay
        self._longest_delay = longest_delay
        self._changed = threading.Condition()
        self._ready: dict[Item, None] = {}
        self._processing: set[Item] = set()
        self._dirty: dict[Item, None] = {}
        self._delayed: dict[Item, tuple[float, str]] = {}
        self._why: dict[Item, dict[str, None]] = {}
        self._failures: Counter[Item] = Counter()
        self._closed = False

    def add(self, item: Item, *, why: str = "") -> None:
        """Enqueue an item."""
        with self._changed:
            self._add(item, why)

    def add_after(self, item: Item, delay: float, *, why: str = "") -> None:
        """Enqueue an item after a delay, unless it is already due earlier."""
        with self._changed:
            if delay <= 0:
                self._add(item, why)
                return
            due = self._time.now() + delay
            self._delayed[item] = min((due, why), self._delayed.get(item, (due, why)))
            self._changed.notify()

    def add_failed(self, item: Item, *, why: str = "") -> None:
        """Enqueue an item for a retry, with exponential backoff."""
        with self._changed:
            doublings = min(self._failures[item], _MAX_DOUBLINGS)
            self._failures[item] += 1
        delay = min(self._first_delay * 2**doublings, self._longest_delay)
        self.add_after(item, delay, why=why)

    def reasons(self, item: Item) -> tuple[str, ...]:
        """Return and clear the reasons for which an item was added; call when its sync starts."""
        with self._changed:
            self._dirty.pop(item, None)
            return tuple(self._why.pop(item, ()))

    def idle(self, seconds: float) -> bool:
        """Return whether no item is ready, being processed, or due within `seconds`."""
        with self._changed:
            horizon = self._time.now() + seconds
            due = any(when < horizon for when, _ in self._delayed.values())
            return not (self._ready or self._processing or due)

    def forget(self, item: Item) -> None:
        """Reset an item's backoff."""
        with self._changed:
            self._failures.pop(item, None)

    def take(self) -> Item | None:
        """Return an item that is due and not being processed, or None."""
        with self._changed:
            return self._take()

    def wait(self) -> Item | None:
        """Wait for an item that is due; None when the queue is closed."""
        with self._changed:
            while not self._closed:
                if (item := self._take()) is not None:
                    return item
                due = self._next_due()
                pause = None if due is None else max(due - self._time.now(), 0.0)
                self._changed.wait(pause)
            return None

    def done(self, item: Item) -> None:
        """Mark an item as processed, and requeue it if it was added in the meantime."""
        with self._changed:
            self._processing.discard(item)
            if item in self._dirty:
                del self._dirty[item]
                self._add(item)

    @property
    def next_due(self) -> float | None:
        """Return when the next delayed item is due, or None if there is none."""
        with self._changed:
            return self._next_due()

    def close(self) -> None:
        """Close the queue, and release all waiting workers."""
        with self._changed:
            self._closed = True
            self._changed.notify_all()

    def _next_due(self) -> float | None:
        return min((due for due, _ in self._delayed.values()), default=None)

    def _add(self, item: Item, why: str = "") -> None:
        if why:
            self._why.setdefault(item, {})[why] = None
        if item in self._processing:
            self._dirty[item] = None
        else:
            self._ready[item] = None
            self._changed.notify()

    def _take(self) -> Item | None:
        now = self._time.now()
        for late in sorted(item for item, (due, _) in self._delayed.items() if due <= now):
            _, why = self._delayed.pop(late)
            self._add(late, why)
        item = next(iter(self._ready), None)
        if item is not None:
            del self._ready[item]
            self._processing.add(item)
        return item

"""The in-memory state of one Metacontroller process: informers, work queue and controllers.

Cluster events are buffered by the thread that emits them, and handled by one thread that enqueues
the affected parents. A worker takes an item from the queue, syncs it, and schedules any retry.
"""

import queue
import threading
from typing import TYPE_CHECKING

from metalocal.cluster.kinds import ApiError
from metalocal.metacontroller.composite import Composite
from metalocal.metacontroller.decorator import Decorator
from metalocal.metacontroller.events import SyncEnded, SyncStarted
from metalocal.metacontroller.state import Item, SyncError, TooManyRequests
from metalocal.metacontroller.watch import triggered_parents

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change
    from metalocal.metacontroller.config import ControllerSpec, ControllerType
    from metalocal.metacontroller.sync import Controller, Parts

_Event = tuple["Change", "Manifest"]
_TYPES: Mapping[ControllerType, type[Controller]] = {
    "CompositeController": Composite,
    "DecoratorController": Decorator,
}

PERIODIC_RESYNC = "a periodic resync was due"


class Process:
    """A started Metacontroller. Every parent is queued at startup."""

    def __init__(self, specs: Iterable[ControllerSpec], parts: Parts) -> None:
        self._parts = parts
        self._controllers = {spec.key: _TYPES[spec.type](spec, parts) for spec in specs}
        self._events: queue.SimpleQueue[_Event] = queue.SimpleQueue()
        self._pending = threading.Semaphore(0)
        self._events_lock = threading.RLock()
        self._closed = False
        self._unsubscribe = parts.cluster.subscribe(self._buffer_event)
        for controller in self._controllers.values():
            for kind in (*controller.spec.parents, *controller.spec.children):
                parts.cache.watch(kind)
            self.resync(controller.spec.key, why="Metacontroller started")

    def close(self) -> None:
        """Stop watching, and signal the threads to exit."""
        self._unsubscribe()
        self._closed = True
        self._pending.release()
        self._parts.queue.close()

    def run_informers(self) -> None:
        """Handle events until the process is closed."""
        while self._pending.acquire() and not self._closed:
            self.handle_events()

    def run_worker(self) -> None:
        """Process queue items until the queue is closed."""
        while (item := self._parts.queue.wait()) is not None:
            self.process(item)

    def process(self, item: Item) -> None:
        """Sync the item's parent, or resync the whole controller if the item has no name."""
        if item.name:
            self.attempt(item)
        else:
            self.resync(item.controller)
            self._parts.queue.done(item)

    def idle(self, seconds: float) -> bool:
        """Return whether no event or sync is pending, and none is due within `seconds`."""
        with self._events_lock:
            return self._events.empty() and self._parts.queue.idle(seconds)

    def handle_events(self) -> None:
        """Handle all buffered events."""
        with self._events_lock:
            while not self._events.empty():
                self._handle_event(*self._events.get())

    def next(self, horizon: float) -> Item | None:
        """Return the next due item, skipping time up to the horizon; None if there is none."""
        while True:
            self.handle_events()
            if (item := self._parts.queue.take()) is not None:
                return item
            due = self._parts.queue.next_due
            if due is None or due > horizon:
                return None
            self._parts.time.skip_to(due)

    def attempt(self, item: Item) -> SyncError | TooManyRequests | None:
        """Sync a parent. On failure, schedule a retry and return the error."""
        work = self._parts.queue
        failure: SyncError | TooManyRequests | None = None
        self.handle_events()  # this sync covers all events so far
        self._parts.emit(SyncStarted(item, work.reasons(item)))
        try:
            self._controllers[item.controller].sync(item)
        except TooManyRequests as error:
            self._parts.emit(SyncEnded(item, str(error)))
            work.add_after(
                item, error.after, why=f"the hook requested a retry after {error.after:g} s"
            )
            failure = error
        except (SyncError, ApiError) as error:
            self._parts.emit(SyncEnded(item, str(error), failed=True))
            failure = self._failed(item, error)
        else:
            self._parts.emit(SyncEnded(item))
            work.forget(item)
        work.done(item)  # skipped after any other error, so that a crash does not look idle
        return failure

    def resync(self, key: str, *, why: str = PERIODIC_RESYNC) -> None:
        """Enqueue all parents of a controller, and schedule the next periodic resync."""
        controller = self._controllers[key]
        for parent in controller.parents():
            self._enqueue(controller, parent, why)
        self._parts.queue.add_after(Item(key), controller.spec.resync_period)

    def _buffer_event(self, change: Change, obj: Manifest, /) -> None:
        self._events.put((change, obj))
        self._pending.release()

    def _handle_event(self, change: Change, obj: Manifest) -> None:
        updated = self._parts.cache.update(change, obj)
        if updated is None:
            return
        kind, old = updated
        for controller in self._controllers.values():
            for parent, why in triggered_parents(controller, kind, change, old, obj):
                self._enqueue(controller, parent, why)

    def _enqueue(self, controller: Controller, parent: Manifest, why: str) -> None:
        if controller.is_managed(parent):
            self._parts.queue.add(controller.item(parent), why=why)

    def _failed(self, item: Item, error: SyncError | ApiError) -> SyncError:
        parent = self._controllers[item.controller].parent(item)
        if parent is not None:
            self._parts.cluster.record_event(parent, "SyncError", f"Sync error: {error}")
        self._parts.queue.add_failed(item, why="the previous sync failed")
        return error if isinstance(error, SyncError) else SyncError(str(error))

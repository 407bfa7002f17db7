"""An in-process Metacontroller for CompositeControllers and DecoratorControllers.

It follows the steps of the real one against any `Cluster`: an event or a timer enqueues a parent,
and a sync calls the hook and applies the response. Either worker threads process the queue, or a
test calls `settle`, which skips the time between timers. A `FaultInjector` causes stale caches,
duplicate calls and lost responses, and `restart` discards all in-memory state.

There are no ControllerRevisions or ETags, and all controllers share one queue. Webhook credentials
come from the caller, not from the manifests.
"""

import contextlib
import threading
import time as clock
from typing import TYPE_CHECKING, Literal

from metalocal.metacontroller import config as runner_config
from metalocal.metacontroller.cache import Cache
from metalocal.metacontroller.children import DynamicApply
from metalocal.metacontroller.events import Event, EventHandler, Statistics
from metalocal.metacontroller.process import PERIODIC_RESYNC, Process
from metalocal.metacontroller.queue import Time, WorkQueue
from metalocal.metacontroller.server_side import ServerSideApply
from metalocal.metacontroller.state import (
    FaultInjector,
    Item,
    NotSettled,
    RunnerCrashed,
)
from metalocal.metacontroller.strategy import Strategy
from metalocal.metacontroller.sync import Parts
from metalocal.metacontroller.webhook import HookConnection, Webhooks

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Cluster
    from metalocal.cluster.kinds import ApiKind

ApplyStrategy = Literal["dynamic-apply", "server-side-apply"]
WORKERS = 5
_STRATEGIES: Mapping[ApplyStrategy, Callable[[], Strategy]] = {
    "dynamic-apply": DynamicApply,
    "server-side-apply": ServerSideApply,
}
_STOP_TIMEOUT = 40.0


class Runner:
    """A simulated Metacontroller."""

    def __init__(
        self,
        cluster: Cluster,
        controllers: Iterable[Manifest],
        *,
        connect: HookConnection,
        time: Time | None = None,
        strategy: ApplyStrategy = "dynamic-apply",
        on_event: EventHandler = lambda _: None,
    ) -> None:
        """Parse the controllers, and raise `BadController` if one would not start.

        Args:
            cluster: the cluster to reconcile.
            controllers: the controller manifests.
            connect: how to reach the hooks.
            time: the clock; share it with a hook that must see the same time.
            strategy: how children are written.
            on_event: receives every event, in the thread that emits it.
        """
        self.statistics = Statistics()
        self.fault_injector = FaultInjector()
        self.time = time or Time()
        self._cluster = cluster
        self._specs = [runner_config.read(manifest, cluster) for manifest in controllers]
        self._workers = WORKERS * len(self._specs)
        self._on_event = on_event
        self._webhooks = Webhooks(connect, self.fault_injector, self._emit)
        self._strategy: Strategy = _STRATEGIES[strategy]()
        self._process: Process | None = None
        self._threads: list[threading.Thread] = []
        self._crash: Exception | None = None
        self._crashed = threading.Event()

    def start(self) -> None:
        """Start the informers and the workers, which run until `stop`."""
        process = self._running()
        targets = [process.run_informers] + [process.run_worker] * self._workers
        for target in targets:
            thread = threading.Thread(target=self._run_thread, args=(target,), daemon=True)
            self._threads.append(thread)
            thread.start()

    def stop(self, timeout: float = _STOP_TIMEOUT) -> None:
        """Stop the threads and discard in-memory state. Finalizers stay on the parents.

        Args:
            timeout: seconds to wait for running calls.

        Raises:
            RunnerCrashed: The runner had crashed.
        """
        deadline = clock.monotonic() + timeout
        if self._process is not None:
            self._process.close()
            self._process = None
        for thread in self._threads:
            thread.join(max(deadline - clock.monotonic(), 0))
        self._threads.clear()
        if self._crash is not None:
            raise self._crash

    def restart(self) -> None:
        """Discard in-memory state and any crash, as a new Pod would, and resync all parents."""
        threaded = bool(self._threads)
        with contextlib.suppress(RunnerCrashed):
            self.stop()
        self._crash = None
        self._crashed.clear()
        self._strategy.forget()
        if threaded:
            self.start()

    @property
    def crash(self) -> Exception | None:
        """Return the exception that stopped the runner, or None.

        Anything but a RunnerCrashed is a bug in metalocal.
        """
        return self._crash

    def wait_for_crash(self, timeout: float | None = None) -> Exception | None:
        """Wait for a thread to crash; return None on timeout."""
        self._crashed.wait(timeout)
        return self._crash

    def settle(self, limit: int = 200, *, within: float = 0.0) -> int:
        """Process, in this thread, all items that are due now or within `within` seconds.

        It never sleeps: the clock skips ahead to each timer.

        Returns:
            The number of syncs.

        Raises:
            NotSettled: The number of syncs exceeded the limit.
            RunnerCrashed: The runner crashed, now or earlier.
        """
        horizon = self.time.now() + within
        process = self._running()
        syncs = 0
        with self._recording_crash():
            while (item := process.next(horizon)) is not None:
                process.process(item)
                syncs += bool(item.name)
                if syncs > limit:
                    raise NotSettled(f"more than {limit} syncs, the last of {item}")
        self.time.skip_to(horizon)
        return syncs

    def idle(self, seconds: float) -> bool:
        """Return whether no sync is running or due within `seconds`."""
        return self._process is not None and self._process.idle(seconds)

    def resync(self, *, why: str = PERIODIC_RESYNC) -> None:
        """Enqueue all parents, as a periodic informer resync does."""
        for spec in self._specs:
            self._running().resync(spec.key, why=why)

    def sync(self, kind: ApiKind, namespace: str | None, name: str) -> None:
        """Sync one parent now, in this thread, for each controller of its kind.

        Raises:
            SyncError: The sync failed.
            TooManyRequests: The hook returned 429.
            RunnerCrashed: The runner crashed, now or earlier.
        """
        process = self._running()
        process.handle_events()
        for spec in self._specs:
            if kind in spec.parents:
                item = Item(spec.key, f"{kind.kind}.{kind.api_version}", namespace or "", name)
                with self._recording_crash():
                    error = process.attempt(item)
                if error is not None:
                    raise error

    def _emit(self, event: Event) -> None:
        self.statistics.handle(event)
        self._on_event(event)

    def _run_thread(self, target: Callable[[], None]) -> None:
        """Run a thread's target, and store any exception for the runner's caller."""
        try:
            target()
        except Exception as error:  # noqa: BLE001  a bug in a thread must not look like success
            self._record_crash(error)

    @contextlib.contextmanager
    def _recording_crash(self) -> Iterator[None]:
        """Stop the runner if the block raises RunnerCrashed."""
        try:
            yield
        except RunnerCrashed as error:
            self._record_crash(error)
            raise

    def _record_crash(self, crash: Exception) -> None:
        self._crash = crash
        self._crashed.set()
        if self._process is not None:
            self._process.close()
            self._process = None

    def _running(self) -> Process:
        if self._crash is not None:
            raise self._crash
        if self._process is None:
            self._process = Process(self._specs, self._parts())
        return self._process

    def _parts(self) -> Parts:
        return Parts(
            cluster=self._cluster,
            cache=Cache(self._cluster),
            queue=WorkQueue(self.time),
            time=self.time,
            webhooks=self._webhooks,
            strategy=self._strategy,
            emit=self._emit,
            fault_injector=self.fault_injector,
        )

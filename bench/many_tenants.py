"""Resync time and PostgreSQL connections with many Ready Tenants, compared with ten.

Two environments run side by side and receive requests alternately, from as many workers as
Metacontroller has. Metacontroller's own time is not included.
"""

import itertools
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from bench.client import OK, Call, Workers, workers
from bench.processes import cpu_seconds, worker_pid
from bench.results import Result, Series, alternate, compare
from bench.testbed import Testbed
from hooks.clients.postgres.connecting.idle import MAX_SESSIONS
from hooks.shared.manifests import Manifest
from metalocal.metacontroller.runner import WORKERS

SLICES = 10
ROUNDS = 2
MAX_RATIO = 1.1
IN_FLIGHT = 10
OVERLOAD_CLIENTS = 40

_COUNT = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'database-hooks'"


def measure(
    few: tuple[Testbed, Sequence[Manifest]], many: tuple[Testbed, Sequence[Manifest]]
) -> list[Result]:
    """Sync every Tenant of `many` in slices, and those of `few` equally often."""
    sides = [_Side(*few), _Side(*many)]
    size = max(len(many[1]) // SLICES, 1)
    with (
        workers(sides[0].connection, WORKERS) as first,
        workers(sides[1].connection, WORKERS) as second,
    ):
        actions = [
            lambda: sides[0].round(first, size),
            lambda: sides[1].round(second, size),
        ]
        alternate(1, *actions)
        used = [side.cpu for side in sides]
        of_few, of_many = alternate(SLICES * ROUNDS, *actions)
        used = [side.cpu - before for side, before in zip(sides, used, strict=True)]
        peak = sides[1].peak_connections(second, len(many[1]))
    count = size * SLICES * ROUNDS
    cpu = [Series([seconds / count]) for seconds in used]
    overload = _overloaded(sides[1])
    what = f"resync round, {len(many[1])} Tenants / {len(few[1])}, {WORKERS} workers"
    seconds = sum(of_many.seconds) * size / ROUNDS
    return [
        compare(f"{what}: per Tenant ({seconds:.1f} s per round)", of_many, of_few, MAX_RATIO),
        compare("controller CPU time per Tenant", cpu[1], cpu[0], None),
        _bounded(f"peak PostgreSQL connections, {WORKERS} workers", peak, WORKERS),
        _bounded(f"the same, {OVERLOAD_CLIENTS} concurrent clients", overload, IN_FLIGHT),
    ]


def _bounded(what: str, peak: int, requests: int) -> Result:
    """Compare a peak with the bound for concurrent resyncs of one Instance's Tenants."""
    admin = max(MAX_SESSIONS, requests)  # a session is opened only if none is idle
    bound = admin + requests + 1
    target = f"<= {bound} ({admin} admin, {requests} login checks, 1 for the Instance)"
    return Result(what, str(peak), target=target, met=peak <= bound)


class _Side:
    """One side of the comparison."""

    def __init__(self, testbed: Testbed, tenants: Sequence[Manifest]) -> None:
        self.connection = testbed.sandbox.connection
        self._testbed = testbed
        self._calls = itertools.cycle([testbed.call(tenant) for tenant in tenants])
        self._pid = worker_pid(testbed.sandbox.app.pid)

    @property
    def cpu(self) -> float:
        return cpu_seconds(self._pid)

    def calls(self, count: int) -> Iterator[Call]:
        return itertools.islice(self._calls, count)

    def round(self, pool: Workers, count: int) -> float:
        """Sync the next `count` Tenants; return the seconds per Tenant."""
        seconds, statuses = pool.run(self.calls(count))
        assert set(statuses) == {OK}, statuses
        return seconds / count

    def peak_connections(self, pool: Workers, count: int) -> int:
        """Sync the next `count` Tenants; return the peak number of connections."""
        with self._sampling_connections() as seen:
            pool.run(self.calls(count))
        return max(seen)

    @contextmanager
    def _sampling_connections(self) -> Iterator[list[int]]:
        server, seen, done = self._testbed.sandbox.postgres, [0], threading.Event()

        def count() -> None:
            while not done.wait(0.005):
                seen.append(int(str(server.sql(_COUNT)[0][0])))

        thread = threading.Thread(target=count, daemon=True)
        thread.start()
        try:
            yield seen
        finally:
            done.set()
            thread.join()


def _overloaded(side: _Side) -> int:
    """Return the peak connections with more clients than are admitted; the rest get a 429."""
    with workers(side.connection, OVERLOAD_CLIENTS) as pool:
        return side.peak_connections(pool, 5 * OVERLOAD_CLIENTS)

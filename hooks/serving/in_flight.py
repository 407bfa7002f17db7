"""Concurrency limits: per resource, and per namespace if its requests are slow.

Metacontroller has five workers per kind. Each resource has its own limit. While several namespaces
send requests, one with slow requests is limited to two at a time. With more, its objects could
repeatedly occupy all workers of their kind until the requests time out.
"""

import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from hooks.core.deadline import CALL_SECONDS

SLOW_SECONDS = CALL_SECONDS
"""A request that waited for an unresponsive server takes longer than this."""
SLOW_NAMESPACE_LIMIT = 2
HISTORY_SECONDS = 60.0
"""A busy server also makes requests slow, so a namespace is soon treated as fast again."""


class Overloaded(Exception):
    """The request exceeds a limit and must be retried.

    Attributes:
        retry_after: the seconds until the retry.
    """

    def __init__(self, message: str, retry_after: int) -> None:
        super().__init__(message)
        self.retry_after = retry_after


@dataclass(slots=True)
class _ResourceState:
    """The recent requests for one resource.

    Attributes:
        in_flight: the namespace and start time of each request in progress.
        slow_until: until when each namespace counts as slow.
        last_seen: the two most recent namespaces, and the time of the last request of each.
    """

    in_flight: dict[object, tuple[str, float]] = field(default_factory=dict)
    slow_until: dict[str, float] = field(default_factory=dict)
    last_seen: dict[str, float] = field(default_factory=dict)


class InFlightLimiter:
    """Limits the concurrent requests of each resource."""

    def __init__(self, limit: int, *, clock: Callable[[], float] = time.monotonic) -> None:
        """Allow each resource `limit` concurrent requests."""
        self._limit = limit
        self._clock = clock
        self._lock = threading.Lock()
        self._resources: defaultdict[str, _ResourceState] = defaultdict(_ResourceState)

    @contextmanager
    def acquire(self, resource: str, namespace: str) -> Iterator[None]:
        """Count a request as in flight for the duration of the block.

        Raises:
            Overloaded: it exceeds a limit.
        """
        request = object()
        started = self._clock()
        with self._lock:
            state = self._resources[resource]
            if len(state.in_flight) >= self._limit:
                raise Overloaded("too many requests in flight", retry_after=2)
            if _is_throttled(state, namespace, started):
                raise Overloaded(
                    "this namespace already has two slow requests in flight", retry_after=5
                )
            state.in_flight[request] = namespace, started
        try:
            yield
        finally:
            now = self._clock()
            with self._lock:
                del state.in_flight[request]
                if now - started > SLOW_SECONDS:
                    state.slow_until = {
                        name: until for name, until in state.slow_until.items() if until > now
                    }
                    state.slow_until[namespace] = now + HISTORY_SECONDS


def _is_throttled(state: _ResourceState, namespace: str, now: float) -> bool:
    """Record a namespace's request, and return whether it is slow and has reached its limit."""
    state.last_seen.pop(namespace, None)  # so that it is added again as the newest
    state.last_seen = dict([*state.last_seen.items(), (namespace, now)][-2:])
    is_alone = len(state.last_seen) == 1 or min(state.last_seen.values()) < now - HISTORY_SECONDS
    start_times = [started for name, started in state.in_flight.values() if name == namespace]
    # Cluster-scoped objects are exempt, because only administrators create them.
    if is_alone or not namespace or len(start_times) < SLOW_NAMESPACE_LIMIT:
        return False
    return state.slow_until.get(namespace, 0.0) > now or now - min(start_times) > SLOW_SECONDS

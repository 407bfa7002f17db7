"""Limit of calls at once: for each resource, and for a namespace whose calls are slow.

Metacontroller has five workers for each kind. Each resource has places of its own here, and while
several namespaces call, one whose calls are slow has two of them: with more, its objects could
hold all workers of their kind for as long as calls may take, again and again.
"""

from __future__ import annotations

import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from hooks.core.deadline import CALL_SECONDS

SLOW_SECONDS = CALL_SECONDS
"""A call that met a silent server lasts longer than this."""
SLOW_PLACES = 2
REMEMBERED_SECONDS = 60.0
"""A busy server makes calls slow as well: then a namespace has its other places back soon."""


class Overloaded(Exception):
    """There is no place now.

    Attributes:
        retry_after: seconds after which to ask again.
    """

    def __init__(self, message: str, retry_after: int) -> None:
        super().__init__(message)
        self.retry_after = retry_after


@dataclass(slots=True)
class _Resource:
    """What is known of the calls for one resource.

    Attributes:
        taken: the namespace of each call in flight, and when it began.
        slow: until when a namespace counts as slow.
        callers: the last two namespaces, and when each called last.
    """

    taken: dict[object, tuple[str, float]] = field(default_factory=dict)
    slow: dict[str, float] = field(default_factory=dict)
    callers: dict[str, float] = field(default_factory=dict)


class InFlightLimiter:
    """The places of all resources."""

    def __init__(self, count: int, *, clock: Callable[[], float] = time.monotonic) -> None:
        """Give each resource so many places."""
        self._count = count
        self._clock = clock
        self._lock = threading.Lock()
        self._resources: defaultdict[str, _Resource] = defaultdict(_Resource)

    @contextmanager
    def acquire(self, resource: str, namespace: str) -> Iterator[None]:
        """Hold a place while a call is worked on.

        Raises:
            Overloaded: there is none.
        """
        call, began = object(), self._clock()
        with self._lock:
            known = self._resources[resource]
            if len(known.taken) >= self._count:
                raise Overloaded("too many requests in flight", 2)
            if _too_slow(known, namespace, began):
                raise Overloaded("this namespace already has two slow requests in flight", 5)
            known.taken[call] = namespace, began
        try:
            yield
        finally:
            now = self._clock()
            with self._lock:
                del known.taken[call]
                if now - began > SLOW_SECONDS:
                    known.slow = {who: until for who, until in known.slow.items() if until > now}
                    known.slow[namespace] = now + REMEMBERED_SECONDS


def _too_slow(known: _Resource, namespace: str, now: float) -> bool:
    """Say whether a namespace has all places that it may have; note that it calls."""
    known.callers.pop(namespace, None)
    known.callers = dict([*known.callers.items(), (namespace, now)][-2:])
    alone = len(known.callers) == 1 or min(known.callers.values()) < now - REMEMBERED_SECONDS
    begun = [began for who, began in known.taken.values() if who == namespace]
    # Objects without a namespace are the administrators' own.
    if alone or not namespace or len(begun) < SLOW_PLACES:
        return False
    return known.slow.get(namespace, 0.0) > now or now - min(begun) > SLOW_SECONDS

"""Limit the requests that wait for the same unresponsive server.

Metacontroller has five workers per kind. Without a limit, the Tenants of one hung server occupy
them all until their connections time out, and the Tenants of other servers wait as long.
"""

import threading
import time
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager

from hooks.clients.postgres.errors import SYSTEM
from hooks.core.errors import OutOfTime

MAX_ATTEMPTS = 2
SLOW_SECONDS = 1.0


class ConnectionAttempts:
    """The attempts in progress to get an admin session, shared by all threads."""

    def __init__(self, *, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._changed = threading.Condition()
        self._attempts: list[tuple[Hashable, float]] = []

    @contextmanager
    def admit(self, server: Hashable) -> Iterator[None]:
        """Wait for a turn to connect.

        Raises:
            OutOfTime: all attempts in progress are slow. It says nothing about the server's state,
                so the status stays as it is.
        """
        with self._changed:
            while len(started := self._start_times(server)) >= MAX_ATTEMPTS:
                left = max(started) + SLOW_SECONDS - self._clock()
                if left <= 0:
                    detail = (
                        "not contacted: it is slow to accept connections; the next sync retries"
                    )
                    raise OutOfTime(SYSTEM, detail)
                self._changed.wait(left)
            attempt = server, self._clock()
            self._attempts.append(attempt)
        try:
            yield
        finally:
            with self._changed:
                self._attempts.remove(attempt)
                self._changed.notify_all()

    def _start_times(self, server: Hashable) -> list[float]:
        return [started for each, started in self._attempts if each == server]

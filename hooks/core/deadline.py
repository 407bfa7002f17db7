"""The deadline of a request, which every remote call receives.

The thread keeps running after Metacontroller's webhook timeout, so a call that cannot finish in
time must not start.
"""

import time
from collections.abc import Callable

from hooks.core.errors import OutOfTime

REQUEST_SECONDS = 20.0
CALL_SECONDS = 5.0
CALL_FLOOR_SECONDS = 1.0


class Deadline:
    """The time by which the response must be sent."""

    def __init__(
        self, seconds: float = REQUEST_SECONDS, *, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._clock = clock
        self._end = clock() + seconds

    def left(self) -> float:
        """Return the seconds that are left, never below zero."""
        return max(0.0, self._end - self._clock())

    def timeout(
        self,
        system: str,
        *,
        cap: float = CALL_SECONDS,
        floor: float = CALL_FLOOR_SECONDS,
    ) -> float:
        """Return the timeout for a call that begins now, in seconds.

        Raises:
            OutOfTime: less than `floor` seconds are left; the call must not begin.
        """
        left = self.left()
        if left < floor:
            raise OutOfTime(
                system, "not contacted: this sync ran out of time; the next sync tries again"
            )
        return min(cap, left)

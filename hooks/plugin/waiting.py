"""Poll until a timeout, and show the progress."""

import sys
import time
from collections.abc import Iterator

_FIRST_DELAY = 0.2
_MAX_DELAY = 2.0


class Waiter:
    """The time that is left for all waits of a command, and its progress line on stderr."""

    def __init__(self, seconds: float) -> None:
        self._start = time.monotonic()
        self._end = self._start + seconds
        self._shown = ""

    @property
    def elapsed(self) -> float:
        """The seconds since the waiter was created."""
        return time.monotonic() - self._start

    @property
    def has_expired(self) -> bool:
        """Whether the timeout has passed."""
        return time.monotonic() >= self._end

    def polls(self) -> Iterator[None]:
        """Yield at once, and then after growing delays until the timeout."""
        delay = _FIRST_DELAY
        yield
        while (left := self._end - time.monotonic()) > 0:
            time.sleep(min(delay, left))  # noqa: TID251  polling the API server
            delay = min(delay * 1.5, _MAX_DELAY)
            yield

    def show(self, progress: str) -> None:
        """Replace the progress line; without a terminal, print each change on its own line."""
        if progress == self._shown:
            return
        if sys.stderr.isatty():
            sys.stderr.write(f"\r{'':{len(self._shown)}}\r{progress}")
        elif progress:
            sys.stderr.write(f"{progress}\n")
        sys.stderr.flush()
        self._shown = progress

    def __enter__(self) -> Waiter:
        return self

    def __exit__(self, *_: object) -> None:
        self.show("")

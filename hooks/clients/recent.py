"""A cache of recent findings, shared by all threads."""

import time
from collections.abc import Hashable

TTL_SECONDS = 60.0
MAX_ENTRIES = 1000


class Recent:
    """A set whose keys expire, by default after one minute."""

    def __init__(self, seconds: float | None = None) -> None:
        self._seconds = seconds
        self._seen: dict[Hashable, float] = {}

    def add(self, key: Hashable) -> None:
        """Add a key; a full set is cleared first."""
        if len(self._seen) >= MAX_ENTRIES:
            self._seen = {}
        self._seen[key] = time.monotonic()

    def __contains__(self, key: Hashable) -> bool:
        seen = self._seen.get(key)
        lifetime = TTL_SECONDS if self._seconds is None else self._seconds
        return seen is not None and time.monotonic() - seen < lifetime

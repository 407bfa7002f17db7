"""The bearer tokens that authenticate Metacontroller."""

from __future__ import annotations

import hmac
from collections.abc import Callable, Sequence

Tokens = Callable[[], Sequence[bytes]]
"""Returns the tokens that are currently valid."""


def has_valid_token(header: str, tokens: Sequence[bytes]) -> bool:
    """Return whether an Authorization header contains one of the tokens."""
    scheme, _, given = header.partition(" ")
    candidate = given.strip().encode("latin-1", "replace")
    # Compare every token, so that the timing does not reveal which one matched.
    matches = [hmac.compare_digest(candidate, token) for token in tokens if token]
    return scheme.lower() == "bearer" and any(matches)

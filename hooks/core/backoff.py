"""The delay before a retry."""

_MAX_DOUBLINGS = 32
"""Keeps the power from overflowing; every cap is reached before."""


def backoff(
    *, first: float, cap: float, retries: int = 0, failing_for: float = 0, waited: float = 0
) -> float:
    """Return the seconds until the next attempt. The delay doubles each time, up to `cap`.

    Args:
        first: the delay after the first failure.
        cap: the longest delay.
        retries: the number of retries so far, if they are counted.
        failing_for: the seconds since the first failure, if they are not. Waiting that long again
            doubles the delay without a counter, which a restart would lose.
        waited: the seconds that have passed since the last failure.
    """
    delay = max(first * 2.0 ** min(retries, _MAX_DOUBLINGS), failing_for)
    return max(0.0, min(delay, cap) - waited)

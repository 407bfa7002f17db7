"""The delays and retry intervals of ingestions, in seconds."""

from datetime import datetime

from hooks.core.backoff import backoff
from hooks.shared import manifests

IMMEDIATE_RECHECK = 1.0
"""The shortest delay, for a sync that only has to wait for the status to be stored."""
POLL_SECONDS = 5.0
"""The interval between reads of a run that is starting or stopping."""
VISIBILITY_SECONDS = 120.0
"""How long an existing run may be missing from Druid's API: a submission that timed out may be
waiting for a lock in Druid, and a new Overlord leader may not have loaded its tasks yet. Acting on
the first 404 could run a task twice."""

MIN_RETRY_DELAY, MAX_RETRY_DELAY = 5.0, 300.0
"""The bounds of the delay after a transient failure of a write."""


def seconds_since(text: str, now: datetime) -> float:
    """Return the age of a timestamp; infinite if it is empty or invalid."""
    moment = manifests.timestamp(text)
    return (now - moment).total_seconds() if moment else float("inf")


def retry_delay(first_failure: str, last_failure: str, now: datetime) -> float:
    """Return the remaining seconds until a write that failed transiently is retried."""
    waited = seconds_since(last_failure, now)
    failing_for = seconds_since(first_failure, now) - waited
    return backoff(
        first=MIN_RETRY_DELAY, cap=MAX_RETRY_DELAY, failing_for=failing_for, waited=waited
    )

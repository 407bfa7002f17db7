"""Kubernetes status conditions.

`lastTransitionTime` changes only with the condition's status, so two syncs that observe the same
state return identical bytes.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Literal

from hooks.core.backoff import backoff
from hooks.core.messages import truncated
from hooks.shared.manifests import Manifest, timestamp

RECONCILING = "Reconciling"
"""Work is in progress, and Ready is `Unknown`. A new Tenant or PostgreSQLLogin also reports this
while it waits for its Instance or Tenant: for 10 seconds if that is missing, and for 5 minutes if
it is being reconciled. If it persists, see docs/operate/troubleshooting.md#reconciling.
"""
READY = "Ready"
"""The controller has logged in with the credentials in the Secret. For an Instance, the admin role
can log in and has the required privileges, and the registry is writable.
"""

MIN_RECHECK = 2.0
OVERDUE_SECONDS = 60.0
"""Seconds that work in progress may take before it is reported as a failure."""
MAX_BACKOFF_TRANSIENT = 60.0
"""The longest delay, in seconds, before a transient failure is retried."""
MAX_BACKOFF_MANUAL = 300.0
"""The longest delay for a failure that needs a manual fix."""

MAX_MESSAGE = 32768
"""Characters of a message. The API server rejects the whole status for a longer one."""


@dataclass(frozen=True, slots=True)
class Condition:
    """A condition, before it is merged with the previous status.

    Attributes:
        conclusive: it applies to the current generation, and is not carried over from an older one.
    """

    type: str
    status: Literal["True", "False", "Unknown"]
    reason: str
    message: str
    conclusive: bool = True

    def or_last_failure(self, before: Manifest, reasons: frozenset[str]) -> Condition:
        """Keep the previous failure, if it has one of these reasons, while its gate is retried.

        Otherwise every retry would flip the status to Unknown and back, and notify every watcher.
        """
        failing = before.get("status") == "False" and before.get("reason") in reasons
        if self.status != "Unknown" or not failing:
            return self
        reason = str(before["reason"])
        message = str(before.get("message"))
        return replace(self, status="False", reason=reason, message=message, conclusive=False)


def ready_from_status(ready: Manifest) -> Condition:
    """Parse the Ready condition of a status."""
    status: Literal["True", "False", "Unknown"] = "Unknown"
    if ready.get("status") in ("True", "False"):
        status = ready["status"]
    return Condition(READY, status, str(ready.get("reason")), str(ready.get("message")))


def set_conditions(
    previous: Sequence[Manifest],
    current: Iterable[Condition],
    *,
    generation: int,
    now: datetime,
) -> list[Manifest]:
    """Return the conditions to write, in the order of `current`.

    observedGeneration is the last generation with a conclusive result, and is unset until then.
    """
    before = {str(entry.get("type")): entry for entry in previous}
    return [
        _set_condition(before.get(condition.type, {}), condition, generation, now)
        for condition in current
    ]


def _set_condition(
    before: Manifest, condition: Condition, generation: int, now: datetime
) -> Manifest:
    # A time in the future comes from a clock that has since been corrected.
    since = timestamp(before.get("lastTransitionTime"))
    has_changed = before.get("status") != condition.status or since is None or since > now
    merged: Manifest = {
        "type": condition.type,
        "status": condition.status,
        "reason": condition.reason,
        "message": truncated(condition.message, MAX_MESSAGE),
        "lastTransitionTime": format_time(now) if has_changed else before["lastTransitionTime"],
    }
    concluded = condition.conclusive and condition.status != "Unknown"
    observed = generation if concluded else before.get("observedGeneration")
    if observed is not None:
        merged["observedGeneration"] = observed
    return merged


def format_time(moment: datetime) -> str:
    """Format a time as Kubernetes does: UTC, whole seconds."""
    return moment.strftime("%Y-%m-%dT%H:%M:%SZ")


def recheck_after(condition: Manifest, *, now: datetime, cap: float) -> float:
    """Return the seconds until the next sync of an object with this failing condition.

    A problem that needs a manual fix starts at one minute, so that many such objects do not delay
    the others.
    """
    first = MIN_RECHECK if cap <= MAX_BACKOFF_TRANSIENT else MAX_BACKOFF_TRANSIENT
    return backoff(first=first, cap=cap, failing_for=seconds_in_state(condition, now=now))


def seconds_in_state(condition: Manifest, *, now: datetime) -> float:
    """Return for how many whole seconds a condition has had its status."""
    since = timestamp(condition.get("lastTransitionTime")) or now
    return float(int((now - since).total_seconds()))

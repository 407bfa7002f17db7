"""Report the rotation of a credential, in the status and in the CLI."""

from __future__ import annotations

from datetime import UTC, datetime

from hooks.account import rotation
from hooks.account.facts import AccountFacts, Provision
from hooks.clients import Rotation
from hooks.core import durations, manifests
from hooks.core.conditions import (
    MAX_BACKOFF_MANUAL,
    MAX_BACKOFF_TRANSIENT,
    MIN_RECHECK,
    RECONCILING,
    Condition,
    stamp,
)
from hooks.core.decision import Act, Met, Verdict, Wait
from hooks.core.manifests import Manifest

ROTATED = "CredentialRotated"
OVERDUE = "RotationOverdue"


def condition(facts: AccountFacts, verdict: Verdict[Provision]) -> Condition | None:
    """Return the condition, given the last verdict of a sync; None if rotation is not in use."""
    pending, interval = rotation.is_revocation_pending(facts), rotation.schedule(facts)
    if not (pending or facts.is_rotating):
        done = Condition(ROTATED, "True", "Revoked", "all previous passwords were revoked")
        return done if facts.spec.options.rotate_now else None
    if isinstance(verdict, Met):
        if pending:  # the account is Ready on the strength of its Secret
            return Condition(ROTATED, "False", OVERDUE, "the credential cannot be read")
        every = durations.describe(interval or 0)
        return Condition(ROTATED, "True", "OnSchedule", f"the credential is rotated every {every}")
    if isinstance(verdict, Act) or verdict.reason == RECONCILING:
        return Condition(ROTATED, "Unknown", RECONCILING, verdict.message)
    reason = OVERDUE if pending or rotation.is_due(facts) else rotation.BLOCKED
    return Condition(ROTATED, "False", reason, verdict.message)


def recheck(facts: AccountFacts, verdict: Verdict[Provision]) -> float:
    """Return the seconds until rotation needs the next sync."""
    if isinstance(verdict, Act):
        return MIN_RECHECK
    if isinstance(verdict, Wait) and verdict.recheck:
        return verdict.recheck
    left = rotation.seconds_left(facts) or 0
    # A quarter of the interval bounds the delay, and keeps the responses of idle syncs identical.
    step = (rotation.schedule(facts) or facts.row.rotation.interval or MAX_BACKOFF_MANUAL) / 4
    return step if left > 0 else min(step, MAX_BACKOFF_TRANSIENT)


def summary(state: Rotation, parent: Manifest, now: datetime) -> dict[str, str]:
    """Return the credential's age, the next rotation and what delays it, as far as they apply."""
    found, reported = {}, manifests.condition(parent, ROTATED)
    if state.since is not None:
        found["credentialAge"] = durations.describe(now.timestamp() - state.since, units=2)
        if state.interval is not None:
            found["nextRotation"] = stamp(datetime.fromtimestamp(state.since + state.interval, UTC))
    if reported and reported.get("status") != "True":
        found["delayedBy"] = str(reported.get("message"))
    return found

"""Turn a decision into a status, for kinds that have a Ready condition and a phase."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime

from hooks.core.backoff import backoff
from hooks.core.conditions import (
    MIN_RECHECK,
    OVERDUE_SECONDS,
    READY,
    RECONCILING,
    Condition,
    ready_from_status,
    recheck_after,
    seconds_in_state,
    set_conditions,
)
from hooks.core.decision import Act, Decision, Ended, Evidence, Met, Stuck, Wait
from hooks.core.messages import sentences
from hooks.shared import manifests
from hooks.shared.manifests import Manifest, condition, generation

WARNING = "Warning"
"""`True`, with the reason `NeedsAttention`, while a Ready object has a problem. The message gives
the fix; the PostgreSQL kinds repeat it in Ready. See docs/operate/troubleshooting.md#warnings.
"""

SYNC_REQUEST = "sync-requested-at"
"""The annotation that requests a sync."""
HANDLED_SYNC_REQUEST = "lastHandledSyncRequest"
"""The status field that repeats its value."""
_MAX_SYNC_REQUEST = 253

OVERDUE = "this has taken more than a minute: see the Events of this object"


def ready_condition[A](
    decision: Decision[A], before: Manifest, *, met: str, now: datetime
) -> Condition:
    """Return the Ready condition, given the previous one; `met` is the message for success."""
    match decision.verdict:
        case Met(note=note):
            return Condition(READY, "True", READY, f"{met}; {note}" if note else met)
        case Ended(reason=reason, message=message):
            return Condition(READY, "True", reason, message)
        case Wait(reason="Reconciling", inconclusive=True) if before:
            # Nothing new was observed, so the condition stays.
            return replace(ready_from_status(before), conclusive=False)
        case Act(message=message):
            current = Condition(READY, "Unknown", RECONCILING, message)
        case Wait(grace=grace, message=message) if _is_new(before, grace, now):
            current = Condition(READY, "Unknown", RECONCILING, message)
        case Wait(overdue=reason, message=message) if reason and _is_overdue(before, now):
            current = Condition(READY, "False", reason, sentences(message, OVERDUE))
        case Wait(reason=reason, message=message) | Stuck(reason=reason, message=message):
            in_flight = reason == RECONCILING
            current = Condition(READY, "Unknown" if in_flight else "False", reason, message)
    return current.or_last_failure(before, decision.reasons)


def evaluate_warning[A](decision: Decision[A], reported: Manifest) -> dict[str, Condition | None]:
    """Return the Warning condition to merge; it is kept while an earlier Ready=True is."""
    if isinstance(decision.verdict, Met):
        note = decision.verdict.note
        return {WARNING: warning_condition(note) if note else None}
    is_kept = is_ready(reported) and not isinstance(decision.verdict, Ended)
    return {} if is_kept else {WARNING: None}


def warning_condition(message: str) -> Condition:
    """Return the Warning condition with a message."""
    return Condition(WARNING, "True", "NeedsAttention", message)


def is_result[A](decision: Decision[A]) -> bool:
    """Return whether a sync ended with a finding, not with work in progress or a failed read."""
    match decision.verdict:
        case Act():
            return False
        case Wait(reason=reason, evidence=evidence):
            return evidence is not Evidence.NONE and reason != RECONCILING
        case _:
            return True


def pending_sync_request(parent: Manifest) -> str | None:
    """Return the value of a sync request that the status does not repeat yet."""
    request = manifests.annotations(parent).get(SYNC_REQUEST)
    if not request or len(request) > _MAX_SYNC_REQUEST:
        return None
    is_handled = manifests.status(parent).get(HANDLED_SYNC_REQUEST) == request
    return None if is_handled else request


def acknowledge_sync_request(reported: Manifest, parent: Manifest) -> Manifest:
    """Return the status of a sync that reached a result, with the request that the sync saw."""
    request = pending_sync_request(parent)
    # A new object reports some failures as progress at first.
    is_decided = condition({"status": reported}, READY).get("status") != "Unknown"
    if request and is_decided:
        return {**reported, HANDLED_SYNC_REQUEST: request}
    return reported


def is_ready(status: Manifest) -> bool:
    """Return whether a status has Ready=True."""
    return condition({"status": status}, READY).get("status") == "True"


def merge_other_conditions(
    evaluated: Mapping[str, Condition | None], parent: Manifest, now: datetime
) -> list[Manifest]:
    """Return the conditions other than Ready. None removes one; types not evaluated are kept."""
    before = manifests.status(parent).get("conditions") or ()
    current = filter(None, evaluated.values())
    updated = set_conditions(before, current, generation=generation(parent), now=now)
    kept = [each for each in before if each.get("type") not in (READY, *evaluated)]
    return sorted(updated + kept, key=lambda each: str(each.get("type")))


def _is_new(before: Manifest, seconds: float, now: datetime) -> bool:
    """Return whether an object has been in progress since its creation, for less than this."""
    in_progress = before.get("status", "Unknown") == "Unknown"
    return (
        in_progress
        and "observedGeneration" not in before
        and 0 <= seconds_in_state(before, now=now) < seconds
    )


def is_current(manifest: Manifest) -> bool:
    """Return whether an object's Ready condition can be repeated for its current generation.

    Metacontroller updates status.observedGeneration with every response, so kstatus would take a
    missing or an outdated Ready=True for success.
    """
    current = condition(manifest, READY)
    is_outdated = current.get("observedGeneration") != generation(manifest)
    return bool(current) and not (is_outdated and current.get("status") == "True")


def has_failed(manifest: Manifest) -> bool:
    """Return whether an object is Ready=False for its current generation."""
    current = condition(manifest, READY)
    is_up_to_date = current.get("observedGeneration") == generation(manifest)
    return is_up_to_date and current.get("status") == "False"


def _is_overdue(before: Manifest, now: datetime) -> bool:
    in_flight = before.get("status") == "Unknown" and before.get("reason") == RECONCILING
    return in_flight and seconds_in_state(before, now=now) >= OVERDUE_SECONDS


def reached_phase[A](decision: Decision[A], previous: object, phases: Sequence[str]) -> str:
    """Return the phase; it moves back only if something was found missing."""
    reached = decision.phase or phases[0]
    if isinstance(decision.verdict, Ended):
        reached = decision.verdict.phase or reached
    is_kept = decision.inconclusive or decision.keeps_phase
    if is_kept and isinstance(previous, str) and previous in phases:
        return max(reached, previous, key=phases.index)
    return reached


def seconds_until_recheck[A](decision: Decision[A], status: Manifest, now: datetime) -> float:
    """Return the seconds until the next sync of an object that is not Ready.

    Work in progress is checked often at first, and less often the longer it takes.
    """
    verdict = decision.verdict
    current = condition({"status": status}, READY)
    first_delay = verdict.recheck if isinstance(verdict, Wait) else None
    if isinstance(verdict, Act):
        first_delay = MIN_RECHECK
    if first_delay is None:
        return recheck_after(current, now=now, cap=decision.cap)
    return backoff(
        first=first_delay,
        cap=max(first_delay, decision.cap),
        failing_for=seconds_in_state(current, now=now) // 10,
    )


def build_status(fields: Manifest, current: Condition, parent: Manifest, now: datetime) -> Manifest:
    """Return the whole status: the previous one, updated with these fields and the condition.

    Metacontroller sets observedGeneration itself. Setting it here too keeps the stored status equal
    to the response.
    """
    before = manifests.status(parent)
    if not current.conclusive and not is_current(parent):
        current = Condition(READY, "Unknown", RECONCILING, "the edited spec is not reconciled yet")
    conditions = set_conditions(
        before.get("conditions") or (), [current], generation=generation(parent), now=now
    )
    return {
        **before,
        **fields,
        "observedGeneration": generation(parent),
        "conditions": conditions,
    }

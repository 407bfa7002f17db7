"""Add the guard against an empty result to a schedule that runs without it.

Druid's own copy is submitted, not the object's spec, so that edits from the console and a
suspension stay. A refusal is recorded in the run's warning, which also ends the attempts.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Document
from hooks.core.errors import EffectError, Unavailable
from hooks.core.messages import failure
from hooks.ingestion import guards
from hooks.ingestion.facts import Facts
from hooks.ingestion.spec.document import write

_NOTE = "an empty run of this schedule deletes its data"
"""A stored format: how the warning of a run begins after the attempt has failed."""
_FIX = f"set spec.context.{guards.FAIL_ON_EMPTY} to true in the ingestion spec"


def observe(copy: Document, facts: Facts) -> Facts:
    """Add Druid's copy if it lacks the guard, and otherwise drop a note that says so."""
    is_schedule = copy.get("type") == "scheduled_batch"  # other copies may lack their secrets
    if is_schedule and guards.is_needed(copy) and guards.is_needed(facts.desired.document):
        return replace(facts, unguarded=copy)
    return _with_warning(facts, "") if _has_note(facts) else facts


def is_attempt_due(facts: Facts) -> bool:
    """Return whether the schedule lacks the guard, and Druid has not refused it."""
    return facts.unguarded is not None and not _has_note(facts)


def add_guard(facts: Facts, druid: Cluster, read_again: Callable[[Facts], Facts]) -> Facts:
    """Submit the copy with the guard, and return the new facts.

    Raises:
        Unavailable: Druid has not evaluated the request, or its response was lost.
    """
    id_ = facts.run.id
    copy = facts.unguarded or {}
    if facts.supervisor is not None:  # a submission erases Druid's evidence of a failed run
        facts = replace(facts, recorded_state=facts.supervisor.detailed_state)
    refusal = _submit(guards.guarded(copy), id_, druid)
    facts = read_again(facts)
    is_read = facts.druid_error is None
    if refusal and is_read and facts.supervisor is None:  # Druid stops it before an update
        _submit(copy, id_, druid)
        facts = read_again(facts)
    if not refusal and (facts.unguarded is None or not is_read):
        return facts
    problem = refusal or "Druid has not kept the key"
    context = f"{_NOTE}, because adding {guards.FAIL_ON_EMPTY} failed"
    return _with_warning(facts, failure(problem, context=context, fix=_FIX))


def _submit(document: Document, id_: str, druid: Cluster) -> str:
    """Submit a supervisor, and return why that was refused; empty if it was not."""
    try:
        result = druid.submit("supervisor", write(document).encode(), id=id_)
    except Unavailable:
        raise
    except EffectError as error:
        return str(error)
    return "" if result.accepted else f"Druid did not accept the update ({result.code})"


def _has_note(facts: Facts) -> bool:
    return facts.run.warning.startswith(_NOTE)


def _with_warning(facts: Facts, warning: str) -> Facts:
    return facts.with_run(facts.run, replace(facts.run, warning=warning))

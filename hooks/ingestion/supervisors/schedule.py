"""Notice a schedule whose newest task has failed, or whose due run was not submitted.

Druid reports no health for a schedule, and only logs a failed submission. The status therefore
records when the next run is due. Druid keeps finished tasks across edits, but forgets them after
two days or a restart, so the status also keeps a failure until a later task has finished.
"""

from dataclasses import replace
from datetime import datetime, timedelta

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Schedule, ScheduledTask, Supervisor
from hooks.core.errors import EffectError, Unavailable
from hooks.core.messages import sentences
from hooks.ingestion import guards, task_failures
from hooks.ingestion.facts import Facts
from hooks.ingestion.supervisors.lookup import is_submitted_by_object
from hooks.shared import manifests

# Stored formats: a later sync reads them from status.supervisor.detailedState.
LAST_RUN_FAILED = "LAST_RUN_FAILED"
RUN_MISSED = "RUN_MISSED"

GRACE = timedelta(minutes=2)
"""How long Druid may take to submit a run. All schedules share one thread."""
_EARLY = timedelta(seconds=1)
"""How much too early Druid's timer may fire."""
_PAGE = "docs/operate/troubleshooting-druid.md#a-schedule-fails"


def with_health(facts: Facts, druid: Cluster) -> Facts:
    """Add a schedule's health and its due run, from the evidence since its last submission."""
    supervisor = facts.supervisor
    if supervisor is None or facts.status_error:
        return facts
    schedule = supervisor.schedule
    if schedule is None or supervisor.suspended:
        return replace(facts, run_due_at="")
    if facts.running_since is None:
        return replace(facts, run_due_at=schedule.next_run_at)
    tasks = _finished_since(facts.running_since, schedule)
    supervisor = replace(supervisor, errors=tuple(task.error for task in tasks if task.error))
    has_failed = tasks[0].has_failed if tasks else facts.recorded_state == LAST_RUN_FAILED
    if has_failed:
        supervisor = replace(supervisor, healthy=False, detailed_state=LAST_RUN_FAILED)
    due = manifests.timestamp(facts.run_due_at)
    now = manifests.timestamp(supervisor.reported_at) or facts.now
    # Until shortly before a run, follow Druid: the recorded time may be an earlier schedule's.
    is_due = due is not None and facts.running_since <= due <= now + GRACE
    if due is None or not is_due or _is_at_or_after(schedule.submitted_at, due):
        return replace(facts, supervisor=supervisor, run_due_at=schedule.next_run_at)
    facts = replace(facts, supervisor=supervisor)
    return (
        facts if now < due + GRACE else _with_overdue_run(supervisor, schedule, due, facts, druid)
    )


def describe_problem(supervisor: Supervisor, facts: Facts) -> str:
    """Return why a schedule is not healthy; empty if it is, and for other supervisors."""
    if supervisor.detailed_state == RUN_MISSED:
        return sentences(
            "did not submit the run that was due at status.runDueAt",
            "search the Overlord's log for 'Error submitting task'",
            f"see {_PAGE}",
        )
    if supervisor.detailed_state != LAST_RUN_FAILED:
        return ""
    error = facts.redact(next(iter(supervisor.errors), "")).partition("\n")[0]
    return sentences(
        "has failed in its newest finished run",
        guards.advice(facts.desired.document, error),
        f"see {_PAGE}",
        f"Druid's newest error is {error}" if error else "",
    )


def _finished_since(start: datetime, schedule: Schedule) -> list[ScheduledTask]:
    """Return the tasks that began since a submission and have finished, newest first."""
    if not schedule.submitted_at:  # each submission of the supervisor clears it
        return []
    return [task for task in schedule.finished if _has_begun_since(start, task)]


def _has_begun_since(start: datetime, task: ScheduledTask) -> bool:
    ended = manifests.timestamp(task.ended_at)
    return ended is not None and (ended - start).total_seconds() * 1000 >= task.duration_ms


def _is_at_or_after(text: str, due: datetime) -> bool:
    moment = manifests.timestamp(text)
    return moment is not None and due - moment <= _EARLY


def _with_overdue_run(
    supervisor: Supervisor, schedule: Schedule, due: datetime, facts: Facts, druid: Cluster
) -> Facts:
    """Report the run as missed, unless a restarted Overlord has only forgotten its submission."""
    if not schedule.submitted_at and facts.recorded_state != RUN_MISSED:
        try:
            if _has_task_since(due - _EARLY, facts, druid):
                return replace(facts, run_due_at=schedule.next_run_at)
        except Unavailable:
            return facts
        except EffectError:
            pass  # the list may stay unreadable
    return replace(facts, supervisor=replace(supervisor, healthy=False, detailed_state=RUN_MISSED))


def _has_task_since(start: datetime, facts: Facts, druid: Cluster) -> bool:
    tasks = druid.tasks("query_controller", facts.desired.target)
    recent = (task for task in tasks if task_failures.is_created_since(task, start))
    return any(is_submitted_by_object(druid.payload(task.id), facts) for task in recent)

"""Notice a healthy supervisor that ingests nothing, from the row counts of its tasks.

The lag cannot show this. It is 0 if rows are unparseable or the offset lies beyond the end, and it
stays positive on a quiet topic with transactions.

A warning ends only when its cause is seen to be gone, because each new task starts without counts.
A few records that were thrown away do not verify the input format, because Druid counts tombstones
among them. The warnings that make an object not Ready also end with a submission, or a corrected
object on a quiet topic would never become Ready.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from hooks.clients.druid.values import ActiveTask, Rows, Supervisor
from hooks.ingestion import task_failures
from hooks.ingestion.facts import Facts
from hooks.ingestion.supervisors import failing
from hooks.ingestion.timing import seconds_since

MIN_AGE_SECONDS = 300.0
"""How long a new task may go without rows."""
MIN_RECORDS = 100
"""Up to this many are explained by stray rows, tombstones or the markers of transactions."""

_GUIDE = "docs/guides/druid.md#a-supervisor-that-ingests-nothing"
# These are stored formats: a later sync compares the stored Warning with them.
NO_WORKER = (
    "no rows are ingested, because a task is waiting for a worker: check the free task slots and"
    f" the worker affinity in the Druid console; see {_GUIDE}"
)
UNPARSEABLE = (
    "no rows are ingested, because the records are unparseable, and are skipped for good. Compare"
    f" inputFormat and timestampSpec with a record of the stream. See {_GUIDE}"
)
OUT_OF_RANGE = (
    "no rows are ingested, although a task is not at the end of the topic: its offset may have"
    " expired, or lie beyond the end. Only if the task's log has OffsetOutOfRangeException, reset"
    " the offsets. That skips the unread records of all partitions; with useEarliestOffset, it"
    f" instead ingests a second time those that were published and are still retained; see {_GUIDE}"
)


def prevents_readiness(facts: Facts) -> bool:
    """Return whether the tasks keep failing or parse nothing.

    A worker may only be busy, and aborted transactions look like an offset that is out of range.
    """
    return facts.warning == UNPARSEABLE or failing.is_reported(facts)


def warning(facts: Facts, counts: Mapping[str, Rows] | None) -> str:
    """Return why nothing is ingested; empty for no warning. `counts` is None if it was not read.

    A warning stays until its cause is seen to be gone, or each rollover of the tasks would end it.
    """
    is_just_submitted = facts.running_since is None and facts.current and facts.current.accepted
    if is_just_submitted and prevents_readiness(facts):
        facts = replace(facts, warning="")
    supervisor = facts.supervisor
    if supervisor is None:  # it was not read, is about to be updated, or no longer exists
        may_run = any(run.is_active and run.state != "Lost" for run in facts.runs)
        return facts.warning if may_run else ""
    if supervisor.suspended:
        return ""
    if failures := failing.warning(supervisor, facts):
        return failures
    has_ended = failing.is_reported(facts) or _is_resolved(facts.warning, supervisor, counts or {})
    previous = "" if has_ended else facts.warning
    if counts is None:
        return previous
    tasks = supervisor.active_tasks
    if _is_ingesting([counts[task.id] for task in tasks if task.id in counts]):
        return ""
    return _main_cause(tasks, counts, facts) or previous


def _main_cause(tasks: Sequence[ActiveTask], counts: Mapping[str, Rows], facts: Facts) -> str:
    """Return why the tasks that are old enough have no rows; empty if none shows a cause."""
    active = {task.id: task for task in tasks}
    causes = set()
    for task in facts.supervisor_tasks or ():
        is_old = task.created and seconds_since(task.created, facts.now) > MIN_AGE_SECONDS
        cause = _cause(active[task.id], counts.get(task.id)) if is_old and task.id in active else ""
        if cause != UNPARSEABLE or task_failures.is_created_since(task, facts.running_since):
            causes.add(cause)
    # Druid lists the tasks in no fixed order, which must not change the status.
    return next((each for each in (NO_WORKER, UNPARSEABLE, OUT_OF_RANGE) if each in causes), "")


def _is_ingesting(counts: Sequence[Rows]) -> bool:
    """Return whether the tasks keep a row, or throw most records away, as a filter does.

    Druid also counts an empty record, such as a Kafka tombstone, as thrown away. So a few of those
    do not show that the input format is right.
    """
    if any(rows.processed or rows.with_error for rows in counts):
        return True
    thrown_away = sum(rows.thrown_away for rows in counts)
    return thrown_away > MIN_RECORDS and thrown_away >= sum(rows.unparseable for rows in counts)


def _cause(task: ActiveTask, rows: Rows | None) -> str:
    if rows is None:
        return "" if task.has_started else NO_WORKER
    if rows.unparseable > MIN_RECORDS:
        return UNPARSEABLE
    is_far_from_end = task.distance is not None and task.distance > MIN_RECORDS
    return OUT_OF_RANGE if is_far_from_end and not rows.thrown_away else ""


def _is_resolved(cause: str, supervisor: Supervisor, counts: Mapping[str, Rows]) -> bool:
    """Return whether a cause is gone even if no row arrives. Only rows verify an input format."""
    tasks = supervisor.active_tasks
    are_all_running = bool(tasks) and all(task.id in counts for task in tasks)
    if cause == NO_WORKER:
        needs_no_worker = supervisor.is_completed or (supervisor.is_idle and not tasks)
        return are_all_running or needs_no_worker
    if cause == OUT_OF_RANGE:
        # Near the end is not enough: a recreated topic grows towards the old offset.
        in_range = (task.distance == 0 or counts[task.id].thrown_away for task in tasks)
        return supervisor.is_completed or (are_all_running and all(in_range))
    return False

"""Notice a healthy supervisor that ingests nothing, from the row counts of its tasks.

The lag cannot show this. It is 0 if rows are unparseable or the offset lies beyond the end, and it
stays positive on a quiet topic with transactions.
"""

from __future__ import annotations

from collections.abc import Mapping

from hooks.clients.druid.values import ActiveTask, Rows
from hooks.ingestion.facts import Facts
from hooks.ingestion.timing import seconds_since

MIN_AGE_SECONDS = 300.0
"""How long a new task may go without rows."""
MIN_RECORDS = 100
"""Up to this many are explained by stray rows, or by the markers of transactions."""

_GUIDE = "docs/guides/druid.md#a-supervisor-that-ingests-nothing"
NO_WORKER = (
    "no rows are ingested, because a task is waiting for a worker: check the free task slots and"
    f" the worker affinity in the Druid console; see {_GUIDE}"
)
UNPARSEABLE = (
    "no rows are ingested, because every record is unparseable, and is skipped: compare"
    f" inputFormat and timestampSpec with a record of the stream; see {_GUIDE}"
)
OUT_OF_RANGE = (
    "no rows are ingested, although a task is not at the end of the topic: its offset may have"
    " expired, or lie beyond the end. Only if the task's log has OffsetOutOfRangeException, reset"
    " the offsets. That skips the unread records of all partitions; with useEarliestOffset, it"
    f" instead ingests a second time those that were published and are still retained; see {_GUIDE}"
)


def warning(facts: Facts, counts: Mapping[str, Rows] | None) -> str:
    """Return why nothing is ingested; empty for no warning. `counts` is None if it was not read.

    Without new evidence the previous warning stays, or each rollover of the tasks would end it.
    """
    supervisor = facts.supervisor
    if supervisor is None:  # it was not read, is about to be updated, or no longer exists
        may_run = any(run.is_active and run.state != "Lost" for run in facts.runs)
        return facts.stall if may_run else ""
    if supervisor.suspended:
        return ""
    if counts is None:
        return facts.stall
    tasks = supervisor.active_tasks
    if any(_has_rows(counts.get(task.id)) for task in tasks):
        return ""
    old = {
        task.id
        for task in facts.supervisor_tasks
        if task.created and seconds_since(task.created, facts.now) > MIN_AGE_SECONDS
    }
    causes = {_cause(task, counts.get(task.id)) for task in tasks if task.id in old}
    # Druid lists the tasks in no fixed order, which must not change the status.
    return next(
        (each for each in (NO_WORKER, UNPARSEABLE, OUT_OF_RANGE) if each in causes), facts.stall
    )


def _has_rows(rows: Rows | None) -> bool:
    """Rows that were thrown away count, because filters do that on purpose."""
    return rows is not None and rows.processed + rows.with_error + rows.thrown_away > 0


def _cause(task: ActiveTask, rows: Rows | None) -> str:
    if rows is None:
        return "" if task.has_started else NO_WORKER
    if rows.unparseable > MIN_RECORDS:
        return UNPARSEABLE
    return OUT_OF_RANGE if task.distance > MIN_RECORDS else ""

"""Detect stored offsets that belong to another stream than the one that a supervisor reads.

Druid stores one set of offsets per supervisor ID, which outlives the supervisor. With those of
another stream, each task reads for its whole duration and then fails to publish, while the
supervisor still looks healthy. No API returns the offsets, so they are inferred from the newest
finished task that stored them, failed on them, or was stopped by their reset.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import astuple
from itertools import takewhile

from hooks.clients.druid import streams
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Report, Supervisor, Task
from hooks.core import manifests
from hooks.ingestion.facts import ForeignOffsets
from hooks.ingestion.runs import Run

MAX_TASKS = 20
"""How many tasks one sync inspects, newest first."""


def find(supervisor: Supervisor, type_: str, run: Run, druid: Cluster) -> ForeignOffsets | None:
    """Return the offsets of another stream, if the recent tasks of a supervisor show any.

    Args:
        supervisor: its status.
        type_: the `type` in its spec, such as kafka.
        run: its current run.
        druid: the client.

    Raises:
        EffectError: a read from Druid failed.
    """
    finished = druid.finished_tasks(supervisor, type_)
    since_reset = takewhile(lambda task: not streams.was_reset(task), finished)
    tasks = [
        task for task in since_reset if task.state == "SUCCESS" or streams.failed_to_publish(task)
    ]
    if not _is_suspect(tasks, supervisor, run, druid):
        return None
    for task in tasks[:MAX_TASKS]:
        if task.state == "SUCCESS":
            if _has_read_rows(druid.report(task.id)):  # otherwise it had nothing to commit
                stored = _abandoned_stream(task, supervisor, druid)
                return ForeignOffsets(stored) if stored else None
        elif stored := _quoted_stream(task, druid):
            if stored == supervisor.stream:
                return None
            # A reset during a suspension stops no task, so an earlier failure proves nothing.
            is_recent = not _is_before(task, druid.supervisor_changed_at(supervisor.id))
            return ForeignOffsets(stored, is_confirmed=is_recent)
    return None


def _is_suspect(tasks: Sequence[Task], supervisor: Supervisor, run: Run, druid: Cluster) -> bool:
    """Return whether a task failed to publish, or the last submission changed the stream.

    This spares a steady supervisor the reports, which Druid may have to fetch from deep storage.
    """
    if any(map(streams.failed_to_publish, tasks)):
        return True
    previous = next((task for task in tasks if _is_before(task, run.submitted_at)), None)
    return previous is not None and bool(_abandoned_stream(previous, supervisor, druid))


def _abandoned_stream(task: Task, supervisor: Supervisor, druid: Cluster) -> str:
    """Return a task's stream if the supervisor no longer reads it; otherwise an empty string.

    Druid carries the offsets over to a pattern that matches all previous topics.
    """
    source = streams.source(druid.payload(task.id) or {})
    if source is None or source.stream == supervisor.stream or not supervisor.topics:
        return ""
    return "" if source.topics <= supervisor.topics else source.stream


def _quoted_stream(task: Task, druid: Cluster) -> str:
    """Return the stream of the offsets on which a task failed; its report has the full error."""
    if stored := streams.stored_stream(task.error):
        return stored
    report = druid.report(task.id)
    return streams.stored_stream(report.error) if report else ""


def _has_read_rows(report: Report | None) -> bool:
    """Return whether a task read anything, which is assumed if Druid has no counts."""
    return report is None or report.rows is None or any(astuple(report.rows))


def _is_before(task: Task, time: str) -> bool:
    created, moment = manifests.timestamp(task.created), manifests.timestamp(time)
    return created is not None and moment is not None and created < moment

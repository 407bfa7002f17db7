"""Detect stored offsets that belong to another stream than the one that a supervisor reads.

With such offsets the supervisor looks healthy. But each task reads for its whole duration and then
fails to publish, or, if a pattern still matches the previous topics, publishes without storing the
offsets of the added ones.

No API returns the offsets, so they are inferred from finished tasks. The conclusion is kept in the
status until there is evidence against it, because the tasks that show it do not last.

Comparing the old and the new spec would miss a reset, and matching topics against the old pattern
would run a user's regular expression.
"""

from collections.abc import Sequence
from dataclasses import astuple, replace
from datetime import timedelta
from itertools import takewhile, zip_longest

from hooks.clients.druid import streams
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Report, Supervisor, Task
from hooks.ingestion.facts import ForeignOffsets
from hooks.ingestion.runs import Run
from hooks.ingestion.supervisors.stored import StoredOffsets
from hooks.shared import manifests

MAX_TASKS = 10
"""Of a longer backlog of tasks, one sync inspects this many of the oldest and of the newest."""
_CLOCK_MARGIN = timedelta(minutes=5)
"""Druid's clock advances between its status and its list of tasks, and differs among Overlords."""


def max_task_age(stored: StoredOffsets, supervisor: Supervisor) -> timedelta | None:
    """Return the age up to which `update` needs the finished tasks; None for all."""
    if stored.supervisor != supervisor.id:
        return None
    since = manifests.timestamp(stored.checked_until)
    now = manifests.timestamp(supervisor.reported_at)  # Druid counts the age by its own clock
    if since is None or now is None:
        return None
    return max(now - since, timedelta()) + _CLOCK_MARGIN


def update(
    stored: StoredOffsets, supervisor: Supervisor, listed: Sequence[Task], druid: Cluster
) -> StoredOffsets:
    """Return what is known about the offsets after the evidence that is new since the last sync.

    `stored` is what the status records, and `listed` has the supervisor's tasks, oldest first.

    Raises:
        EffectError: a read from Druid failed.
    """
    if stored.supervisor != supervisor.id:
        stored = StoredOffsets(supervisor.id)
    since = manifests.timestamp(stored.checked_until)
    tasks = [task for task in listed if not since or _is_before(stored.checked_until, task.created)]
    for task in _evidence(tasks):
        after = _after_task(stored, task, supervisor, druid)
        if after is None:
            tasks = tasks[: tasks.index(task)]
            break
        stored = after
    # Tasks finish in any order, so those that are newer than a running one are inspected again.
    if checked := list(takewhile(lambda task: task.state != "RUNNING", tasks)):
        stored = replace(stored, checked_until=checked[-1].created)
    return _after_status(stored, supervisor, druid)


def foreign(stored: StoredOffsets, supervisor: Supervisor, run: Run) -> ForeignOffsets | None:
    """Return the problem that the offsets cause for a supervisor, if any."""
    if stored.stream in ("", supervisor.stream):
        return None
    is_continued = stored.continued_by == supervisor.stream
    is_failure_outdated = is_continued and _is_before(stored.failed_at, run.submitted_at)
    if stored.failed_at and not is_failure_outdated:
        return ForeignOffsets(stored.stream, is_confirmed=True)
    if not is_continued or not supervisor.topics:
        return ForeignOffsets(stored.stream)
    added = supervisor.topics - stored.topics
    return ForeignOffsets(stored.stream, added_topics=added) if added else None


def _evidence(tasks: Sequence[Task]) -> list[Task]:
    """Select the tasks worth inspecting, oldest first: none before a reset, no repeated failure."""
    start = max((index for index, task in enumerate(tasks) if streams.was_reset(task)), default=0)
    relevant = [
        task
        for task in tasks[start:]
        if task.state == "SUCCESS" or streams.failed_to_publish(task) or streams.was_reset(task)
    ]
    distinct = [
        task
        for task, following in zip_longest(relevant, relevant[1:])
        if not (following and all(map(streams.failed_to_publish, (task, following))))
    ]
    return distinct[:MAX_TASKS] + distinct[MAX_TASKS:][-MAX_TASKS:]


def _after_task(
    stored: StoredOffsets, task: Task, supervisor: Supervisor, druid: Cluster
) -> StoredOffsets | None:
    """Apply a finished task; None if that has to wait until the supervisor has found its topics."""
    if streams.was_reset(task):
        return _forgotten(stored)
    if task.state == "SUCCESS":
        return _after_success(stored, task, supervisor, druid)
    stream = _quoted_stream(task, druid)
    if not stream:
        return stored
    topics = stored.topics if stream == stored.stream else frozenset({stream})
    return replace(stored, stream=stream, topics=topics, continued_by="", failed_at=task.created)


def _after_success(
    stored: StoredOffsets, task: Task, supervisor: Supervisor, druid: Cluster
) -> StoredOffsets | None:
    is_steady = stored.stream == supervisor.stream  # then no task needs to be read
    source = None if is_steady else streams.source(druid.payload(task.id) or {})
    if source is None:
        return stored
    topics = source.topics
    if source.stream == stored.stream:
        return replace(stored, topics=stored.topics | topics)
    if source.stream == supervisor.stream:
        if stored.stream and not supervisor.topics:
            return None
        topics |= supervisor.topics  # a task reads only some of them
    if not _has_committed(druid.report(task.id), is_first=not stored.stream):
        return stored
    if stored.is_within(topics) or stored.continued_by == source.stream:
        return replace(stored, failed_at="")  # Druid merges them, and keeps the previous name
    return replace(_forgotten(stored), stream=source.stream, topics=topics)


def _after_status(stored: StoredOffsets, supervisor: Supervisor, druid: Cluster) -> StoredOffsets:
    """Apply what the supervisor itself shows. A reset during a suspension stops no task."""
    committed = supervisor.committed_topics
    is_within = stored.is_within(supervisor.topics)
    if not stored.stream or (is_within and committed == frozenset()):
        return _forgotten(stored)
    if stored.stream == supervisor.stream:
        topics = supervisor.topics or stored.topics
        return replace(stored, topics=topics, continued_by="", failed_at="")
    if is_within:
        stored = replace(stored, continued_by=supervisor.stream)  # outlasts a deletion of topics
    if committed and stored.continued_by == supervisor.stream:
        stored = replace(stored, topics=stored.topics | committed)
    if stored.failed_at and _is_before(stored.failed_at, druid.last_suspension(supervisor.id)):
        return replace(stored, failed_at="")
    return stored


def _forgotten(stored: StoredOffsets) -> StoredOffsets:
    return StoredOffsets(stored.supervisor, checked_until=stored.checked_until)


def _quoted_stream(task: Task, druid: Cluster) -> str:
    """Return the stream of the offsets on which a task failed; its report has the full error."""
    if stored := streams.stored_stream(task.error):
        return stored
    report = druid.report(task.id)
    return streams.stored_stream(report.error) if report else ""


def _has_committed(report: Report | None, *, is_first: bool) -> bool:
    """Return whether a successful task stored its offsets, which is assumed without row counts.

    A task that kept no rows succeeds even if Druid refuses its offsets, so it counts only if there
    were none to conflict with.
    """
    if report is None or report.rows is None:
        return True
    rows = report.rows
    return any(astuple(rows)) if is_first else bool(rows.processed or rows.with_error)


def _is_before(earlier: str, later: str) -> bool:
    first = manifests.timestamp(earlier)
    second = manifests.timestamp(later)
    return first is not None and second is not None and first < second

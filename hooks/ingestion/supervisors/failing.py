"""Notice a supervisor whose tasks keep failing, from Druid's list of tasks.

Druid counts a failure only if a run of the supervisor found the task active. If each task starts
and fails between two runs, the supervisor therefore stays healthy.
"""

from datetime import timedelta
from itertools import takewhile

from hooks.clients.druid import streams
from hooks.clients.druid.values import Supervisor, Task
from hooks.ingestion import task_failures
from hooks.ingestion.facts import Facts
from hooks.ingestion.timing import seconds_since

MIN_FAILURES = 3
STABLE_SECONDS = 300.0
"""How long a task must run to count as working. Rows do not show that: it may fail after some."""
LOOK_BACK = timedelta(days=1)
"""How far before the last checked task failures are counted."""
_HANDOVER = timedelta(seconds=5)
"""The status has the time at which a sync began, so the previous spec ran a little longer."""

_FIRST_CLAUSE = "the supervisor's tasks keep failing"
"""A stored format: a later sync, also of another release, recognizes the warning by it."""
_PREFIX = (
    f"{_FIRST_CLAUSE}. Read their logs in the Druid console. See"
    " docs/operate/troubleshooting-druid.md#a-supervisors-tasks-fail. The newest error is: "
)


def is_reported(facts: Facts) -> bool:
    """Return whether the status has this warning."""
    return facts.warning.startswith(_FIRST_CLAUSE)


def warning(supervisor: Supervisor, facts: Facts) -> str:
    """Return the warning for a supervisor that is not suspended; empty for none.

    It names no task, because each change of the status triggers a sync.
    """
    if facts.supervisor_tasks is None:
        return facts.warning if is_reported(facts) else ""
    if not _counts_failures(supervisor, facts):
        return ""
    failures = _consecutive_failures(facts)
    if len(failures) < MIN_FAILURES:
        return ""
    return _PREFIX + task_failures.first_error_line(failures[0], facts.redact)


def needs_older_tasks(supervisor: Supervisor, facts: Facts) -> bool:
    """Return whether tasks before the listed ones could change what is reported about failures."""
    if supervisor.suspended:
        return False
    if supervisor.has_failing_tasks:
        return True  # the message names the newest failure
    finished = [task for task in facts.supervisor_tasks or () if task.state != "RUNNING"]
    may_be_more = 0 < len(finished) < MIN_FAILURES and all(map(_has_failed_early, finished))
    return may_be_more and _counts_failures(supervisor, facts)


def _counts_failures(supervisor: Supervisor, facts: Facts) -> bool:
    """Return whether failures matter: an active task prevents the warning, but does not end it."""
    return not supervisor.active_tasks or is_reported(facts)


def _consecutive_failures(facts: Facts) -> list[Task]:
    """Return the tasks that have failed since one last worked, newest first.

    Only tasks since the last submission or resumption count, because either may be the repair.
    """
    if facts.running_since is None:
        return []
    start = facts.running_since + _HANDOVER
    listed = facts.supervisor_tasks or ()
    own = [task for task in listed if task_failures.is_created_since(task, start)]
    if any(_is_running_stably(task, facts) for task in own):
        return []
    finished = [task for task in own if task.state != "RUNNING"]
    return list(takewhile(_has_failed_early, reversed(finished)))


def _is_running_stably(task: Task, facts: Facts) -> bool:
    has_started = task.state == "RUNNING" and task.waits_for is None
    return has_started and seconds_since(task.created, facts.now) >= STABLE_SECONDS


def _has_failed_early(task: Task) -> bool:
    """Return whether a task failed soon after its start, and not because someone stopped it."""
    was_stopped = task.error == task_failures.SHUT_DOWN or streams.was_reset(task)
    seconds = (task.duration_ms or 0) / 1000
    return task.state == "FAILED" and not was_stopped and seconds < STABLE_SECONDS

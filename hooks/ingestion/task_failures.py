"""Find the cause of a failure among the tasks that a batch or a supervisor has started."""

from collections.abc import Callable, Sequence
from datetime import datetime

from hooks.clients.druid.values import Task
from hooks.shared import manifests

SHUT_DOWN = "Shutdown request from user"
"""Also the error of the healthy subtasks that a batch stops after another one has failed."""


def describe_newest(tasks: Sequence[Task], since: str, redact: Callable[[str], str]) -> str:
    """Return the ID and the first error line of the newest failed task; empty if there is none.

    Args:
        tasks: the tasks of one batch or supervisor, oldest first.
        since: when that was submitted. Older tasks may be those of another team that used the ID.
        redact: masks the secrets in an error.
    """
    start = manifests.timestamp(since)
    failed = [task for task in tasks if task.state == "FAILED" and is_created_since(task, start)]
    if not failed:
        return ""
    causes = [task for task in failed if task.error != SHUT_DOWN] or failed
    newest = causes[-1]
    return f"{newest.id} failed: {first_error_line(newest, redact)}"


def first_error_line(task: Task, redact: Callable[[str], str]) -> str:
    """Return the first line of a failed task's error, without secrets."""
    # The whole error is masked first, because a secret can span lines.
    lines = redact(task.error).splitlines() or ["Druid reported no cause"]
    return lines[0]


def is_created_since(task: Task, start: datetime | None) -> bool:
    """Return whether a task was created at or after a time; False if either is unknown."""
    created = manifests.timestamp(task.created)
    return created is not None and start is not None and created >= start

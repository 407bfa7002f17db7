"""Find the cause of a failure among the tasks that a batch or a supervisor has started."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from hooks.clients.druid.values import Task
from hooks.shared import manifests

_SHUT_DOWN = "Shutdown request from user"
"""Also the error of the healthy subtasks that a batch stops after another one has failed."""


def describe_newest(tasks: Sequence[Task], since: str, redact: Callable[[str], str]) -> str:
    """Return the ID and the first error line of the newest failed task; empty if there is none.

    Args:
        tasks: the tasks of one batch or supervisor, oldest first.
        since: when that was submitted. Older tasks may be those of another team that used the ID.
        redact: masks the secrets in an error.
    """
    failed = [task for task in tasks if task.state == "FAILED" and _is_created_since(task, since)]
    if not failed:
        return ""
    causes = [task for task in failed if task.error != _SHUT_DOWN] or failed
    newest = causes[-1]
    # The whole error is masked first, because a secret can span lines.
    lines = redact(newest.error).splitlines() or ["Druid reported no cause"]
    return f"{newest.id} failed: {lines[0]}"


def _is_created_since(task: Task, since: str) -> bool:
    created = manifests.timestamp(task.created)
    start = manifests.timestamp(since)
    return created is not None and start is not None and created >= start

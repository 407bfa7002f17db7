"""A task and a supervisor as Druid shows them, as values."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, get_args

from hooks.clients.druid.text import count, string, traceless
from hooks.clients.druid.trust import SYSTEM
from hooks.clients.druid.values import ProtocolError, Supervisor, Task, TaskState

_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?Z")
_LONGEST_NAME, _LONGEST_STATE = 255, 64
"""Characters; the API server refuses a whole status for a word that is too long."""


def task(shown: dict[str, Any]) -> Task | None:
    """Return the task of GET /task/{id}/status; None when it shows that there is none.

    Raises:
        ProtocolError: it shows something else.
    """
    status = shown.get("status")
    if "task" in shown and status is None:
        return None
    if not isinstance(status, dict) or not string(status.get("id")):
        raise ProtocolError(SYSTEM, "the response contains no task status")
    duration, created = status.get("duration"), string(status.get("createdTime"))
    return Task(
        id=status["id"],
        state=_state(status),
        type=string(status.get("type")),
        datasource=string(status.get("dataSource")),
        error=traceless(string(status.get("errorMsg"))),
        created=created if _TIME.fullmatch(created) else "",
        # Druid writes -1 for what it does not know.
        duration_ms=count(duration) if isinstance(duration, int) and duration >= 0 else None,
    )


def supervisor(shown: dict[str, Any]) -> Supervisor:
    """Return the supervisor of GET /supervisor/{id}/status.

    Raises:
        ProtocolError: it shows something else.
    """
    # A schedule that never ran has none.
    payload = {} if shown.get("payload", "") is None else shown.get("payload")
    if not isinstance(payload, dict) or not string(shown.get("id")):
        raise ProtocolError(SYSTEM, "the response contains no supervisor status")
    healthy, suspended = payload.get("healthy"), payload.get("suspended")
    states = (payload.get(key) for key in ("state", "scheduleStatus", "status"))
    return Supervisor(
        id=shown["id"][:_LONGEST_NAME],
        state=next(filter(None, map(string, states)), "")[:_LONGEST_STATE],
        detailed_state=string(payload.get("detailedState"))[:_LONGEST_STATE],
        healthy=healthy if isinstance(healthy, bool) else _compacts(payload),
        suspended=suspended if isinstance(suspended, bool) else None,
        datasource=string(payload.get("dataSource")),
        stream=string(payload.get("stream")),
        errors=_errors(payload.get("recentErrors")) or tuple(_failures(payload)),
    )


def _compacts(payload: dict[str, Any]) -> bool | None:
    """Say that a compaction never runs, where Druid does not compact by supervisors."""
    return False if payload.get("scheduleStatus") == "NOT_ENABLED" else None


def _failures(payload: dict[str, Any]) -> Iterator[str]:
    """Yield why a compaction does not run, and why runs of a schedule failed."""
    if text := string(payload.get("message")):
        yield text
    report = payload.get("taskReport")
    recent = report.get("recentTasks") if isinstance(report, dict) else None
    for one in recent if isinstance(recent, list) else ():
        status = one.get("taskStatus") if isinstance(one, dict) else None
        text = traceless(string(status.get("errorMsg"))) if isinstance(status, dict) else ""
        if text:
            yield text


def _state(status: dict[str, Any]) -> TaskState:
    found = status.get("statusCode", status.get("status"))
    for state in get_args(TaskState):
        if found == state:
            return state  # type: ignore[no-any-return]  # one of the literals
    raise ProtocolError(SYSTEM, "the response contains an unknown task state")


def _errors(recent: object) -> tuple[str, ...]:
    """Return the messages newest first; Druid lists the oldest first."""
    events = recent if isinstance(recent, list) else []
    messages = [
        traceless(string(one.get("message") or one.get("exceptionClass")))
        for one in events
        if isinstance(one, dict)
    ]
    return tuple(message for message in reversed(messages) if message)

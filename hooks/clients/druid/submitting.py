"""Interpret Druid's response to a submission or a configuration change."""

from __future__ import annotations

import json

from hooks.clients.druid.asking import NO_SQL, not_found
from hooks.clients.druid.failures import Failure
from hooks.clients.druid.text import document, string
from hooks.clients.druid.trust import SYSTEM
from hooks.clients.druid.values import DruidUnavailable, Endpoint, ProxyDisabled, WriteResult
from hooks.clients.http import HttpResponse

PATHS: dict[Endpoint, str] = {
    "task": "/druid/indexer/v1/task",
    "sql": "/druid/v2/sql/task",
    "supervisor": "/druid/indexer/v1/supervisor?skipRestartIfUnmodified=true",
}
RIGHTS: dict[Endpoint, str] = {
    "task": "DATASOURCE WRITE",
    "sql": "DATASOURCE WRITE, and EXTERNAL READ for EXTERN",
    "supervisor": "DATASOURCE WRITE",
}
_IDS: dict[Endpoint, str] = {"task": "task", "sql": "taskId", "supervisor": "id"}
_LONGEST_ID = 255
_OK, _FIRST_REDIRECT = 200, 300
_NOT_FOUND, _NOT_ALLOWED, _THROWN = 404, 405, 500


def taken(reply: HttpResponse) -> bool:
    """Say whether Druid says yes."""
    return _OK <= reply.status < _FIRST_REDIRECT


def submitted(endpoint: Endpoint, reply: HttpResponse, chosen: str) -> WriteResult:
    """Return what the answer to a submission says.

    Raises:
        EffectError: nobody who could judge it has seen it.
    """
    if endpoint == "sql" and reply.status in {_NOT_FOUND, _NOT_ALLOWED}:
        raise ProxyDisabled(SYSTEM, NO_SQL, code=str(reply.status))
    if taken(reply):
        key = _IDS[endpoint]
        named = string((document(reply) or {}).get(key))
        if not 0 < len(named) <= _LONGEST_ID:
            return WriteResult(reply.status, None, "")
        return WriteResult(reply.status, named, json.dumps({key: named}, separators=(",", ":")))
    return _refused(reply, chosen, supervisor=endpoint == "supervisor")


def written(reply: HttpResponse, datasource: str) -> WriteResult:
    """Return what the answer to a configuration of a datasource says.

    Older Coordinators refuse with an empty 500 what they cannot read, which could as well be
    trouble of theirs.

    Raises:
        EffectError: nobody who could judge it has seen it, or nobody can tell.
    """
    if taken(reply):
        return WriteResult(reply.status, datasource, "")
    if reply.status == _THROWN and not reply.content:
        text = "internal server error or invalid configuration: see the Coordinator's log"
        raise DruidUnavailable(SYSTEM, text, code=str(reply.status))
    return _refused(reply)


def _refused(reply: HttpResponse, chosen: str = "", *, supervisor: bool = False) -> WriteResult:
    if reply.status == _NOT_FOUND:
        raise not_found(reply)
    failure = Failure.of(reply)
    text = failure.text
    # A failed update may have stopped the running supervisor, which the caller must restore.
    if reply.status == _THROWN and not text and not supervisor:
        raise DruidUnavailable(SYSTEM, "internal server error", code=str(reply.status))
    if chosen and f"[{chosen}] already exists" in text:
        return WriteResult(reply.status, None, text, exists=True)
    silent = f"HTTP {reply.status} without a message: see the Overlord's log"
    transient = failure.is_transient(supervisor=supervisor)
    return WriteResult(reply.status, None, text or silent, passing=transient)

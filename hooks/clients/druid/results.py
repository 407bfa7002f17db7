"""Interpret Druid's response to a submission or a configuration change."""

import json

from hooks.clients.druid.failures import Failure
from hooks.clients.druid.parsing import document, string
from hooks.clients.druid.router import proxy_disabled
from hooks.clients.druid.tls import SYSTEM
from hooks.clients.druid.values import DruidUnavailable, Endpoint, ProxyDisabled, WriteResult
from hooks.clients.http import HttpResponse

PATHS: dict[Endpoint, str] = {
    "task": "/druid/indexer/v1/task",
    "sql": "/druid/v2/sql/task",
    "supervisor": "/druid/indexer/v1/supervisor?skipRestartIfUnmodified=true",
}
PERMISSIONS: dict[Endpoint, str] = {
    "task": "DATASOURCE WRITE",
    "sql": "DATASOURCE WRITE, and EXTERNAL READ for EXTERN",
    "supervisor": "DATASOURCE WRITE",
}
_ID_KEYS: dict[Endpoint, str] = {"task": "task", "sql": "taskId", "supervisor": "id"}
_MAX_ID = 255
_OK, _FIRST_REDIRECT = 200, 300
_NOT_FOUND, _NOT_ALLOWED, _SERVER_ERROR = 404, 405, 500


def is_success(response: HttpResponse) -> bool:
    """Return whether the status is 2xx."""
    return _OK <= response.status < _FIRST_REDIRECT


def submission_result(endpoint: Endpoint, response: HttpResponse, requested_id: str) -> WriteResult:
    """Interpret the response to a submission.

    Raises:
        EffectError: the request did not reach a service that could evaluate it.
    """
    if endpoint == "sql" and response.status in {_NOT_FOUND, _NOT_ALLOWED}:
        problem = "SQL-based ingestion is not available"
        fix = "load the extension druid-multi-stage-query"
        raise ProxyDisabled(SYSTEM, problem, fix=fix, code=str(response.status))
    if is_success(response):
        key = _ID_KEYS[endpoint]
        id_ = string((document(response) or {}).get(key))
        if not 0 < len(id_) <= _MAX_ID:
            return WriteResult(response.status, None, "")
        return WriteResult(response.status, id_, json.dumps({key: id_}, separators=(",", ":")))
    return _rejection(response, requested_id, supervisor=endpoint == "supervisor")


def config_result(response: HttpResponse, datasource: str) -> WriteResult:
    """Interpret the response to a change of rules or compaction.

    Older Coordinators reject invalid input with an empty 500, just as they report their own errors.

    Raises:
        EffectError: the request was not evaluated, or the response does not show whether it was.
    """
    if is_success(response):
        return WriteResult(response.status, datasource, "")
    if response.status == _SERVER_ERROR and not response.content:
        text = "internal server error or invalid configuration"
        fix = "see the Coordinator's log"
        raise DruidUnavailable(SYSTEM, text, fix=fix, code=str(response.status))
    return _rejection(response)


def _rejection(
    response: HttpResponse, requested_id: str = "", *, supervisor: bool = False
) -> WriteResult:
    if response.status == _NOT_FOUND:
        raise proxy_disabled(response)
    failure = Failure.of(response)
    text = failure.text
    # A failed update may have stopped the running supervisor, which the caller must restore.
    if response.status == _SERVER_ERROR and not text and not supervisor:
        raise DruidUnavailable(SYSTEM, "internal server error", code=str(response.status))
    if requested_id and f"[{requested_id}] already exists" in text:
        return WriteResult(response.status, None, text, exists=True)
    fallback = f"HTTP {response.status} without a message: see the Overlord's log"
    transient = failure.is_transient(supervisor=supervisor)
    return WriteResult(response.status, None, text or fallback, transient=transient)

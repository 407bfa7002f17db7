"""SQL-based ingestion in the simulator: a statement becomes a task or is rejected.

The statement is not parsed. The responses that matter to clients depend only on its first keyword,
its target and its PARTITIONED BY clause.
"""

import json
import re
import uuid

from hooks_demo.druid import bodies
from hooks_demo.druid.behaviour import Behaviour, User
from hooks_demo.druid.responses import Document, ErrorResponse, exception, json_response
from hooks_demo.druid.tasks import SQL, SimulatedTask, Tasks
from metalocal.http_server import Response

_COMMENT = r"(?:--|//)[^\r\n]*|/\*.*?\*/"
_PREAMBLE = re.compile(
    rf"""\s+|{_COMMENT}|SET\b(?:{_COMMENT}|'[^']*'|"[^"]*"|[^'";])*+;""", re.DOTALL | re.IGNORECASE
)
_TARGET = re.compile(r'(INSERT|REPLACE)\s+INTO\s+("(?:[^"]|"")+"|\w+)', re.IGNORECASE)
_EXPORT = re.compile(r"(?:INSERT|REPLACE)\s+INTO\s+EXTERN\s*\(", re.IGNORECASE)
_QUERY = re.compile(r"(SELECT|WITH)\b", re.IGNORECASE)
_EXPLAIN = re.compile(r"EXPLAIN\b", re.IGNORECASE)
_PARTITIONED = re.compile(r"\bPARTITIONED\s+BY\b", re.IGNORECASE)
_EXTERN = re.compile(r"\bEXTERN\s*\(", re.IGNORECASE)
_NO_LEADER = (
    "org.apache.druid.rpc.ServiceNotAvailableException: Service [overlord] is not available"
)
_DEVELOPER = {"category": "UNCATEGORIZED", "persona": "DEVELOPER"}


def submit(behaviour: Behaviour, tasks: Tasks, user: User | None, body: bytes) -> Response:
    """Handle POST /druid/v2/sql/task."""
    if not behaviour.sql:
        return Response(405)
    document = bodies.conformed(_parsed(body), {"context": {}})
    query = _statement(document["query"])
    context = document.get("context") or {}
    query_id = str(context.get("sqlQueryId") or uuid.uuid4())
    if _EXPLAIN.match(query):
        return json_response([{"PLAN": "[]", "RESOURCES": "[]", "ATTRIBUTES": "{}"}])
    target = _target(query, query_id)
    _authorize(user, target, query)
    if behaviour.overlord != "up":
        return _failed(500, query_id, _NO_LEADER, **_DEVELOPER)
    task = _start_task(tasks, query_id, target, document)
    return json_response({"taskId": task.id, "state": "RUNNING"}, status=202)


def ingestion_target(query: str) -> str:
    """Return the datasource that an INSERT or REPLACE writes to; empty for any other statement."""
    match = _TARGET.match(_statement(query))
    return match[2].strip('"').replace('""', '"') if match else ""


def _start_task(tasks: Tasks, query_id: str, target: str, document: Document) -> SimulatedTask:
    task_id = f"query-{query_id}"
    payload = {
        "type": SQL,
        "id": task_id,
        "sqlQuery": document["query"],
        "sqlQueryContext": {**(document.get("context") or {}), "sqlQueryId": query_id},
        "groupId": task_id,
        "dataSource": target,
    }
    try:
        return tasks.add(task_id, SQL, target, payload)
    except ErrorResponse as rejected:
        # The Broker quotes the Overlord.
        quoted = (
            f"[{rejected.response.status} Bad Request]; body: {rejected.response.body.decode()}"
        )
        text = f"org.apache.druid.rpc.HttpResponseException: Server error {quoted}"
        raise ErrorResponse(_failed(500, query_id, text, **_DEVELOPER)) from rejected


def _parsed(body: bytes) -> Document:
    try:
        document = json.loads(body)
    except ValueError as error:
        raise ErrorResponse(
            _unknown_exception(str(error), "com.fasterxml.jackson.core.JsonParseException")
        ) from error
    if not isinstance(document, dict) or not isinstance(document.get("query"), str):
        text = "Cannot construct instance of `org.apache.druid.sql.http.SqlQuery`, problem: query"
        raise ErrorResponse(
            _unknown_exception(
                text, "com.fasterxml.jackson.databind.exc.ValueInstantiationException"
            )
        )
    return document


def _statement(query: str) -> str:
    """Remove leading comments and SET statements."""
    at = 0
    while found := _PREAMBLE.match(query, at):
        at = found.end()
    return query[at:]


def _target(query: str, query_id: str) -> str:
    if _EXPORT.match(query):
        return "__query_select"
    match = _TARGET.match(query)
    if match is None:
        if _QUERY.match(query):
            return "__query_select"
        text = "Unable to parse the SQL, unrecognized error from calcite: [not a statement]"
        raise ErrorResponse(_failed(500, query_id, text, **_DEVELOPER))
    if not _PARTITIONED.search(query):
        operation = match[1].upper()
        text = f"Operation [{operation}] requires a PARTITIONED BY to be explicitly defined"
        raise ErrorResponse(
            _failed(400, query_id, f"{text}, but none was found.", code="invalidInput")
        )
    return ingestion_target(query)


def _authorize(user: User | None, target: str, query: str) -> None:
    if user is None:
        return
    if not user.may("write", target) or (_EXTERN.search(query) and not user.external):
        raise ErrorResponse(_failed(403, "forbidden", "Unauthorized", category="FORBIDDEN"))


def _failed(status: int, query_id: str, text: str, **fields: str) -> Response:
    """Return a rejection; its `taskId` is the ID of a query, not of a task."""
    return json_response(
        {"taskId": query_id, "state": "FAILED", "error": exception(text, **fields)}, status=status
    )


def _unknown_exception(text: str, kind: str) -> Response:
    body = {"error": "Unknown exception", "errorMessage": text, "errorClass": kind, "host": None}
    return json_response(body, status=400)

"""Classify Druid's error responses as permanent or transient.

Druid reports an error in one of four forms: a DruidException with a `category`, a legacy
QueryException with an `errorClass`, a bare `error` message, or Jetty's page for an uncaught
exception. Messages quote user input, so they are never searched for keywords. An unknown server
error counts as transient: a retry is cheap, because Druid accepts each id only once.
"""

import re
from dataclasses import dataclass
from http import HTTPStatus

from hooks.clients.druid.parsing import (
    EXCEPTION,
    JAVA_CLASS,
    MAX_TEXT,
    document,
    exception,
    message,
    string,
)
from hooks.clients.http import HttpResponse

_CAUSE = re.compile(rf"(?:^Caused by: |<th>CAUSED BY:</th><td>)({JAVA_CLASS})", re.MULTILINE)
"""Captures the class in `Caused by: java.io.IOException`, or in that row of Jetty's page."""
_FORWARDED = re.compile(r"Server error \[(\d{3}) ")
"""Captures the status in `Server error [400 Bad Request]`."""
_RPC_ERROR = "org.apache.druid.rpc.HttpResponseException"

_PERMANENT_CATEGORIES = frozenset({"INVALID_INPUT", "UNSUPPORTED"})
_TRANSIENT_CLASSES = re.compile(
    r"(java\.sql|org\.skife\.jdbi|org\.apache\.(zookeeper|curator|druid\.rpc))\..*"
    r"|java\.io\.(Unchecked|Interrupted)?IOException|.*\.OutOfMemoryError"
    r"|.*(Timeout|Connect|Connection|Disconnect|Socket|UnknownHost|NoRouteToHost|Network|Channel"
    r"|NotAvailable|Interrupt|Interrupted|RejectedExecution|CapacityExceeded|SQL)Exception"
)
"""Failures of a dependency, such as `java.sql.SQLException` or `java.net.ConnectException`."""
_PERMANENT_CLASSES = re.compile(
    r"(com\.fasterxml\.jackson|org\.apache\.calcite)\..*"
    r"|java\.lang\.(IllegalArgument|NumberFormat|UnsupportedOperation)Exception"
    r"|org\.apache\.druid\.java\.util\.common\.(IAE|UOE)"
)
"""Rejections of the input, such as `java.lang.IllegalArgumentException`."""

# For these errors the structure is misleading or absent. Each pattern is one of Druid's format
# strings, matched at the start of the message, where user input cannot appear.
_TRANSIENT_FORMATS = re.compile(
    r"Object '[^']*' not found"  # INVALID_INPUT, but another ingestion may create the table
    r"|(Config value has changed|Unknown Error)$"  # a 400 of CoordinatorCompactionConfigsResource
)
_PERMANENT_FORMATS = re.compile(
    r"Unable to parse the SQL"  # UNCATEGORIZED
    r"|Update of the input source stream|Cannot update supervisor spec"  # uncaught: no category
)
_SCHEDULE = re.compile(
    r"Cannot construct instance of `[\w.]+\.ScheduledBatchSupervisorSpec`, problem:"
    r" Error getting datasource from query\[.*\}\]: \[(?P<cause>.*)",
    re.DOTALL,
)
"""The Overlord asks the Broker to plan a scheduled query, and wraps any failure in a 400.

The cause is the rest of `... Error getting datasource from query[...{...}]: [java.io.IOException`.
"""
_FORWARDED_MESSAGE = re.compile(r'"errorMessage":"([^"]*)')


@dataclass(frozen=True, slots=True)
class Failure:
    """An error response.

    Attributes:
        status: the HTTP status; for a forwarded error, that of the service that raised it.
        text: Druid's message, not masked; empty if the response is not recognizably Druid's.
        category: the DruidException category, if there is one.
        classes: the Java exception and its causes, outermost first.
        detail: the innermost message, without class names.
    """

    status: int
    text: str
    category: str
    classes: tuple[str, ...]
    detail: str

    @classmethod
    def of(cls, response: HttpResponse) -> Failure:
        """Parse an error response."""
        body = document(response) or {}
        if isinstance(body.get("error"), dict):  # the SQL endpoint nests the error
            body = body["error"]
        page = exception(response)
        status = response.status
        text = message(response) or page
        schedule = _SCHEDULE.match(text)
        classes, detail = _unwrap(schedule["cause"] if schedule else text)
        if schedule:
            status = HTTPStatus.BAD_GATEWAY
        forwarded = _FORWARDED.match(detail) if _RPC_ERROR in classes else None
        if forwarded and int(forwarded[1]) == HTTPStatus.BAD_REQUEST:
            inner = _FORWARDED_MESSAGE.search(detail)
            return cls(HTTPStatus.BAD_REQUEST, text, "", (), inner[1] if inner else "")
        classes += _unwrap(string(body.get("errorClass")))[0]
        if page:
            classes += _CAUSE.findall(response.content[: 4 * MAX_TEXT].decode("iso-8859-1"))
        return cls(status, text, string(body.get("category")), tuple(classes), detail)

    def is_transient(self, *, supervisor: bool = False) -> bool:
        """Return whether the same request may succeed later."""
        if not self.text or _TRANSIENT_FORMATS.match(self.detail):
            return True
        if self.category in _PERMANENT_CATEGORIES or _PERMANENT_FORMATS.match(self.detail):
            return False
        if self.category not in ("", "UNCATEGORIZED") or self._has(_TRANSIENT_CLASSES):
            return True
        # SupervisorManager wraps a failure to create a supervisor in a RuntimeException. It has
        # stopped the running one by then, so every retry would interrupt ingestion again.
        wrapped = self.classes[:1] == ("java.lang.RuntimeException",) and len(set(self.classes)) > 1
        if self._has(_PERMANENT_CLASSES) or (supervisor and wrapped):
            return False
        return self.status in (
            HTTPStatus.CONFLICT,
            HTTPStatus.INTERNAL_SERVER_ERROR,
            HTTPStatus.BAD_GATEWAY,
        )

    def _has(self, classes: re.Pattern[str]) -> bool:
        return any(map(classes.fullmatch, self.classes))


def _unwrap(text: str) -> tuple[list[str], str]:
    """Split Java's `outer.Class: inner.Class: message` into the classes and the message."""
    classes = []
    position = 0
    while match := EXCEPTION.match(text, position):
        classes.append(match[1])
        position = match.end()
    return classes, text[position:]

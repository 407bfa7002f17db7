"""The formats of Druid's responses, each observed on a real server.

A client has to handle all of them: JSON, plain text labelled as JSON, Jetty's error page and an
empty body.
"""

import html
import json
from typing import Any

from metalocal.http_server import Response

Document = dict[str, Any]

_JSON = {"Content-Type": "application/json"}
_PAGE = {"Content-Type": "text/html;charset=iso-8859-1"}


class ErrorResponse(Exception):
    """Aborts the handling of a request with a response."""

    def __init__(self, response: Response) -> None:
        super().__init__(response)
        self.response = response


def json_response(value: object, *, status: int = 200) -> Response:
    """Return a JSON response."""
    body = json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode()
    return Response(status, body, _JSON)


def error(status: int, text: str) -> Response:
    """Return an error in the most common format."""
    return json_response({"error": text}, status=status)


def druid_exception(
    status: int, text: str, *, code: str = "general", category: str = "INVALID_INPUT"
) -> Response:
    """Return an error in the DruidException format of newer versions."""
    return json_response(exception(text, code=code, category=category), status=status)


def exception(
    text: str, *, code: str = "general", category: str = "INVALID_INPUT", persona: str = "USER"
) -> Document:
    """Return the body of a DruidException."""
    return {
        "error": "druidException",
        "errorCode": code,
        "persona": persona,
        "category": category,
        "errorMessage": text,
        "context": {},
    }


def plain(status: int, text: str) -> Response:
    """Return a plain text response."""
    return Response(status, text.encode(), {"Content-Type": "text/plain"})


def mislabelled(status: int, text: str) -> Response:
    """Return plain text with the content type of JSON."""
    return Response(status, text.encode(), _JSON)


def page(status: int, text: str, *, trace: str = "") -> Response:
    """Return Jetty's error page, optionally with a stack trace."""
    title = f"{status} {html.escape(text)}"
    lines = [
        "<html>",
        f"<head>\n<title>Error {title}</title>\n</head>",
        f"<body><h2>HTTP ERROR {title}</h2>",
    ]
    if trace:
        lines.append(f"<h3>Caused by:</h3><pre>{html.escape(f'{text}{trace}')}</pre>")
    lines.append("</body>\n</html>\n")
    return Response(status, "\n".join(lines).encode("iso-8859-1", "xmlcharrefreplace"), _PAGE)


def without_details(response: Response, path: str) -> Response:
    """Apply showDetailedJettyErrors=false to an error page; other responses are unchanged."""
    head, trace, _ = response.body.partition(b"<h3>Caused by:</h3>")
    if not trace or response.headers != _PAGE:
        return response
    table = f"<table>\n<tr><th>URI:</th><td>{html.escape(path)}</td></tr>\n</table>\n"
    return Response(response.status, head + f"{table}</body>\n</html>\n".encode(), _PAGE)


def uncaught(text: str) -> Response:
    """Return Jetty's response to an uncaught exception."""
    trace = "\n\tat org.apache.druid.Api.handle(Api.java:1)\n\tat java.base/java.lang.Thread"
    return page(500, text, trace=trace)

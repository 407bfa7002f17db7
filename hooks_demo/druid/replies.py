"""The bodies in which Druid and its web server answer, for the double of Druid.

Idea: what a client has to cope with is the form: JSON, plain text that claims to be JSON, the web
server's error page, an empty body. Each form was seen on a real server and has its function here.
"""

from __future__ import annotations

import html
import json
from typing import Any

from metalocal.http_server import Answer

Document = dict[str, Any]

_JSON = {"Content-Type": "application/json"}
_PAGE = {"Content-Type": "text/html;charset=iso-8859-1"}


class Refusal(Exception):
    """Ends the handling of a request with an answer."""

    def __init__(self, reply: Answer) -> None:
        super().__init__(reply)
        self.reply = reply


def given(value: object, *, status: int = 200) -> Answer:
    """Answer with JSON."""
    body = json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode()
    return Answer(status, body, _JSON)


def error(status: int, text: str) -> Answer:
    """Answer with the object that most refusals are."""
    return given({"error": text}, status=status)


def druid_exception(
    status: int, text: str, *, code: str = "general", category: str = "INVALID_INPUT"
) -> Answer:
    """Answer with the object that newer refusals are."""
    return given(exception(text, code=code, category=category), status=status)


def exception(
    text: str, *, code: str = "general", category: str = "INVALID_INPUT", persona: str = "USER"
) -> Document:
    """Return the object that newer refusals are."""
    return {
        "error": "druidException",
        "errorCode": code,
        "persona": persona,
        "category": category,
        "errorMessage": text,
        "context": {},
    }


def plain(status: int, text: str) -> Answer:
    """Answer with plain text."""
    return Answer(status, text.encode(), {"Content-Type": "text/plain"})


def mislabelled(status: int, text: str) -> Answer:
    """Answer with plain text that the header calls JSON."""
    return Answer(status, text.encode(), _JSON)


def page(status: int, text: str, *, trace: str = "") -> Answer:
    """Answer with the web server's error page, the exception's stack trace included."""
    title = f"{status} {html.escape(text)}"
    lines = [
        "<html>",
        f"<head>\n<title>Error {title}</title>\n</head>",
        f"<body><h2>HTTP ERROR {title}</h2>",
    ]
    if trace:
        lines.append(f"<h3>Caused by:</h3><pre>{html.escape(f'{text}{trace}')}</pre>")
    lines.append("</body>\n</html>\n")
    return Answer(status, "\n".join(lines).encode("iso-8859-1", "xmlcharrefreplace"), _PAGE)


def without_details(reply: Answer, path: str) -> Answer:
    """Return an error page as it is with showDetailedJettyErrors=false; other answers as is."""
    head, trace, _ = reply.body.partition(b"<h3>Caused by:</h3>")
    if not trace or reply.headers != _PAGE:
        return reply
    table = f"<table>\n<tr><th>URI:</th><td>{html.escape(path)}</td></tr>\n</table>\n"
    return Answer(reply.status, head + f"{table}</body>\n</html>\n".encode(), _PAGE)


def thrown(text: str) -> Answer:
    """Answer as the web server does when an exception gets that far."""
    trace = "\n\tat org.apache.druid.Double.handle(Double.java:1)\n\tat java.base/java.lang.Thread"
    return page(500, text, trace=trace)

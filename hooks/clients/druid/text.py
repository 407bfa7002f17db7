"""How Druid's answers are read: JSON with exact numbers, and of a refusal Druid's own message.

The content type is not looked at: Druid labels plain text as JSON. What is shown of an answer is a
member that Druid has, or the exception on one of its error pages, and never another page or
text: something else than Druid may have answered.
"""

from __future__ import annotations

import html
import json
import re
from typing import Any

from hooks.clients.druid.values import read_json
from hooks.clients.http import HttpResponse

MAX_TEXT = 16 * 1024
"""Characters of a text that is used; what a status shows is shorter."""
_MAX_COUNT = 2**53

JAVA_CLASS = r"(?:[a-z]\w{0,63}\.){1,16}[A-Z][\w$]{0,127}"
EXCEPTION = re.compile(rf"({JAVA_CLASS})(?:: |$)")
"""The start of a Java exception's text."""
_URI = re.compile(rb"<th>URI:</th><td>(?:https?://[^/<]{1,300})?/druid/")
_FRAME = re.compile(r"\r?\n\t(?:at |\.\.\.).*")


def value(reply: HttpResponse) -> Any:  # noqa: ANN401  JSON
    """Return the JSON of an answer, None for anything else; integers exact, others Decimal."""
    try:
        return read_json(reply.content.decode()) if reply.whole else None
    except ValueError:
        return None


def first(reply: HttpResponse) -> Any:  # noqa: ANN401  JSON
    """Return the first item of a list, None for anything else.

    The rest may be long, and older Druids do not leave it out.
    """
    text = reply.content.decode(errors="ignore").lstrip()
    if not text.startswith("["):
        return None
    text = text[1:].lstrip()
    try:
        _, end = json.JSONDecoder(parse_int=len, parse_float=len).raw_decode(text)
        return read_json(text[:end])
    except (ValueError, RecursionError):
        return None


def document(reply: HttpResponse) -> dict[str, Any] | None:
    """Return the JSON object of an answer, None for anything else."""
    found = value(reply)
    return found if isinstance(found, dict) else None


def title(reply: HttpResponse) -> str:
    """Return the title of an error page."""
    _, _, rest = reply.content.partition(b"<title>")
    return rest.partition(b"</title>")[0].decode("iso-8859-1")


def message(reply: HttpResponse) -> str:
    """Return the message of a refusal: `errorMessage`, or else `error`; empty for none."""
    shown: object = document(reply) or ""
    while isinstance(shown, dict):
        # Of a refused statement the whole refusal is the member `error`.
        shown = string(shown.get("errorMessage")) or shown.get("error")
    return traceless(string(shown))


def exception(reply: HttpResponse) -> str:
    """Return the exception on one of Druid's error pages; empty for any other page.

    With druid.server.http.showDetailedJettyErrors=false, the page has no stack trace.
    """
    text = string(html.unescape(title(reply)).removeprefix(f"Error {reply.status} ")).strip()
    has_trace = b"\tat org.apache.druid." in reply.content
    return text if has_trace or (EXCEPTION.match(text) and _URI.search(reply.content)) else ""


def traceless(text: str) -> str:
    """Leave out the frames of stack traces; what caused what stays."""
    return _FRAME.sub("", text).strip()


def string(found: object) -> str:
    """Return a string, cut to what is used of one; empty for anything else."""
    return found[:MAX_TEXT] if isinstance(found, str) else ""


def count(found: object) -> int:
    """Return a number of rows or milliseconds, 0 for what can be none."""
    return found if isinstance(found, int) and 0 <= found <= _MAX_COUNT else 0

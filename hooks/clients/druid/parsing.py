"""Parse Druid's responses: JSON with exact numbers, and the message of an error.

The content type is ignored, because Druid labels plain text as JSON. Only Druid's own error fields
and the exception on its error pages are returned as messages. Any other text could come from a
server that is not Druid.
"""

import html
import json
import re
from collections.abc import Iterator
from typing import Any

from hooks.clients.druid.values import read_json
from hooks.clients.http import HttpResponse

MAX_TEXT = 16 * 1024
"""How many characters of a string are kept; the status has a lower limit."""
_MAX_COUNT = 2**53

JAVA_CLASS = r"(?:[a-z]\w{0,63}\.){1,16}[A-Z][\w$]{0,127}"
EXCEPTION = re.compile(rf"({JAVA_CLASS})(?:: |$)")
"""The start of a Java exception's text, such as `java.lang.IllegalStateException: `."""
_URI = re.compile(rb"<th>URI:</th><td>(?:https?://[^/<]{1,300})?/druid/")
"""The row of an error page that names a path of Druid: `<th>URI:</th><td>/druid/...`."""
_LIST_START = re.compile(r"\s*\[\s*")
_COMMA = re.compile(r"\s*,\s*")
_FRAME = re.compile(r"\r?\n\t(?:at |\.\.\.).*")
"""An indented line of a stack trace, such as `at java.lang.Thread.run(...)` or `... 12 more`."""


def value(response: HttpResponse) -> Any:  # noqa: ANN401  JSON
    """Return a response's JSON, with Decimal in place of float; None if it is not JSON."""
    try:
        return read_json(response.content.decode()) if response.whole else None
    except ValueError:
        return None


def items(response: HttpResponse) -> Iterator[Any]:
    """Yield the items of a JSON list, up to the first that is invalid or cut off.

    They are parsed on demand: the list may be long, and older versions ignore a requested limit.
    """
    text = response.content.decode(errors="ignore")
    decoder = json.JSONDecoder(parse_int=len, parse_float=len)
    separator = _LIST_START.match(text)
    while separator:
        try:
            _, end = decoder.raw_decode(text, separator.end())
            item = read_json(text[separator.end() : end])
        except ValueError, RecursionError:
            return
        yield item
        separator = _COMMA.match(text, end)


def document(response: HttpResponse) -> dict[str, Any] | None:
    """Return a response's JSON object; None if it is not one."""
    parsed = value(response)
    return parsed if isinstance(parsed, dict) else None


def title(response: HttpResponse) -> str:
    """Return the title of an error page."""
    _, _, rest = response.content.partition(b"<title>")
    return rest.partition(b"</title>")[0].decode("iso-8859-1")


def message(response: HttpResponse) -> str:
    """Return an error's `errorMessage`, or else its `error`; empty if it has neither."""
    body: object = document(response) or ""
    while isinstance(body, dict):
        # The SQL endpoint nests the whole error under `error`.
        body = string(body.get("errorMessage")) or body.get("error")
    return without_stack_frames(string(body))


def exception(response: HttpResponse) -> str:
    """Return the exception on one of Druid's error pages; empty for any other page.

    With druid.server.http.showDetailedJettyErrors=false, the page has no stack trace.
    """
    text = string(html.unescape(title(response)).removeprefix(f"Error {response.status} ")).strip()
    has_trace = b"\tat org.apache.druid." in response.content
    is_from_druid = has_trace or (EXCEPTION.match(text) and _URI.search(response.content))
    return text if is_from_druid else ""


def without_stack_frames(text: str) -> str:
    """Remove the frames of stack traces, keeping the chain of causes."""
    return _FRAME.sub("", text).strip()


def task_error(holder: dict[str, Any]) -> str:
    """Return the `errorMsg` of a status or report. Hadoop's is `{}` if no job gave a cause."""
    text = without_stack_frames(string(holder.get("errorMsg")))
    return "" if text == "{}" else text


def string(item: object) -> str:
    """Return a string truncated to MAX_TEXT; empty for any other type."""
    return item[:MAX_TEXT] if isinstance(item, str) else ""


def count(item: object) -> int:
    """Return a number of rows or milliseconds; 0 if the value is not a valid one."""
    return item if isinstance(item, int) and 0 <= item <= _MAX_COUNT else 0

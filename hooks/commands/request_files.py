"""Read hook requests from files: plain JSON, recorded calls, and Metacontroller's log."""

import codecs
import json
import re
import sys
from collections.abc import Iterable
from contextlib import nullcontext
from functools import partial
from itertools import chain
from pathlib import Path
from typing import IO, Any

STDIN = "-"
MAX_BYTES = 10 * 2**20
"""The size limit of a file, or of each line of a log. It is that of a request over HTTP."""

_LOG_MESSAGE = re.compile(r'"msg": ?"Webhook request"|\sWebhook request\s+\{')
"""A logged request: `"msg":"Webhook request"`, or `Webhook request {` in the console format."""
_LOG_LINE = re.compile(r'^(\[\S+\] )?([\d:.TZ+-]+ )?(\{"level": ?"|[\d:.eTZ+-]+\t\w+\b\S*\t)', re.M)
"""The start of any log line: `{"level":"`, or `2026-01-02T03:04:05Z<tab>INFO<tab>`.

`kubectl logs --prefix --timestamps` puts `[pod/NAME/CONTAINER]` and a time before it.
"""
_CONSOLE_TIME = re.compile(r"(?<!\S)\d\S*(?=\t)")
"""The time before a tab in the console format, such as `2026-01-02T03:04:05Z` or `1.7e+09`."""
_LOG_HEAD = 64 * 1024
_NO_REQUESTS = "the log has no requests: start Metacontroller with --zap-log-level=6"
_TOO_LARGE = f"larger than {MAX_BYTES // 2**20} MiB"


class InvalidInput(Exception):
    """The input cannot be used. The message names the position or field, but not the file."""


def display_name(path: str) -> str:
    """Return the name of a file as messages show it."""
    return "<stdin>" if path == STDIN else path


def read(path: str) -> bytes:
    """Return the content of a file, or of standard input for `-`; of a large log, its requests."""
    if path == STDIN and sys.stdin.isatty():
        raise InvalidInput("no input: name a file, or redirect one to standard input")
    try:
        with nullcontext(sys.stdin.buffer) if path == STDIN else Path(path).open("rb") as file:
            return read_stream(file)
    except OSError as error:
        raise InvalidInput(error.strerror) from error


def read_stream(file: IO[bytes]) -> bytes:
    """Return the content of a buffered stream; of a large log, its requests."""
    data = file.read(MAX_BYTES + 1)
    if len(data) <= MAX_BYTES:
        return data
    remaining_chunks = iter(partial(file.read, 2**20), b"")
    return _requests_of(chain([data], remaining_chunks), data)


def _requests_of(chunks: Iterable[bytes], head: bytes) -> bytes:
    """Return a log with all lines but the requests emptied, so that line numbers stay."""
    encoding = json.detect_encoding(head)
    start = head.decode(encoding, errors="replace")
    if not (is_log(start) or _LOG_LINE.search(start, 0, _LOG_HEAD)):
        raise InvalidInput(f"the input is {_TOO_LARGE}")
    kept: list[str] = []
    rest = ""
    for chunk in chain(codecs.iterdecode(chunks, encoding, errors="replace"), ["\n"]):
        *lines, rest = (rest + chunk).split("\n")
        for number, line in enumerate((*lines, rest), len(kept) + 1):
            if len(line) > MAX_BYTES:
                raise InvalidInput(f"line {number} is {_TOO_LARGE}")
        kept += (line if is_log(line) else "" for line in lines)
    if not any(kept):
        raise InvalidInput(_NO_REQUESTS)
    return "\n".join(kept).encode()


def decode(data: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, with or without a byte order mark."""
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as error:
        line = data[: error.start].count(b"\n") + 1
        raise InvalidInput(f"line {line}: invalid encoding: save the file as UTF-8") from error
    if not text.strip():
        raise InvalidInput("the input is empty")
    if _LOG_LINE.search(text, 0, _LOG_HEAD) and not is_log(text):
        raise InvalidInput(_NO_REQUESTS)
    return text


def parse_json(text: str) -> list[Any]:
    """Return the one JSON document of a text, or the request entries if the text is a log."""
    try:
        return [_loads(text)]
    except InvalidInput:
        entries = [
            _entry(line, number)
            for number, line in enumerate(text.split("\n"), 1)
            if "{" in line and _LOG_MESSAGE.search(line)
        ]
        if not entries:
            raise
        return entries


def _entry(line: str, number: int) -> object:
    """Parse a line of a log. In the console format, the time precedes the JSON."""
    prefix = line[: line.index("{")]
    # Blank out the prefix of the line, so that an error has the right column.
    entry = _loads(line[len(prefix) :].rjust(len(line)), first_line=number)
    stamp = _CONSOLE_TIME.search(prefix)
    return {"ts": stamp[0], **entry} if stamp and isinstance(entry, dict) else entry


def is_log(text: str) -> bool:
    """Return whether a text contains a request that Metacontroller logged."""
    return _LOG_MESSAGE.search(text) is not None


def unwrap(document: object) -> tuple[object, bool]:
    """Return the request inside a recorded call or log entry, and whether it was recorded."""
    if isinstance(document, dict) and not document.keys() & {"parent", "object", "kind"}:
        if "request" in document:
            return document["request"], True
        if body := document.get("body"):
            return (_loads(body) if isinstance(body, str) else body), False
    return document, False


def _loads(text: str, *, first_line: int = 1) -> object:
    try:
        return json.loads(text)
    except json.JSONDecodeError as error:
        position = f"line {first_line + error.lineno - 1}, column {error.colno}"
        raise InvalidInput(f"{position}: invalid JSON: {error.msg.removesuffix(' at')}") from error
    except (ValueError, RecursionError) as error:
        raise InvalidInput("the JSON is nested too deeply, or a number is too long") from error

"""Read hook requests from files: plain JSON, recorded calls, and Metacontroller's log."""

from __future__ import annotations

import json
import re
import sys
from contextlib import nullcontext
from pathlib import Path
from typing import Any

STDIN = "-"
MAX_BYTES = 10 * 2**20
"""The same limit as for a request over HTTP."""

_LOG_MESSAGE = re.compile(r'"msg": ?"Webhook request"|\sWebhook request\s+\{')


class InvalidInput(Exception):
    """The input cannot be used. The message names the position or field, but not the file."""


def display_name(path: str) -> str:
    """Return the name of a file as messages show it."""
    return "<stdin>" if path == STDIN else path


def read(path: str) -> bytes:
    """Return the content of a file, or of standard input for `-`."""
    if path == STDIN and sys.stdin.isatty():
        raise InvalidInput("no input: name a file, or redirect one to standard input")
    try:
        with nullcontext(sys.stdin.buffer) if path == STDIN else Path(path).open("rb") as file:
            data = file.read(MAX_BYTES + 1)
    except OSError as error:
        raise InvalidInput(error.strerror) from error
    if len(data) > MAX_BYTES:
        raise InvalidInput(f"the input is larger than {MAX_BYTES // 2**20} MiB")
    return data


def decode(data: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, with or without a byte order mark."""
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as error:
        line = data[: error.start].count(b"\n") + 1
        raise InvalidInput(f"line {line}: invalid encoding: save the file as UTF-8") from error
    if not text.strip():
        raise InvalidInput("the input is empty")
    return text


def parse_json(text: str) -> list[Any]:
    """Return the one JSON document of a text, or the request entries if the text is a log."""
    try:
        return [_loads(text)]
    except InvalidInput:
        entries = [
            # Blank out the prefix of the line, so that an error has the right column.
            _loads(line[line.index("{") :].rjust(len(line)), first_line=number)
            for number, line in enumerate(text.split("\n"), 1)
            if "{" in line and _LOG_MESSAGE.search(line)
        ]
        if not entries:
            raise
        return entries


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

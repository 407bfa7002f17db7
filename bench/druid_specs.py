"""The time to parse worst-case Druid specs, which an untrusted user can submit."""

import json
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from bench.results import Result, timed
from hooks.ingestion.spec import document
from hooks.ingestion.spec.document import MAX_BYTES, Unreadable, canonical
from hooks.ingestion.spec.masking import hide

MAX_SECONDS = 1.0

TEXTS: dict[str, Callable[[int], str]] = {
    "unterminated string": lambda n: '{"a": "' + '\\"' * (n // 2),
    "lists": lambda n: '{"a": [' + "[]," * (n // 3) + "1]}",
    "deep": lambda n: '{"a": ' + "[" * n,
    "members": lambda n: "{" + ",".join(f'"{i}":1' for i in range(n // 10)) + "}",
    "duplicate members": lambda n: "{" + '"a":1,' * (n // 6) + '"a":1}',
    "numbers": lambda n: '{"a": [' + f"{'9' * 999},{'9' * 999}e9," * (n // 2000) + "1]}",
    "comments": lambda n: "#\n \n" * (n // 4) + "x",
    "lone surrogates": lambda n: '{"a": "' + "\\ud800" * (n // 6) + '"}',
    "comments in SQL": lambda n: json.dumps({"query": "-- \n \n" * (n // 9) + "x"}),
}
"""Functions that build a pathological text of a given length."""


def measure() -> list[Result]:
    """Process each text as a sync does, at the maximum accepted length."""
    seconds = {name: timed(partial(_read, build(MAX_BYTES - 99))) for name, build in TEXTS.items()}
    slowest = max(seconds, key=lambda name: seconds[name])
    return [
        Result(
            "parse a worst-case Druid spec of 1.5 MB",
            f"{seconds[slowest] * 1000:.0f} ms ({slowest})",
            target=f"< {MAX_SECONDS:g} s",
            met=seconds[slowest] < MAX_SECONDS,
        )
    ]


def _read(text: str) -> None:
    with suppress(Unreadable):
        content = document.read(text)
        canonical(content)
        hide(text[:16384], content)

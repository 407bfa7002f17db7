"""Print which objects are Ready, and why the others are not."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TextIO

from hooks.commands import EXIT_FAILURE
from hooks.plugin.objects import Reference


def report(problems: Mapping[Reference, str | None], stream: TextIO) -> int:
    """Print a line for each object, those with a problem last, and return the exit code."""
    failed = {each: problem for each, problem in problems.items() if problem}
    lines = [f"{each}: Ready" for each in problems if each not in failed]
    lines += (f"{each}: {problem}" for each, problem in failed.items())
    if len(problems) > 1:
        lines.append(f"{len(problems) - len(failed)} of {len(problems)} objects are Ready.")
    stream.writelines(f"{printable(line)}\n" for line in lines)
    return EXIT_FAILURE if failed else 0


def printable(text: str) -> str:
    """Replace control characters, because teams can influence the messages in a status."""
    return "".join(each if each.isprintable() else " " for each in text)

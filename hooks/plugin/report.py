"""Print which objects are Ready, and why the others are not."""

from collections.abc import Collection, Mapping
from typing import TextIO

from hooks.commands import EXIT_FAILURE
from hooks.core.text import printable
from hooks.plugin.objects import Reference


def report(
    problems: Mapping[Reference, str | None], stream: TextIO, ready: Collection[Reference] = ()
) -> int:
    """Print a line for each object, those with a problem last, and return the exit code.

    The objects in `ready` are Ready even if they have a problem, which is then their privileges.
    """
    failed = {each: problem for each, problem in problems.items() if problem}
    lacking = failed.keys() & ready
    lines = [f"{each}: Ready" for each in problems if each not in failed]
    for each, problem in failed.items():
        prefix = "Ready, but " if each in lacking else ""
        lines.append(f"{each}: {prefix}{problem}")
    if len(problems) > 1:
        count = len(problems) - len(failed) + len(lacking)
        but = f", {len(lacking)} of them with missing or unverified privileges" if lacking else ""
        lines.append(f"{count} of {len(problems)} objects are Ready{but}.")
    stream.writelines(f"{printable(line)}\n" for line in lines)
    return EXIT_FAILURE if failed else 0

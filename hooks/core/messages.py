"""Building blocks of messages."""

from __future__ import annotations

from collections.abc import Iterable

PROGRAM = "kubectl -n {} exec deploy/database-hooks -- python -m hooks"
"""Runs the CLI in the controller's pod, given the controller's namespace."""
PROGRAM_WITH_STDIN = "kubectl -n {} exec -i deploy/database-hooks -- python -m hooks"
"""The same, for a command that reads its standard input."""

PAUSED = (
    "the controller is paused, so nothing is reconciled, deleted, revoked or rotated until PAUSED"
    " is false: see docs/operate/operations.md#pause-the-controller"
)

_FEW = 3


def adopt_command(controller_namespace: str, *target: str) -> str:
    """Return the `hooks adopt` command for a namespace, or for a namespace and a name."""
    return f"{PROGRAM.format(controller_namespace)} adopt {'/'.join(target)}"


def few(names: Iterable[str]) -> str:
    """List the first three names, and count the rest."""
    known = sorted(names)
    more = len(known) - _FEW
    return ", ".join(known[:_FEW]) + (f" and {more} more" if more > 0 else "")

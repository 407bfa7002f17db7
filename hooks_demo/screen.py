"""The live view of the demo: the objects, and commands to paste, fitted to the terminal."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from rich.console import Console, ConsoleOptions, Group, RenderResult
from rich.segment import SegmentLines
from rich.table import Table
from rich.text import Text

from hooks_demo.session import Line

_STYLES = {"True": "green", "False": "red"}


@dataclass(frozen=True, slots=True)
class Screen:
    """A renderable that shortens the table rather than lose or cut a command.

    Attributes:
        why: a `hooks why` command; empty if there is none.
        logins: psql commands. The first is always shown, and the others if they fit.
    """

    lines: Sequence[Line]
    why: str
    logins: Sequence[str]

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        options = options.update(no_wrap=False, overflow="fold", height=None)
        width, height = options.max_width, console.height
        footer = []
        if self.why:
            footer += ["# Explain a status:", *_wrap(self.why, width)]
        if self.logins:
            footer += ["# Log in (scroll up for all databases):", *_wrap(self.logins[0], width)]
        room = max(height - len(footer), 2)
        waiting = [line for line in self.lines if line.ready != "True"]
        texts = (Text(f"{line.name}: {line.message}") for line in waiting if line.message)
        messages = console.render_lines(Group(*texts), options, pad=False)[: room // 2]
        rows = console.render_lines(table(self.lines), options, pad=False)
        if len(rows) + len(messages) > room:
            count = max(room - len(messages) - 2, 0)
            shown = sorted(self.lines, key=lambda line: line.ready == "True")[:count]
            rest = Text(f" ... and {len(self.lines) - count} more")
            rows = console.render_lines(Group(table(shown), rest), options, pad=False)
        for login in self.logins[1:]:
            wrapped = _wrap(login, width)
            if len(rows) + len(messages) + len(footer) + len(wrapped) <= height:
                footer += wrapped
        yield SegmentLines(rows + messages, new_lines=True)
        yield from map(Text, footer)


def table(lines: Iterable[Line]) -> Table:
    """Return a table with one row per object."""
    result = Table("Kind", "Name", "Status", box=None)
    for column in result.columns:
        column.no_wrap = True
    for line in lines:
        status = line.phase if line.ready == "True" else line.reason or line.phase or "applied"
        cells = map(Text, (line.kind, line.name, status))
        result.add_row(*cells, style=_STYLES.get(line.ready, "yellow"))
    return result


def _wrap(command: str, width: int) -> list[str]:
    """Split a command with shell line continuations, so that it still works when pasted."""
    lines = []
    while len(command) > width > 1:
        end = command.rfind(" ", 0, width - 1) + 1 or width - 1
        lines.append(f"{command[:end]}\\")
        command = command[end:]
    return [*lines, command]

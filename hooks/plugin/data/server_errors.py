"""Read the server's messages as psql prints them with VERBOSITY=verbose, in any language.

The server translates the severity and the text, and a Tenant's role may not set lc_messages. It
never translates a SQLSTATE, a name or the place in its source, and psql's labels stay English.
"""

import re
from dataclasses import dataclass

_FIRST_LINE = re.compile(r"(?m)^[^:\n]+:  (?P<state>[0-9A-Z]{5}): (?P<message>.*)")
"""Matches `FEHLER:  42883: Funktion public.rate(integer) existiert nicht`."""
_LOCATION = re.compile(r"(?m)^LOCATION:  (?P<routine>\w*).*\n?")
"""Matches the last line of each message, such as `LOCATION:  op_error, parse_oper.c:656`."""


@dataclass(frozen=True, slots=True)
class ServerError:
    """One message of the server.

    Attributes:
        text: all of its lines, for display.
        state: its SQLSTATE; empty if the text is not from the server.
        message: the rest of its first line.
        routine: the function in the server's source that has raised it.
    """

    text: str
    state: str = ""
    message: str = ""
    routine: str = ""

    @property
    def context(self) -> str:
        """What follows the label CONTEXT; empty if there is none."""
        return self.text.partition("\nCONTEXT: ")[2]

    def names(self, name: str) -> bool:
        """Return whether the message has this name as a word, between whichever quotes."""
        word = rf"(?ai)(?<![\w.$]){re.escape(name)}(?![\w.$])"
        return bool(re.search(word, self.message))


def last_error(output: str) -> ServerError:
    """Return the last message. psql stops at an error, so any earlier ones are warnings."""
    locations = list(_LOCATION.finditer(output))
    start = locations[-2].end() if len(locations) > 1 else 0
    first_line = _FIRST_LINE.search(output, start)
    if first_line is None:
        return ServerError(without_locations(output))
    text = without_locations(output[first_line.start() :])
    routine = locations[-1]["routine"] if locations else ""
    return ServerError(text, first_line["state"], first_line["message"], routine)


def without_locations(output: str) -> str:
    """Remove the lines about the server's source, which tell a user nothing."""
    return _LOCATION.sub("", output).rstrip("\n")

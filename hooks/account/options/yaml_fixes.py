"""The fixes for an annotation whose value is not the YAML mapping that it must be."""

import yaml

SYNTAX = "write one 'name: value' per line, in YAML, and quote values with special characters"

_IN_QUOTES = "In quotes, a leading * or & would be part of the value"
ANCHORS = f"write out each value: YAML anchors and aliases are not supported. {_IN_QUOTES}"
OUTER_ANCHORS = (
    "write out each value: aliases of YAML anchors outside the annotation are not supported."
    f" {_IN_QUOTES}"
)


def syntax(error: Exception, text: str) -> str:
    """Return the fix for a parser's error, with its line. The error itself quotes the text."""
    position = None
    if isinstance(error, yaml.MarkedYAMLError):
        # The scanner notices a missing colon or quote only in a later line.
        is_late = isinstance(error, yaml.scanner.ScannerError) and error.context_mark
        mark = error.context_mark if is_late else error.problem_mark
        position = mark.index if mark else None
    elif isinstance(error, yaml.reader.ReaderError):
        position = error.position
    if position is None:
        return SYNTAX
    line = text.rstrip().count("\n", 0, position) + 1
    return f"{SYNTAX}. The mistake is in line {line}"

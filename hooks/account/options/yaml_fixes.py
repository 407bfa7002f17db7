"""The fixes for an annotation whose value is not the YAML mapping that it must be."""

SYNTAX = "write one 'name: value' per line, in YAML, and quote values with special characters"

_IN_QUOTES = "In quotes, a leading * or & would be part of the value"
ANCHORS = f"write out each value: YAML anchors and aliases are not supported. {_IN_QUOTES}"
OUTER_ANCHORS = (
    "write out each value: aliases of YAML anchors outside the annotation are not supported."
    f" {_IN_QUOTES}"
)

"""The fixes for an annotation whose value is not the YAML mapping that it must be."""

SYNTAX = "write one 'name: value' per line, in YAML, and quote values with special characters"

_WRITE_OUT = "write out each value. In quotes, a leading * or & would be part of the value"
ANCHORS = f"YAML anchors and aliases are not supported: {_WRITE_OUT}"
OUTER_ANCHORS = f"aliases of YAML anchors outside the annotation are not supported: {_WRITE_OUT}"

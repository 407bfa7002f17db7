"""Parse a request's JSON as Druid's Jackson does, so that a handler can rely on its structure."""

import json
from typing import Any

from hooks_demo.druid.responses import ErrorResponse, error, uncaught

Shape = dict[str, "Shape"] | list["Shape"] | type[object]
"""An object with some of its fields, a list with the shape of its items, `str`, or any `object`."""

_PARTS: dict[str, Shape] = {
    "dataSchema": {"dimensionsSpec": {"dimensions": [object]}},
    "ioConfig": {
        "autoScalerConfig": {},
        "consumerProperties": {},
        "inputFormat": {},
        "inputSource": {},
    },
    "tuningConfig": {},
    "taskContext": {},
    "context": {},
    "dataSource": str,
}
SPEC: Shape = {**_PARTS, "id": str, "spec": _PARTS}
"""The fields of a task or supervisor that the simulator reads."""
COMPACTION: Shape = _PARTS
RULES: Shape = [{}]

_PARSE = "javax.servlet.ServletException: com.fasterxml.jackson.core.JsonParseException"
_NULL = "java.lang.NullPointerException: the request has no body"


def parse(body: bytes, shape: Shape) -> Any:  # noqa: ANN401  JSON
    """Return a request's JSON, which has the given shape.

    Raises:
        ErrorResponse: the body is empty, is not JSON, or has a value of another type.
    """
    try:
        found = json.loads(body.strip() or b"null")
    except (ValueError, RecursionError) as cause:
        raise ErrorResponse(uncaught(f"{_PARSE}: {cause}")) from cause
    if found is None:
        raise ErrorResponse(uncaught(_NULL))
    return conformed(found, shape)


def conformed(value: object, shape: Shape) -> Any:  # noqa: ANN401  JSON
    """Return a value in a shape: a null field of it is omitted, and a scalar can be a string.

    Raises:
        ErrorResponse: a value has another type.
    """
    if isinstance(shape, dict) and isinstance(value, dict):
        return {
            key: conformed(item, shape.get(key, object))
            for key, item in value.items()
            if item is not None or key not in shape
        }
    if isinstance(shape, list) and isinstance(value, list):
        return [conformed(item, shape[0]) for item in value]
    if shape is str and not isinstance(value, dict | list):
        return value if isinstance(value, str) else json.dumps(value)
    if shape is object:
        return value
    if shape is str:
        expected = "String"
    elif isinstance(shape, list):
        expected = "List"
    else:
        expected = "Map"
    raise ErrorResponse(error(400, f"Cannot deserialize value of type `{expected}`"))

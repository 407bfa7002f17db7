"""How the simulator validates, normalizes and counts the rows of an ingestion spec.

Druid never stores a spec as it was written: it adds defaults, converts durations to seconds and
expands dimensions to objects. A client that compares specs has to handle that. Only a few dozen of
several hundred defaults are simulated, and schemas are not validated.
"""

import json
import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import unquote

from hooks_demo.druid.responses import Document, ErrorResponse, error, uncaught

_MAX_BMP_CODE_POINT = 0xFFFF
_DURATIONS = frozenset({"taskDuration", "startDelay", "period", "completionTimeout"})
_PERIOD = re.compile(r"PT(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?")
_IO: Document = {
    "replicas": 1,
    "taskCount": 1,
    "taskDuration": "PT3600S",
    "startDelay": "PT5S",
    "period": "PT30S",
    "completionTimeout": "PT1800S",
    "autoScalerConfig": None,
    "idleConfig": None,
    "stopTaskCount": None,
}
_TUNING: Document = {
    "maxRowsInMemory": 150000,
    "maxBytesInMemory": 0,
    "maxRowsPerSegment": 5000000,
    "reportParseExceptions": False,
    "maxParseExceptions": 2147483647,
}
_SCHEMA: Document = {
    "metricsSpec": [],
    "granularitySpec": {"type": "uniform", "segmentGranularity": "DAY", "rollup": True},
    "transformSpec": {"filter": None, "transforms": []},
}
_EXTERN = re.compile(r"EXTERN\s*\(\s*'((?:[^']|'')*)'", re.IGNORECASE)


def datasource(document: Mapping[str, Any]) -> str:
    """Return the datasource of a task or supervisor, flat or nested; empty for none."""
    inner = document.get("spec")
    holders: list[object] = [document.get("dataSchema"), document]
    if isinstance(inner, dict):
        holders = [inner.get("dataSchema"), inner, document]
    names = (holder.get("dataSource") for holder in holders if isinstance(holder, dict))
    return next((name for name in names if isinstance(name, str)), "")


def decoded(part: str) -> str:
    """Percent-decode a path segment, rejecting it if it contains a slash."""
    text = unquote(part)
    if "/" in text:
        exception = "org.apache.druid.error.DruidException: Invalid value for field [id]"
        raise ErrorResponse(uncaught(f"{exception}: Value [{text}] cannot contain '/'."))
    return text


def check_id(what: str, text: str, *, java_class: str) -> None:
    """Reject an invalid ID."""
    cause = ""
    if not text:
        cause = "must not be null"
    elif "/" in text:
        cause = f"Value [{text}] cannot contain '/'."
    elif text.startswith("."):
        cause = f"Value [{text}] cannot start with '.'."
    else:
        outside = next(
            (at for at, letter in enumerate(text) if ord(letter) > _MAX_BMP_CODE_POINT), None
        )
        if outside is not None:
            cause = f"Value [{text}] contains illegal UTF8 character at position [{outside}]"
    if cause:
        problem = f"problem: Invalid value for field [{what}]: {cause}"
        raise ErrorResponse(error(400, f"Cannot construct instance of `{java_class}`, {problem}"))


def supervisor(document: Document, *, own_id: str) -> Document:
    """Return Druid's copy of a supervisor; `own_id` is empty for versions without IDs."""
    inner = document.get("spec")
    parts = inner if isinstance(inner, dict) else document
    schema = {**_SCHEMA, **parts.get("dataSchema", {})}
    schema["dimensionsSpec"] = _dimensions(schema.get("dimensionsSpec") or {})
    io = {**_IO, **parts.get("ioConfig", {})}
    io.pop("type", None)
    io["stream"] = io.get("stream") or io.get("topic") or io.get("topicPattern")
    for key in _DURATIONS & io.keys():
        io[key] = _in_seconds(io[key])
    tuning = {"type": document["type"], **_TUNING, **(parts.get("tuningConfig") or {})}
    spec = {"dataSchema": schema, "ioConfig": io, "tuningConfig": tuning}
    return {
        "type": document["type"],
        **({"id": own_id} if own_id else {}),
        "spec": spec,
        **spec,
        "context": document.get("context"),
        "suspended": bool(document.get("suspended")),
    }


def compaction(document: Document) -> Document:
    """Return Druid's copy of a compaction supervisor, which keeps only its tasks' context."""
    specified = {**(document.get("spec") or {}), "dataSource": datasource(document)}
    spec = {"type": "inline", "taskPriority": 25, "engine": None, "taskContext": None, **specified}
    return {"type": "autocompact", "spec": spec, "suspended": bool(document.get("suspended"))}


def compaction_problem(config: Document) -> str:
    """Return why a compaction config cannot run, or "". Only one of Druid's rules is simulated."""
    tasks = (config.get("taskContext") or {}).get("maxNumTasks")
    if config.get("engine") == "msq" and tasks in (0, 1):
        return f"MSQ: Context maxNumTasks[{tasks}] must be at least 2"
    return ""


def schedule(document: Document, id_: str, target: str) -> Document:
    """Return Druid's copy of a scheduled batch, which keeps only its query's context."""
    kept = {key: document.get(key) for key in ("spec", "schedulerConfig")}
    suspended = bool(document.get("suspended"))
    identity = {"id": id_, "dataSource": target}
    return {"type": "scheduled_batch", **kept, "suspended": suspended, **identity}


def has_input(document: Document) -> bool:
    """Return whether a task has an input source; firehoses are no longer supported."""
    inner = document.get("spec")
    io = inner.get("ioConfig") if isinstance(inner, dict) else None
    return isinstance(io, dict) and bool(io.get("inputSource"))


def rows(document: Document) -> int:
    """Count the rows of inline data, the only input that the simulator reads."""
    query = document.get("sqlQuery")
    if isinstance(query, str):
        return sum(_inline(source) for source in _EXTERN.findall(query))
    inner = document.get("spec")
    io = inner.get("ioConfig", {}) if isinstance(inner, dict) else {}
    source = io.get("inputSource") or {}
    return _lines(source.get("data"), has_header=io.get("inputFormat", {}).get("type") == "csv")


def rows_without_timestamp(document: Document) -> int:
    """Count the lines of plain inline JSON that lack the timestamp column."""
    timestamp = _section(document, "spec", "dataSchema", "timestampSpec")
    input_format = _section(document, "spec", "ioConfig", "inputFormat")
    data = _section(document, "spec", "ioConfig", "inputSource").get("data")
    if input_format != {"type": "json"} or timestamp.get("missingValue"):
        return 0
    key = json.dumps(timestamp.get("column", "timestamp"), ensure_ascii=False)
    lines = data.splitlines() if isinstance(data, str) else []
    records = [line for line in lines if line.startswith("{") and line.endswith("}")]
    return sum(key not in record for record in records)


def exceeds_parse_limit(document: Document) -> bool:
    """Return whether more rows are unparseable than maxParseExceptions allows."""
    limit = _section(document, "spec", "tuningConfig").get("maxParseExceptions")
    return isinstance(limit, int) and 0 <= limit < rows_without_timestamp(document)


def has_range_partitions(document: Document) -> bool:
    """Return whether a batch partitions its rows by ranges of their dimensions."""
    partitions = _section(document, "spec", "tuningConfig", "partitionsSpec")
    return partitions.get("type") in ("range", "single_dim")


def _section(document: Document, *path: str) -> Document:
    for key in path:
        inner = document.get(key)
        document = inner if isinstance(inner, dict) else {}
    return document


def _inline(argument: str) -> int:
    try:
        source = json.loads(argument.replace("''", "'"))
    except ValueError:
        return 0
    return _lines(source.get("data"), has_header=True) if isinstance(source, dict) else 0


def _lines(data: object, *, has_header: bool) -> int:
    lines = data.splitlines() if isinstance(data, str) else []
    return max(0, len(lines) - has_header)


def _dimensions(specified: Document) -> Document:
    listed = [
        {"type": "string", "name": one, "multiValueHandling": "SORTED_ARRAY"}
        if isinstance(one, str)
        else one
        for one in specified.get("dimensions", [])
    ]
    defaults = {"includeAllDimensions": False, "useSchemaDiscovery": False}
    return {**defaults, **specified, "dimensions": listed}


def _in_seconds(period: object) -> object:
    match = _PERIOD.fullmatch(period) if isinstance(period, str) else None
    if match is None:
        return period
    hours, minutes, seconds = (int(part or 0) for part in match.groups())
    return f"PT{hours * 3600 + minutes * 60 + seconds}S"

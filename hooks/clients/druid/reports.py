"""Parse what tasks report: their row counts and, once they have finished, their errors.

Native, Hadoop and streaming tasks write `ingestionStatsAndErrors`, with one entry per interval
for compaction. SQL writes `multiStageQuery`, whose counters are per stage and worker.
"""

from collections.abc import Iterator
from typing import Any

from hooks.clients.druid.parsing import count, string, task_error, without_stack_frames
from hooks.clients.druid.values import Report, Rows

_MAX_PARSE_ERRORS = 5
_NATIVE, _SQL = "ingestionStatsAndErrors", "multiStageQuery"
_COUNT_NAMES = (
    ("processed", "processedWithError", "unparseable", "thrownAway"),
    ("rowsProcessed", "rowsProcessedWithErrors", "rowsUnparseable", "rowsThrownAway"),  # Hadoop
)


def report(body: dict[str, Any]) -> Report | None:
    """Parse a report; return None if the response has none, as for a running task."""
    payloads = {
        kind: [
            one["payload"]
            for one in body.values()
            if isinstance(one, dict)
            and one.get("type") == kind
            and isinstance(one.get("payload"), dict)
        ]
        for kind in (_NATIVE, _SQL)
    }
    if payloads[_SQL]:
        return _sql(payloads[_SQL][0])
    return _native(payloads[_NATIVE]) if payloads[_NATIVE] else None


def live_rows(body: dict[str, Any]) -> dict[str, Rows]:
    """Parse the response to GET /supervisor/{id}/stats; a task without counts is left out."""
    return {
        id_: rows
        for group in body
        for id_, stats in _object(body, group).items()
        if (rows := _rows(_object(_object(stats, "totals"), "buildSegments")))
    }


def _native(payloads: list[dict[str, Any]]) -> Report:
    errors = map(task_error, payloads)
    counts = [_counts(one) for one in payloads]
    known = [rows for rows in counts if rows is not None]
    return Report(
        error=next((error for error in errors if error), ""),
        parse_errors=tuple(_parse_errors(payloads))[:_MAX_PARSE_ERRORS],
        rows=_sum(known) if known else None,
    )


def _counts(payload: dict[str, Any]) -> Rows | None:
    """Read the counts of the phase that was reached.

    Tasks that ran in parallel have them under `totals`.
    """
    stats = _object(payload, "rowStats")
    early = payload.get("ingestionState") == "DETERMINE_PARTITIONS"
    phases = stats.get("totals", stats)
    return _rows(_object(phases, "determinePartitions" if early else "buildSegments"))


def _rows(counts: dict[str, Any]) -> Rows | None:
    for names in _COUNT_NAMES:
        if counts.keys() & names:
            return Rows(*(count(counts.get(name)) for name in names))
    return None


def _sum(counts: list[Rows]) -> Rows:
    return Rows(
        processed=count(sum(one.processed for one in counts)),
        with_error=count(sum(one.with_error for one in counts)),
        unparseable=count(sum(one.unparseable for one in counts)),
        thrown_away=count(sum(one.thrown_away for one in counts)),
    )


def _parse_errors(payloads: list[dict[str, Any]]) -> Iterator[str]:
    for payload in payloads:
        phases = payload.get("unparseableEvents")
        for events in phases.values() if isinstance(phases, dict) else ():
            for event in events if isinstance(events, list) else ():
                # Before Druid 24 an event is a plain string.
                details = event.get("details") if isinstance(event, dict) else [event]
                yield from (text for text in map(string, details or ()) if text)


def _sql(payload: dict[str, Any]) -> Report:
    status = _object(payload, "status")
    warnings = status.get("warnings")
    return Report(
        error=_sql_error(_object(status, "errorReport")),
        parse_errors=tuple(
            text
            for one in (warnings if isinstance(warnings, list) else ())[:_MAX_PARSE_ERRORS]
            if isinstance(one, dict) and (text := _sql_error(one))
        ),
        rows=_sql_rows(_object(payload, "counters")),
    )


def _sql_error(reported: dict[str, Any]) -> str:
    """Join the error's code and message, as the task's status does."""
    error = _object(reported, "error")
    parts = (string(error.get("errorCode")), string(error.get("errorMessage")))
    return without_stack_frames(": ".join(part for part in parts if part))


def _sql_rows(counters: dict[str, Any]) -> Rows | None:
    """Sum the rows that the workers wrote to segments."""
    workers = [
        _object(worker, "segmentGenerationProgress")
        for stage in counters.values()
        if isinstance(stage, dict)
        for worker in stage.values()
        if isinstance(worker, dict)
    ]
    writers = [worker for worker in workers if worker]
    return Rows(count(sum(count(one.get("rowsProcessed")) for one in writers))) if writers else None


def _object(parent: object, key: str) -> dict[str, Any]:
    child = parent.get(key) if isinstance(parent, dict) else None
    return child if isinstance(child, dict) else {}

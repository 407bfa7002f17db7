"""Describe the row counts of a successful batch.

With its defaults, Druid reports success even if it has rejected every row. Everything here derives
from the counts in status.history, so it outlasts the task in Druid.
"""

from __future__ import annotations

from hooks.clients.druid.values import Document, Rows
from hooks.ingestion.runs import Run
from hooks.shared.manifests import Manifest

_ADVICE = (
    "With dropExisting, the previous data of the intervals is no longer queryable; see"
    " docs/operate/troubleshooting-druid.md#a-batch-wrote-no-rows"
)
UNPARSEABLE = (
    "no rows were written, probably because timestampSpec or inputFormat does not match the input:"
    f" compare them with a record. {_ADVICE}"
)
THROWN_AWAY = (
    "no rows were written, probably because their timestamps are outside"
    f" granularitySpec.intervals: compare those and timestampSpec with a record. {_ADVICE}"
)

_FIELDS = {
    "processed": "processed",
    "withError": "with_error",
    "unparseable": "unparseable",
    "thrownAway": "thrown_away",
}
"""The attribute of Rows for each field of the status."""


def to_status(rows: Rows) -> Manifest:
    """Format row counts for the status."""
    return {field: getattr(rows, name) for field, name in _FIELDS.items()}


def _from_status(counts: Manifest) -> Rows:
    return Rows(**{name: counts.get(field, 0) for field, name in _FIELDS.items()})


def success_message(run: Run) -> str:
    """Return the message of a batch that has succeeded."""
    succeeded = f"task {run.id} succeeded"
    if not run.rows:
        return succeeded
    rows = _from_status(run.rows)
    if not rows.written and not rows.rejected:
        return f"{succeeded}, but Druid reports no rows: if you expected some, check the input"
    noun = "row" if rows.written == 1 else "rows"
    counts = [f"{rows.written} {noun} written"]
    if rows.unparseable:
        counts.append(f"{rows.unparseable} unparseable")
    if rows.thrown_away:
        counts.append(f"{rows.thrown_away} thrown away")
    return f"{succeeded}: {', '.join(counts)}"


def warning(run: Run | None, document: Document) -> str:
    """Return the likely cause if a successful run read rows and wrote none; otherwise empty."""
    if run is None or run.state != "Succeeded" or not run.rows:
        return ""
    rows = _from_status(run.rows)
    if rows.written or not rows.rejected:
        return ""
    if rows.unparseable > rows.thrown_away:
        return UNPARSEABLE
    return "" if _has_row_filter(document) else THROWN_AWAY


def _has_row_filter(document: Document) -> bool:
    """Return whether the ingestion spec has a filter, whose rows Druid counts as thrown away."""
    schema = () if document.get("type") == "compact" else ("spec", "dataSchema")
    value: object = document
    for key in (*schema, "transformSpec", "filter"):
        value = value.get(key) if isinstance(value, dict) else None
    return bool(value)

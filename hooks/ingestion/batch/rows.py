"""Describe the row counts of a successful batch.

With its defaults, Druid reports success even if it has rejected every row. Everything here derives
from status.history, so it outlasts the task in Druid.

Such a run stays Succeeded, because a retry would have the same result, but its object is not Ready.
"""

from hooks.clients.druid.values import Document, Rows
from hooks.ingestion.runs import Run
from hooks.shared.manifests import Manifest

_PAGE = "docs/operate/troubleshooting-druid.md#a-batch-wrote-no-rows"
_CAUTION = "With dropExisting, the previous data of the intervals is no longer queryable"
UNPARSEABLE = (
    "no rows were written, probably because timestampSpec or inputFormat does not match the input."
    f" {_CAUTION}. Compare both fields with a record. See {_PAGE}"
)
THROWN_AWAY = (
    "no rows were written, probably because their timestamps are outside granularitySpec.intervals,"
    f" whose ends are exclusive. {_CAUTION}. Compare the intervals and timestampSpec with a record."
    f" See {_PAGE}"
)
NO_VALID_ROWS = (
    "no rows were written, because Druid found none to partition. Unless the input is empty, it may"
    " have rejected all of them. With dropExisting, the previous data of the intervals may be"
    " hidden. Compare timestampSpec, inputFormat, granularitySpec.intervals and any filter with a"
    f" record. See {_PAGE}"
)
ALL_REJECTED = "every row was rejected"
"""A stored format: the error of a successful run that keeps its object from being Ready."""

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


def are_all_rejected(run: Run) -> bool:
    """Return whether the run's counts show that it read rows, and wrote none."""
    return _from_status(run.rows or {}).are_all_rejected


def has_rejected_input(run: Run, document: Document) -> bool:
    """Return whether the counts show that every row was rejected, other than by a filter."""
    return warning(run, document) in (UNPARSEABLE, THROWN_AWAY)


def reports_no_valid_rows(error: str) -> bool:
    """Return whether a successful task's error says that it found no rows for range partitions.

    Such a task ends before the phase that counts the rows.
    """
    return error.startswith("No valid rows for range partitioning")


def success_message(run: Run) -> str:
    """Return the message of a batch that has succeeded."""
    succeeded = f"task {run.id} succeeded"
    if reports_no_valid_rows(run.error):
        return f"{succeeded}, but wrote no rows: Druid may have rejected all of them"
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
    """Return the likely cause if a successful run may have rejected every row; otherwise empty."""
    if run is None or run.state != "Succeeded":
        return ""
    if reports_no_valid_rows(run.error):
        return NO_VALID_ROWS
    rows = _from_status(run.rows or {})
    if not rows.are_all_rejected:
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

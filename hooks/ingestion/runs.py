"""The runs of a DruidIngestion: their IDs, and their record in status.history.

Runs are numbered per object, and a task's ID derives only from the object and that number. Druid
accepts each ID once, so a run happens once however often it is submitted. A lost or stale status
is completed by looking up the following numbers in Druid, whose copy of each task identifies its
content; see `ownership.py`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, get_args

from hooks.core.backoff import backoff
from hooks.core.conditions import format_time
from hooks.ingestion.reasons import permanent_failure
from hooks.ingestion.spec.document import digest
from hooks.ingestion.spec.model import SQL_PREFIX, STREAMING, Owner, Spec
from hooks.ingestion.timing import VISIBILITY_SECONDS, seconds_since
from hooks.shared.manifests import Manifest

HISTORY_LENGTH = 3
"""How many runs status.history keeps, in addition to any that may be active."""
MAX_HISTORY_ENTRIES = 64
"""The limit in the CRD."""
MAX_RETRY_SECONDS = 3600.0

State = Literal[
    "Submitting",
    "Held",
    "Rejected",
    "Running",
    "Succeeded",
    "Failed",
    "Lost",
    "Stopping",
    "Stopped",
]
"""`transitions.py` explains the states, and how a run moves between them."""
_NOT_IN_DRUID: frozenset[State] = frozenset({"Held", "Submitting", "Rejected"})
_ACTIVE: frozenset[State] = frozenset({"Submitting", "Running", "Stopping", "Lost"})


@dataclass(frozen=True, slots=True)
class Run:
    """One task, or one supervisor with the content that was last submitted for it.

    Times are in RFC 3339 format, and empty until the event has happened.

    Attributes:
        id: the requested ID, or the one that Druid assigned.
        number: counts the object's runs from 1; 0 for a run that was submitted elsewhere.
        hash: the digest of the content; empty if another controller submitted different content.
        type, cluster, datasource: the target of the submission.
        submitted_at: when the run was recorded, or last submitted to undo drift.
        ended_at: when it was first observed as finished or missing; if it is held, its task as
            failed.
        stopping_at: when Druid was asked to stop it.
        error: Druid's message, without secrets.
        warning: a problem that did not prevent the submission.
        rejected_with: Facts.fingerprint at the rejection; a change triggers a resubmission.
        tried_at: the time of the last transient failure; empty if the rejection is permanent.
        retries: how many consecutive runs of the same content failed before it.
        adopted: it was taken over through an annotation, which applies only once.
        requested_id: the supervisor ID that was requested, if Druid assigned another, or another
            was adopted.
        copy_hash: the digest of Druid's copy of a supervisor after the last accepted submission,
            to detect drift.
        suspended: the value of spec.suspend that was last applied to a supervisor.
        rows: the row counts of the task's report, formatted for the status.
    """

    id: str
    number: int
    hash: str
    type: str
    cluster: str
    state: State = "Submitting"
    datasource: str = ""
    submitted_at: str = ""
    ended_at: str = ""
    stopping_at: str = ""
    error: str = ""
    warning: str = ""
    rejected_with: str = ""
    tried_at: str = ""
    retries: int = 0
    adopted: bool = False
    requested_id: str = ""
    copy_hash: str = ""
    suspended: bool | None = None
    rows: Manifest | None = None

    @property
    def is_active(self) -> bool:
        """Whether it may be running; after a rejected update, a supervisor's old spec may be."""
        return self.state in _ACTIVE or (self.state == "Rejected" and self.type in STREAMING)

    @property
    def accepted(self) -> bool:
        """Whether Druid has accepted it at some point."""
        return self.state not in _NOT_IN_DRUID


_KEYS = {
    "id": "id",
    "attempt": "number",
    "specHash": "hash",
    "type": "type",
    "druidCluster": "cluster",
    "state": "state",
    "datasource": "datasource",
    "submittedAt": "submitted_at",
    "endedAt": "ended_at",
    "stoppingAt": "stopping_at",
    "error": "error",
    "warning": "warning",
    "rejectedWith": "rejected_with",
    "triedAt": "tried_at",
    "retries": "retries",
    "adopted": "adopted",
    "requestedId": "requested_id",
    "copyHash": "copy_hash",
    "suspended": "suspended",
    "rows": "rows",
}
"""The attribute of Run for each field of a status.history entry."""
_REQUIRED = ("id", "attempt", "specHash", "state")


def to_status(runs: Sequence[Run]) -> list[Manifest]:
    """Return status.history: the newest runs, and any that may be active."""
    length = HISTORY_LENGTH + sum(run.state == "Held" for run in runs)  # a hold displaces no run
    wanted = [run for index, run in enumerate(runs) if index < length or run.is_active]
    return [_entry(run) for run in wanted[:MAX_HISTORY_ENTRIES]]


def _entry(run: Run) -> Manifest:
    """Return an entry without its empty optional fields. `suspended: false` is not empty."""
    fields = {key: getattr(run, name) for key, name in _KEYS.items()}
    always_kept = _REQUIRED if run.suspended is None else (*_REQUIRED, "suspended")
    return {key: value for key, value in fields.items() if value or key in always_kept}


def from_status(status: Manifest) -> tuple[Run, ...]:
    """Parse status.history, skipping malformed entries."""
    parsed = (_parse_run(entry) for entry in status.get("history") or () if isinstance(entry, dict))
    return tuple(run for run in parsed if run is not None)


def _parse_run(entry: Manifest) -> Run | None:
    """Parse an entry, ignoring fields of the wrong type."""
    if entry.get("state") not in get_args(State) or not entry.get("id"):
        return None
    example = Run("", 0, "", "", "", suspended=False, rows={})  # has the type of each field
    fields: dict[str, Any] = {
        name: entry[key]
        for key, name in _KEYS.items()
        if type(entry.get(key)) is type(getattr(example, name))
    }
    return Run(**{"number": 0, "hash": "", "type": "", "cluster": "", **fields})


def current(runs: Sequence[Run], spec: Spec) -> Run | None:
    """Return the run that has the spec's content; None if a new run is needed.

    Runs that Druid never accepted are skipped. Reverting such an edit therefore selects the
    previous run again, whereas a new run would append its rows twice.
    """
    for run in runs:
        if spec.has_hash(run.hash):
            return None if run.state in ("Stopping", "Stopped") else run
        if run.accepted:
            return None
    return None


def has_hold_expired(run: Run, now: datetime) -> bool:
    """Return whether the task that holds a run has been reported as failed for long enough.

    While the Overlord restarts, a task can briefly appear as FAILED.
    """
    has_failed = run.state == "Held" and bool(run.ended_at)
    return has_failed and seconds_since(run.ended_at, now) >= VISIBILITY_SECONDS


def retry_in(run: Run, spec: Spec, now: datetime) -> float | None:
    """Return the seconds until a failed batch is retried; None if it is not.

    A lost task waits longer, because it may still be running or have succeeded.
    """
    if run.state not in ("Failed", "Lost") or run.retries >= spec.max_retries or spec.explicit_id:
        return None
    if permanent_failure(run.error):
        return None
    waited = seconds_since(run.ended_at, now)
    delay = backoff(
        first=spec.backoff_seconds, cap=MAX_RETRY_SECONDS, retries=run.retries, waited=waited
    )
    return max(delay, VISIBILITY_SECONDS - waited) if run.state == "Lost" else delay


def next_number(runs: Sequence[Run]) -> int:
    """Return the number of the next run. One that Druid never accepted is reused."""
    return max((run.number for run in runs if run.accepted), default=0) + 1


def next_run(runs: Sequence[Run], spec: Spec, now: datetime) -> Run:
    """Return a new run to record in the status."""
    number = next_number(runs)
    id_ = spec.explicit_id or task_id(spec.owner, number, spec.type)
    return Run(
        id=spec.supervisor_id if spec.streaming else id_,
        number=number,
        hash=spec.hash,
        type=spec.type,
        cluster=spec.connection.druid_cluster,
        datasource=spec.datasource,
        submitted_at=format_time(now),
    )


def task_id(owner: Owner, number: int, type_: str) -> str:
    """Return the ID of a task, which depends on nothing that an edit can change."""
    return task_prefix(owner, type_) + digest(owner.uid, str(number))[:32]


def task_prefix(owner: Owner, type_: str) -> str:
    """Return the part of a task ID that all objects of this name have in common."""
    prefix = f"{owner.name[:100]}_"
    return SQL_PREFIX + prefix if type_ == "sql" else prefix

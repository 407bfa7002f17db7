"""The transitions of a run: pure functions from a run and what Druid reported to the new run.

No other module changes a run's state. A new run is Submitting; None means that a run is forgotten.

| State      | Meaning                                                          |
|------------|------------------------------------------------------------------|
| Submitting | Recorded; Druid may or may not have it                           |
| Held       | Not submitted: a task has ingested the same content before       |
| Rejected   | The submission failed, permanently or transiently                |
| Running    | Druid accepted it                                                |
| Succeeded  | Its task succeeded                                               |
| Failed     | Its task failed; a retry is a new run                            |
| Lost       | Druid accepted it, but no longer lists it                        |
| Stopping   | The controller asked Druid to stop it                            |
| Stopped    | The controller observed that it stopped                          |

| Transition                  | From                       | To                                    |
|-----------------------------|----------------------------|---------------------------------------|
| held                        | Submitting                 | Held                                  |
| holding_task_read           | Held                       | Held                                  |
| adopted                     | Submitting, Held           | Submitting, until its task is read    |
| accepted                    | Submitting, Running, Lost  | Running                               |
| superseded                  | Submitting                 | Running, as an obsolete run           |
| rejected                    | Submitting                 | Rejected                              |
| resubmitted                 | Rejected                   | Submitting                            |
| stop_requested              | Running, Stopping          | Stopping                              |
| task_listed                 | Submitting, Running, Lost, | Running, Succeeded or Failed          |
|                             | Failed                     |                                       |
| obsolete_task_listed        | any active state           | Running, Stopping, Succeeded, Stopped |
| unlisted                    | Submitting                 | unchanged; if obsolete, None later    |
|                             | Running, Lost, Stopping    | Lost; if obsolete, Stopped later      |
| failed_task_unlisted        | Failed                     | Lost                                  |
| supervisor_in_sync          | any                        | Running                               |
| supervisor_out_of_sync      | Running, Lost              | Lost if missing, otherwise Submitting |
|                             | Rejected                   | Submitting once a retry is due        |
| supervisor_revived          | Stopped                    | Running, as an obsolete run           |
| obsolete_supervisor_listed  | any active state           | Running or Stopping                   |
| obsolete_supervisor_missing | Rejected                   | None                                  |
|                             | Submitting                 | as `unlisted`                         |
|                             | Running, Lost, Stopping    | Stopping until its tasks end; Stopped |
"""

from dataclasses import replace
from datetime import datetime

from hooks.clients.druid.values import Task
from hooks.core.conditions import format_time
from hooks.ingestion.runs import Run, State
from hooks.ingestion.spec.model import Spec
from hooks.ingestion.timing import VISIBILITY_SECONDS, seconds_since
from hooks.shared.manifests import Manifest

# Before a submission


def held(run: Run, task_id: str) -> Run:
    """Return the run as held, because this task has ingested its content before."""
    return replace(run, id=task_id, number=0, state="Held", submitted_at="")


def adopted(run: Run, task_id: str) -> Run:
    """Return the run for an existing task, which has yet to be read."""
    return replace(run, id=task_id, number=0, state="Submitting", adopted=True)


def resubmitted(run: Run) -> Run:
    """Return the run as due for another submission."""
    return replace(run, state="Submitting", ended_at="")


# After a write


def accepted(run: Run, assigned_id: str | None, spec: Spec) -> Run:
    """Return the run with the ID that Druid assigned, which older versions choose themselves."""
    id_ = assigned_id or run.id
    requested_id = run.requested_id or run.id
    return replace(
        _running(run),
        id=id_,
        requested_id="" if id_ == requested_id else requested_id,
        copy_hash="",
        adopted=run.adopted or spec.adopt_id == id_,
        suspended=spec.suspend if spec.streaming else None,
    )


def superseded(run: Run) -> Run:
    """Return the run of a supervisor that still runs, as Druid gave its update another ID."""
    return replace(_running(run), hash="")


def rejected(run: Run, error: str, fingerprint: str, now: datetime, *, is_transient: bool) -> Run:
    """Return the run with Druid's error, and with the time if the submission is to be retried."""
    tried_at = format_time(now) if is_transient else run.tried_at
    return replace(run, state="Rejected", error=error, rejected_with=fingerprint, tried_at=tried_at)


def stop_requested(run: Run, now: datetime) -> Run:
    """Return the run after Druid was asked to stop it."""
    return replace(run, state="Stopping", stopping_at=format_time(now))


# After a read of a task


def holding_task_read(run: Run, task: Task | None, now: datetime) -> Run:
    """Return a held run with the time since which its task is FAILED, if it is.

    A task that Druid has forgotten may have succeeded.
    """
    has_failed = task is not None and task.state == "FAILED"
    since = run.ended_at or format_time(now)
    return replace(run, ended_at=since if has_failed else "")


def task_listed(run: Run, task: Task, now: datetime, *, rows: Manifest | None, error: str) -> Run:
    """Return the current run with its task's result; an `error` fails even a successful task."""
    run = replace(_running(run), rows=rows)
    if task.state == "RUNNING":
        return run
    state: State = "Succeeded" if task.state == "SUCCESS" and not error else "Failed"
    return replace(run, state=state, ended_at=format_time(now), error=error)


def obsolete_task_listed(run: Run, task: Task, now: datetime) -> Run:
    """Return an obsolete run with the state of its task."""
    if task.state == "RUNNING":
        return _not_yet_stopped(run)
    state: State = "Succeeded" if task.state == "SUCCESS" else "Stopped"
    return replace(run, state=state, ended_at=format_time(now))


def unlisted(run: Run, now: datetime, *, is_current: bool) -> Run | None:
    """Return a run that Druid does not list; None if it never reached Druid.

    One failed lookup proves nothing: an obsolete run counts as ended only if it stays missing.
    """
    since = run.ended_at or format_time(now)
    has_ended = not is_current and seconds_since(since, now) >= VISIBILITY_SECONDS
    if run.state != "Submitting":
        return replace(run, state="Stopped" if has_ended else "Lost", ended_at=since)
    if is_current:
        return run  # it has yet to be submitted
    return None if has_ended else replace(run, ended_at=since)


def failed_task_unlisted(run: Run, now: datetime) -> Run:
    """Return a failed run as lost, which delays its retry: the Overlord may be restarting."""
    return replace(run, state="Lost", ended_at=format_time(now))


# After a read of a supervisor


def supervisor_in_sync(run: Run, datasource: str) -> Run:
    """Return the current run, whose content the supervisor in Druid has."""
    return replace(_running(run), datasource=run.datasource or datasource)


def supervisor_out_of_sync(run: Run, now: datetime, *, exists: bool, is_retry_due: bool) -> Run:
    """Return the current run, if Druid has no supervisor or one with other content."""
    if run.state == "Rejected" and is_retry_due:
        return replace(run, state="Submitting")
    if run.state not in ("Running", "Lost"):
        return run
    if exists:  # an older submission arrived late or was restored in Druid: overwrite it
        return resubmitted(run)
    return replace(run, state="Lost", ended_at=run.ended_at or format_time(now))


def supervisor_revived(run: Run) -> Run:
    """Return a stopped run whose supervisor is back, and must be terminated again."""
    return replace(_running(run), stopping_at="")


def obsolete_supervisor_listed(run: Run, *, is_owned: bool) -> Run | None:
    """Return an obsolete run whose supervisor exists; None if that is no longer ours."""
    return _not_yet_stopped(run) if is_owned else None


def obsolete_supervisor_missing(run: Run, now: datetime, *, has_tasks: bool) -> Run | None:
    """Return an obsolete run without a supervisor; None if it never reached Druid."""
    if run.state == "Rejected":
        return None
    if run.state == "Submitting":
        return unlisted(run, now, is_current=False)
    stopping = replace(run, state="Stopping", stopping_at=run.stopping_at or format_time(now))
    return stopping if has_tasks else replace(stopping, state="Stopped", ended_at=format_time(now))


def _running(run: Run) -> Run:
    """Return the run without the traces of a rejection or an absence."""
    return replace(run, state="Running", ended_at="", error="", rejected_with="", tried_at="")


def _not_yet_stopped(run: Run) -> Run:
    """Return an obsolete run as still running; a pending stop request stays recorded."""
    return replace(run, state="Stopping" if run.state == "Stopping" else "Running", ended_at="")

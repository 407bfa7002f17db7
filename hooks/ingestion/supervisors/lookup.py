"""Find the supervisor that a submission would change, whose ID need not be the one that is sent.

Before version 34, Druid ignores the ID of a stream's supervisor and names it by its datasource.
The specs that those versions return have no ID.
"""

from contextlib import suppress
from dataclasses import dataclass, field, replace

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Document, Forbidden
from hooks.ingestion import transitions
from hooks.ingestion.facts import Facts
from hooks.ingestion.ownership import Ownership
from hooks.ingestion.runs import Run
from hooks.ingestion.spec.model import datasource_of, has_schema, stream_of


@dataclass(frozen=True, slots=True)
class Found:
    """The result of a lookup.

    Attributes:
        copy: Druid's copy of the spec; None if there is no supervisor with this ID.
        note: why another supervisor was not adopted or could not be searched for; empty for none.
    """

    id: str
    copy: Document | None = field(repr=False)
    note: str = ""


def expected(facts: Facts, druid: Cluster) -> Found:
    """Look up the supervisor that a submission of the spec would create or overwrite."""
    spec = facts.desired
    id_ = _expected_id(facts)
    copy = druid.supervisor_spec(id_)
    if not spec.reads_stream or id_ == spec.datasource:
        return Found(id_, copy)
    if copy is None:
        other = druid.supervisor_spec(spec.datasource)
        is_named = other is not None and _is_named_by_datasource(spec.datasource, other)
        return Found(spec.datasource, other) if is_named else Found(id_, None)
    if _is_named_by_datasource(id_, copy) or not has_schema(copy):
        # Druid may leave that one running, and change the datasource's instead.
        return Found(spec.datasource, druid.supervisor_spec(spec.datasource))
    return Found(id_, copy)


def _expected_id(facts: Facts) -> str:
    """Return the spec's ID, or the one that a run records in its place."""
    spec = facts.desired
    runs = (run for run in facts.runs if spec.supervisor_id in (run.id, run.requested_id))
    run = next(runs, None)
    if run is None or run.id == spec.supervisor_id:
        return spec.supervisor_id
    follows_datasource = spec.reads_stream and run.id == run.datasource
    return spec.datasource if follows_datasource else run.id


def _is_named_by_datasource(id_: str, copy: Document) -> bool:
    return not copy.get("id") and datasource_of(copy) == id_


def under_previous_id(found: Found, facts: Facts, druid: Cluster) -> Found | None:
    """Return the object's supervisor that has the spec's datasource and stream, but another ID.

    A Druid that returns IDs also stores the offsets by them.
    """
    spec = facts.desired
    has_moved = found.copy is not None and facts.owns(found.id, found.copy)
    if has_moved or not spec.reads_stream:
        return None
    for run in facts.runs:
        if run.id == found.id or not run.is_active or run.state == "Stopping":
            continue
        if run.datasource not in ("", spec.datasource):
            continue
        copy = druid.supervisor_spec(run.id)
        if copy is None or not copy.get("id") or not facts.owns(run.id, copy):
            continue
        if datasource_of(copy) == spec.datasource and stream_of(copy) == stream_of(spec.document):
            return Found(run.id, copy)
    return None


def with_assigned_ids(facts: Facts, druid: Cluster) -> Facts:
    """Record the supervisors that Druid has created under another ID than an unconfirmed run's."""
    for run in facts.runs:
        if run.is_active and not run.accepted:
            facts = with_own_supervisor(run, run.datasource, facts, druid)
    return facts


def with_own_supervisor(run: Run, id_: str, facts: Facts, druid: Cluster) -> Facts:
    """Record the supervisor with this ID, if this object submitted it and no run has it."""
    if not id_ or facts.has_active_run(id_):
        return facts
    try:
        copy = druid.supervisor_spec(id_)
    except Forbidden:  # another team's, which must not block a correction or a deletion
        return facts
    if not is_submitted_by_object(copy, facts):
        return facts
    found = replace(run, id=id_, requested_id="")
    if run in facts.runs and druid.supervisor_spec(run.id) is None:
        return facts.with_run(run, found)
    return facts.with_new_run(found)


def with_revived(found: Found, facts: Facts, druid: Cluster) -> Facts:
    """Record the replaced supervisors that run again, if Druid has lost the current one.

    A restore of Druid's metadata store has both effects, so an idle sync need not look.
    """
    current = facts.find_run(found.id)
    if found.copy is not None or current is None or current.state not in ("Running", "Lost"):
        return facts
    for run in facts.runs:
        if run.state != "Stopped":
            continue
        with suppress(Forbidden):  # the ID is another team's by now
            if is_submitted_by_object(druid.supervisor_spec(run.id), facts):
                facts = facts.with_run(run, transitions.supervisor_revived(run))
    return facts


def is_submitted_by_object(copy: Document | None, facts: Facts) -> bool:
    """Return whether a supervisor has this object's ownership metadata."""
    ownership = Ownership.of(copy)
    return ownership is not None and ownership.uid == facts.owner.uid


def displaced(run: Run | None, found: Found, facts: Facts) -> tuple[Run, ...]:
    """Return a run that awaits an unconfirmed submission under the name of its datasource.

    After an edit of the datasource, the new run takes the ID. The submission may still arrive.
    """
    spec = facts.desired
    if run is None or run.state != "Submitting" or found.copy is not None or not spec.reads_stream:
        return ()
    if run.datasource in ("", spec.datasource) or facts.has_active_run(run.datasource):
        return ()
    return (replace(run, id=run.datasource, requested_id=""),)

"""Hold a batch whose content has run before under the object's name, if a second run does harm.

Task IDs derive from the object's UID and the run's number, so a recreated object or a reverted edit
gets a new ID. A batch that appends would then duplicate its rows. Any other batch may run again,
except after a rebuild of the cluster, which would repeat old loads over later rows.

Druid may have purged its task history, so this is only a safeguard.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Declined, DruidUnavailable, Task
from hooks.core.errors import Denied, EffectError, Unavailable
from hooks.ingestion import transitions
from hooks.ingestion.batch import rows
from hooks.ingestion.facts import Facts
from hooks.ingestion.ownership import Ownership
from hooks.ingestion.runs import Run, task_prefix
from hooks.ingestion.spec.model import Spec
from hooks.shared import manifests

MAX_PAYLOAD_READS = 20
"""How many tasks of the same name are compared with the spec, newest first."""
_WAITING_PAGE = "docs/reference/druid.md#batches-that-have-run-before"


def check(run: Run, facts: Facts, druid: Cluster) -> Run:
    """Return the run to record in place of a new one.

    That is a Held run with the ID of the task that already ingested this content, or else the
    given run, with a warning if the check was not possible.

    Raises:
        Unavailable: the search failed, and may succeed later.
    """
    if isinstance(facts.cluster_created, Denied):
        return _unchecked(run, "the Namespace kube-system cannot be read")
    if not facts.desired.appends and facts.cluster_created is None:
        return run
    if recorded := _recorded_run(facts):
        return transitions.held(run, recorded.id)
    try:
        return _search(run, facts, facts.cluster_created, druid)
    except Unavailable as error:
        may_be_timeout = isinstance(error, DruidUnavailable) and not isinstance(error, Declined)
        if may_be_timeout and not error.fix:  # a long history always times out
            error.fix = f"If only the search for an earlier task fails, see {_WAITING_PAGE}"
        raise
    except EffectError as error:
        return _unchecked(run, str(error))


def check_again(run: Run, facts: Facts, druid: Cluster) -> Run:
    """Repeat the check of an append that was recorded unchecked, and is about to be submitted.

    It does not wait for a search that stays refused, because a gateway may never serve the list.

    Raises:
        Unavailable: the search failed, and may succeed later.
    """
    if not run.warning or not facts.desired.appends or facts.is_batch_suspended:
        return run
    return check(replace(run, warning=""), facts, druid)


def _recorded_run(facts: Facts) -> Run | None:
    """Return an own run in the status that ingested this content; Druid may have purged it."""
    for run in facts.runs:
        is_own_success = run.state == "Succeeded" and not run.adopted
        if is_own_success and facts.desired.has_hash(run.hash) and not rows.are_all_rejected(run):
            return run
    return None


def _search(run: Run, facts: Facts, before: datetime | None, druid: Cluster) -> Run:
    """Hold the run if Druid has a task with its content; with `before`, only if that is older."""
    spec = facts.desired
    # A concurrent sync may have submitted this very run.
    tasks = [task for task in _tasks_of_same_name(spec, druid) if task.id != run.id]
    if not any(_is_older(task, before) for task in tasks):
        return run
    if task := _newest_with_content(tasks[:MAX_PAYLOAD_READS], spec, druid):
        return transitions.held(run, task.id) if _is_older(task, before) else run
    # An object that is edited every day has that many tasks of its own.
    if len(tasks) > MAX_PAYLOAD_READS and not facts.has_own_run:
        return _unchecked(run, f"Druid has more than {MAX_PAYLOAD_READS} tasks of this name")
    return run


def _tasks_of_same_name(spec: Spec, druid: Cluster) -> list[Task]:
    """Return the successful and running tasks of objects with this name, newest first."""
    type_ = "query_controller" if spec.type == "sql" else spec.document["type"]
    # Subtasks inherit the context, so only the ID tells them from the submitted task.
    pattern = re.compile(re.escape(task_prefix(spec.owner, spec.type)) + "[0-9a-f]{32}")
    tasks = druid.tasks(type_, spec.target)
    matching = (task for task in tasks if task.state != "FAILED" and pattern.fullmatch(task.id))
    return sorted(matching, key=lambda task: task.created, reverse=True)


def _newest_with_content(tasks: Sequence[Task], spec: Spec, druid: Cluster) -> Task | None:
    for task in tasks:
        ownership = Ownership.of(druid.payload(task.id))
        has_content = ownership is not None and spec.has_hash(ownership.hash)
        # A batch that replaces data can delete it without writing a row.
        if has_content and not (spec.appends and _has_rejected_every_row(task, druid)):
            return task
    return None


def _has_rejected_every_row(task: Task, druid: Cluster) -> bool:
    """Return whether its report shows that. A task without a readable report counts as run."""
    if task.state != "SUCCESS":
        return False
    try:
        report = druid.report(task.id)
    except Unavailable:
        raise
    except EffectError:
        return False
    return report is not None and report.rows is not None and report.rows.are_all_rejected


def _is_older(task: Task, before: datetime | None) -> bool:
    created = manifests.timestamp(task.created)
    return before is None or (created is not None and created < before)


def _unchecked(run: Run, cause: str) -> Run:
    return replace(run, warning=f"could not check whether this batch has run before: {cause}")

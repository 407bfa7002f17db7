"""Reconcile the children of a parent with its hook's response.

Observed children that are not desired are deleted. Then each desired child is created, or updated
by the update method of its kind. One failure does not stop the other writes.
"""

import copy
from functools import partial
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import ApiError, ApiKind
from metalocal.metacontroller import apply
from metalocal.metacontroller.claim import CONTROLLER_UID, Objects, child_selector, key
from metalocal.metacontroller.labels import matches
from metalocal.metacontroller.rolling import next_tasks
from metalocal.metacontroller.state import SyncError
from metalocal.metacontroller.strategy import Strategy, Task
from metalocal.metacontroller.writes import IGNORED_REASONS, add_owner
from metalocal.schema.validation import metadata_types

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.config import ControllerSpec
    from metalocal.metacontroller.writes import Writer


Groups = dict[tuple[str, str], "Objects"]
"""Objects by apiVersion and kind, then by name."""


def grouped(parent: Manifest, children: Sequence[Manifest]) -> Groups:
    """Group the children of a response; the last of duplicates wins.

    Raises:
        SyncError: A child's metadata is invalid. Annotations may have any value here.
    """
    groups: Groups = {}
    for child in copy.deepcopy(list(children)):
        meta = child.setdefault("metadata", {})
        for problem in metadata_types(child):
            if not problem.path.startswith("metadata.annotations."):
                raise SyncError(f"invalid metadata on desired child {child['kind']}: {problem}")
        if not meta.get("namespace"):
            meta["namespace"] = manifests.namespace(parent)
        if not meta["namespace"]:
            del meta["namespace"]
        groups.setdefault((str(child.get("apiVersion")), child["kind"]), {})[key(child)] = child
    return groups


def desired_children(
    spec: ControllerSpec, parent: Manifest, children: Sequence[Manifest]
) -> Groups:
    """Group the children of a response, and add the generated selector label.

    Raises:
        SyncError: A child would not match the parent's selector.
    """
    selector = child_selector(spec, parent)
    groups = grouped(parent, children)
    for child in (child for group in groups.values() for child in group.values()):
        _label(spec, parent, child)
        if not matches(selector, child):
            what = f"{child['kind']} {key(child)}"
            raise SyncError(f"labels on desired child {what} don't match parent selector")
    return groups


def _label(spec: ControllerSpec, parent: Manifest, child: Manifest) -> None:
    labels = child["metadata"].get("labels") or {}
    if spec.generate_selector and CONTROLLER_UID not in labels:
        child["metadata"]["labels"] = {**labels, CONTROLLER_UID: manifests.uid(parent)}


class Children:
    """Reconciles the children during one sync of one parent."""

    def __init__(self, spec: ControllerSpec, writer: Writer, strategy: Strategy) -> None:
        self._spec = spec
        self._writer = writer
        self._strategy = strategy
        self._problems: list[str] = []

    def manage(
        self,
        observed: Mapping[ApiKind, Objects],
        desired: Mapping[tuple[str, str], Objects],
        parent: Manifest,
    ) -> None:
        """Delete, then create and update, in the order of group, version and kind.

        Raises:
            SyncError: At least one write failed.
        """
        for kind in sorted(observed, key=lambda kind: _order(kind.api_version, kind.kind)):
            wanted = desired.get((kind.api_version, kind.kind), {})
            for name, child in observed[kind].items():
                if name not in wanted and not manifests.deleting(child):
                    self._attempt(child, partial(self._writer.delete, kind, child))
        kinds = {(kind.api_version, kind.kind): kind for kind in self._writer.cluster.kinds}
        for group in sorted(desired, key=lambda group: _order(*group)):
            if group not in kinds:
                self._problems.append(f"discovery: can't find kind {group[1]} in {group[0]}")
                continue
            self._reconcile_kind(kinds[group], observed, desired[group], parent)
        if self._problems:
            raise SyncError(f"can't reconcile children: [{', '.join(self._problems)}]")

    def _reconcile_kind(
        self,
        kind: ApiKind,
        observed: Mapping[ApiKind, Objects],
        children: Objects,
        parent: Manifest,
    ) -> None:
        method = self._spec.method(kind)
        existing = observed.get(kind, {})
        tasks: Sequence[Task] = [
            Task(kind, method, parent, existing.get(name), child)
            for name, child in children.items()
        ]
        if kind in self._spec.rolling:
            tasks = next_tasks(tasks, self._strategy, self._spec.rolling[kind])
        for task in tasks:
            self._attempt(task.desired, partial(self._strategy.reconcile, self._writer, task))

    def _attempt(self, child: Manifest, write: Callable[[], None]) -> None:
        try:
            write()
        except (ApiError, apply.BadLastApplied, SyncError) as error:
            self._problems.append(f"{child['kind']} {key(child)}: {error}")


class DynamicApply:
    """The default strategy: a three-way merge with the last-applied annotation."""

    def reconcile(self, writer: Writer, task: Task) -> None:
        """Create a missing child, or update a differing one by its update method."""
        observed = task.observed
        if observed is None:
            _create(writer, task)
            return
        result = apply.updated(observed, task.desired)
        if apply.deep_equal(result, observed) or manifests.deleting(observed):
            return
        if task.method == "Recreate":
            writer.delete(task.kind, observed)
        elif task.method == "InPlace":
            _replace(writer, result)

    def is_current(self, task: Task) -> bool:
        """Return whether a merge would change nothing."""
        observed = task.observed or {}
        return apply.deep_equal(apply.updated(observed, task.desired), observed)

    def forget(self) -> None:
        """Do nothing: all state is in the annotation."""


def _create(writer: Writer, task: Task) -> None:
    """Create a child. Metacontroller ignores an unmanaged object with the same name."""
    result = copy.deepcopy(task.desired)
    apply.record_last_applied(result, task.desired)
    add_owner(result, task.parent)
    try:
        writer.create(result)
    except ApiError as error:
        if error.reason != "AlreadyExists":
            raise
        writer.report_name_taken(task.kind, result, task.parent)


def _replace(writer: Writer, result: Manifest) -> None:
    try:
        writer.replace(result)
    except ApiError as error:
        if error.reason not in IGNORED_REASONS:
            raise


def _order(api_version: str, kind: str) -> tuple[str, str, str]:
    group, _, version = api_version.rpartition("/")
    return group, version, kind

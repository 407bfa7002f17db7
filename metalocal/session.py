"""Apply the user's files to a cluster, and delete the objects that are removed from them."""

import copy
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from metalocal.cluster.interface import Cluster
from metalocal.cluster.kinds import (
    CRD,
    NAMESPACE,
    ApiError,
    ApiKind,
    bad_request,
    group_kind,
    kinds_of,
)
from metalocal.cluster.memory import MemoryCluster
from metalocal.files import Files, Problem
from metalocal.schema.definition import DEFINITION

CONTROLLERS = ("CompositeController", "DecoratorController")
_SERVER_OWNED = ("uid", "resourceVersion", "generation", "creationTimestamp", "managedFields")
_ALREADY_DELETED = ("NotFound", "Conflict")
"""The errors of a deletion by UID when the object is missing or was recreated."""
_Key = tuple[str, str, str]


def is_controller(manifest: Manifest) -> bool:
    """Return whether a manifest is a CompositeController or a DecoratorController."""
    group = str(manifest.get("apiVersion")).partition("/")[0]
    return group == "metacontroller.k8s.io" and manifest.get("kind") in CONTROLLERS


def without_server_fields(manifest: Manifest) -> Manifest:
    """Return a manifest without the metadata that an API server adds."""
    meta = manifests.metadata(manifest)
    kept = {key: value for key, value in meta.items() if key not in _SERVER_OWNED}
    return {**manifest, "metadata": kept}


@dataclass(frozen=True, slots=True)
class Selection:
    """The objects of the files to apply. The others count as absent from the files.

    Attributes:
        skipped: a message for each object that is left out without an error.
        rejected: the error for each of the others, by its title.
    """

    objects: list[Manifest] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)
    rejected: dict[str, str] = field(default_factory=dict)

    def errors(self, unreadable: Iterable[Problem]) -> dict[str, str]:
        """Return the message for each unreadable file and each rejected object."""
        files = {str(problem.path): f"cannot be read: {problem.text}" for problem in unreadable}
        return files | {title: f"was rejected: {why}" for title, why in self.rejected.items()}


@dataclass(slots=True)
class Session:
    """The objects in the files, and which of them the API server rejected.

    An object that is removed from the files is deleted, if it still has the UID that was applied.

    Attributes:
        fit: modifies or adds objects before they are applied.
        namespace: the namespace of the objects that specify none.
        select: chooses among the objects of the files, before `fit`; by default, all.
        controllers: the controllers in the files, which go to the runner, not to the cluster.
        refused: the error for each rejected object or unreadable file.
        removed: the objects that the last `apply` deleted.
        unchecked: the CEL rules that cannot be evaluated, in the CRDs of the last `apply`.
    """

    cluster: Cluster
    files: Files
    fit: Callable[[list[Manifest]], list[Manifest]] = lambda objects: objects
    namespace: str = "default"
    select: Callable[[list[Manifest]], Selection] = Selection
    controllers: list[Manifest] = field(default_factory=list)
    refused: dict[str, str] = field(default_factory=dict)
    removed: list[str] = field(default_factory=list)
    unchecked: list[str] = field(default_factory=list)
    _accepted: list[Manifest] = field(default_factory=list)
    _applied: dict[_Key, Manifest] = field(default_factory=dict)
    """The objects that were applied and not yet deleted, as the cluster returned them."""

    def apply(self) -> dict[str, str]:
        """Apply new and changed objects, and delete those that were removed from the files.

        Returns:
            The message for each object that is newly rejected, or rejected for a new reason.
        """
        found, problems = self.files.manifests()
        selection = self.select([each.manifest for each in found])
        refused = selection.errors(problems)
        objects = selection.objects
        accepted: list[Manifest] = []
        self.controllers = [each for each in objects if is_controller(each)]
        wanted = self.fit(
            self._with_namespaces([each for each in objects if not is_controller(each)])
        )
        missing = self._missing_namespaces(wanted)
        for manifest in sorted([*missing, *wanted], key=_order):
            if manifest in self._accepted:
                continue  # unchanged in the file: keep later changes in the cluster
            try:
                applied = self._put(manifest)
            except ApiError as error:
                refused[manifests.title(manifest)] = (
                    f"was rejected: {self._describe_error(error, manifest)}"
                )
            else:
                accepted.append(manifest)
                if manifest not in missing:
                    self._applied[_key(manifest)] = applied
        self.unchecked = list(self._unchecked(accepted))
        self._accepted = [each for each in self._accepted if each in wanted] + accepted
        refused |= self._delete_removed(wanted)
        new_rejections = {
            what: why for what, why in refused.items() if self.refused.get(what) != why
        }
        self.refused = refused
        return new_rejections

    def _unchecked(self, accepted: list[Manifest]) -> Iterator[str]:
        if isinstance(self.cluster, MemoryCluster):  # a real API server checks all rules
            for manifest in accepted:
                for rule in self.cluster.unchecked_rules(manifest):
                    yield f"{manifests.title(manifest)}: {rule}"

    @property
    def empty(self) -> bool:
        """Return whether the files contain no objects."""
        return not (self.controllers or self._accepted or self.refused)

    @property
    def complete(self) -> bool:
        """Return whether every object in the files was accepted."""
        return bool(self._accepted) and not self.refused

    def _with_namespaces(self, objects: list[Manifest]) -> list[Manifest]:
        """Return copies of the objects, with the default namespace where one is missing."""
        crds = [each for each in objects if each.get("kind") == CRD.kind]
        kinds = [*self.cluster.kinds, *(kind for crd in crds for kind in _kinds(crd))]
        namespaced = {(kind.api_version, kind.kind) for kind in kinds if kind.namespaced}
        copies = copy.deepcopy(objects)
        for each in copies:
            kind = (str(each.get("apiVersion")), str(each.get("kind")))
            if kind in namespaced and not manifests.namespace(each):
                each["metadata"]["namespace"] = self.namespace
        return copies

    def _missing_namespaces(self, objects: list[Manifest]) -> list[Manifest]:
        """Return the Namespaces that the objects use and that do not exist."""
        names = {manifests.namespace(manifest) for manifest in objects} - {""}
        missing = (name for name in names if self.cluster.get(NAMESPACE, None, name) is None)
        return [
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
            for name in sorted(missing)
        ]

    def _put(self, manifest: Manifest) -> Manifest:
        """Apply a manifest. An object exported from another cluster is loaded unchanged."""
        if manifests.uid(manifest) and isinstance(self.cluster, MemoryCluster):
            return self.cluster.load(manifest)
        if not manifests.name(manifest) and manifests.metadata(manifest).get("generateName"):
            raise bad_request("cannot use generateName with apply: set metadata.name")
        if isinstance(self.cluster, MemoryCluster):  # a real API server checks this itself
            unknown = self.cluster.unknown_fields(manifest)
            if unknown:
                fields = ", ".join(f'unknown field "{path}"' for path in unknown)
                raise bad_request(f"strict decoding error: {fields}")
        return self.cluster.apply(without_server_fields(manifest))

    def _delete_removed(self, objects: list[Manifest]) -> dict[str, str]:
        """Delete the applied objects that are not in `objects`, and return the errors."""
        kinds = {(kind.api_version, kind.kind): kind for kind in self.cluster.kinds}
        refused = {}
        self.removed = []
        for key in sorted(self._applied.keys() - set(map(_key, objects))):
            obj = self._applied[key]
            title = manifests.title(obj)
            namespace = manifests.namespace(obj) or None
            try:
                if served := kinds.get((obj["apiVersion"], obj["kind"])):
                    name = manifests.name(obj)
                    uid = manifests.uid(obj)
                    self.cluster.delete(served, namespace, name, uid=uid)
                    self.removed.append(title)
            except ApiError as error:
                if error.reason not in _ALREADY_DELETED:
                    refused[f"deletion of {title}"] = f"was rejected: {error}"
                    continue
            del self._applied[key]
        return refused

    def _describe_error(self, error: ApiError, manifest: Manifest) -> str:
        """Explain a rejection; for a kind that is not served, name what is missing."""
        if error.reason == "NotFound" and not error.details:
            served = [(kind.api_version, kind.kind) for kind in self.cluster.kinds]
            return suggest_kind(manifest, served) or missing_crd_message(manifest)
        return str(error)


def _key(manifest: Manifest) -> _Key:
    """Identify an object regardless of its API version and of an implied default namespace."""
    kind = group_kind(str(manifest.get("apiVersion")), str(manifest.get("kind")))
    return kind, manifests.namespace(manifest) or "default", manifests.name(manifest)


def _kinds(crd: Manifest) -> list[ApiKind]:
    """Return the kinds that a CRD defines; none if it is invalid, which applying it reports."""
    return [] if DEFINITION.problems(crd) else list(kinds_of(crd))


def suggest_kind(manifest: Manifest, served: Collection[tuple[str, str]]) -> str:
    """Return a message that suggests similar kinds; empty if the kind is defined elsewhere."""
    version = str(manifest.get("apiVersion"))
    kind = str(manifest.get("kind"))
    group = version.partition("/")[0]
    known = [(api, name) for api, name in served if api.partition("/")[0] == group != version]
    close = (
        [each for each in served if each[1] == kind]
        or [each for each in known if each[1].lower() == kind.lower()]
        or known
    )
    if not close:
        return ""
    return f"unknown kind {version} {kind}; did you mean {' or '.join(map(' '.join, close))}?"


def missing_crd_message(manifest: Manifest) -> str:
    """Return the message for an object whose kind has no CRD."""
    return f"there is no CRD for {manifest.get('apiVersion')} {manifest.get('kind')} in these files"


def _order(manifest: Manifest) -> int:
    """Sort dependencies first: CRDs, then Namespaces."""
    order = (CRD.kind, NAMESPACE.kind)
    kind = manifest.get("kind")
    return order.index(kind) if kind in order else len(order)

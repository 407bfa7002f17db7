"""Parse a controller manifest, and resolve it against the kinds that the cluster serves.

A CompositeController has one parent resource. A DecoratorController has any number, each with its
own selectors. Attachments are treated as children.

Revision history, ETags and per-hook credentials are not implemented.
"""

import difflib
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal
from urllib.parse import urlsplit

from hooks.shared import manifests
from metalocal.cluster.admission import canonical, unknown_fields
from metalocal.cluster.kinds import ApiError
from metalocal.metacontroller import releases
from metalocal.metacontroller.labels import BadSelector, satisfies
from metalocal.metacontroller.schemas import CONTROLLERS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Cluster
    from metalocal.cluster.kinds import ApiKind

Method = Literal["OnDelete", "InPlace", "Recreate"]
HookName = Literal["sync", "finalize", "customize"]
ControllerType = Literal["CompositeController", "DecoratorController"]

DEFAULT_TIMEOUT = 10.0
INFORMER_RESYNC = 1800.0
_METHODS: Mapping[str, Method] = {
    "": "OnDelete",
    "OnDelete": "OnDelete",
    "InPlace": "InPlace",
    "RollingInPlace": "InPlace",
    "Recreate": "Recreate",
    "RollingRecreate": "Recreate",
}
_UNITS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0}
_SIMILARITY_CUTOFF = 0.85


class BadController(Exception):
    """Metacontroller would not start this controller.

    Attributes:
        missing: the resource that is not served, if no similar one is. Its CRD may be defined
            elsewhere.
    """

    def __init__(self, text: str, *, missing: str = "") -> None:
        super().__init__(text)
        self.missing = missing


@dataclass(frozen=True, slots=True)
class Hook:
    """One webhook.

    Attributes:
        address: scheme and host, which a connection may replace.
        relative: the hook is v1, so requests name objects relative to the parent's namespace.
    """

    address: str
    path: str
    timeout: float
    strict: bool
    relative: bool


@dataclass(frozen=True, slots=True)
class ParentRule:
    """Which objects of a kind are parents, and which of their changes trigger a sync.

    Both selectors are in the form of a LabelSelector; None selects everything.
    """

    labels: Manifest | None
    annotations: Manifest | None
    ignore_status_changes: bool

    def selects(self, obj: Manifest) -> bool:
        """Return whether an object matches both the label and the annotation selector."""
        meta = manifests.metadata(obj)
        is_selected = satisfies(self.labels, meta.get("labels") or {})
        return is_selected and satisfies(self.annotations, meta.get("annotations") or {})


@dataclass(frozen=True, slots=True)
class ControllerSpec:
    """One CompositeController or DecoratorController.

    Attributes:
        rolling: the kinds whose children are updated one at a time, each with the conditions that
            an updated child must meet before the next update.
    """

    manifest: Manifest
    type: ControllerType
    parents: Mapping[ApiKind, ParentRule]
    children: Mapping[ApiKind, Method]
    rolling: Mapping[ApiKind, Sequence[Manifest]]
    generate_selector: bool
    resync_period: float
    hooks: Mapping[HookName, Hook]

    @property
    def name(self) -> str:
        """Return the controller's name."""
        return manifests.name(self.manifest)

    @property
    def key(self) -> str:
        """Return a key that is unique among the controllers of both types."""
        return f"{self.type}/{self.name}"

    @property
    def parent(self) -> ApiKind:
        """Return the kind of the parents of a CompositeController."""
        return next(iter(self.parents))

    @property
    def finalizer(self) -> str:
        """Return the finalizer that parents get if there is a finalize hook."""
        return f"metacontroller.io/{self.type.lower()}-{self.name}"

    def select_parents(self, cluster: Cluster) -> Iterator[tuple[ApiKind, Manifest]]:
        """Yield the parents that the controller selects in a cluster, each with its kind."""
        for kind, rule in self.parents.items():
            for parent in cluster.list(kind):
                if rule.selects(parent):
                    yield kind, parent

    def method(self, kind: ApiKind) -> Method:
        """Return the update method for a kind of child, regardless of its API version."""
        for child, method in self.children.items():
            if (child.group, child.kind) == (kind.group, kind.kind):
                return method
        return "OnDelete"


def read(manifest: Manifest, cluster: Cluster) -> ControllerSpec:
    """Parse a controller manifest against the kinds of a cluster.

    Raises:
        BadController: Metacontroller would not start it, or an API server would reject it.
    """
    subject = f"{manifest['kind']} {manifests.name(manifest)}"
    try:
        return _read(manifest, _checked_spec(manifest), cluster)
    except BadController as error:
        raise BadController(f"{subject}: {error}", missing=error.missing) from error
    except (ApiError, BadSelector, ValueError) as error:  # ValueError: an invalid URL
        raise BadController(f"{subject}: {error}") from error


def partition_valid(
    controllers: Iterable[Manifest], cluster: Cluster
) -> tuple[list[Manifest], list[BadController]]:
    """Return the controllers that Metacontroller would start, and the errors of the others."""
    good, bad = [], []
    for manifest in controllers:
        try:
            read(manifest, cluster)
        except BadController as error:
            bad.append(error)
        else:
            good.append(manifest)
    return good, bad


def _checked_spec(manifest: Manifest) -> Manifest:
    """Return the spec as the API server stores it."""
    schema = CONTROLLERS[manifest["kind"]]
    stored = canonical(manifest)
    schema.prepare(stored)
    paths = unknown_fields(schema, manifest)
    unknown = [f"{path}: unknown field{releases.hint(path)}" for path in paths]
    problems = unknown + [str(problem) for problem in schema.problems(stored)]
    if problems:
        raise BadController(", ".join(problems))
    spec: Manifest = stored["spec"]
    return spec


def _read(manifest: Manifest, spec: Manifest, cluster: Cluster) -> ControllerSpec:
    kinds = cluster.kinds
    type_: ControllerType
    if manifest["kind"] == "DecoratorController":
        type_, parents, children = "DecoratorController", spec["resources"], "attachments"
    else:
        type_, parents, children = "CompositeController", [spec["parentResource"]], "childResources"
        parent = find_kind(kinds, spec["parentResource"])
        if parent not in cluster.with_status or parent.is_builtin:
            raise BadController(
                f"{parent} has no CRD with a status subresource, so Metacontroller ignores it:"
                " add `subresources: {status: {}}` to the CRD version"
                if not parent.is_builtin
                else f"{parent} has no CRD: only a DecoratorController supports a built-in kind"
            )
    period = spec.get("resyncPeriodSeconds")
    return ControllerSpec(
        manifest=manifest,
        type=type_,
        hooks=_hooks(spec.get("hooks") or {}),
        parents={find_kind(kinds, parent): _parent_rule(parent) for parent in parents},
        children={find_kind(kinds, child): _method(child) for child in spec.get(children) or ()},
        rolling={
            find_kind(kinds, child): _checks(child)
            for child in spec.get(children) or ()
            if _method_name(child).startswith("Rolling")
        },
        generate_selector=bool(spec.get("generateSelector")),
        resync_period=INFORMER_RESYNC if period is None else min(max(period, 1), INFORMER_RESYNC),
    )


def _parent_rule(rule: Manifest) -> ParentRule:
    annotations = rule.get("annotationSelector")
    if annotations is not None:
        annotations = {
            "matchLabels": annotations.get("matchAnnotations"),
            "matchExpressions": annotations.get("matchExpressions"),
        }
    for selector in (rule.get("labelSelector"), annotations):
        satisfies(selector, {})  # raises if the selector is invalid
    return ParentRule(rule.get("labelSelector"), annotations, bool(rule.get("ignoreStatusChanges")))


def find_kind(kinds: Sequence[ApiKind], rule: Manifest) -> ApiKind:
    """Return the kind that `apiVersion` and `resource` (plural) name.

    Raises:
        BadController: The cluster does not serve it.
    """
    version = rule.get("apiVersion")
    resource = str(rule.get("resource"))
    for kind in kinds:
        if (kind.api_version, kind.plural) == (version, resource):
            return kind
    text = f"discovery: can't find resource {resource} in apiVersion {version}"
    here = [kind.plural for kind in kinds if kind.api_version == version]
    similar = difflib.get_close_matches(resource.lower(), here, 1, _SIMILARITY_CUTOFF)
    elsewhere = [kind.api_version for kind in kinds if kind.plural == resource]
    if similar or elsewhere:
        found = (
            f"{similar[0]} in {version}" if similar else f"{resource} in {' or '.join(elsewhere)}"
        )
        raise BadController(f"{text}; did you mean {found}?")
    raise BadController(text, missing=f"{resource} of {version}")


def _method_name(child: Manifest) -> str:
    return str((child.get("updateStrategy") or {}).get("method") or "")


def _checks(child: Manifest) -> Sequence[Manifest]:
    return (child["updateStrategy"].get("statusChecks") or {}).get("conditions") or ()


def _method(child: Manifest) -> Method:
    name = _method_name(child)
    if name not in _METHODS:
        raise BadController(f"unknown update method {name}")
    return _METHODS[name]


def _hooks(section: Manifest) -> Mapping[HookName, Hook]:
    names: tuple[HookName, ...] = ("sync", "finalize", "customize")
    found = {name: _hook(name, section[name]) for name in names if section.get(name)}
    if "sync" not in found:
        raise BadController("there is no sync hook: every sync would fail")
    return found


def _hook(name: HookName, section: Manifest) -> Hook:
    version = section.get("version") or "v1"
    if version not in ("v1", "v2"):
        raise BadController(f"hook {name}: unknown version {version}")
    webhook = section.get("webhook") or {}
    url = urlsplit(_url(name, webhook))
    path = url.path + (f"?{url.query}" if url.query else "")
    mode = webhook.get("responseUnMarshallMode") or ("strict" if version == "v2" else "loose")
    return Hook(
        address=f"{url.scheme}://{url.netloc}",
        path=path,
        timeout=duration(webhook.get("timeout") or "") or DEFAULT_TIMEOUT,
        strict=mode == "strict",
        relative=version == "v1",
    )


def _url(name: HookName, webhook: Manifest) -> str:
    if webhook.get("url"):
        return str(webhook["url"])
    service = webhook.get("service")
    path = webhook.get("path")
    if not service or not path:
        raise BadController(f"hook {name}: must specify either a full url, or service and path")
    protocol = service.get("protocol", "http")
    port = service.get("port", 80)
    return f"{protocol}://{service['name']}.{service['namespace']}:{port}{path}"


def duration(text: str) -> float:
    """Return a Go duration in seconds; 0 if it cannot be parsed."""
    parts = re.findall(r"(\d+(?:\.\d+)?)(ms|s|m|h)", text)
    return sum(float(number) * _UNITS[unit] for number, unit in parts)

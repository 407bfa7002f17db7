"""The kinds that the in-memory API serves, and the errors that it returns.

A built-in kind (builtin.py) is described like a CRD, so that one code path serves both. `ApiError`
has the fields of a Status object.

Conversion between the versions of a kind changes only `apiVersion`.
"""

import hashlib
import json
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING

from metalocal.schema.validation import ObjectSchema

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from hooks.shared.manifests import Manifest
    from metalocal.schema.openapi import Problem


_MESSAGE_LENGTH = 1024
_BUILTIN_GROUPS = frozenset(
    f"{name}.k8s.io"
    for name in (
        *("admissionregistration", "apiextensions", "apiregistration", "authentication"),
        *("authorization", "certificates", "coordination", "discovery", "events"),
        *("flowcontrol.apiserver", "internal.apiserver", "networking", "node"),
        *("rbac.authorization", "resource", "scheduling", "storage", "storagemigration"),
    )
)
"""Built-in groups with a dot. Others, such as gateway.networking.k8s.io, are defined by CRDs."""


@dataclass(frozen=True, slots=True)
class ApiKind:
    """A kind of object in one API version."""

    api_version: str
    kind: str
    plural: str
    namespaced: bool

    @property
    def group(self) -> str:
        """Return the API group; empty for the core group."""
        return self.api_version.rpartition("/")[0]

    @property
    def resource(self) -> str:
        """Return the resource with its group, as error messages name it."""
        return f"{self.plural}.{self.group}".rstrip(".")

    @property
    def is_builtin(self) -> bool:
        """Return whether Kubernetes serves the kind without a CRD."""
        return "." not in self.group or self.group in _BUILTIN_GROUPS

    def __str__(self) -> str:
        return group_kind(self.api_version, self.kind)


def group_kind(api_version: str, kind: str) -> str:
    """Return a kind with its group, which is the same in all versions."""
    return f"{kind}.{api_version.rpartition('/')[0]}".rstrip(".")


class ApiError(Exception):
    """An API error: the HTTP status, a machine-readable reason and a message.

    `details` identifies the object. Clients use it to distinguish a missing object from a kind that
    is not served.
    """

    def __init__(
        self, status: int, reason: str, message: str, *, details: Manifest | None = None
    ) -> None:
        super().__init__(message)
        self.status = status
        self.reason = reason
        self.message = message
        self.details = details


def _details(kind: ApiKind, name: str) -> Manifest:
    """Return the details of a Status; like the API server, `kind` holds the plural."""
    details: Manifest = {"name": name, "kind": kind.plural}
    return details | ({"group": kind.group} if kind.group else {})


def not_found(kind: ApiKind, name: str) -> ApiError:
    """Return the error for an object that does not exist."""
    message = f'{kind.resource} "{name}" not found'
    return ApiError(404, "NotFound", message, details=_details(kind, name))


def already_exists(kind: ApiKind, name: str) -> ApiError:
    """Return the error for a name that is taken."""
    message = f'{kind.resource} "{name}" already exists'
    return ApiError(409, "AlreadyExists", message, details=_details(kind, name))


def conflict(kind: ApiKind, name: str, why: str) -> ApiError:
    """Return the error for a write whose precondition does not match the stored object."""
    text = f'Operation cannot be fulfilled on {kind.resource} "{name}": {why}'
    return ApiError(409, "Conflict", text, details=_details(kind, name))


def bad_request(message: str) -> ApiError:
    """Return the error for a malformed request."""
    return ApiError(400, "BadRequest", message)


def invalid(kind: ApiKind, name: str, problems: Iterable[Problem]) -> ApiError:
    """Return the error that lists all validation problems of an object."""
    texts = [str(problem) for problem in problems]
    shown = texts[0] if len(texts) == 1 else f"[{', '.join(texts)}]"
    return ApiError(422, "Invalid", f'{kind} "{name}" is invalid: {shown}')


@dataclass(frozen=True, slots=True)
class Resource:
    """A kind and how the server treats it.

    Attributes:
        has_status: status is a subresource.
        has_generation: metadata.generation counts changes to the spec.
        needs_version: an update without a resourceVersion is rejected.
        selectable: the fields that a selector may use besides metadata.name and metadata.namespace.
        immutable: the paths of the fields that an update may not change.
    """

    kind: ApiKind
    schema: ObjectSchema
    has_status: bool
    has_generation: bool = True
    needs_version: bool = True
    selectable: tuple[str, ...] = ()
    immutable: tuple[str, ...] = ()


def kinds_of(crd: Manifest) -> Iterator[ApiKind]:
    """Yield the kind in each version that a CustomResourceDefinition serves."""
    spec, names = crd["spec"], crd["spec"]["names"]
    for version in spec["versions"]:
        if version["served"]:
            api_version = f"{spec['group']}/{version['name']}"
            namespaced = spec["scope"] == "Namespaced"
            yield ApiKind(api_version, names["kind"], names["plural"], namespaced)


def resources_of(crd: Manifest) -> Iterator[Resource]:
    """Yield one resource for each served version of a CustomResourceDefinition."""
    served = [version for version in crd["spec"]["versions"] if version["served"]]
    for kind, version in zip(kinds_of(crd), served, strict=True):
        yield Resource(
            kind,
            _compiled(json.dumps(version["schema"]["openAPIV3Schema"])),
            has_status="status" in (version.get("subresources") or {}),
            selectable=tuple(
                field["jsonPath"].lstrip(".") for field in version.get("selectableFields") or ()
            ),
        )


@cache
def _compiled(schema: str) -> ObjectSchema:
    """Return a compiled schema. It is cached because compiling its rules takes about 0.1 s."""
    return ObjectSchema(json.loads(schema))


def warning_event(obj: Manifest, reason: str, message: str) -> Manifest:
    """Return a Warning Event named after its content; in `default` for a cluster-scoped object."""
    involved = {"apiVersion": obj["apiVersion"], "kind": obj["kind"]}
    involved |= {key: obj["metadata"].get(key, "") for key in ("namespace", "name", "uid")}
    digest = hashlib.sha256(f"{involved}{reason}{message}".encode()).hexdigest()[:16]
    return {
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {
            "namespace": involved["namespace"] or "default",
            "name": f"{involved['name']}.{digest}",
        },
        "involvedObject": involved,
        "type": "Warning",
        "reason": reason,
        "message": message[:_MESSAGE_LENGTH],
    }


SECRET = ApiKind("v1", "Secret", "secrets", namespaced=True)
CONFIG_MAP = ApiKind("v1", "ConfigMap", "configmaps", namespaced=True)
NAMESPACE = ApiKind("v1", "Namespace", "namespaces", namespaced=False)
EVENT = ApiKind("v1", "Event", "events", namespaced=True)
SERVICE = ApiKind("v1", "Service", "services", namespaced=True)
SERVICE_ACCOUNT = ApiKind("v1", "ServiceAccount", "serviceaccounts", namespaced=True)
POD = ApiKind("v1", "Pod", "pods", namespaced=True)
JOB = ApiKind("batch/v1", "Job", "jobs", namespaced=True)
CRD = ApiKind(
    "apiextensions.k8s.io/v1",
    "CustomResourceDefinition",
    "customresourcedefinitions",
    namespaced=False,
)
ROLE = ApiKind("rbac.authorization.k8s.io/v1", "Role", "roles", namespaced=True)
ROLE_BINDING = ApiKind(
    "rbac.authorization.k8s.io/v1", "RoleBinding", "rolebindings", namespaced=True
)

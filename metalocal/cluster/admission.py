"""Turn the object that a client wrote into the one that the API server would store.

These pure functions take the written and the stored object, and return the next one or raise an
`ApiError`. The server owns part of the metadata, the status subresource owns the status, and each
writer changes only its own part.

The `immutable` flag, the type and the data keys of Secrets are not enforced.
"""

import base64
import copy
import json
from typing import TYPE_CHECKING

from hooks.shared.manifests import SYSTEM_FIELDS
from metalocal.cluster import quantities
from metalocal.cluster.kinds import SECRET, ApiError, bad_request, conflict, invalid
from metalocal.schema.openapi import Problem, format_value
from metalocal.schema.validation import metadata_problems, metadata_types

if TYPE_CHECKING:
    from collections.abc import Iterator

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.kinds import Resource
    from metalocal.schema.validation import ObjectSchema

_SERVER_FIELDS = frozenset({"apiVersion", "kind", "status"})
_COLLECTIONS = frozenset({"labels", "annotations", "finalizers", "ownerReferences"})
_STALE = (
    "the object has been modified; please apply your changes to the latest version and try again"
)


def canonical(obj: Manifest) -> Manifest:
    """Copy an object as the server's JSON round trip does: integral numbers become integers.

    Raises:
        ApiError: The object is not JSON, or a metadata field has the wrong type.
    """
    try:
        text = json.dumps(obj, allow_nan=False)
        result: Manifest = json.loads(text, parse_float=_number)
    except (TypeError, ValueError) as error:
        raise bad_request(f"the object provided is unrecognized: {error}") from error
    if problems := metadata_types(result):
        raise bad_request(", ".join(map(str, problems)))
    return result


def json_equal(left: Manifest, right: Manifest) -> bool:
    """Compare as JSON does, where 1 is not true."""
    return json.dumps(left, sort_keys=True) == json.dumps(right, sort_keys=True)


def created(resource: Resource, obj: Manifest) -> Manifest:
    """Return the object to store for a creation."""
    meta = obj["metadata"]
    if meta.get("resourceVersion"):
        raise bad_request("resourceVersion should not be set on objects to be created")
    for key in SYSTEM_FIELDS:
        meta.pop(key, None)
    if not resource.kind.namespaced:
        meta.pop("namespace", None)
    if resource.has_status:
        obj.pop("status", None)
    return _validate(resource, obj, None)


def updated(resource: Resource, obj: Manifest, old: Manifest) -> Manifest:
    """Return the object to store for an update of everything but status."""
    _check_preconditions(resource, obj, old)
    _inherit(obj["metadata"], old["metadata"], (*SYSTEM_FIELDS, "namespace"))
    if resource.has_status:
        _inherit(obj, old, ("status",))
    result = _validate(resource, obj, old)
    if resource.has_generation and not json_equal(_content(result), _content(old)):
        result["metadata"]["generation"] += 1
    return result


def status_updated(resource: Resource, obj: Manifest, old: Manifest) -> Manifest:
    """Return the object to store for an update of the status subresource."""
    if not resource.has_status:
        raise ApiError(404, "NotFound", "the server could not find the requested resource")
    _check_preconditions(resource, obj, old)
    result = copy.deepcopy(old)
    _inherit(result, obj, ("status",))
    return _validate(resource, result, old)


def unknown_fields(schema: ObjectSchema, written: Manifest) -> list[str]:
    """Return the paths of the fields that are not in a schema, which kubectl would reject."""
    stored = canonical(written)
    schema.prepare(stored)
    return list(pruned_fields(written, stored))


def pruned_fields(written: object, stored: object, path: str = "") -> Iterator[str]:
    """Yield the paths of the written fields that were pruned."""
    if isinstance(written, dict) and isinstance(stored, dict):
        for key, value in written.items():
            here = f"{path}.{key}".lstrip(".")
            if here in _SERVER_FIELDS or value is None:
                continue
            if key in stored:
                yield from pruned_fields(value, stored[key], here)
            else:
                yield here
    elif isinstance(written, list) and isinstance(stored, list):
        for index, (before, after) in enumerate(zip(written, stored, strict=True)):
            yield from pruned_fields(before, after, f"{path}[{index}]")


def _number(text: str) -> int | float:
    number = float(text)
    return int(number) if number.is_integer() else number


def _content(obj: Manifest) -> Manifest:
    return {key: value for key, value in obj.items() if key != "metadata"}


def _inherit(target: Manifest, source: Manifest, keys: tuple[str, ...]) -> None:
    for key in keys:
        target.pop(key, None)
        if key in source:
            target[key] = copy.deepcopy(source[key])


def _check_preconditions(resource: Resource, obj: Manifest, old: Manifest) -> None:
    """Reject a write whose UID or resourceVersion does not match the stored object."""
    written, stored = obj["metadata"], old["metadata"]
    kind, name = resource.kind, stored["name"]
    if written.get("uid", stored["uid"]) != stored["uid"]:
        why = f"UID in precondition: {written['uid']}, UID in object meta: {stored['uid']}"
        raise conflict(kind, name, f"Precondition failed: {why}")
    version = written.get("resourceVersion")
    if resource.needs_version and not version:
        text = 'Invalid value: "": must be specified for an update'
        raise invalid(kind, name, [Problem("metadata.resourceVersion", text)])
    if version and version != stored["resourceVersion"]:
        raise conflict(kind, name, _STALE)


def _validate(resource: Resource, obj: Manifest, old: Manifest | None) -> Manifest:
    meta = obj["metadata"]
    _prepare(resource, obj)
    problems = metadata_problems(obj, old) + resource.schema.problems(obj, old)
    problems += _immutable_changes(resource, obj, old) if old is not None else []
    if problems and old is not None:
        # Ratcheting: an existing error in an unchanged field does not block an update.
        before = resource.schema.problems(old)
        problems = [problem for problem in problems if problem not in before]
    if problems:
        raise invalid(resource.kind, str(meta.get("name") or ""), problems)
    if resource.kind == SECRET:
        _encode_string_data(obj)
    return obj


def _prepare(resource: Resource, obj: Manifest) -> None:
    """Normalize an object as the server does: apply defaults and drop empty collections."""
    meta = obj["metadata"]
    for key in [key for key in _COLLECTIONS if key in meta and not meta[key]]:
        del meta[key]
    resource.schema.prepare(obj)
    if resource.kind.is_builtin:
        quantities.canonicalize_all(obj.get("spec"))


def _immutable_changes(resource: Resource, obj: Manifest, old: Manifest) -> list[Problem]:
    """Return a problem for each immutable field that was changed."""
    found = []
    for path in resource.immutable:
        value, before = (_at(one, path) for one in (obj, old))
        if json.dumps(value, sort_keys=True) != json.dumps(before, sort_keys=True):
            found.append(Problem(path, f"Invalid value: {format_value(value)}: field is immutable"))
    return found


def _at(obj: Manifest, path: str) -> object:
    value: object = obj
    for step in path.split("."):
        value = value.get(step) if isinstance(value, dict) else None
    return value


def _encode_string_data(secret: Manifest) -> None:
    texts = secret.pop("stringData", None) or {}
    if texts:
        encoded = {key: base64.b64encode(value.encode()).decode() for key, value in texts.items()}
        secret["data"] = {**(secret.get("data") or {}), **encoded}

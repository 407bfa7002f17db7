"""The Kubernetes REST API for the in-memory cluster.

A path names a resource, a namespace, an object and optionally its status. Every `ApiError` becomes
a Status object.

Only get, list, create and replace are supported. There is no authorization: an authenticated
client may access every object.
"""

import json
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import unquote

from metalocal.cluster.kinds import ApiError, Resource, bad_request, not_found
from metalocal.cluster.selectors import field_selector, label_selector, page
from metalocal.http_server import Request, Response

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.cluster.memory import MemoryCluster

_PATH = re.compile(
    r"/(?:api|apis/(?P<group>[^/]+))/(?P<version>[^/]+)"
    r"(?:/namespaces/(?P<namespace>[^/]+)(?=/[^/]+))?"
    r"/(?P<plural>[^/]+)(?:/(?P<name>[^/]+))?(?P<status>/status)?"
)
_META = {"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata"}


@dataclass(frozen=True, slots=True)
class _Target:
    resource: Resource
    namespace: str | None
    name: str | None
    status: bool


def failure(error: ApiError) -> Manifest:
    """Return the Status object for an error."""
    details = {"details": error.details} if error.details else {}
    return {
        **details,
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": error.message,
        "reason": error.reason,
        "code": error.status,
    }


class Api:
    """Handles REST requests for a cluster."""

    def __init__(self, cluster: MemoryCluster) -> None:
        self._cluster = cluster

    def respond(self, request: Request) -> Response:
        """Return the response to an authenticated request."""
        try:
            status, document = self._dispatch(request, self._target(unquote(request.path)))
        except ApiError as error:
            status = error.status
            document = failure(error)
        return Response.of(document, status)

    def _target(self, path: str) -> _Target:
        match = _PATH.fullmatch(path)
        unknown = ApiError(404, "NotFound", "the server could not find the requested resource")
        if match is None:
            raise unknown
        api_version = f"{match['group'] or ''}/{match['version']}".lstrip("/")
        for resource in self._cluster.resources:
            kind = resource.kind
            if (kind.api_version, kind.plural) == (api_version, match["plural"]):
                if match["status"] and not resource.has_status:
                    raise unknown
                return _Target(resource, match["namespace"], match["name"], bool(match["status"]))
        raise unknown

    def _dispatch(self, request: Request, target: _Target) -> tuple[int, Manifest]:
        if request.query.get("dryRun"):
            raise bad_request("dryRun is not supported by the in-memory cluster")
        watched = request.query.get("watch") in ("true", "1")
        if request.method == "GET" and target.name:
            return 200, self._stored(target)
        if request.method == "GET" and not watched:
            return 200, self._list(request, target)
        if request.method == "PUT" and target.name:
            write = self._cluster.replace_status if target.status else self._cluster.replace
            return 200, write(_parse_body(request, target))
        if request.method == "POST" and not target.name:
            return 201, self._cluster.create(_parse_body(request, target))
        text = "the in-memory API cannot watch, patch or delete: use `metalocal run --api-server`"
        raise ApiError(405, "MethodNotAllowed", text)

    def _stored(self, target: _Target) -> Manifest:
        name = target.name or ""
        found = self._cluster.get(target.resource.kind, target.namespace, name)
        if found is None:
            raise not_found(target.resource.kind, name)
        return found

    def _list(self, request: Request, target: _Target) -> Manifest:
        query, kind = request.query, target.resource.kind
        matches = (
            field_selector(query.get("fieldSelector", ""), target.resource.selectable),
            label_selector(query.get("labelSelector", "")),
        )
        # Read the version first: a list may be newer than its resourceVersion, but never older.
        version = self._cluster.resource_version
        found = self._cluster.list(kind, target.namespace)
        items, more = page([one for one in found if all(match(one) for match in matches)], query)
        head = {"apiVersion": kind.api_version, "kind": f"{kind.kind}List"}
        if "as=PartialObjectMetadataList;" in request.headers.get("Accept", "") + ";":
            head = {**_META, "kind": "PartialObjectMetadataList"}
            items = [{**_META, "metadata": item["metadata"]} for item in items]
        return {**head, "metadata": {"resourceVersion": version, **more}, "items": items}


def _parse_body(request: Request, target: _Target) -> Manifest:
    """Return the object in a request's body, after checking that it matches the path."""
    try:
        obj = json.loads(request.body)
    except ValueError as error:
        raise bad_request(f"the body is not JSON: {error}") from error
    kind = target.resource.kind
    if not isinstance(obj, dict) or not isinstance(obj.setdefault("metadata", {}), dict):
        raise bad_request("the body is not an object with metadata")
    if (obj.get("apiVersion"), obj.get("kind")) != (kind.api_version, kind.kind):
        raise bad_request(f"the object provided is not a {kind.kind} of {kind.api_version}")
    for key, wanted in (("name", target.name), ("namespace", target.namespace)):
        if wanted and obj["metadata"].setdefault(key, wanted) != wanted:
            raise bad_request(f"the {key} of the object does not match the one in the URL")
    return obj

"""The Kubernetes API: single calls and their answers, what a request reads, and the one write.

No text of the server gets further than this module: an EffectError names the verb, the kind and the
place.

"Not found" is believed of an object only when the answer names that object: a kind that is not
served is a 404 too. A list is asked for without a resourceVersion, so it is never older than the
question.
"""

from __future__ import annotations

import base64
import binascii
import dataclasses
import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from urllib.parse import quote, urlencode

from hooks.clients.http import Call, Server
from hooks.clients.kubernetes.account import CHECK, SYSTEM, Account
from hooks.clients.kubernetes.values import Resource, Secret
from hooks.core import manifests
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied, Misconfigured, Refused, Unavailable
from hooks.core.manifests import Manifest

_LONGEST = 8 * 1024 * 1024
"""Bytes of an answer; an object may have one and a half million."""
_OK, _UNAUTHORIZED, _FORBIDDEN, _NOT_FOUND = 200, 401, 403, 404
_CONFLICT, _GONE, _TOO_MANY, _FIRST_SERVER_ERROR = 409, 410, 429, 500

SECRETS = Resource("", "v1", "secrets")
_WHOLE = "application/json"
# The second form is for a server that knows only whole objects.
_METADATA = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io,application/json"
_PAGES = ("500", "50", "5")
"""Objects on a page; fewer when their owners have made them long."""

_Manifests = list[Manifest]

Lacking = Callable[[Mapping[str, bytes]], Mapping[str, bytes]]
"""Returns the keys to add to those that a Secret holds."""


class TooLong(Unavailable):
    """The answer is longer than what is read of one."""


@dataclass(frozen=True, slots=True)
class ApiRequest:
    """A request in the words of RBAC."""

    verb: str
    resource: Resource
    namespace: str = ""
    name: str = ""

    def __str__(self) -> str:
        where = f" in namespace {self.namespace}" if self.namespace else ""
        return f"{self.verb} {self.kind}{where}"

    @property
    def kind(self) -> str:
        """The plural with its group, as kubectl takes it."""
        resource = self.resource
        return f"{resource.plural}.{resource.group}" if resource.group else resource.plural

    @property
    def path(self) -> str:
        """Where the API server answers it."""
        resource = self.resource
        parts = ["apis", resource.group] if resource.group else ["api"]
        parts.append(resource.version)
        if self.namespace:
            parts += ["namespaces", self.namespace]
        parts.append(resource.plural)
        if self.name:
            parts.append(self.name)
        return "".join(f"/{quote(part, safe='')}" for part in parts)


@dataclass(frozen=True, slots=True)
class ApiResponse:
    """What came back; the body is empty when it is no JSON object."""

    question: ApiRequest
    status: int
    body: Manifest = field(repr=False)
    retry_after: float | None

    def accepted(self) -> Manifest:
        """Return the body of a good answer, or raise what the answer means."""
        code = str(self.status)
        if self.status == _OK and self.body:
            return self.body
        if self.status == _TOO_MANY or self.status >= _FIRST_SERVER_ERROR:
            raise Unavailable(
                SYSTEM, "the API server is unavailable", code=code, retry_after=self.retry_after
            )
        if self.status == _UNAUTHORIZED:
            raise Refused(SYSTEM, "the API server rejected the credentials", code=code)
        if self.status == _FORBIDDEN:
            raise Denied(SYSTEM, f"no RBAC permission to {self.question}", code=code)
        if self.status == _NOT_FOUND:
            detail = f"the kind {self.question.kind} is not installed"
            raise Misconfigured(SYSTEM, detail, code=code)
        raise Misconfigured(SYSTEM, f"unexpected response to {self.question}", code=code)


class ApiServer:
    """One API server, with the connections to it that all threads share."""

    def __init__(self, account: Account) -> None:
        self.account = account
        self._server = Server(
            SYSTEM,
            account.url,
            account.context,
            check=CHECK,
            name=account.name,
            proxy=account.proxy,
        )

    def bind(self, deadline: Deadline) -> Kubernetes:
        """Return the API server as one request may use it."""
        return Kubernetes(self, deadline)

    def ask(
        self, question: ApiRequest, accept: str, query: Mapping[str, str], timeout: float
    ) -> ApiResponse:
        """Send a GET and read the answer, whatever its status."""
        target = f"{question.path}?{urlencode(query)}" if query else question.path
        return self._send(
            question, Call("GET", target, {"Accept": accept}, limit=_LONGEST), timeout
        )

    def replace(self, question: ApiRequest, wanted: Manifest, timeout: float) -> ApiResponse:
        """Send a PUT and read the answer, whatever its status."""
        headers = {"Accept": "application/json", "Content-Type": "application/json"}
        call = Call("PUT", question.path, headers, json.dumps(wanted).encode(), limit=_LONGEST)
        return self._send(question, call, timeout)

    def _send(self, question: ApiRequest, call: Call, timeout: float) -> ApiResponse:
        headers = {**call.headers, "User-Agent": "database-hooks"}
        if authorization := self.account.authorization():
            headers["Authorization"] = authorization
        reply = self._server.send(dataclasses.replace(call, headers=headers), timeout)
        if not reply.whole:
            raise TooLong(SYSTEM, "the response is too large")
        return ApiResponse(question, reply.status, _object(reply.content), reply.retry_after)


def _object(content: bytes) -> Manifest:
    try:
        found = json.loads(content)
    except ValueError:
        return {}
    return found if isinstance(found, dict) else {}


class Kubernetes:
    """The API server as one request may use it."""

    def __init__(self, server: ApiServer, deadline: Deadline) -> None:
        self._server = server
        self._deadline = deadline

    def get(self, resource: Resource, name: str, namespace: str = "") -> Manifest | None:
        """Read one object."""
        question = ApiRequest("get", resource, namespace, name)
        answer = self._ask(question, _WHOLE, {})
        if answer.status == _NOT_FOUND and _is_about(answer, name):
            return None
        found = answer.accepted()
        # Without a name the list was asked for.
        if not name or manifests.name(found) != name:
            raise Misconfigured(SYSTEM, f"wrong object in the response to {question}")
        return found

    def secret(self, namespace: str, name: str) -> Secret | None:
        """Read one Secret by name."""
        found = self.get(SECRETS, name, namespace)
        if found is None:
            return None
        return Secret(
            name,
            manifests.uid(found),
            manifests.controller_uid(found),
            decoded(found),
            str(manifests.metadata(found).get("resourceVersion") or ""),
            manifests.annotations(found),
        )

    def fill_secret(self, namespace: str, name: str, lacking: Lacking) -> None:
        """Add keys to a Secret that exists; when somebody else was first, look at it again.

        Raises:
            EffectError: it is not there, or cannot be read or written.
        """
        question = ApiRequest("update", SECRETS, namespace, name)
        while True:
            found = self.get(SECRETS, name, namespace)
            if found is None:
                where = f"Secret {name} not found in namespace {namespace}"
                raise Misconfigured(SYSTEM, f"{where}: apply the manifests again")
            added = lacking(decoded(found))
            if not added:
                return
            encoded = {key: base64.b64encode(value).decode() for key, value in added.items()}
            # With the resourceVersion that was read, the server refuses what somebody has changed.
            wanted = {**found, "data": {**(found.get("data") or {}), **encoded}}
            answer = self._server.replace(question, wanted, self._deadline.timeout(SYSTEM))
            if answer.status != _CONFLICT:
                answer.accepted()
                return

    def list(self, resource: Resource, *, fields: Mapping[str, str] | None = None) -> _Manifests:
        """List metadata of all objects in all namespaces, every page or none.

        Args:
            resource: the kind.
            fields: paths and values by which to select; a CRD declares which paths serve.
        """
        question, query = ApiRequest("list", resource), {}
        if fields:
            query["fieldSelector"] = ",".join(f"{path}={value}" for path, value in fields.items())
        for _ in range(2):
            found = self._pages(question, query)
            if found is not None:
                return found
        raise Unavailable(SYSTEM, f"pagination expired while trying to {question}", code=str(_GONE))

    def labelled(self, resource: Resource, namespace: str, selector: str) -> dict[str, Manifest]:
        """List what has these labels, whole, by namespace/name."""
        question = ApiRequest("list", resource, namespace)
        items = self._ask(question, _WHOLE, {"labelSelector": selector}).accepted()["items"] or ()
        return {f"{namespace}/{manifests.name(item)}": item for item in items}

    def _pages(self, question: ApiRequest, query: Mapping[str, str]) -> _Manifests | None:
        """Read all pages; None when the server does not keep the rest of this list any more."""
        found: _Manifests = []
        page = query
        while True:
            answer = self._page(question, page)
            if answer.status == _GONE:
                return None
            listed = answer.accepted()
            if "items" not in listed:
                raise Misconfigured(SYSTEM, f"no list in the response to {question}")
            found += ({"metadata": manifests.metadata(item)} for item in listed["items"] or ())
            token = manifests.metadata(listed).get("continue")
            if not token:
                return found
            page = {**query, "continue": token}

    def _page(self, question: ApiRequest, query: Mapping[str, str]) -> ApiResponse:
        """Ask for a page, and for a shorter one when it is too long to be read."""
        for size in _PAGES:
            with suppress(TooLong):
                return self._ask(question, _METADATA, {"limit": size, **query})
        return self._ask(question, _METADATA, {"limit": "1", **query})

    def _ask(self, question: ApiRequest, accept: str, query: Mapping[str, str]) -> ApiResponse:
        return self._server.ask(question, accept, query, self._deadline.timeout(SYSTEM))


def _is_about(answer: ApiResponse, name: str) -> bool:
    """Say whether this Status speaks of the object, not of a path or kind that is not there."""
    details = answer.body.get("details") or {}
    return answer.body.get("reason") == "NotFound" and details.get("name") == name


def decoded(found: Manifest) -> dict[str, bytes]:
    """Return the data of a Secret."""
    try:
        return {key: base64.b64decode(text) for key, text in (found.get("data") or {}).items()}
    except (binascii.Error, TypeError):
        raise Misconfigured(SYSTEM, "Secret data is not valid base64") from None

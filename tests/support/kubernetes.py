"""The real Kubernetes client on metalocal's simulated API, without a socket in between."""

import base64
import json
from collections.abc import Callable, Iterable, Mapping
from typing import cast
from urllib.parse import urlencode

from hooks.clients.kubernetes.account import Account
from hooks.clients.kubernetes.api import ApiRequest, ApiResponse, ApiServer, Kubernetes
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks.shared.manifests import Manifest
from hooks_demo.shipped import crds
from metalocal.cluster import server
from metalocal.cluster.kinds import ApiKind
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.rest import Api
from metalocal.http_server import Request, Respond
from tests.support.builders import NOW

_EMPTY = MemoryCluster(crds(), lambda: NOW, namespaces=())


class SimulatedApi:
    """A cluster that starts with the given objects, and takes the place of the client's transport.

    Attributes:
        errors: what a request raises, by its plural or its verb.
        requests: every request so far.
        before_request: lets a test update the cluster just before it is read.
    """

    def __init__(self, *objects: Manifest) -> None:
        self.cluster = _EMPTY.fork(lambda _: False)
        self.errors: dict[str, EffectError] = {}
        self.requests: list[ApiRequest] = []
        self.before_request: Callable[[ApiRequest], None] = lambda _: None
        for one in objects:
            self.cluster.load(one)

    def client(self) -> Kubernetes:
        return Kubernetes(cast("ApiServer", self), Deadline())

    def get(
        self, request: ApiRequest, accept: str, query: Mapping[str, str], _timeout: float
    ) -> ApiResponse:
        self.requests.append(request)
        if error := self.errors.get(request.resource.plural) or self.errors.get(request.verb):
            raise error
        self.before_request(request)
        return _read(Api(self.cluster).respond, request, {"Accept": accept}, query)

    def replace_all(self, kind: ApiKind, objects: Iterable[Manifest] = ()) -> None:
        """Make these the only objects of a kind, without validating or finalizing any."""
        self.cluster = self.cluster.fork(lambda one: one["kind"] != kind.kind)
        for one in objects:
            self.cluster.load(one)

    def secrets_read(self) -> list[str]:
        secrets = (one for one in self.requests if one.resource.plural == "secrets")
        return [f"{one.namespace}/{one.name}" for one in secrets]


class DirectReads(ApiServer):
    """A transport that reads from a running simulator in-process, which is several times cheaper.

    Writes use HTTP, and so do reads while the simulator has a fault to inject.
    """

    def __init__(self, account: Account, simulator: server.ApiServer) -> None:
        super().__init__(account)
        self._simulator = simulator

    def get(
        self, request: ApiRequest, accept: str, query: Mapping[str, str], timeout: float
    ) -> ApiResponse:
        if self._simulator.faults:
            return super().get(request, accept, query, timeout)
        headers = {"Accept": accept, "Authorization": f"Bearer {self._simulator.token}"}
        return _read(self._simulator.respond, request, headers, query)


def _read(
    respond: Respond, request: ApiRequest, headers: Mapping[str, str], query: Mapping[str, str]
) -> ApiResponse:
    response = respond(Request("GET", f"{request.path}?{urlencode(query)}", headers))
    return ApiResponse(request, response.status, json.loads(response.body), None)


def secret(namespace: str, name: str, data: Mapping[str, bytes], **metadata: object) -> Manifest:
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": namespace, **metadata},
        "data": {key: base64.b64encode(value).decode() for key, value in data.items()},
    }

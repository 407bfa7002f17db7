"""Serve a MemoryCluster over HTTP on loopback, for hooks that read the API server.

rest.py handles the requests.
"""

import base64
import os
import secrets
from typing import TYPE_CHECKING

import yaml

from metalocal.cluster.kinds import ApiError
from metalocal.cluster.rest import Api, failure
from metalocal.http_server import HttpServer, Request, Response, Upgrade

if TYPE_CHECKING:
    import ssl
    from collections.abc import Callable
    from pathlib import Path

    from metalocal.cluster.memory import MemoryCluster

_UNAUTHORIZED = ApiError(401, "Unauthorized", "Unauthorized")
_NO_UPGRADE = ApiError(400, "BadRequest", "WebSockets are not supported")


class ApiServer(HttpServer):
    """An HTTP server for a cluster. Use it as a context manager.

    Attributes:
        token: the bearer token, which every request needs and which grants full access.
        upgrade: handles WebSocket requests, such as Pod exec.
    """

    def __init__(
        self,
        cluster: MemoryCluster,
        *,
        token: str = "",
        tls: ssl.SSLContext | None = None,
        ca_file: Path | None = None,
    ) -> None:
        """Bind a free port. Pass `tls` and the CA of its certificate to serve HTTPS."""
        super().__init__(self._serve, tls=tls)
        self.token = token or secrets.token_urlsafe(24)
        self.upgrade: Callable[[Request], Response | Upgrade] = lambda _: _error_response(
            _NO_UPGRADE
        )
        self._api = Api(cluster)
        self._ca_file = ca_file

    def serve(self, cluster: MemoryCluster) -> None:
        """Serve another cluster from now on."""
        self._api = Api(cluster)

    def kubeconfig(self, path: Path, *, namespace: str = "default") -> Path:
        """Write a kubeconfig, readable by its owner only, and return its path."""
        cluster = {"server": self.url}
        if self._ca_file:
            authority = base64.b64encode(self._ca_file.read_bytes()).decode()
            cluster["certificate-authority-data"] = authority
        context = {"cluster": "metalocal", "user": "metalocal", "namespace": namespace}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "metalocal", "cluster": cluster}],
            "users": [{"name": "metalocal", "user": {"token": self.token}}],
            "contexts": [{"name": "metalocal", "context": context}],
            "current-context": "metalocal",
        }
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with os.fdopen(descriptor, "w") as file:
            os.fchmod(descriptor, 0o600)
            yaml.safe_dump(config, file)
        return path

    def _serve(self, request: Request) -> Response | Upgrade:
        scheme, _, token = request.headers.get("Authorization", "").partition(" ")
        if scheme.lower() != "bearer" or not secrets.compare_digest(token, self.token):
            return _error_response(_UNAUTHORIZED)
        if request.headers.get("Upgrade", "").lower() == "websocket":
            return self.upgrade(request)
        return self._api.respond(request)


def _error_response(error: ApiError) -> Response:
    return Response.of(failure(error), error.status)

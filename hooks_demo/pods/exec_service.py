"""The pods/exec endpoint: upgrades a request to a WebSocket and runs its command."""

import socket
import ssl
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import unquote, urlsplit

from wsproto.utilities import generate_accept_token

from hooks_demo.pods import exec_request
from hooks_demo.pods.containers import NotExecutable
from hooks_demo.pods.exec_stream import Stream
from metalocal.cluster.kinds import ApiError
from metalocal.cluster.rest import failure
from metalocal.http_server import Request, Response, Upgrade

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from hooks_demo.pods.containers import Container, Containers
    from hooks_demo.pods.exec_request import ExecRequest
    from hooks_demo.pods.exec_stream import Cut
    from metalocal.cluster.interface import Cluster


@dataclass(frozen=True, slots=True)
class _Session:
    """An accepted command, which runs after the handshake."""

    request: ExecRequest
    container: Container
    protocol: str
    cut: Cut | None

    def serve(self, connection: socket.socket) -> None:
        """Run the command and relay its streams until it exits."""
        if self.cut == "cut_before":
            return
        if not isinstance(connection, ssl.SSLSocket):
            raise TypeError("commands in Pods are served over TLS only")
        half_close = self.protocol == exec_request.PROTOCOLS[0]
        stream = Stream(connection, half_close=half_close, cut=self.cut)
        try:
            process = self.container.start(self.request.command, stdin=self.request.stdin)
        except NotExecutable as error:
            stream.report_start_failure(str(error))
        else:
            stream.serve(process)


class ExecService:
    """Serves pods/exec for one cluster. The attributes can be replaced at any time.

    Attributes:
        containers: the running containers.
        protocols: the supported WebSocket subprotocols.
        cut: selects the fault to inject into a request, if any.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.containers: Containers = {}
        self.protocols: Sequence[str] = exec_request.PROTOCOLS
        self.cut: Callable[[ExecRequest], Cut | None] = lambda _request: None
        self._cluster = cluster

    def upgrade(self, request: Request) -> Response | Upgrade:
        """Accept a WebSocket request, or reject it with a Status."""
        try:
            session = self._admit(request)
        except ApiError as error:
            return Response.of(failure(error), error.status)
        key = request.headers.get("Sec-Websocket-Key", "").encode()
        headers = {
            "Upgrade": "websocket",
            "Connection": "Upgrade",
            "Sec-WebSocket-Accept": generate_accept_token(key).decode(),
            "Sec-WebSocket-Protocol": session.protocol,
        }
        return Upgrade(headers, session.serve)

    def _admit(self, request: Request) -> _Session:
        parsed = exec_request.parse(unquote(request.path), urlsplit(request.target).query)
        container = exec_request.container_of(parsed, self._cluster, self.containers)
        offers = request.headers.get("Sec-Websocket-Protocol", "").split(",")
        protocol = exec_request.negotiate_protocol(
            [name.strip() for name in offers], self.protocols
        )
        return _Session(parsed, container, protocol, self.cut(parsed))

    def close(self) -> None:
        """Kill every command."""
        for container in list(self.containers.values()):
            container.kill()

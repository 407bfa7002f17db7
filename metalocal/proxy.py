"""`metalocal record`: run a proxy in front of a hook, and record each call."""

import json
import threading
from pathlib import Path
from typing import TYPE_CHECKING

import requests

from hooks.shared import manifests
from metalocal.http_server import HttpServer, Request, Response
from metalocal.recording import Recorder
from metalocal.run import log

if TYPE_CHECKING:
    from metalocal.metacontroller.webhook import HookConnection

_TIMEOUT = 600.0
"""Long enough that Metacontroller times out first, and reports its own timeout."""
_REQUEST_HEADERS = ("Authorization", "Content-Type", "If-None-Match")
_RESPONSE_HEADERS = ("Content-Type", "ETag", "Retry-After")


def record(
    directory: Path,
    connection: HookConnection,
    *,
    address: tuple[str, int],
    stopped: threading.Event,
) -> int:
    """Forward and record calls until stopped.

    Args:
        directory: where to write the recordings.
        connection: how to reach the hook; the caller's own credentials are forwarded.
        address: where to listen.
        stopped: stops the proxy.
    """
    proxy = _Proxy(connection, Recorder(directory, log))
    with HttpServer(proxy.forward, address=address) as server:
        log(f"listening at {server.url}, calling {connection.base_url}")
        stopped.wait()
    return 0


class _Proxy:
    def __init__(self, connection: HookConnection, recorder: Recorder) -> None:
        self._connection = connection
        self._recorder = recorder

    def forward(self, request: Request) -> Response:
        """Forward a request to the hook, record the call, and return the hook's response."""
        headers = {
            name: request.headers[name] for name in _REQUEST_HEADERS if name in request.headers
        }
        with self._connection.session() as session:
            try:
                response = session.request(
                    request.method,
                    self._connection.base_url.rstrip("/") + request.target,
                    data=request.body,
                    headers={**self._connection.headers, **headers},
                    timeout=_TIMEOUT,
                    allow_redirects=False,
                )
            except requests.RequestException as error:
                log(f"{request.path}: no response from the hook: {type(error).__name__}")
                return Response(502)
        self._record(request, response)
        kept = {
            name: response.headers[name] for name in _RESPONSE_HEADERS if name in response.headers
        }
        return Response(response.status_code, response.content, kept)

    def _record(self, request: Request, response: requests.Response) -> None:
        try:
            call = json.loads(request.body)
            parent = call.get("parent") or call["object"]
            identity = (parent["kind"].lower(), manifests.namespace(parent), manifests.name(parent))
        except ValueError, KeyError, TypeError, AttributeError:
            return  # a probe, not a call from Metacontroller
        name = "-".join([*filter(None, identity), request.path.strip("/").replace("/", "-")])
        self._recorder.write(name, request.path, call, response.status_code, response.content)
        log(f"{request.path} for {' '.join(identity[:1])} {identity[2]}: {response.status_code}")

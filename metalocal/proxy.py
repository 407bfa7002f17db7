"""`metalocal record`: run a proxy in front of a hook, and record each call."""

from __future__ import annotations

import json
import threading
from pathlib import Path
from typing import TYPE_CHECKING

import requests

from metalocal import manifests
from metalocal.http_server import Answer, HttpServer, Request
from metalocal.recording import Recorder
from metalocal.run import say

if TYPE_CHECKING:
    from metalocal.metacontroller.webhook import Connection

_TIMEOUT = 600.0
"""Metacontroller gives up earlier, and says when."""
_PASSED_ON = ("Authorization", "Content-Type", "If-None-Match")
_PASSED_BACK = ("Content-Type", "ETag", "Retry-After")


def record(
    directory: Path,
    connection: Connection,
    *,
    address: tuple[str, int],
    stopped: threading.Event,
) -> int:
    """Pass calls on until it is stopped.

    Args:
        directory: for the recordings.
        connection: how the hook is reached; the caller's own credentials are passed on.
        address: where to listen.
        stopped: ends it.
    """
    proxy = _Proxy(connection, Recorder(directory, say))
    with HttpServer(proxy.answer, address=address) as server:
        say(f"listening at {server.url}, calling {connection.base_url}")
        stopped.wait()
    return 0


class _Proxy:
    def __init__(self, connection: Connection, recorder: Recorder) -> None:
        self._connection = connection
        self._recorder = recorder

    def answer(self, request: Request) -> Answer:
        """Ask the hook, write the call down, and answer the same."""
        headers = {name: request.headers[name] for name in _PASSED_ON if name in request.headers}
        with self._connection.session() as session:
            try:
                answer = session.request(
                    request.method,
                    self._connection.base_url.rstrip("/") + request.target,
                    data=request.body,
                    headers={**self._connection.headers, **headers},
                    timeout=_TIMEOUT,
                    allow_redirects=False,
                )
            except requests.RequestException as error:
                say(f"{request.path}: no response from the hook: {type(error).__name__}")
                return Answer(502)
        self._write(request, answer)
        kept = {name: answer.headers[name] for name in _PASSED_BACK if name in answer.headers}
        return Answer(answer.status_code, answer.content, kept)

    def _write(self, request: Request, answer: requests.Response) -> None:
        try:
            call = json.loads(request.body)
            parent = call.get("parent") or call["object"]
            about = (parent["kind"].lower(), manifests.namespace(parent), manifests.name(parent))
        except (ValueError, KeyError, TypeError, AttributeError):
            return  # a probe, and no call of Metacontroller
        name = "-".join([*filter(None, about), request.path.strip("/").replace("/", "-")])
        self._recorder.write(name, request.path, call, answer.status_code, answer.content)
        say(f"{request.path} for {' '.join(about[:1])} {about[2]}: {answer.status_code}")

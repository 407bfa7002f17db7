"""pods/exec: run a command in a container over one WebSocket.

Subprotocols v5 and v4 both work, because nothing here needs to signal the end of standard input.
The exit code is read from the Status on the error channel. An empty channel means that the result
is unknown; it never means success.
"""

import json
import ssl
from collections.abc import Callable, Sequence
from http import HTTPStatus
from urllib.parse import urlencode

from websocket import (
    ABNF,
    WebSocket,
    WebSocketBadStatusException,
    WebSocketException,
    WebSocketTimeoutException,
)

from hooks.clients.kubernetes.account import SYSTEM, Account
from hooks.clients.kubernetes.api import ApiRequest, ApiResponse
from hooks.clients.kubernetes.values import Resource
from hooks.clients.pods.psql import Container, ExecResult
from hooks.clients.pods.values import NotFound
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Refused, Unavailable
from hooks.shared.manifests import Manifest

_PODS = Resource("", "v1", "pods")
_EXEC = Resource("", "v1", "pods/exec")
_PROTOCOLS = ["v5.channel.k8s.io", "v4.channel.k8s.io"]
_STDIN, _STDOUT, _STDERR, _ERROR = 0, 1, 2, 3

_CHUNK = 32 * 1024
_MAX_STATUS = 64 * 1024
_PING_SECONDS = 20.0
"""A ping is sent after this long without data, because proxies close idle connections."""

Sink = Callable[[bytes], None]


class WebSocketExec:
    """Runs commands in containers through one API server."""

    def __init__(self, account: Account, deadline: Deadline) -> None:
        self._account = account
        self._deadline = deadline

    def run(
        self,
        container: Container,
        argv: Sequence[str],
        stdin: bytes,
        outputs: tuple[Sink, Sink],
    ) -> ExecResult:
        """Run a command, and stream its standard output and standard error to `outputs`.

        Raises:
            EffectError: it was not started.
        """
        socket = self._connect(container, argv)
        try:
            return _Session(socket, outputs, self._deadline).run(stdin)
        finally:
            socket.shutdown()  # type: ignore[no-untyped-call]  # untyped library

    def _connect(self, container: Container, argv: Sequence[str]) -> WebSocket:
        request = ApiRequest("create", _EXEC, container.namespace, container.pod)
        account = self._account
        options = {"context": account.context(), "server_hostname": account.name}
        headers = [f"{name}: {value}" for name, value in account.headers()]
        socket = WebSocket(sslopt=options)
        try:
            socket.connect(  # type: ignore[no-untyped-call]  # untyped library
                self._url(container, argv),
                header=headers,
                subprotocols=_PROTOCOLS,
                timeout=self._deadline.timeout(SYSTEM, cap=_PING_SECONDS),
                redirect_limit=0,
                http_proxy_host="unused",  # without a host, the library ignores http_no_proxy
                http_no_proxy=["*"],
                suppress_origin=True,
            )
        except WebSocketBadStatusException as error:
            raise _upgrade_error(
                request, error
            ) from None  # the cause holds headers and the address
        except ssl.SSLCertVerificationError:
            fix = "check the API server's address and CA"
            raise Refused(SYSTEM, "no trusted TLS connection", fix=fix) from None
        except WebSocketException, OSError:
            raise Unavailable(SYSTEM, f"no connection to {container.pod}") from None
        return socket

    def _url(self, container: Container, argv: Sequence[str]) -> str:
        """Return the WebSocket URL that runs the command."""
        path = ApiRequest("get", _PODS, container.namespace, container.pod).path
        query = [("container", container.name)]
        query += [(stream, "true") for stream in ("stdin", "stdout", "stderr")]
        query += [("command", word) for word in argv]
        base = self._account.url.rstrip("/").removeprefix("http")
        return f"ws{base}{path}/exec?{urlencode(query)}"


class _Session:
    """A running command.

    The command must read all of its input before it writes, because its output is not read earlier.
    """

    def __init__(self, socket: WebSocket, outputs: tuple[Sink, Sink], deadline: Deadline) -> None:
        self._socket = socket
        self._outputs = outputs
        self._deadline = deadline
        self._status = b""
        self._open = True

    def run(self, stdin: bytes) -> ExecResult:
        delivered = False
        try:
            for start in range(0, len(stdin), _CHUNK):
                self._socket.send_binary(bytes([_STDIN]) + stdin[start : start + _CHUNK])
            delivered = True
            while self._open and self._deadline.left():
                self._receive()
        except WebSocketException, OSError:
            pass  # the result reports what was sent and received so far
        return ExecResult(exit_code(self._status), delivered=delivered)

    def _receive(self) -> None:
        self._socket.settimeout(min(_PING_SECONDS, max(self._deadline.left(), 0.1)))
        try:
            kind, frame = self._socket.recv_data_frame(True)  # noqa: FBT003  library signature
        except WebSocketTimeoutException:
            self._socket.ping()
            return
        if kind == ABNF.OPCODE_CLOSE:
            self._open = False
        elif kind in (ABNF.OPCODE_BINARY, ABNF.OPCODE_TEXT) and frame is not None and frame.data:
            self._dispatch(frame.data[0], frame.data[1:])

    def _dispatch(self, channel: int, data: bytes) -> None:
        if channel == _STDOUT:
            self._outputs[0](data)
        elif channel == _STDERR:
            self._outputs[1](data)
        elif channel == _ERROR:
            self._status = (self._status + data)[:_MAX_STATUS]


def exit_code(status: bytes) -> int | None:
    """Parse the exit code from the error channel; None if it contains none.

    If the container cannot start the program at all, the code is 126, as in a shell.
    """
    try:
        document = json.loads(status)
    except ValueError:
        return None
    if not isinstance(document, dict):
        return None
    if document.get("status") == "Success":
        return 0
    if "unable to start container process" in str(document.get("message")):
        return 126
    return _cause(document) if document.get("reason") == "NonZeroExitCode" else None


def _cause(document: Manifest) -> int | None:
    for cause in (document.get("details") or {}).get("causes") or ():
        text = str(cause.get("message"))
        if cause.get("reason") == "ExitCode" and text.isascii() and text.isdigit():
            return int(text)
    return None


def _upgrade_error(request: ApiRequest, error: WebSocketBadStatusException) -> EffectError:
    status = error.status_code
    if status == HTTPStatus.NOT_FOUND:
        return NotFound(SYSTEM, f"Pod {request.name} not found", code=str(int(status)))
    try:
        ApiResponse(request, status, {}, None).body_or_raise()
    except EffectError as refusal:
        return refusal
    return Unavailable(SYSTEM, "pods/exec did not upgrade to a WebSocket")

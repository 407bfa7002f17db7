"""The channel protocols of pods/exec: v4.channel.k8s.io and v5.channel.k8s.io.

A single loop moves bytes between the socket and the process's pipes, so neither side blocks the
other. The first byte of a message is its channel. The error channel reports the exit status last.
Only v5 lets the client close standard input.

If the client disconnects, the process keeps running with its input closed and its output discarded,
so the client cannot know how far it got.
"""

import contextlib
import json
import os
import select
import socket
import ssl
import subprocess
from typing import IO, TYPE_CHECKING, Literal

from wsproto.connection import Connection, ConnectionState, ConnectionType
from wsproto.events import BytesMessage, CloseConnection, Event, Ping, TextMessage

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest

    _Channel = ssl.SSLSocket | IO[bytes]

Cut = Literal["cut_before", "cut_in_stdin", "cut_after", "no_status"]
"""A fault to inject. The connection drops before the command starts, halfway through the first
chunk of input, or after the command has exited without sending anything; or the exit status is
omitted.
"""

_STDIN, _STDOUT, _STDERR, _ERROR, _CLOSE = 0, 1, 2, 3, 255
_CHUNK, _MAX_BUFFER = 64 * 1024, 1024 * 1024
_NORMAL_CLOSURE = 1000
_LINGER_SECONDS = 5.0


class Stream:
    """The streams of one command, on an upgraded connection."""

    def __init__(self, connection: ssl.SSLSocket, *, half_close: bool, cut: Cut | None) -> None:
        """Take a blocking connection. `half_close` lets the client close stdin, as in v5."""
        self._connection = connection
        self._half_close = half_close
        self._cut = cut
        self._frames = Connection(ConnectionType.SERVER)
        self._message = b""
        self._outgoing = bytearray()
        self._input = bytearray()
        self._input_ended = False
        self._connected = True

    def serve(self, process: subprocess.Popen[bytes]) -> None:
        """Relay the streams of a process until it exits, then send its exit status."""
        self._send(_STDOUT, b"")  # tells the client that the command has started
        self._connection.settimeout(0)
        with process:
            outputs = {pipe: n for pipe, n in _outputs(process) if pipe is not None}
            while outputs:
                self._transfer(outputs, process.stdin)
        self._finish(_status(process.returncode))

    def report_start_failure(self, text: str) -> None:
        """Report that the command could not be started."""
        message = f"Internal error occurred: error executing command in container: {text}"
        self._finish(_failure(message, "InternalError", {"message": text}) | {"code": 500})

    def _transfer(self, outputs: dict[IO[bytes], int], stdin: IO[bytes] | None) -> None:
        """Wait for I/O and transfer the available data. Remove closed pipes from `outputs`."""
        readable, writable = self._wait(outputs, stdin)
        if self._connection in readable:
            self._receive()
        if self._connection in writable:
            self._flush()
        for pipe in outputs.keys() & readable:
            if data := os.read(pipe.fileno(), _CHUNK):
                self._send(outputs[pipe], data)
            else:
                del outputs[pipe]
        if stdin is not None and stdin in writable:
            self._write_stdin(stdin)

    def _wait(
        self, outputs: dict[IO[bytes], int], stdin: IO[bytes] | None
    ) -> tuple[set[_Channel], set[_Channel]]:
        """Return the readable and the writable channels. Skip reads whose buffer is full."""
        readers: list[_Channel] = list(outputs) if len(self._outgoing) < _MAX_BUFFER else []
        writers: list[_Channel] = []
        if self._connected and len(self._input) < _MAX_BUFFER:
            readers.append(self._connection)
        if self._connected and self._outgoing:
            writers.append(self._connection)
        must_write_or_close = bool(self._input) or self._input_ended
        if stdin is not None and not stdin.closed and must_write_or_close:
            writers.append(stdin)
        readable, writable, _ = select.select(readers, writers, [])
        return set(readable), set(writable)

    def _receive(self) -> None:
        try:
            data = self._connection.recv(_CHUNK)
            while self._connection.pending():
                data += self._connection.recv(_CHUNK)
        except ssl.SSLWantReadError:
            return
        except OSError:
            data = b""
        self._frames.receive_data(data or None)
        for event in self._frames.events():
            self._handle(event)

    def _handle(self, event: Event) -> None:
        match event:
            case TextMessage() | BytesMessage():
                part = event.data
                self._message += part.encode() if isinstance(part, str) else bytes(part)
                if event.message_finished:
                    self._handle_message(self._message)
                    self._message = b""
            case Ping():
                self._outgoing += self._frames.send(event.response())
            case CloseConnection():
                self._disconnect()
            case _:
                pass  # a pong

    def _handle_message(self, message: bytes) -> None:
        channel, data = message[:1], message[1:]
        if channel == bytes([_STDIN]) and not self._input_ended:
            if self._cut == "cut_in_stdin" and data:
                data = data[: len(data) // 2]
                self._disconnect()
            self._input += data
        elif channel == bytes([_CLOSE]) and data == bytes([_STDIN]) and self._half_close:
            self._input_ended = True

    def _write_stdin(self, stdin: IO[bytes]) -> None:
        """Write buffered input to the process, or discard it if the process closed stdin."""
        try:
            written = os.write(stdin.fileno(), self._input[: select.PIPE_BUF])
            del self._input[:written]
        except BrokenPipeError:
            self._input.clear()
        if self._input_ended and not self._input:
            stdin.close()

    def _send(self, channel: int, data: bytes) -> None:
        if self._connected and self._cut != "cut_after":
            self._outgoing += self._frames.send(BytesMessage(bytes([channel]) + data))

    def _flush(self) -> None:
        try:
            del self._outgoing[: self._connection.send(self._outgoing[:_CHUNK])]
        except ssl.SSLWantWriteError:
            return
        except OSError:
            self._disconnect()

    def _disconnect(self) -> None:
        self._connected = False
        self._input_ended = True
        self._outgoing.clear()
        with contextlib.suppress(OSError):
            self._connection.shutdown(socket.SHUT_RDWR)

    def _finish(self, status: Manifest) -> None:
        """Send the status, and wait for the client to close: a TCP reset would drop unread data."""
        if self._cut != "no_status":
            self._send(_ERROR, json.dumps(status).encode())
        if not self._connected or self._cut == "cut_after":
            return
        with contextlib.suppress(OSError):
            self._connection.settimeout(_LINGER_SECONDS)
            self._outgoing += self._frames.send(CloseConnection(_NORMAL_CLOSURE))
            self._connection.sendall(self._outgoing)
            while self._frames.state is not ConnectionState.CLOSED:
                self._frames.receive_data(self._connection.recv(_CHUNK) or None)
                list(self._frames.events())


def _outputs(process: subprocess.Popen[bytes]) -> tuple[tuple[IO[bytes] | None, int], ...]:
    return ((process.stdout, _STDOUT), (process.stderr, _STDERR))


def _status(code: int) -> Manifest:
    """Return the Status for the error channel. Signal N is reported as exit code 128 + N."""
    code = code if code >= 0 else 128 - code
    if code == 0:
        return {"metadata": {}, "status": "Success"}
    text = f"command terminated with non-zero exit code: command terminated with exit code {code}"
    return _failure(text, "NonZeroExitCode", {"reason": "ExitCode", "message": str(code)})


def _failure(message: str, reason: str, cause: Manifest) -> Manifest:
    head: Manifest = {"metadata": {}, "status": "Failure", "message": message}
    return head | {"reason": reason, "details": {"causes": [cause]}}

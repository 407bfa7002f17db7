"""The HTTP server behind the simulated API server, the proxy and the test hooks."""

import socket

import pytest

from metalocal.http_server import HttpServer, Response


def test_truncated_request_is_dropped_without_traceback(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with (
        HttpServer(lambda request: Response(body=request.body)) as server,
        socket.create_connection(("127.0.0.1", server.port)) as client,
    ):
        client.sendall(b"POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\n{")
        client.shutdown(socket.SHUT_WR)
        assert client.recv(1000) == b""
    assert capsys.readouterr().err == ""

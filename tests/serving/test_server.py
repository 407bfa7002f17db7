"""The real server process: limits, stopping, memory, TLS."""

import json
import os
import signal
import socket
import ssl
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from hooks.serving.connections import MAX_CONNECTIONS
from hooks.serving.server import bind_address
from hooks.settings import Settings, SettingsError
from hooks_demo.servers.certificates import Authority
from tests.support.server.process import HttpResponse, Server, request, running, until, workers
from tests.support.server.stubs import SECRET, TOKEN, bearer, call

pytestmark = pytest.mark.servers

OK = HttpResponse(200, '{"children":[],"status":{"read":""}}')


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with running(tmp_path_factory.mktemp("server")) as started:
        yield started


def test_request_over_in_flight_limit_returns_429(server: Server) -> None:
    with ThreadPoolExecutor(10) as pool:
        pipe, blocked = server.start_blocked(pool, 10)
        with server.connected() as connection:
            connection.request("POST", "/stub/sync", call(filler="x" * 100_000), bearer())
            response = connection.getresponse()
            assert response.status == 429
            assert response.headers["Retry-After"] == "2"
            response.read()
            assert request(connection, "GET", "/healthz").status == 200
        statuses = [server.get(path).status for path in ("/healthz", "/readyz", "/metrics")]
        assert statuses == [200] * 3
        customized = server.post("customize", call())
        assert customized.status == 200
        pipe.write_text("")
        assert [each.result(30) for each in blocked] == [OK] * 10
    synced = server.post("sync", call())
    assert synced.status == 200


@pytest.mark.exhaustive
def test_shutdown_completes_in_flight_requests(tmp_path: Path) -> None:
    with (
        running(tmp_path) as server,
        ThreadPoolExecutor(1) as pool,
        server.connected() as kept,
    ):
        assert request(kept, "GET", "/readyz").status == 200
        pipe, blocked = server.start_blocked(pool, 1)
        server.process.terminate()
        until(lambda: refused(server))
        pipe.write_text("")
        assert blocked[0].result(30) == OK
        assert server.process.wait(30) == 0


def refused(server: Server) -> bool:
    try:
        server.get("/healthz")
    except OSError:
        return True
    return False


def test_keep_alive_connection_is_reused(server: Server) -> None:
    bodies = (call(), b"not JSON", call("raise"), call())
    responses = []
    ports = set()
    with server.connected() as connection:
        for body in bodies:
            responses.append(request(connection, "POST", "/stub/sync", body).status)
            ports.add(connection.sock.getsockname()[1])
    assert responses == [200, 400, 500, 200]
    assert len(ports) == 1


def test_oversized_request_returns_413(server: Server) -> None:
    with server.connected() as connection:
        response = request(connection, "POST", "/stub/sync", b" " * (10 * 2**20 + 1))
        assert response.status == 413
        assert json.loads(response.text)["code"] == "RequestEntityTooLarge"
        following = request(connection, "POST", "/stub/sync", call())
        assert following.status == 200


def test_second_concurrent_large_request_returns_429(server: Server) -> None:
    large = call(filler="x" * 7_000_000)
    with ThreadPoolExecutor(1) as pool:
        pipe, blocked = server.start_blocked(pool, 1, filler="x" * 7_000_000)
        large_response = server.post("sync", large)
        small_response = server.post("sync", call())
        assert large_response.status == 429
        assert small_response.status == 200
        pipe.write_text("")
        assert blocked[0].result(30) == OK


def test_log_is_json_without_tokens_or_bodies(server: Server) -> None:
    server.post("sync", call())
    server.post("sync", call("raise"))
    server.post("sync", b"{" + SECRET.encode())
    with socket.create_connection(("127.0.0.1", server.port), 30) as noise:
        noise.sendall(b"no HTTP\r\n\r\n")
        assert b" 400 " in noise.recv(1000)
    hooks = [line["result"] for line in server.lines() if line["event"] == "hook"]
    assert hooks[-3:] == ["OK", "InternalError", "BadRequest"]
    assert "uvicorn.error" in {line["logger"] for line in server.lines()}
    text = server.log.read_text()
    assert TOKEN not in text
    # The secret may appear only in the traceback of a bug that quotes it.
    assert [line for line in text.splitlines() if SECRET in line and "exception" not in line] == []


@pytest.mark.exhaustive
def test_certificate_is_reloaded_without_restart(tmp_path: Path) -> None:
    old, new = (Authority(tmp_path / name) for name in ("old", "new"))
    files, others = (each.issue("server", ips=["127.0.0.1"]) for each in (old, new))
    settings = {"TLS_CERT_FILE": str(files.cert), "TLS_KEY_FILE": str(files.key)}
    trusts = [ssl.create_default_context(cafile=str(each.ca_file)) for each in (old, new)]
    with running(tmp_path, tls=trusts[0], **settings) as server:
        response = server.post("sync", call())
        assert response.status == 200
        others.cert.replace(files.cert)
        assert server.get("/healthz").status == 200  # the previous pair stays in use
        others.key.replace(files.key)
        assert replace(server, tls=trusts[1]).get("/healthz").status == 200


@pytest.mark.exhaustive
def test_incomplete_request_is_disconnected_after_timeout(tmp_path: Path) -> None:
    files = Authority(tmp_path / "ca").issue("server", ips=["127.0.0.1"])
    settings = {"TLS_CERT_FILE": str(files.cert), "TLS_KEY_FILE": str(files.key)}
    trust = ssl.create_default_context(cafile=str(tmp_path / "ca" / "ca.pem"))
    head = f"POST /stub/sync HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {TOKEN}\r\n"
    beginnings = [b"", head.encode(), f"{head}Content-Length: 9\r\n\r\n{{".encode()]
    with running(tmp_path, tls=trust, **settings) as server, ExitStack() as stack:

        def connect() -> socket.socket:
            return stack.enter_context(socket.create_connection(("127.0.0.1", server.port), 60))

        peers = [connect(), connect()]
        peers[1].sendall(b"\x16\x03")  # the beginning of a handshake
        for beginning in beginnings:
            secure = trust.wrap_socket(connect(), server_hostname="127.0.0.1")
            peers.append(stack.enter_context(secure))
            secure.sendall(beginning)
        assert [ended(peer) for peer in peers] == [True] * 5
        response = server.post("sync", call())
        assert response.status == 200
    assert [line for line in server.lines() if line["event"] == "hook"][:-1] == []


def test_connection_limit_evicts_longest_idle_connection(server: Server) -> None:
    with ExitStack() as stack, ThreadPoolExecutor(1) as pool:
        pipe, waiting = server.start_blocked(pool, 1)  # the oldest connection, but not idle
        first, *others = [
            stack.enter_context(socket.create_connection(("127.0.0.1", server.port), 30))
            for _ in range(MAX_CONNECTIONS)
        ]
        assert ended(first)
        response = request(stack.enter_context(server.connected()), "GET", "/healthz")
        assert response.status == 200
        assert ended(others[0])
        others[-1].sendall(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
        assert others[-1].recv(12) == b"HTTP/1.1 200"
        pipe.write_text("")
        assert waiting[0].result(30) == OK


@pytest.mark.skipif(not socket.has_dualstack_ipv6(), reason="this host has no IPv6")
def test_address_without_host_binds_ipv4_and_ipv6(server: Server) -> None:
    with socket.socket(fileno=int(bind_address(":0").removeprefix("fd://"))) as bound:
        host, *_ = bound.getsockname()
        assert host == "::"
        assert not bound.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)
    with pytest.raises(SettingsError, match=r"LISTEN_ADDRESS: cannot bind .* in use"):
        bind_address(f":{server.port}")  # in use on 127.0.0.1


def test_default_address_is_ipv4_on_host_without_ipv6(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(socket, "has_ipv6", False)
    assert bind_address(Settings.model_fields["listen_address"].default) == "0.0.0.0:8080"


def test_killed_worker_is_replaced(server: Server) -> None:
    pid = server.process.pid
    (worker,) = workers(pid)
    os.kill(worker, signal.SIGKILL)
    until(lambda: workers(pid) not in ([], [worker]) and not refused(server))
    response = server.post("sync", call())
    assert response.status == 200


def ended(connection: socket.socket) -> bool:
    try:
        return connection.recv(1000) == b""
    except ConnectionResetError, ssl.SSLEOFError:
        return True

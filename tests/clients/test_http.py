"""The transport of OpenBao and Druid: timeouts, redirects, proxies, TLS and size limits."""

import contextlib
import functools
import socket
import ssl
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
import requests

from hooks.clients.http import Call, Server
from hooks.clients.http_adapter import BoundedAdapter
from hooks.clients.tls import create_tls_context
from hooks.core.errors import EffectError, Misconfigured, Refused, Unavailable
from hooks_demo.servers.certificates import Authority
from tests.support.listener import Listener, resolve_only
from tests.support.tables import rows

SYSTEM = "the server"
CLOSED = Unavailable(SYSTEM, "the server closed the connection")
LATE = Unavailable(SYSTEM, "the request timed out")
NO_CONNECTION = Unavailable(SYSTEM, "no connection")
NOT_HTTP = Misconfigured(
    SYSTEM, "the response is not HTTP", fix="check the server's address and port"
)
UNTRUSTED = Refused(SYSTEM, "no trusted TLS connection", fix="check the CA")
HEAD = b"HTTP/1.1 200 OK\r\n"
REDIRECT = b"HTTP/1.1 307 Moved\r\nLocation: /elsewhere\r\n"
BIG = b"x" * 16_000_000


class Echo(BaseHTTPRequestHandler):
    """Responds with the request's method, path and body."""

    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        response = f"{self.command} {self.path} ".encode() + body
        self.send_response(307 if "moved" in self.path else 200)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", str(len(response)))
        self.end_headers()
        self.wfile.write(response)

    do_GET = do_POST  # noqa: N815  http.server's own

    def log_message(self, *_: object) -> None:
        pass


class Echoes(ThreadingHTTPServer):
    """Counts its connections."""

    connections = 0

    def get_request(self) -> tuple[socket.socket, tuple[str, int]]:
        self.connections += 1
        return super().get_request()

    def handle_error(self, *_: object) -> None:
        """Ignore clients that disconnect."""


@contextlib.contextmanager
def echoing(context: ssl.SSLContext | None = None) -> Iterator[Echoes]:
    with Echoes(("127.0.0.1", 0), Echo) as server:
        if context:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=functools.partial(server.serve_forever, 0.05))
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


@pytest.fixture
def authority(tmp_path: Path) -> Authority:
    return Authority(tmp_path)


def server(port: int, authority: Authority | None = None, path: str = "") -> Server:
    """Return a server on loopback, with TLS if there is an authority."""
    scheme = "https" if authority else "http"
    trust = functools.partial(
        create_tls_context, cafile=str(authority.ca_file) if authority else None
    )
    return Server(SYSTEM, f"{scheme}://127.0.0.1:{port}{path}", trust, check="the CA")


def call(
    method: str = "GET", target: str = "/", body: bytes | None = None, limit: int = 99
) -> Call:
    return Call(method, target, {}, body, limit)


def failure(target: Server, sent: Call, seconds: float) -> EffectError:
    with pytest.raises(EffectError) as raised:
        target.send(sent, seconds)
    return raised.value


# Addresses and proxies


@pytest.mark.parametrize("target", ["/a%2Fb?c=d", "/%68istory", "/a/../b"])
def test_target_is_appended_to_base_path_unchanged(target: str) -> None:
    with echoing() as echo:
        reply = server(echo.server_port, path="/below/").send(call("POST", target, b"e"), 9)
    assert reply.status == 200
    assert reply.content.decode() == f"POST /below{target} e"


def test_redirects_and_proxy_variables_are_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    with Listener() as other, echoing() as echo:
        for name in ("http_proxy", "HTTP_PROXY", "ALL_PROXY"):
            monkeypatch.setenv(name, other.url)
        reply = server(echo.server_port).send(call(target="/moved"), 9)
        assert reply.status == 307
        assert reply.content == b"GET /moved "
        assert other.seen == []


def test_no_cookies_or_implicit_credentials_are_sent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "netrc").write_text("default login reader password secret")
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    with Listener(HEAD + b"Set-Cookie: a=b\r\nConnection: close\r\n\r\n") as raw:
        url = raw.url.replace("//", "//reader:secret@")
        target = Server(SYSTEM, url, create_tls_context, check="the CA")
        for _ in range(2):
            target.send(call(), 9)
        request = requests.Request("GET", raw.url).prepare()
        with BoundedAdapter(raw.url, create_tls_context).send_within(request, 9) as response:
            assert list(response.cookies) == []
    names = {line.partition(b":")[0] for sent in raw.seen for line in sent.splitlines()[1:-1]}
    assert names == {b"Host", b"Accept-Encoding", b"User-Agent"}


# Connections


def test_connection_is_reused_until_renewed() -> None:
    with echoing() as echo:
        target = server(echo.server_port)
        for _ in range(3):
            target.send(call(), 9)
        assert echo.connections == 1
        target.renew()
        target.send(call(), 9)
        assert echo.connections == 2


@pytest.mark.parametrize("path", ["/", "/moved"])
def test_oversized_response_is_truncated_and_next_request_succeeds(path: str) -> None:
    with echoing() as echo:
        target = server(echo.server_port)
        long = target.send(call("POST", path, b"x" * 500_000, limit=20), 9)
        assert long.content == f"POST {path} ".encode().ljust(20, b"x")
        assert long.whole is False
        assert target.send(call(), 9).content == b"GET / "


def test_ca_file_is_reloaded_for_each_connection(authority: Authority, tmp_path: Path) -> None:
    context = authority.issue("server", ips=["127.0.0.1"]).context()
    trusted = authority.ca_file.read_bytes()
    with echoing(context) as echo:
        target = server(echo.server_port, authority)
        authority.ca_file.write_bytes(Authority(tmp_path / "other").ca_file.read_bytes())
        assert failure(target, call(), 9) == UNTRUSTED
        authority.ca_file.write_bytes(trusted)
        assert target.send(call(), 9).status == 200


def test_certificate_for_another_host_is_rejected(authority: Authority) -> None:
    with echoing(authority.issue("server", dns=["elsewhere.test"]).context()) as echo:
        assert failure(server(echo.server_port, authority), call(), 9) == UNTRUSTED


def test_ca_bundles_of_requests_are_not_trusted(
    authority: Authority, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("requests.adapters.DEFAULT_CA_BUNDLE_PATH", str(authority.ca_file))
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(authority.ca_file))
    with echoing(authority.issue("server", ips=["127.0.0.1"]).context()) as echo:
        target = server(echo.server_port, Authority(tmp_path / "other"))
        assert failure(target, call(), 9) == UNTRUSTED


def test_trailing_dot_is_resolved_but_not_expected_in_the_certificate(
    authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> None:
    resolve_only(monkeypatch, "server.test.")
    trust = functools.partial(create_tls_context, cafile=str(authority.ca_file))
    with echoing(authority.issue("server", dns=["server.test"]).context()) as echo:
        target = Server(SYSTEM, f"https://server.test.:{echo.server_port}", trust, check="the CA")
        assert target.send(call(), 9).status == 200


def test_unresolvable_host_is_unavailable(monkeypatch: pytest.MonkeyPatch) -> None:
    def unknown(*_: object, **__: object) -> None:
        raise socket.gaierror

    monkeypatch.setattr(socket, "getaddrinfo", unknown)
    with Listener() as raw:
        assert failure(server(raw.port), call(), 9) == NO_CONNECTION


# Timeouts and limits


@pytest.mark.variants("exhaustive")
@rows(
    "response",
    {
        "head": HEAD + b"X: " + b"x" * 9999,
        "body": HEAD + b"Content-Length: 9999\r\n\r\n" + b" " * 9999,
        "body of a redirect": REDIRECT + b"Content-Length: 9999\r\n\r\n" + b" " * 9999,
        "chunks": HEAD + b"Transfer-Encoding: chunked\r\n\r\n" + b"1\r\n \r\n" * 9999,
        "endless 100 Continue": b"HTTP/1.1 100 Continue\r\n\r\n" * 9999,
    },
)
def test_slow_response_times_out(response: bytes) -> None:
    with Listener(response, every=0.002) as raw:
        assert failure(server(raw.port), call(limit=99_999), 0.5) == LATE


def test_slow_tls_handshake_times_out(authority: Authority) -> None:
    hello = b"\x16\x03\x03\x40\x00" + b"\x02" * 0x4000
    with Listener(hello, every=0.02) as raw:
        assert failure(server(raw.port, authority), call(), 0.5) == LATE


@pytest.mark.parametrize("tls", [False, True])
def test_slow_upload_times_out(authority: Authority, *, tls: bool) -> None:
    context = authority.issue("server", ips=["127.0.0.1"]).context()
    ended = threading.Event()

    def take() -> None:
        client, _ = listening.accept()
        with contextlib.suppress(OSError):
            client = context.wrap_socket(client, server_side=True) if tls else client
            while client.recv(16_384) and not ended.wait(0.05):
                pass
            if not ended.is_set():
                client.sendall(HEAD + b"Content-Length: 0\r\n\r\n")
        client.close()

    with socket.create_server(("127.0.0.1", 0)) as listening:
        thread = threading.Thread(target=take)
        thread.start()
        target = server(listening.getsockname()[1], authority if tls else None)
        found = failure(target, call("POST", body=BIG), 0.5)
        ended.set()
        thread.join()
    assert found == LATE


@pytest.mark.exhaustive
def test_unresponsive_addresses_leave_time_for_reachable_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with contextlib.ExitStack() as opened:
        echo = opened.enter_context(echoing())
        port = echo.server_port
        hosts = ["127.0.0.2", "127.0.0.3", "127.0.0.4"]
        for host in hosts:
            opened.enter_context(silent(host, port))
        found = [
            (socket.AF_INET, socket.SOCK_STREAM, 6, "", (host, port))
            for host in [*hosts, "127.0.0.1"]
        ]
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: found)
        assert server(port).send(call(), 2).status == 200
        del found[3]
        assert failure(server(port), call(), 0.5) == NO_CONNECTION


@contextlib.contextmanager
def silent(host: str, port: int) -> Iterator[None]:
    """Listen with a full backlog, so that connection attempts hang."""
    with socket.socket() as listening, contextlib.ExitStack() as waiting:
        listening.bind((host, port))
        listening.listen(0)
        for _ in range(3):
            client = waiting.enter_context(socket.socket())
            client.settimeout(0)
            client.connect_ex((host, port))
        yield


@rows(
    ("response", "expected"),
    {
        "too many 100 Continue": (b"HTTP/1.1 100 Continue\r\n\r\n" * 100_000, NOT_HTTP),
        "a chunk for each byte": (
            HEAD + b"Transfer-Encoding: chunked\r\n\r\n" + b"1\r\n \r\n" * 100_000,
            Unavailable(SYSTEM, "the response has too many chunks"),
        ),
        "nothing": (b"", CLOSED),
        "half a head": (HEAD + b"Content-", CLOSED),
        "half a body": (HEAD + b"Content-Length: 100\r\n\r\n{", CLOSED),
        "half a chunk": (HEAD + b"Transfer-Encoding: chunked\r\n\r\nff\r\n{", CLOSED),
        "another protocol": (b"SSH-2.0-OpenSSH_9.2\r\n", NOT_HTTP),
    },
)
def test_malformed_response_is_reported_and_not_retried(
    response: bytes, expected: EffectError
) -> None:
    with Listener(response) as raw:
        assert failure(server(raw.port), call(limit=2_000_000), 20) == expected
        assert len(raw.seen) == 1


@pytest.mark.parametrize(
    ("header", "expected"),
    [
        ("7", 7.0),
        ("86400", 300.0),
        pytest.param("9" * 5000, 300.0, id="5000 digits"),
        ("0", None),
        ("-1", None),
        ("soon", None),
        ("²", None),
    ],
)
def test_retry_after_is_parsed_and_capped(header: str, expected: float | None) -> None:
    with Listener(f"HTTP/1.1 429 Busy\r\nRetry-After: {header}\r\n\r\n".encode("latin-1")) as raw:
        assert server(raw.port).send(call(), 9).retry_after == expected


def test_compressed_response_is_not_decompressed() -> None:
    """Decompressed, it could be a thousand times as large."""
    packed = HEAD + b"Content-Encoding: gzip\r\nContent-Length: 2\r\n\r\nhi"
    with Listener(packed) as raw:
        assert server(raw.port).send(call(), 9).content == b"hi"


def test_malformed_header_is_not_logged(caplog: pytest.LogCaptureFixture) -> None:
    with Listener(HEAD + b"text without a colon\r\nContent-Length: 0\r\n\r\n") as raw:
        assert server(raw.port).send(call(), 9).status == 200
    assert caplog.text == ""


@pytest.mark.parametrize("url", ["", "a:80", "ftp://a", "http://", "http://a:b", "http://[::1"])
def test_invalid_url_is_reported(url: str) -> None:
    with pytest.raises(Misconfigured, match="the address is not a valid URL"):
        Server(SYSTEM, url, create_tls_context, check="the CA")

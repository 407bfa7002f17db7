"""Load on the HTTP port from unauthenticated clients, stolen tokens and slow objects.

None of them blocks the probes, or Metacontroller's requests for other objects.
"""

import json
import socket
import ssl
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
import requests

from hooks.shared.manifests import Manifest
from hooks_demo.sandbox import Sandbox
from tests.support.demo import DemoEnvironment, tenant
from tests.support.server.forged_requests import ingestion, post, router
from tests.support.server.process import until, workers
from tests.support.tables import rows

pytestmark = [pytest.mark.servers, pytest.mark.exhaustive]

MANY = 250
"""More connections than the server keeps open."""


def assert_serves(shared_env: DemoEnvironment) -> None:
    """Assert that a probe and a request for another object succeed."""
    sandbox = shared_env.sandbox
    probe = requests.get(
        f"{sandbox.app_url}/healthz", verify=str(sandbox.authority.ca_file), timeout=60
    )
    call = post(shared_env, "tenant/customize", {"parent": tenant("well-behaved")})
    assert probe.status_code == 200
    assert call.status_code == 200


class Peer:
    """A raw connection to the controller."""

    def __init__(self, sandbox: Sandbox, stack: ExitStack, *, tls: bool = True) -> None:
        address = urlsplit(sandbox.app_url)
        plain = socket.create_connection((address.hostname, address.port), 60)
        self.socket = stack.enter_context(plain)
        if tls:
            trust = ssl.create_default_context(cafile=str(sandbox.authority.ca_file))
            self.socket = stack.enter_context(trust.wrap_socket(plain, server_hostname="localhost"))

    def send(self, words: bytes) -> bool:
        """Send bytes, and return whether the connection is still open."""
        try:
            self.socket.sendall(words)
        except OSError:
            return False
        return True


HEAD = b"POST /tenant/sync HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9000000\r\n"
BODY = HEAD + b"Authorization: Bearer STOLEN\r\n\r\n"


@rows(
    ("tls", "beginning", "drop"),
    {
        "handshakes": (False, b"\x16\x03\x01", b"\x02"),
        "bodies with a stolen token": (True, BODY, b"{"),
    },
)
def test_slow_clients_do_not_block_other_requests(
    shared_env: DemoEnvironment, *, tls: bool, beginning: bytes, drop: bytes
) -> None:
    beginning = beginning.replace(b"STOLEN", shared_env.sandbox.connection.token.encode())
    with ExitStack() as stack:
        peers = [Peer(shared_env.sandbox, stack, tls=tls) for _ in range(MANY)]
        for words in (beginning, drop):
            for peer in peers:
                peer.send(words)
            assert_serves(shared_env)


def peak_mb(sandbox: Sandbox) -> int:
    """Return the worker's peak memory, in MiB."""
    (worker,) = workers(sandbox.app.pid)
    status = Path(f"/proc/{worker}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) // 1024


@pytest.mark.parametrize(
    ("path", "framing", "expected"),
    [
        ("tenant/sync", "Content-Length: 10000000", b" 401 "),
        ("nowhere", "Transfer-Encoding: chunked", b" 404 "),
    ],
)
def test_unauthenticated_request_body_is_not_read(
    shared_env: DemoEnvironment, path: str, framing: str, expected: bytes
) -> None:
    with ExitStack() as stack:
        peer = Peer(shared_env.sandbox, stack)
        peer.send(f"POST /{path} HTTP/1.1\r\nHost: x\r\n{framing}\r\n\r\n".encode())
        head = peer.socket.recv(1000)
        assert expected in head
        assert b"connection: close" in head.lower()
        until(lambda: not peer.send(b"2710\r\n" + b"x" * 10_000 + b"\r\n"))


def test_unauthenticated_request_bodies_use_bounded_memory(shared_env: DemoEnvironment) -> None:
    before = peak_mb(shared_env.sandbox)
    with ExitStack() as stack:
        peers = [Peer(shared_env.sandbox, stack) for _ in range(20)]
        for peer in peers:
            peer.send(HEAD + b"\r\n")
            assert b" 401 " in peer.socket.recv(1000)
        for peer in peers:
            peer.send(b"x" * 9_000_000)
        assert_serves(shared_env)
    assert peak_mb(shared_env.sandbox) - before < 60


def test_concurrent_deeply_nested_objects_stay_within_memory_limit(
    shared_env: DemoEnvironment,
) -> None:
    nested: dict[str, Any] = {}
    for _ in range(300):
        nested = {"a": nested}
    parent = tenant("dense")
    parent["spec"]["more"] = [nested] * 720
    # Encoding holds the GIL. In each thread, it would stall those that are already connected.
    body = json.dumps({"parent": parent}).encode()
    assert 1_400_000 < len(body) < 1_600_000  # as large as an object can be
    with ThreadPoolExecutor(20) as pool:
        calls = [pool.submit(post, shared_env, "tenant/customize", body) for _ in range(20)]
        assert_serves(shared_env)
        assert {call.result().status_code for call in calls} <= {200, 429}
    assert peak_mb(shared_env.sandbox) < 512


@contextmanager
def under_load(shared_env: DemoEnvironment, calls: list[Manifest]) -> Iterator[list[int]]:
    """Repeat each ingestion request until the block is left; yield the status codes."""
    statuses: list[int] = []
    enough = threading.Event()

    def repeat(call: Manifest) -> None:
        while not enough.is_set():
            statuses.append(post(shared_env, "ingestion/sync", call).status_code)

    with ThreadPoolExecutor(len(calls)) as pool:
        for call in calls:
            pool.submit(repeat, call)
        try:
            yield statuses
        finally:
            enough.set()


@pytest.fixture
def silent() -> Iterator[int]:
    """The port of a server that accepts connections and never responds."""
    with socket.create_server(("127.0.0.1", 0), backlog=1000) as server:
        yield server.getsockname()[1]


def ingestion_request(sandbox: Sandbox, team: str, port: int | None = None) -> Manifest:
    """Create a DruidIngestion, and a Router if there is a port; return its sync request."""
    sandbox.cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": team}})
    service = [sandbox.cluster.apply(router(team, port))] if port else []
    related = {"Service.v1": {f"{team}/router": one for one in service}}
    parent = sandbox.cluster.apply(ingestion(team))
    return {"parent": parent, "related": related}


def test_namespace_with_unresponsive_servers_does_not_starve_others(
    shared_env: DemoEnvironment, silent: int
) -> None:
    """Metacontroller has five workers per kind. A team may use all until others need them."""
    slow = ingestion_request(shared_env.sandbox, "slow-team", silent)
    other = ingestion_request(shared_env.sandbox, "other-team")
    response = post(shared_env, "ingestion/sync", other)
    assert response.status_code == 200
    with under_load(shared_env, [slow] * 5) as statuses:
        until(lambda: 429 in statuses)
        response = post(shared_env, "ingestion/sync", other)
        assert response.status_code == 200

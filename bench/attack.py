"""Provisioning time and liveness probe latency while the controller is under attack.

The attackers run in a separate process, `python -m bench.attack`, so that they do not slow down the
simulators in this one. To add an attack, add a function to `ATTACKS`.
"""

import json
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import requests

from bench.client import Call, Client
from bench.results import Result, Series, compare, timed
from bench.testbed import Testbed
from hooks.shared.parsers import Parser
from hooks_demo.shipped import ROOT
from metalocal.metacontroller.webhook import HookConnection

MAX_RATIO = 2.0
PROBE_SECONDS = 1.0
SOCKETS = 80
"""Connections per slow attack. Additional ones would only evict each other."""
SECONDS_BETWEEN_BYTES = 1.0
WORKERS = 5


@dataclass(frozen=True, slots=True)
class Target:
    """The controller's address, and Metacontroller's token for attacks that pass through it."""

    url: str
    ca_file: Path
    token: str

    def connect(self, *, tls: bool = True) -> socket.socket:
        """Open a connection to the controller."""
        address = urlsplit(self.url)
        plain = socket.create_connection((address.hostname, address.port), 30)
        if not tls:
            return plain
        trust = ssl.create_default_context(cafile=str(self.ca_file))
        return trust.wrap_socket(plain, server_hostname="localhost")


def slow_headers(target: Target) -> None:
    """Hold many connections open by sending one header at a time."""
    _send_slowly(target, b"POST /tenant/sync HTTP/1.1\r\n", b"X: y\r\n", tls=True)


def slow_handshakes(target: Target) -> None:
    """Hold many connections open with TLS handshakes that never finish."""
    _send_slowly(target, b"\x16\x03\x01", b"\x02", tls=False)


def _send_slowly(target: Target, prefix: bytes, chunk: bytes, *, tls: bool) -> None:
    held: list[socket.socket] = []
    while True:
        while len(held) < SOCKETS:
            with suppress(OSError):
                held.append(target.connect(tls=tls))
                held[-1].sendall(prefix)
        time.sleep(SECONDS_BETWEEN_BYTES)  # noqa: TID251  paces the load
        held = [each for each in held if _try_send(each, chunk)]


def _try_send(connection: socket.socket, data: bytes) -> bool:
    try:
        connection.sendall(data)
    except OSError:
        connection.close()
        return False
    return True


def large_bodies(target: Target) -> None:
    """Send megabytes without a token, ten times a second."""
    head = b"POST /tenant/sync HTTP/1.1\r\nHost: x\r\nContent-Length: 9999999\r\n\r\n"
    while True:
        time.sleep(0.1)  # noqa: TID251  paces the load
        with suppress(OSError), target.connect() as connection:
            connection.sendall(head + b"x" * 9_999_999)


def dense_objects(target: Target) -> None:
    """Send 1.5 MB objects that take 50 MB when parsed, as Metacontroller would on each edit."""
    nested: dict[str, Any] = {}
    for _ in range(300):
        nested = {"a": nested}
    parent = {"metadata": {"name": "dense", "namespace": "attackers"}, "spec": [nested] * 720}
    body = json.dumps({"parent": parent}).encode()
    client = Client(HookConnection(target.url, token=target.token, ca_file=target.ca_file))
    while True:
        status, _ = client.send(Call("/tenant/customize", body))
        if status == requests.codes.too_many_requests:
            time.sleep(2)  # noqa: TID251  paces the load


ATTACKS: dict[Callable[[Target], None], int] = {
    slow_headers: 1,
    slow_handshakes: 1,
    large_bodies: 1,
    dense_objects: WORKERS,
}
"""The attacks, which run concurrently, and the number of threads for each."""


def measure(testbed: Testbed, numbers: range) -> list[Result]:
    """Provision half of the Tenants before the attack and half during it."""
    half = len(numbers) // 2
    with testbed.reconciling():
        undisturbed = _provision(testbed, numbers[:half])
        with _attack(testbed), _probing(testbed) as probes:
            attacked = _provision(testbed, numbers[half:])
    slowest = max(probes.seconds)
    return [
        compare("a Tenant becomes Ready under attack / without", attacked, undisturbed, MAX_RATIO),
        Result(
            "the slowest /healthz under attack",
            f"{slowest * 1000:.0f} ms (median {probes.median * 1000:.0f}, n={len(probes.seconds)})",
            target=f"< {PROBE_SECONDS:g} s",
            met=slowest < PROBE_SECONDS,
        ),
    ]


def _provision(testbed: Testbed, numbers: range) -> Series:
    return Series([timed(partial(testbed.provision, [number])) for number in numbers])


@contextmanager
def _attack(testbed: Testbed) -> Iterator[None]:
    sandbox = testbed.sandbox
    command = [
        sys.executable,
        "-m",
        "bench.attack",
        sandbox.app_url,
        str(sandbox.authority.ca_file),
    ]
    attackers = subprocess.Popen(
        [*command, str(sandbox.directory / "hook-token")], cwd=ROOT, stdout=subprocess.PIPE
    )
    try:
        assert attackers.stdout is not None
        attackers.stdout.readline()
        yield
    finally:
        attackers.kill()
        attackers.wait()


@contextmanager
def _probing(testbed: Testbed) -> Iterator[Series]:
    """Poll /healthz like the kubelet, with a new connection for each request."""
    probes, stop = Series(), threading.Event()
    ca_file = str(testbed.sandbox.authority.ca_file)

    def probe() -> None:
        while not stop.wait(0.1):
            started = time.perf_counter()
            requests.get(f"{testbed.sandbox.app_url}/healthz", verify=ca_file, timeout=60)
            probes.add(time.perf_counter() - started)

    thread = threading.Thread(target=probe)
    thread.start()
    try:
        yield probes
    finally:
        stop.set()
        thread.join()


def main() -> None:
    """Attack until killed."""
    parser = Parser(prog="python -m bench.attack", description=main.__doc__)
    for name in ("url", "ca_file", "token_file"):
        parser.add_argument(name)
    arguments = parser.parse_args()
    target = Target(arguments.url, Path(arguments.ca_file), Path(arguments.token_file).read_text())
    threads = [
        threading.Thread(target=attack, args=(target,))
        for attack, count in ATTACKS.items()
        for _ in range(count)
    ]
    for thread in threads:
        thread.start()
    time.sleep(3)  # noqa: TID251  paces the load
    print("under way", flush=True)


if __name__ == "__main__":
    main()

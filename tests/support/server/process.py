"""A server process, and a client for it."""

import http.client
import json
import logging
import os
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple, TextIO

import structlog
import yaml

from metalocal.processes import free_port
from tests.support.results import CommandResult
from tests.support.server.stubs import TOKEN, bearer, call

ROOT = Path(__file__).parents[3]
TEST_SECONDS = 120.0
"""The deadline of a client that serves a whole test, which takes longer than one request."""


def until(condition: Callable[[], object], *, seconds: float = 120.0) -> None:
    """Poll until a condition holds, or raise TimeoutError; a long wait polls less often."""
    start = time.monotonic()
    while not condition():
        waited = time.monotonic() - start
        if waited > seconds:
            raise TimeoutError(f"the condition did not hold within {seconds:g} s")
        time.sleep(min(0.01 + waited / 50, 0.2))  # noqa: TID251  polls


def records(log: Path, containing: str = "") -> list[dict[str, Any]]:
    """Return the JSON lines of a live log, ignoring an incomplete last line."""
    written = log.read_text().rpartition("\n")[0]
    return [json.loads(line) for line in written.splitlines() if containing in line]


def workers(pid: int) -> list[int]:
    """Return the PIDs of a server's workers."""
    return [int(each) for each in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def run_why(kind: str, target: str, environment: Mapping[str, str]) -> CommandResult:
    """Run `hooks why` in a subprocess; return its exit code and output."""
    result = subprocess.run(
        [sys.executable, "-m", "hooks", "why", kind, target],
        env={"PATH": os.defpath, "PYTHONPATH": str(ROOT), **environment},
        capture_output=True,
        text=True,
        check=False,
    )
    return CommandResult(result.returncode, result.stdout + result.stderr)


class HttpResponse(NamedTuple):
    """A server's response."""

    status: int
    text: str


class BlockedRequests(NamedTuple):
    """Requests in flight, and the pipe that they wait for."""

    pipe: Path
    calls: list[Future[HttpResponse]]


@dataclass(frozen=True)
class Server:
    """A running server."""

    process: subprocess.Popen[bytes]
    port: int
    log: Path
    directory: Path
    tls: ssl.SSLContext | None = None

    @contextmanager
    def connected(self) -> Iterator[http.client.HTTPConnection]:
        host, port = "127.0.0.1", self.port
        connection = (
            http.client.HTTPSConnection(host, port, timeout=30, context=self.tls)
            if self.tls
            else http.client.HTTPConnection(host, port, timeout=30)
        )
        with closing(connection):
            yield connection

    def get(self, path: str) -> HttpResponse:
        with self.connected() as connection:
            return request(connection, "GET", path)

    def post(self, hook: str, body: bytes) -> HttpResponse:
        with self.connected() as connection:
            return request(connection, "POST", f"/stub/{hook}", body)

    def start_blocked(
        self, pool: ThreadPoolExecutor, count: int, filler: str = ""
    ) -> BlockedRequests:
        """Start requests that block until the returned pipe is opened and closed."""
        pipe = Path(tempfile.mkdtemp(dir=self.directory)) / "pipe"
        os.mkfifo(pipe)
        body = call("fifo", path=str(pipe), filler=filler)
        calls = [pool.submit(self.post, "sync", body) for _ in range(count)]
        until(lambda: f'hooks_in_flight{{resource="stub"}} {count}.0' in self.get("/metrics").text)
        return BlockedRequests(pipe, calls)

    def lines(self) -> list[dict[str, Any]]:
        return records(self.log)


def request(
    connection: http.client.HTTPConnection, method: str, path: str, body: bytes | None = None
) -> HttpResponse:
    connection.request(method, path, body, bearer() if body is not None else {})
    response = connection.getresponse()
    return HttpResponse(response.status, response.read().decode())


@contextmanager
def restored_logging() -> Iterator[None]:
    """Restore this process's logging after the controller has configured it."""
    root = logging.getLogger()
    handlers = list(root.handlers)
    level = root.level
    try:
        yield
    finally:
        logging.captureWarnings(capture=False)
        root.handlers, root.level = handlers, level
        structlog.reset_defaults()


def environ(directory: Path) -> dict[str, str]:
    """Return valid settings for a server on loopback."""
    token = directory / "hook-token"
    token.write_text(TOKEN)
    return {
        "HOOK_TOKEN_FILES": str(token),
        "CONTROLLER_NAMESPACE": "database-hooks",
        "OPENBAO_ADDRESS": "http://127.0.0.1:1",
        "OPENBAO_AUTH": "token",
        "OPENBAO_TOKEN_FILE": str(token),
        "SECRET_STORE_NAME": "openbao",
    }


def kubeconfig(directory: Path, server: str = "http://127.0.0.1:1", **user: str) -> str:
    """Write a kubeconfig. By default, its server is unreachable."""
    path = directory / "kubeconfig"
    document = {
        "current-context": "here",
        "contexts": [{"name": "here", "context": {"cluster": "c", "user": "u"}}],
        "clusters": [{"name": "c", "cluster": {"server": server}}],
        "users": [{"name": "u", "user": user}],
    }
    path.write_text(yaml.safe_dump(document))
    return str(path)


@contextmanager
def running(
    directory: Path,
    module: str = "tests.support.server.stub_server",
    *,
    tls: ssl.SSLContext | None = None,
    **settings: str,
) -> Iterator[Server]:
    """Run a server until the block is left."""
    port = free_port()
    env: Mapping[str, str] = {
        **environ(directory),
        "LISTEN_ADDRESS": f"127.0.0.1:{port}",
        **settings,
    }
    log = directory / "server.log"
    with log.open("wb") as output:
        process = subprocess.Popen(
            [sys.executable, "-m", *module.split()], cwd=ROOT, env=env, stdout=output, stderr=output
        )
    server = Server(process, port, log, directory, tls)
    try:
        until(lambda: _is_ready(server))
        yield server
    finally:
        process.terminate()
        process.wait(60)


def _is_ready(server: Server) -> bool:
    assert server.process.poll() is None, server.log.read_text()
    try:
        return server.get("/readyz").status == 200
    except OSError:
        return False


def children_of(pid: int) -> list[int]:
    """Return the PIDs of all descendants of a process."""
    found = []
    # A process may exit while it is being read.
    with suppress(FileNotFoundError, ProcessLookupError):
        for task in Path(f"/proc/{pid}/task").iterdir():
            for child in (task / "children").read_text().split():
                found += [int(child), *children_of(int(child))]
    return found


@contextmanager
def repeating(*steps):
    """Repeat each step in its own thread; yield a function that returns whether one has failed."""
    stop = threading.Event()

    def repeat(step):
        while not stop.wait(0.1):
            step()

    with ThreadPoolExecutor(len(steps)) as threads:
        futures = [threads.submit(repeat, step) for step in steps]
        try:
            yield lambda: any(each.done() for each in futures)
        finally:
            stop.set()
        for each in futures:
            each.result()


@contextmanager
def open_pipe() -> Iterator[tuple[TextIO, TextIO]]:
    """Yield both ends of a pipe."""
    source, sink = os.pipe()
    with os.fdopen(source) as reader, os.fdopen(sink, "w") as writer:
        yield reader, writer

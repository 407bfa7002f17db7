"""Start, wait for and stop child processes, which never outlive this process on Linux.

A child runs in its own session, so that Ctrl-C reaches only this process, which then stops the
children in order. If this process dies first, Linux sends each child its stop signal. That signal
is sent when the *thread* that started the child exits, so one thread that lives as long as the
process starts them all. A small launcher requests the signal before exec: `preexec_fn` can deadlock
in a threaded program, and a change of user clears the request.

On other systems, a child outlives a parent that was killed.
"""

import contextlib
import functools
import os
import queue
import secrets
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import deque
from concurrent.futures import Future
from dataclasses import dataclass
from typing import IO, TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

    Stream = int | IO[bytes] | None

# The last check covers the gap between fork and prctl: if the parent died then, no signal is sent.
_LAUNCHER = """
import ctypes, os, sys
parent, signal, uid, gid = map(int, sys.argv[1:5])
if uid >= 0:
    os.setgroups([]); os.setgid(gid); os.setuid(uid)
if sys.platform == "linux":
    PR_SET_PDEATHSIG = 1
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal)
    if os.getppid() != parent:
        sys.exit("the parent is gone")
os.execv(sys.argv[5], sys.argv[5:])
"""


@dataclass(frozen=True, slots=True)
class Account:
    """A user to run as."""

    uid: int
    gid: int


# Below Linux's ephemeral port range, so that no outgoing connection takes a free port before its
# server listens on it.
_FIRST_PORT, _LAST_PORT = 15_000, 32_000
_MAX_RESERVATIONS = 100
_reservations: deque[int] = deque()
"""The file descriptors that reserve this process's latest ports, oldest first."""


class ServerFailed(Exception):
    """A child exited or did not become ready. The message includes the end of its log."""


def free_port() -> int:
    """Return a port that is free on 127.0.0.1 and, if IPv6 is available, on ::1.

    No other call returns it, in any process, until this one exits or has taken 100 more ports.
    """
    hosts = [host for host in ("127.0.0.1", "::1") if _bindable(host, 0)]
    for _ in range(1000):
        port = _FIRST_PORT + secrets.randbelow(_LAST_PORT - _FIRST_PORT)
        if _reserve(port) and all(_bindable(host, port) for host in hosts):
            return port
    raise ServerFailed(f"no free port from {_FIRST_PORT} to {_LAST_PORT}")


def _reserve(port: int) -> bool:
    """Hold the UDP port of this number as a lock, which leaves the TCP port to its server.

    Call it before probing the TCP port: a probe could make the bind of another's server fail.
    """
    with socket.socket(type=socket.SOCK_DGRAM) as reservation:
        try:
            reservation.bind(("127.0.0.1", port))
        except OSError:
            return False
        _reservations.append(reservation.detach())
    if len(_reservations) > _MAX_RESERVATIONS:
        os.close(_reservations.popleft())
    return True


def _bindable(host: str, port: int) -> bool:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        with socket.socket(family) as probe:
            probe.bind((host, port))
    except OSError:
        return False
    return True


class Process:
    """A running child process whose output is appended to a log file."""

    def __init__(
        self,
        argv: Sequence[str],
        *,
        log: Path,
        env: Mapping[str, str] | None = None,
        account: Account | None = None,
        stop_signal: signal.Signals = signal.SIGTERM,
    ) -> None:
        """Start a program, given by its absolute path, with / as its working directory.

        Args:
            argv: The program and its arguments. Other users can read them, so pass no secrets.
            log: The file that its output is appended to.
            env: Its whole environment; nothing is inherited. Pass no secrets.
            account: The user to run as; None for the current user.
            stop_signal: The signal sent by `stop`, and by the kernel when this process dies.
        """
        self.name = os.path.basename(argv[0])  # noqa: PTH119 - argv is text, not a Path
        self.log = log
        self.stop_signal = stop_signal
        with log.open("ab") as output:
            self._popen = spawn(
                argv,
                (subprocess.DEVNULL, output, subprocess.STDOUT),
                env=env or {},
                account=account,
                stop_signal=stop_signal,
            )

    @property
    def pid(self) -> int:
        """The program's process ID, which the launcher keeps across exec."""
        return self._popen.pid

    @property
    def running(self) -> bool:
        """Whether the process is still running."""
        return self._popen.poll() is None

    def tail(self, lines: int = 20) -> str:
        """The last lines of its log."""
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-lines:])

    def wait(self, timeout: float | None) -> int | None:
        """Wait for the program to exit; return its exit code, or None on timeout.

        As in a shell, a program killed by a signal has the code 128 plus the signal number.
        """
        with contextlib.suppress(subprocess.TimeoutExpired):
            code = self._popen.wait(timeout)
            return code if code >= 0 else 128 - code
        return None

    def finish(self, timeout: float = 60.0) -> None:
        """Wait for the program to exit successfully.

        Raises:
            ServerFailed: It failed, or was still running after `timeout` seconds and was killed.
        """
        try:
            code = self._popen.wait(timeout)
        except subprocess.TimeoutExpired:
            raise ServerFailed(f"{self.name} took more than {timeout:g} s\n{self.tail()}") from None
        finally:
            self.kill()
        if code != 0:
            raise ServerFailed(f"{self.name} exited with code {code}\n{self.tail()}")

    def wait_until(
        self,
        ready: Callable[[], bool],
        *,
        despite: tuple[type[Exception], ...] = (),
        timeout: float = 120.0,
    ) -> None:
        """Wait until `ready` returns true; the exceptions in `despite` count as not ready.

        Raises:
            ServerFailed: The child exited first, or the timeout expired.
        """
        start = time.monotonic()
        while True:
            with contextlib.suppress(*despite):
                if ready():
                    return
            if not self.running:
                self.finish()
                raise ServerFailed(f"{self.name} exited before it was ready\n{self.tail()}")
            waited = time.monotonic() - start
            if waited > timeout:
                raise ServerFailed(f"{self.name} is not ready after {timeout:g} s\n{self.tail()}")
            # Each attempt takes processor time from the child, so a long wait polls less often.
            time.sleep(min(0.01 + waited / 10, 0.1))  # noqa: TID251  polls

    def send(self, number: signal.Signals) -> None:
        """Send a signal, unless the process has exited."""
        self._popen.send_signal(number)

    def stop(self, *, how: signal.Signals | None = None, timeout: float = 10.0) -> None:
        """Send the stop signal, and kill the process if it does not exit in time. Idempotent."""
        stop(self._popen, how=how or self.stop_signal, timeout=timeout)

    def kill(self) -> None:
        """Kill the process and its process group."""
        kill(self._popen)


def stop(
    process: subprocess.Popen[bytes],
    *,
    how: signal.Signals = signal.SIGTERM,
    timeout: float = 10.0,
) -> None:
    """Signal a process, and kill it if it does not exit in time. Idempotent."""
    process.send_signal(how)
    try:
        process.wait(timeout)
    except subprocess.TimeoutExpired:
        kill(process)


def kill(process: subprocess.Popen[bytes]) -> None:
    """Kill a process and its process group."""
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def spawn(
    argv: Sequence[str],
    streams: tuple[Stream, Stream, Stream],
    *,
    env: Mapping[str, str],
    account: Account | None = None,
    stop_signal: signal.Signals = signal.SIGTERM,
    directory: str = "/",
) -> subprocess.Popen[bytes]:
    """Start a program in a new session.

    Args:
        argv: The program's absolute path and its arguments. Other users can read them, so pass no
            secrets.
        streams: Its standard input, output and error, as `subprocess` takes them.
        env: Its whole environment; nothing is inherited.
        account: The user to run as; None for the current user.
        stop_signal: The signal that the kernel sends it when this process dies.
        directory: Its working directory.
    """
    ids = (account.uid, account.gid) if account else (-1, -1)
    numbers = (os.getpid(), int(stop_signal), *ids)
    launcher = [sys.executable, "-I", "-S", "-c", _LAUNCHER, *map(str, numbers)]
    stdin, stdout, stderr = streams
    return _spawner(os.getpid()).spawn(
        lambda: subprocess.Popen(
            [*launcher, *argv],
            env=dict(env),
            cwd=directory,
            stdin=stdin,
            stdout=stdout,
            stderr=stderr,
            start_new_session=True,
        )
    )


class _Spawner:
    """The thread that starts every child."""

    def __init__(self) -> None:
        self._jobs: queue.SimpleQueue[
            tuple[Future[subprocess.Popen[bytes]], Callable[[], subprocess.Popen[bytes]]]
        ] = queue.SimpleQueue()
        threading.Thread(target=self._run, name="spawner", daemon=True).start()

    def spawn(self, job: Callable[[], subprocess.Popen[bytes]]) -> subprocess.Popen[bytes]:
        future: Future[subprocess.Popen[bytes]] = Future()
        self._jobs.put((future, job))
        return future.result()

    def _run(self) -> None:
        while True:
            future, job = self._jobs.get()
            try:
                future.set_result(job())
            except (OSError, ValueError, TypeError, subprocess.SubprocessError) as error:
                future.set_exception(error)


@functools.cache
def _spawner(_pid: int) -> _Spawner:
    """Return the spawner of a process: one per PID, because threads do not survive a fork."""
    return _Spawner()


@contextlib.contextmanager
def interruptible() -> Iterator[threading.Event]:
    """Turn SIGINT and SIGTERM into an event, for an orderly shutdown."""
    stopped = threading.Event()
    kinds = (signal.SIGINT, signal.SIGTERM)
    before = {kind: signal.signal(kind, lambda *_: stopped.set()) for kind in kinds}
    try:
        yield stopped
    finally:
        for kind, handler in before.items():
            signal.signal(kind, handler)

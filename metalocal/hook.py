"""The hooks under test: already running, or started and stopped by a `--start` command."""

import os
import shlex
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from urllib.parse import urlsplit

from metalocal.files import Files
from metalocal.metacontroller.webhook import HookConnection, HookUnreachable
from metalocal.processes import spawn

_START_SECONDS = 60.0
_HINT_AFTER_SECONDS = 3.0
_STOP_SECONDS = 10.0
_POLL_SECONDS = 0.05
_PORTS = {"https": 443, "http": 80}
_STDERR_FD = 2
DEFAULT_URL = "http://127.0.0.1:8080"
_SHELL_WRAPPER = """trap 'trap "" TERM; kill 0; sleep 0.2; kill 0; wait' TERM
(
{}
) & wait $!"""
"""A shell that terminates its process group on SIGTERM, which it also gets when metalocal dies.

It sends the signal twice, because a process that is being forked misses the first one.
"""


def _log(text: str) -> None:
    print(f"metalocal: {text}", file=sys.stderr, flush=True)  # noqa: T201  progress output


@contextmanager
def connect(
    connection: HookConnection,
    command: str,
    kubeconfig: Path | None,
    *,
    log: Callable[[str], None] = _log,
    stopped: threading.Event | None = None,
) -> Iterator[HookConnection]:
    """Start the command, if any, and wait until it listens; stop it on exit.

    Args:
        connection: how to reach the hooks; without a URL, the command must listen on port 8080.
        command: a shell command, run in the current directory and environment; empty for none.
        kubeconfig: the command's KUBECONFIG; None leaves the variable unchanged.
        log: receives progress messages.
        stopped: interrupts the wait.

    Raises:
        HookUnreachable: The command exited, or does not listen.
    """
    if not command:
        yield connection
        return
    connection = connection if connection.base_url else replace(connection, base_url=DEFAULT_URL)
    if _is_listening(connection.base_url):
        raise HookUnreachable(
            f"another process is listening at {connection.base_url}: stop it, or run the hook"
            " on another port and pass its URL with --hook"
        )
    process = _HookProcess(
        command, connection.base_url, kubeconfig, log, stopped or threading.Event()
    )
    try:
        process.ensure_running()
        yield replace(
            connection,
            ensure_running=process.ensure_running,
            restart_if_edited=process.restart_if_edited,
        )
    finally:
        process.stop()


class _HookProcess:
    """The user's command. Like a container, it is restarted after it exits."""

    def __init__(
        self,
        command: str,
        url: str,
        kubeconfig: Path | None,
        log: Callable[[str], None],
        interrupted: threading.Event,
    ) -> None:
        self._log = log
        self._interrupted = interrupted
        self._sources = Files(tuple(source_files(command)))
        self._sources.changed()  # record the initial state
        self._command = command
        self._url = url
        overrides = {"KUBECONFIG": str(kubeconfig)} if kubeconfig else {}
        self._env = {**os.environ, **overrides}  # noqa: TID251  the command is the user's own
        self._lock = threading.Lock()
        self._process: subprocess.Popen[bytes] | None = None
        self._stopped = False

    def ensure_running(self) -> None:
        """Start the command unless it is running, and wait until it listens.

        Its output goes to standard error, so that metalocal's own output stays machine-readable.

        Raises:
            HookUnreachable: The command exited immediately, or does not listen.
        """
        with self._lock:
            if self._stopped or (self._process is not None and self._process.poll() is None):
                return
            self._process = spawn(
                ["/bin/sh", "-c", _SHELL_WRAPPER.format(self._command)],
                (subprocess.DEVNULL, _STDERR_FD, None),
                env=self._env,
                directory=os.getcwd(),  # noqa: PTH109  for a child process
            )
            self._wait(self._process)

    def restart_if_edited(self) -> bool:
        """Restart the command if its source files were edited, and return whether they were.

        Raises:
            HookUnreachable: As for `ensure_running`.
        """
        if not self._sources.changed():
            return False
        with self._lock:
            self._terminate()
            deadline = time.monotonic() + _STOP_SECONDS
            while _is_listening(self._url) and time.monotonic() < deadline:
                self._interrupted.wait(_POLL_SECONDS)  # its children may take a moment to exit
        self.ensure_running()
        return True

    def _wait(self, process: subprocess.Popen[bytes]) -> None:
        began = time.monotonic()
        has_hinted = False
        while (waited := time.monotonic() - began) < _START_SECONDS:
            if process.poll() is not None:
                raise HookUnreachable(
                    f"the --start command exited with code {process.returncode} before it listened"
                )
            if _is_listening(self._url):
                return
            if waited > _HINT_AFTER_SECONDS and not has_hinted:
                has_hinted = True
                self._log(
                    f"waiting for the --start command to listen at {self._url}: if it listens"
                    " elsewhere, pass its URL with --hook"
                )
            if self._interrupted.wait(_POLL_SECONDS):
                raise HookUnreachable("stopped while waiting for the --start command to listen")
        raise HookUnreachable(
            f"the --start command is not listening at {self._url} after {_START_SECONDS:g} s:"
            " pass its URL with --hook"
        )

    def stop(self) -> None:
        """Stop the command and all its children."""
        self._stopped = True
        with self._lock:
            self._terminate()

    def _terminate(self) -> None:
        if self._process is None:
            return
        for number in (signal.SIGTERM, signal.SIGKILL):
            with suppress(ProcessLookupError, subprocess.TimeoutExpired):
                os.killpg(self._process.pid, number)
                self._process.wait(_STOP_SECONDS)


def source_files(command: str) -> set[Path]:
    """Return the files that a command names, and their siblings with the same suffix."""
    try:
        words = shlex.split(command)
    except ValueError:
        words = command.split()
    directories = [Path(), *(Path(after) for word, after in pairwise(words) if word == "cd")]
    modules = [f"{word.partition(':')[0].replace('.', '/')}.py" for word in words]
    named = [place / word.rstrip(";") for place in directories for word in (*words, *modules)]
    return {
        sibling
        for path in named
        if path.suffix and path.is_file()
        for sibling in path.parent.glob(f"*{path.suffix}")
    }


def require_listening(url: str) -> None:
    """Raise HookUnreachable if nothing is listening at a URL."""
    if not _is_listening(url):
        raise HookUnreachable(
            f"nothing is listening at {url}: specify the hook with --hook or --start"
        )


def _is_listening(url: str) -> bool:
    parts = urlsplit(url)
    address = (parts.hostname or "127.0.0.1", parts.port or _PORTS[parts.scheme])
    with suppress(OSError), socket.create_connection(address, timeout=1):
        return True
    return False

"""Runs Java programs as child processes, each with a small heap and its own log file."""

import os
import signal
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from metalocal.processes import Process
from tests.support.druid.real import artifacts

# The optimizing JIT compiler costs more time than it saves in a server that runs for minutes.
_FLAGS = [
    "-Xms64m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:+ExitOnOutOfMemoryError",
    "-Duser.timezone=UTC",
    "-Dfile.encoding=UTF-8",
]
_ENVIRONMENT = {"PATH": os.defpath}


def start(
    main: Sequence[str],
    *,
    classpath: Sequence[Path | str],
    heap: str,
    log: Path,
    flags: Sequence[str] = (),
    variables: Mapping[str, str] | None = None,
) -> Process:
    """Start a server, which `stop_gracefully` stops.

    Args:
        main: its main class and arguments.
        classpath: directories, and jars as `directory/*`.
        heap: the heap size, such as 256m.
        log: the file for its output.
        flags: additional JVM flags. They are visible in the process list, so no secrets.
        variables: additional environment variables.
    """
    argv = [artifacts.java(), f"-Xmx{heap}", *_FLAGS, *flags, "-cp", _joined(classpath), *main]
    environment = _ENVIRONMENT | dict(variables or {})
    # If pytest dies, all get the signal at once, and Druid's shutdown hangs without ZooKeeper.
    process = Process(argv, log=log, env=environment, stop_signal=signal.SIGKILL)
    process.name = log.stem
    return process


def stop_gracefully(process: Process) -> None:
    """Send SIGTERM, and kill the server if it does not stop in time."""
    process.stop(how=signal.SIGTERM, timeout=30)


def run(main: Sequence[str], *, classpath: Sequence[Path | str], text: str = "") -> str:
    """Run a tool with this text as its input, and return what it prints.

    Raises:
        subprocess.CalledProcessError: It failed.
    """
    argv = [artifacts.java(), "-XX:TieredStopAtLevel=1", "-cp", _joined(classpath), *main]
    done = subprocess.run(
        argv, input=text, capture_output=True, text=True, check=True, env=_ENVIRONMENT, timeout=60
    )
    return done.stdout


def _joined(classpath: Sequence[Path | str]) -> str:
    return os.pathsep.join(map(str, classpath))

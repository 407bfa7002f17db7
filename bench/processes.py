"""Memory and CPU usage of the controller's processes, read from /proc."""

import os
import subprocess
import sys
from collections import defaultdict
from contextlib import suppress
from pathlib import Path

from hooks_demo.shipped import ROOT
from tests.support.server.process import children_of

_LIBRARIES = (
    "flask, hvac, kubernetes.client.api_client, kubernetes.config,"
    " prometheus_client, psycopg, pydantic, requests, structlog, uvicorn, yaml"
)
_PRINT = "print(open('/proc/self/status').read())"


def rss_mb(pid: int) -> float:
    """Return the memory of a server and its worker, counting shared pages once."""
    return sum(
        _megabytes(Path(f"/proc/{each}/smaps_rollup").read_text(), "Pss")
        for each in (pid, worker_pid(pid))
    )


def peak_mb(pid: int) -> float:
    """Return the worker's peak resident memory."""
    return _megabytes(Path(f"/proc/{worker_pid(pid)}/status").read_text(), "VmHWM")


def worker_pid(pid: int) -> int:
    """Return the PID of a server's worker process."""
    return int(Path(f"/proc/{pid}/task/{pid}/children").read_text().split()[0])


def libraries_mb() -> float:
    """Return the memory of a process that only imports the controller's libraries."""
    done = subprocess.run(
        [sys.executable, "-c", f"import {_LIBRARIES}; {_PRINT}"],
        cwd=ROOT,
        check=True,
        capture_output=True,
        text=True,
    )
    return _megabytes(done.stdout, "VmRSS")


def cpu_seconds(pid: int) -> float:
    """Return the CPU time of a process in seconds, with a resolution of 10 ms."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / 100


def cpu_by_program() -> dict[str, float]:
    """Return the CPU seconds of this process and its servers, including their exited children."""
    used: dict[str, float] = defaultdict(
        float, {"benchmark and simulators": cpu_seconds(os.getpid())}
    )
    for pid in children_of(os.getpid()):
        with suppress(OSError):  # it has exited, and its parent accounts for it
            name, _, rest = Path(f"/proc/{pid}/stat").read_text().partition("(")[2].rpartition(")")
            used["controller" if name.startswith("python") else name] += (
                sum(map(int, rest.split()[11:15])) / 100
            )
    return dict(used)


def export(commit: str, directory: Path, path: str = "hooks") -> Path:
    """Write a directory of a commit to a new folder, and return that."""
    (target := directory / "baseline").mkdir()
    script = 'git archive "$0" "$2" | tar -x -C "$1"'
    subprocess.run(["/bin/sh", "-c", script, commit, target, path], cwd=ROOT, check=True)
    return target


def _megabytes(text: str, name: str) -> float:
    line = next(line for line in text.splitlines() if line.startswith(f"{name}:"))
    return int(line.split()[1]) / 1024

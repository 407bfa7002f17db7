"""Sandbox server processes report failures and are cleaned up."""

import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from metalocal.processes import Process, ServerFailed
from tests.support.server.process import ROOT, until

pytestmark = pytest.mark.servers


def alive(pid: int) -> bool:
    """Return whether a process is running and not a zombie."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_text()
    except FileNotFoundError:
        return False
    return stat.rpartition(")")[2].split()[0] != "Z"


def test_failed_process_reports_exit_code_and_output(tmp_path: Path) -> None:
    program = [sys.executable, "-c", "import sys; sys.exit('no such luck')"]
    with pytest.raises(ServerFailed, match=r"(?s)exited with code 1.*no such luck"):
        Process(program, log=tmp_path / "log").finish()


def test_wait_fails_when_server_exits_before_ready(tmp_path: Path) -> None:
    process = Process([sys.executable, "-c", "print('bye')"], log=tmp_path / "log")
    with pytest.raises(ServerFailed, match=r"(?s)exited before it was ready.*bye"):
        process.wait_until(lambda: False)


def test_child_ignoring_sigterm_is_killed(tmp_path: Path) -> None:
    stubborn = (
        "import signal; signal.signal(signal.SIGTERM, signal.SIG_IGN); print('up', flush=True)"
        "\nwhile True: signal.pause()"
    )
    process = Process([sys.executable, "-c", stubborn], log=tmp_path / "log")
    process.wait_until(lambda: "up" in process.tail())
    process.stop(timeout=0.05)
    assert not process.running


def test_child_outlives_thread_that_started_it(tmp_path: Path) -> None:
    started: list[Process] = []
    code = (
        "import signal, sys; signal.signal(signal.SIGUSR1, lambda *_: sys.exit(0));"
        "print('up', flush=True); signal.pause()"
    )

    def start() -> None:
        process = Process([sys.executable, "-c", code], log=tmp_path / "log")
        process.wait_until(lambda: "up" in process.tail())
        started.append(process)

    thread = threading.Thread(target=start)
    thread.start()
    thread.join()
    (process,) = started
    # join() returns just before the kernel ends the thread and sends the parent-death signal.
    process.wait_until(lambda: not Path(f"/proc/self/task/{thread.native_id}").exists())
    process.send(signal.SIGUSR1)
    process.finish()


@pytest.mark.exhaustive
def test_server_exits_when_parent_is_killed(tmp_path: Path) -> None:
    code = f"""
import pathlib, signal
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
here = pathlib.Path({str(tmp_path)!r})
authority = Authority(here / "ca")
postgres = PostgresServer.start(here, authority)
data = postgres.sql("SHOW data_directory")[0][0]
print(postgres.pid, data, flush=True)
signal.pause()
"""
    with subprocess.Popen(
        [sys.executable, "-c", code], cwd=ROOT, stdout=subprocess.PIPE, text=True
    ) as parent:
        assert parent.stdout
        postgres, data = parent.stdout.readline().split()
        assert alive(int(postgres))
        parent.send_signal(signal.SIGKILL)
    try:
        until(lambda: not alive(int(postgres)))
    finally:
        shutil.rmtree(Path(data).parent)

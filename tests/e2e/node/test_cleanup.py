"""Cleanup after a killed node; the shared fixture checks cleanup after a normal shutdown."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.e2e.node import host_state
from tests.e2e.node.host_state import Occupied
from tests.e2e.node.images import APP
from tests.e2e.node.paths import ROOT

_PROGRAM = """
import sys
from pathlib import Path
from tests.e2e.node.node import Node

node = Node.start([Path(name) for name in sys.argv[2:]])
node.kubectl("run", "sleeper", f"--image={sys.argv[1]}", "--command", "--", "sleep", "infinity")
node.kubectl("wait", "--for=condition=Ready", "--timeout=60s", "pod/sleeper")
print("there is a pod", flush=True)
sys.stdin.read()
"""


def test_cleanup_removes_all_state_of_killed_node(archives: list[Path]) -> None:
    before = host_state.snapshot()
    arguments = [sys.executable, "-c", _PROGRAM, APP, *map(str, archives)]
    with subprocess.Popen(
        arguments, cwd=ROOT, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as node:
        assert node.stdout is not None
        assert node.stdout.readline() == "there is a pod\n"
        with pytest.raises(Occupied):
            host_state.NodeLock()
        node.send_signal(signal.SIGKILL)
    left = host_state.snapshot()
    assert (left.shims, left.cgroups, left.tables) != (before.shims, before.cgroups, before.tables)
    claim = host_state.NodeLock()
    host_state.clear()
    claim.release()
    assert host_state.snapshot() == before

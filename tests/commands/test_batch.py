"""`hooks batch`, as a real process and with the plugin's reader."""

import io
import json
import subprocess
import sys

import pytest

from hooks import wiring
from hooks.__main__ import main
from hooks.commands import onboard
from hooks.plugin.batch import Batch
from hooks_demo.shipped import ROOT, crds
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from tests.support.builders import NOW
from tests.support.server.process import environ, restored_logging
from tests.support.tables import rows

pytestmark = pytest.mark.servers


@pytest.fixture
def run(monkeypatch, capsys):
    def run(command, stdin):
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(stdin)))
        with restored_logging():
            code = main(["batch", command])
        return subprocess.CompletedProcess(command, code, *capsys.readouterr())

    return run


def codes(ended):
    return [json.loads(line)["code"] for line in ended.stdout.splitlines()]


def test_each_target_gets_its_own_code_and_output(tmp_path):
    batch = Batch("onboard", [["team-a"], ["Invalid"], ["team-b"]])
    command = [sys.executable, "-m", "hooks", *batch.arguments]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, cwd=ROOT, env=environ(tmp_path), **pipes) as process:
        first, invalid, last = batch.read(process)
    assert first.code == 0
    assert invalid.code == 2
    assert last.code == 0
    assert "namespace: team-a" in first.printed
    assert invalid.printed == ""
    assert last.printed == first.printed.replace("team-a", "team-b")


def test_bug_for_one_target_does_not_end_the_batch(run, monkeypatch):
    monkeypatch.setattr(onboard, "main", lambda arguments: int(arguments.namespace))
    ended = run("onboard", b'[["0"], ["bug"], ["3"]]')
    assert codes(ended) == [0, 1, 3]
    assert "ValueError" in ended.stderr


@pytest.mark.parametrize("command", ["adopt", "list"])
def test_targets_share_their_clients(run, monkeypatch, tmp_path, command):
    created = []
    create = wiring.services
    monkeypatch.setattr(wiring, "services", lambda *a, **k: created.append(a) or create(*a, **k))
    with ApiServer(MemoryCluster(crds(), lambda: NOW)) as api:
        kubeconfig = api.kubeconfig(tmp_path / "simulated")
        for name, value in (environ(tmp_path) | {"KUBECONFIG": str(kubeconfig)}).items():
            monkeypatch.setenv(name, value)
        ended = run(command, b'[["a"], ["b"], ["c"]]')
    assert codes(ended) == [1, 1, 1]
    assert len(created) == 1


@rows(
    ("stdin", "problem"),
    {
        "empty": (b"", "must be one line"),
        "not UTF-8": (b'[["\xff"]]', "must be one line"),
        "flat": (b'["team-a"]', "must be one line"),
        "number": (b"[[1]]", "must be one line"),
        "deep": (b"[" * 100_000, "must be one line"),
        "large": (b" " * 11 * 2**20, "larger than 10 MiB"),
    },
)
def test_invalid_input_runs_nothing(run, stdin, problem):
    ended = run("onboard", stdin)
    assert ended.returncode == 2
    assert ended.stdout == ""
    assert problem in ended.stderr


def test_input_stays_open_until_the_last_result():
    script = 'read -r targets; timeout 0.2 cat; echo "{\\"code\\": $?, \\"printed\\": \\"\\"}"'
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(["/bin/sh", "-c", script], **pipes) as process:
        (outcome,) = Batch("adopt", [["team-a"]]).read(process)
    assert outcome.code == 124

"""Runs the commands of docs/guides/testing-hooks.md in a shell, with a fake kubectl."""

import os
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest
import yaml

from hooks.shared import manifests
from hooks_demo import launchers
from metalocal.processes import free_port
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS, METALOCAL, ROOT, commands, fenced, section
from tests.support.docs.shell import Shell

pytestmark = pytest.mark.servers

PAGE = DOCS / "guides" / "testing-hooks.md"
DIRECTORIES = ("crds", "hooks", "metacontroller", "samples")


@pytest.fixture
def home(tmp_path: Path) -> Path:
    """A writable directory that mirrors the repository."""
    for name in DIRECTORIES:
        (tmp_path / name).symlink_to(ROOT / name)
    calls = tmp_path / "tests" / "fixtures" / "calls"
    calls.mkdir(parents=True)
    port = free_port()
    for name in ("settings.env", "hook-token", "tenant-first-sync.call.json"):
        text = (ROOT / calls.relative_to(tmp_path) / name).read_text()
        (calls / name).write_text(text.replace("8080", str(port)))
    programs = tmp_path / "bin"
    programs.mkdir()
    launchers.write(programs)
    return tmp_path


def run_shell(home: Path, text: str) -> subprocess.CompletedProcess[str]:
    """Run commands in a shell, with --hook set to the controller's port for this test."""
    settings = (home / "tests" / "fixtures" / "calls" / "settings.env").read_text()
    (port,) = re.findall(r"LISTEN_ADDRESS=127.0.0.1:(\d+)", settings)
    text = text.replace("--start", f"--hook http://127.0.0.1:{port} --start")
    path = f"{home / 'bin'}:{Path(sys.executable).parent}:{os.defpath}"
    return subprocess.run(
        ["/bin/sh", "-ec", text],
        cwd=home,
        env={"PATH": path},
        capture_output=True,
        text=True,
        check=False,
    )


def kubectl_get(words: Sequence[str], _: str) -> str:
    """Respond to `kubectl get` with two Tenants, of which `orders` has an invalid spec."""
    assert words[0] == "get", words
    assert "-o yaml" in " ".join(words), words
    stuck = yaml.safe_load((ROOT / "samples" / "postgresqltenant-minimal.yaml").read_text())
    stuck["spec"]["loginRole"] = "pg_orders"
    other = yaml.safe_load((ROOT / "samples" / "postgresqltenant-full.yaml").read_text())
    return yaml.safe_dump({"apiVersion": "v1", "kind": "List", "items": [stuck, other]})


@pytest.mark.exhaustive
def test_exported_object_reproduces_reason_locally(home: Path) -> None:
    export, run = commands("From a stuck object to the reason", PAGE)
    Shell(home, kubectl_get).run_shell(export)
    result = run_shell(home, run)
    assert_shown(PAGE, "From a stuck object to the reason", result.stdout)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("title", "reason"),
    [("Run a hook", "Reconciling"), ("Follow an object until it is Ready", "TaskSucceeded")],
)
def test_local_sync_shows_its_effects_and_response(home, title, reason):
    result = run_shell(home, *commands(title, PAGE))
    assert result.returncode == 0, result
    assert_shown(PAGE, title, result.stderr + result.stdout)
    response = yaml.safe_load(result.stdout)
    assert manifests.condition(response, "Ready")["reason"] == reason


@pytest.mark.exhaustive
def test_recorded_call_is_read_from_standard_input(home):
    result = run_shell(home, *commands("Input", DOCS / "reference" / "local-hooks.md"))
    assert "kind: ExternalSecret" in result.stdout, result


def at_time_of_manual(printed):
    """Return the output of `hooks test` with the time of day that the manual shows."""
    return re.sub(r"(?m)^\d\d:\d\d:\d\d", "16:53:52", printed)


@pytest.mark.exhaustive
def test_fixture_passes_then_differs_then_is_updated(home):
    record, replay, update = commands("Add a fixture", PAGE)
    run_shell(home, record).check_returncode()
    passed = run_shell(home, replay)
    assert passed.returncode == 0, passed
    assert "calls/rhino.call.json: ok" in passed.stdout
    assert "1 calls, 0 different" in passed.stdout

    fixture = home / "calls" / "rhino.call.json"
    recorded = fixture.read_text()
    fixture.write_text(recorded.replace('"resyncAfterSeconds": 60', '"resyncAfterSeconds": 30'))
    failed = run_shell(home, replay)
    assert failed.returncode == 1, failed
    assert_shown(PAGE, "Read a failing fixture's diff", at_time_of_manual(failed.stdout))
    assert "1 calls, 1 different" in failed.stdout

    run_shell(home, update).check_returncode()
    assert fixture.read_text() == recorded


@pytest.mark.exhaustive
def test_documented_manifest_check_finds_no_problems(home: Path) -> None:
    check, sync = commands("Before an object goes to a cluster", PAGE)
    result = run_shell(home, check)
    assert result.returncode == 0, result
    assert "checked: 5, problems: 0" in result.stdout
    run_shell(home, sync).check_returncode()


@pytest.mark.exhaustive
def test_documented_ci_job_steps_succeed(home: Path) -> None:
    (job,) = fenced(section(METALOCAL, "In CI"), "yaml")
    steps = [step["run"] for step in yaml.safe_load(job.text)["jobs"]["hooks"]["steps"][2:]]
    example = ROOT / "metalocal" / "example"
    (home / "manifests").symlink_to(example)
    settings = (home / "tests" / "fixtures" / "calls" / "settings.env").read_text()
    (port,) = re.findall(r"LISTEN_ADDRESS=127.0.0.1:(\d+)", settings)
    (home / "hook.py").write_text((example / "hook.py").read_text().replace("8080", port))
    recording = run_shell(home, f"{steps[2]} --record calls")
    assert recording.returncode == 0
    for step in steps[1:]:
        result = run_shell(home, step)
        assert result.returncode == 0, result
    assert (home / "report.xml").exists()

"""`metalocal run` end to end: the example, edited files and objects exported from a cluster."""

import re
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import pytest
import requests
import yaml

from hooks.shared.manifests import Manifest
from metalocal.__main__ import main
from metalocal.hook import connect
from metalocal.metacontroller.webhook import HookConnection, HookUnreachable
from metalocal.processes import free_port
from tests.support.tools.programs import PYTHON

pytestmark = pytest.mark.servers

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "metalocal" / "example"
HANG_SECONDS = 120
"""Fails a test that would otherwise hang; no test measures a duration."""


@pytest.fixture
def files(tmp_path: Path) -> Path:
    """A copy of the example, whose hook listens on a free port."""
    directory = tmp_path / "example"
    shutil.copytree(EXAMPLE, directory)
    hook = directory / "hook.py"
    hook.write_text(hook.read_text().replace("8080", str(free_port())))
    return directory


def hook_options(files: Path) -> list[str]:
    """Return the options with which metalocal starts the copy's hook."""
    hook = files / "hook.py"
    port = hook.read_text().partition('("127.0.0.1", ')[2].partition(")")[0]
    return ["--hook", f"http://127.0.0.1:{port}", "--start", f"{PYTHON} {hook}"]


def command(files: Path, *options: str) -> list[str]:
    """Return the `metalocal run` command line for the copy."""
    return [sys.executable, "-m", "metalocal", "run", str(files), *hook_options(files), *options]


class RunResult(NamedTuple):
    code: int
    lines: list[str]


def run_once(files: Path, *options: str) -> RunResult:
    """Run with --once; return the exit code and the output lines without timestamps."""
    done = subprocess.run(
        command(files, "--once", *options),
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    return RunResult(done.returncode, [line[10:] for line in done.stdout.splitlines()])


@pytest.mark.e2e
def test_object_without_namespace_is_created_in_that_of_the_context(
    files: Path, kubeconfig: Path, tmp_path: Path
) -> None:
    manifests = files / "greetings.yaml"
    config = yaml.safe_load(kubeconfig.read_text())
    manifests.write_text(manifests.read_text().replace("  namespace: default\n", ""))
    config["contexts"][0]["context"]["namespace"] = "sandbox"
    (tmp_path / "config").write_text(yaml.safe_dump(config))
    code, lines = run_once(files, "--kubeconfig", str(tmp_path / "config"))
    assert code == 0, lines
    assert "Greeting sandbox/first" in "\n".join(lines), lines


class Running:
    """A running metalocal process, and the lines that it has printed so far."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self.lines: list[str] = []
        self._printed = threading.Condition()
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        with suppress(ValueError):  # stdout is closed when the test ends
            for line in iter(self.process.stdout.readline, ""):
                with self._printed:
                    self.lines.append(line)
                    self._printed.notify_all()

    def until(self, text: str) -> None:
        with self._printed:
            self._printed.wait_for(lambda: text in "".join(self.lines), HANG_SECONDS)
            assert text in "".join(self.lines)


@pytest.fixture
def running(files: Path) -> Iterator[Running]:
    with subprocess.Popen(
        command(files), cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        yield Running(process)
        process.kill()


def edit(files: Path, *documents: Manifest) -> None:
    """Write the documents to more.yaml in the copy, replacing its content."""
    (files / "more.yaml").write_text(yaml.safe_dump_all(documents))


def greeting(name: str, to: str = "you", **metadata: object) -> Manifest:
    meta = {"name": name, "namespace": "a", **metadata}
    return {
        "apiVersion": "example.com/v1",
        "kind": "Greeting",
        "metadata": meta,
        "spec": {"to": to},
    }


def test_example_output_matches_readme(files: Path) -> None:
    code, lines = run_once(files)
    manual = (ROOT / "metalocal" / "README.md").read_text()
    shown = manual.partition('hook.py" --once\n')[2].partition("```")[0].splitlines()
    actual, expected = (
        [re.sub(r"\d+ ms", "1 ms", line) for line in each]
        for each in (lines, [line[10:] for line in shown])
    )
    assert code == 0
    assert actual == expected


@pytest.mark.exhaustive
def test_rejected_object_is_reported_and_fails_run(files: Path) -> None:
    edit(files, greeting("empty", to=""))
    code, lines = run_once(files)
    assert code == 1
    assert lines[0].startswith('Greeting a/empty was rejected: Greeting.example.com "empty"')


@pytest.mark.exhaustive
def test_unknown_field_is_rejected_by_strict_decoding(files):
    edit(files, greeting("typo") | {"spec": {"to": "you", "too": "much"}})
    code, lines = run_once(files)
    expected = 'Greeting a/typo was rejected: strict decoding error: unknown field "spec.too"'
    assert code == 1
    assert lines[0] == expected


@pytest.mark.exhaustive
def test_same_error_is_reported_for_each_namespace(files):
    edit(files, *(greeting("same", to="", namespace=namespace) for namespace in ("a", "b")))
    lines = run_once(files).lines
    assert [line.partition(" was rejected")[0] for line in lines[:2]] == [
        "Greeting a/same",
        "Greeting b/same",
    ]


@pytest.mark.variants("release")
@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("wrong", "meant"),
    [
        (
            {"apiVersion": "example.com/v2"},
            "unknown kind example.com/v2 Greeting; did you mean example.com/v1 Greeting?",
        ),
        (
            {"kind": "greeting"},
            "unknown kind example.com/v1 greeting; did you mean example.com/v1 Greeting?",
        ),
        (
            {"apiVersion": "x.org/v1", "kind": "Other"},
            "there is no CRD for x.org/v1 Other in these files",
        ),
    ],
)
def test_unknown_kind_is_rejected_with_hint(files, wrong, meant):
    edit(files, greeting("second") | wrong)
    lines = run_once(files).lines
    assert lines[0].endswith(f"second was rejected: {meant}")


@pytest.mark.exhaustive
def test_hook_failure_is_reported_and_fails_run(files: Path) -> None:
    hook = files / "hook.py"
    hook.write_text(hook.read_text().replace("send_response(200)", "send_response(500)"))
    code, lines = run_once(files)
    assert code == 1
    assert lines[-1] == "finished with problems: 1 failed"
    assert "unsupported status code: 500" in lines[1]


@pytest.mark.exhaustive
def test_child_with_name_conflict_is_reported_as_not_created(files):
    mine = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "first"}}
    edit(files, mine)
    code, lines = run_once(files)
    assert "ConfigMap first was not created: it already exists" in lines[1]
    assert not any("created ConfigMap first" in line for line in lines)
    assert code == 1
    assert lines[-1] == "finished with problems: 1 with missing children"


@pytest.mark.exhaustive
def test_exported_object_keeps_uid_and_status(files: Path) -> None:
    """As `kubectl get -o yaml` prints it: the hook sees its UID and its status."""
    stuck = greeting("stuck", uid="u-1", resourceVersion="4711", generation=7)
    stuck |= {"status": {"phase": "Sent", "observedGeneration": 7}}
    edit(files, {"apiVersion": "v1", "kind": "List", "metadata": {}, "items": [stuck]})
    calls = files.parent / "calls"
    run_once(files, "--record", str(calls))
    first = (calls / "greeting-a-stuck-sync-1.call.json").read_text()
    assert '"uid": "u-1"' in first
    assert '"phase": "Sent"' in first


@pytest.mark.exhaustive
def test_record_proxy_starts_hook_and_records_call(files: Path, tmp_path: Path) -> None:
    calls = tmp_path / "calls"
    address = f"127.0.0.1:{free_port()}"
    record = [sys.executable, "-m", "metalocal", "record", str(calls), "--listen", address]
    request = {"parent": greeting("first"), "children": {"ConfigMap.v1": {}}}
    with subprocess.Popen(
        [*record, *hook_options(files)], cwd=ROOT, stdout=subprocess.PIPE, text=True
    ) as process:
        Running(process).until(f"listening at http://{address}")
        response = requests.post(f"http://{address}/sync", json=request, timeout=HANG_SECONDS)
        process.send_signal(signal.SIGINT)
        assert response.json()["status"] == {"phase": "Writing"}
        code = process.wait(HANG_SECONDS)
        assert code == 0
    assert [path.name for path in calls.iterdir()] == ["greeting-a-first-sync-1.call.json"]


@pytest.mark.exhaustive
def test_file_edits_are_applied_while_running(files: Path, running: Running) -> None:
    running.until("Greeting default/first")
    edit(files, greeting("second"))
    running.until("created ConfigMap second")
    edit(files, greeting("third"))
    running.until("created ConfigMap third")
    running.process.send_signal(signal.SIGINT)
    code = running.process.wait(HANG_SECONDS)
    assert code == 0


@pytest.mark.exhaustive
def test_removing_file_reports_object_deletion(files, running):
    edit(files, greeting("second"))
    running.until("created ConfigMap second")
    (files / "more.yaml").unlink()
    running.until("Greeting a/second was removed from the files: deleting it")


@pytest.mark.exhaustive
def test_edited_hook_is_restarted_and_triggers_resync(files, running):
    running.until("status (Sent)")
    hook = files / "hook.py"
    hook.write_text(hook.read_text().replace("Sent", "Posted"))
    running.until("because the hook was edited: status (Posted)")


@pytest.mark.exhaustive
def test_run_once_exits_on_sync_loop(files):
    hook = files / "hook.py"
    text = (
        hook.read_text()
        .replace("Hello,", "{time.time_ns()}")
        .replace("import json", "import json, time")
    )
    hook.write_text(text)
    code, lines = run_once(files)
    object_, _, end = lines[-1].partition(" is in a sync loop: Metacontroller has ")
    assert code == 1
    assert object_ == "Greeting default/first"
    assert end == "changed ConfigMap first 100 times. Run `metalocal conform` to find the cause"


@pytest.mark.exhaustive
def test_wait_for_hook_port_is_reported_and_interruptible(files):
    url = next(part for part in command(files) if part.startswith("http:"))
    elsewhere = f"http://127.0.0.1:{free_port()}"
    wrong = [part.replace(url, elsewhere) for part in command(files)]
    with subprocess.Popen(wrong, cwd=ROOT, stdout=subprocess.PIPE, text=True) as process:
        running = Running(process)
        running.until(f"waiting for the --start command to listen at {elsewhere}: ")
        process.send_signal(signal.SIGINT)
        code = process.wait(HANG_SECONDS)
        assert code == 130
        running.reader.join()


def test_interrupt_ends_wait_for_hook_before_timeout():
    stopped = threading.Event()
    connection = HookConnection(f"http://127.0.0.1:{free_port()}")
    stopped.set()
    with (
        pytest.raises(HookUnreachable, match=r"^stopped"),
        connect(connection, "sleep 600", None, stopped=stopped),
    ):
        pass


@pytest.mark.exhaustive
def test_sigint_exits_without_waiting_for_slow_call(files):
    hook = files / "hook.py"
    slow = 'print("asked", flush=True); import threading; threading.Event().wait()\n    parent ='
    hook.write_text(hook.read_text().replace("parent =", slow, 1))
    controller = files / "greetings.yaml"
    controller.write_text(controller.read_text().replace("/sync}", "/sync, timeout: 30s}"))
    with subprocess.Popen(
        command(files), cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        running = Running(process)
        running.until("asked")
        process.send_signal(signal.SIGINT)
        code = process.wait(HANG_SECONDS)
        assert code == 0
        running.reader.join()
    # The hook never responds, so waiting for the call would have ended in the webhook's timeout.
    assert not any("Client.Timeout" in line for line in running.lines)


def test_directory_without_controller_is_reported(tmp_path, capsys):
    code = main(["run", str(tmp_path), "--once"])
    assert code == 1
    line = "there is no CompositeController or DecoratorController in these files"
    assert line in capsys.readouterr().out


@pytest.mark.exhaustive
def test_renamed_controller_starts_while_running(files: Path, running: Running) -> None:
    running.until("CompositeController greetings started")
    path = files / "greetings.yaml"
    path.write_text(path.read_text().replace("name: greetings\n", "name: others\n"))
    running.until("CompositeController others started")

"""What beginners do wrong, and the sentence that says what to do about it."""

from __future__ import annotations

import os
import shlex
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from metalocal.__main__ import main
from metalocal.files import Files
from metalocal.metacontroller.composite import Composite
from metalocal.processes import free_port
from metalocal.tests.hooked import HookServer

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "metalocal" / "example"
MANIFESTS = (EXAMPLE / "greetings.yaml").read_text()
SECRET = """---
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData: {user: bob}
"""

Said = Callable[..., tuple[int, str]]


@pytest.fixture
def said(capsys: pytest.CaptureFixture[str]) -> Said:
    """Run a command; return its exit code and all that it has printed."""

    def run(*arguments: object) -> tuple[int, str]:
        code = main([str(each) for each in arguments])
        out, err = capsys.readouterr()
        return code, out + err

    return run


@pytest.fixture
def hooks() -> Iterator[HookServer]:
    with HookServer() as server:
        server.handlers["sync"] = lambda _: {"status": {"phase": "Sent"}}
        yield server


@pytest.mark.parametrize(
    ("before", "after", "sentence"),
    [
        pytest.param(
            "resource: greetings}",
            "resource: greeting}",
            "can't find resource greeting in apiVersion example.com/v1; did you mean greetings in",
            id="a singular",
        ),
        pytest.param(
            "resource: configmaps",
            "resource: ConfigMap",
            "can't find resource ConfigMap in apiVersion v1; did you mean configmaps in v1",
            id="a kind in the place of a resource",
        ),
        pytest.param(
            "apiVersion: v1\n",
            "apiVersion: apps/v1\n",
            "can't find resource configmaps in apiVersion apps/v1; did you mean configmaps in v1",
            id="another group",
        ),
        pytest.param(
            "      subresources: {status: {}}\n",
            "",
            "add `subresources: {status: {}}` to the CRD version",
            id="a CRD without status",
        ),
        pytest.param(
            "childResources", "childResource", "spec.childResource: unknown field", id="a typo"
        ),
        pytest.param(
            "updateStrategy",
            "updateStategy",
            "CompositeController greetings: spec.childResources[0].updateStategy: unknown field",
            id="a typo in a list",
        ),
        pytest.param(
            "webhook: {",
            "webhook: {timout: 30s, ",
            "CompositeController greetings: spec.hooks.sync.webhook.timout: unknown field",
            id="a typo in a webhook",
        ),
        pytest.param(
            "resource: greetings}",
            "resource: greetings, labelSelector: {matchExpressions: [{key: a, operator: in}]}}",
            "CompositeController greetings: in is not a valid label selector operator",
            id="an operator",
        ),
        pytest.param(
            "resource: greetings}",
            "resource: greetings, labelSelector: {matchExpressions: [{key: a, operator: In}]}}",
            "CompositeController greetings: operator In requires values",
            id="an operator without values",
        ),
        pytest.param(
            "  parentResource: {apiVersion: example.com/v1, resource: greetings}\n",
            "",
            "CompositeController greetings: spec.parentResource: Required value",
            id="no parent",
        ),
        pytest.param("required: [to]", "required: [to", "line 23: ", id="no YAML"),
        pytest.param("kind: Greeting\n", "", "document 3 has no kind", id="no kind"),
    ],
)
@pytest.mark.parametrize("command", ["check", "run"])
def test_a_mistake_in_a_manifest_is_named(
    tmp_path: Path, said: Said, command: str, before: str, after: str, sentence: str
) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.replace(before, after, 1))
    options = ["--once"] if command == "run" else []
    code, told = said(command, tmp_path, *options)
    assert (code, sentence in told) == (1, True), told


def test_a_terminal_without_a_character_shows_its_number(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(SECRET.replace("name: ", "name: Zoë"), encoding="utf-8")
    done = subprocess.run(
        [sys.executable, "-m", "metalocal", "check", tmp_path],
        env={"PYTHONPATH": str(ROOT), "PYTHONIOENCODING": "ascii"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, r"Secret Zo\xeb" in done.stdout) == (1, True), done


def test_a_path_may_come_after_an_option(tmp_path: Path, said: Said) -> None:
    (tmp_path / "secret.yaml").write_text(SECRET)
    assert said("check", EXAMPLE, "--recursive", tmp_path) == (0, "checked: 4, problems: 0\n")


def test_a_secret_may_be_written_as_text(tmp_path: Path, said: Said) -> None:
    (tmp_path / "secret.yaml").write_text(SECRET)
    assert said("check", tmp_path) == (0, "checked: 1, problems: 0\n")


def test_an_object_without_a_namespace_is_asked_about(
    tmp_path: Path, said: Said, hooks: HookServer
) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.replace("  namespace: default\n", ""))
    code, told = said("check", tmp_path, "--hook", hooks.url)
    assert (code, "Greeting default/first: the hook returned Sent" in told) == (0, True)


def test_conform_names_what_it_cannot_judge(tmp_path: Path, said: Said, hooks: HookServer) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.replace("to: world", "to: ''"))
    code, told = said("conform", tmp_path, "--hook", hooks.url)
    assert (
        code,
        "not tested: Greeting default/first was rejected: Greeting.example.com" in told,
    ) == (
        1,
        True,
    )
    code, told = said("conform", EXAMPLE, "--hook", "http://127.0.0.1:1")
    assert (code, "metalocal: nothing is listening at http://127.0.0.1:1" in told) == (2, True)


@pytest.mark.parametrize(
    ("command", "sentences"),
    [
        (
            ["run", "--once"],
            ["would not start CompositeController bad: ", "status (Sent)", ": 1 not started"],
        ),
        (
            ["check"],
            ["CompositeController bad: ", "Greeting default/first: the hook returned Sent"],
        ),
        (["conform"], ["not tested: Metacontroller would not start", "tested: 1 object"]),
    ],
)
def test_a_controller_that_cannot_start_does_not_stop_the_others(
    tmp_path: Path, said: Said, hooks: HookServer, command: list[str], sentences: list[str]
) -> None:
    documents = MANIFESTS.split("---\n")
    bad = documents[1].replace("name: greetings", "name: bad").replace("sync:", "snyc:")
    (tmp_path / "a.yaml").write_text("---\n".join([*documents, bad]))
    code, told = said(*command, tmp_path, "--hook", hooks.url)
    assert (code, [each for each in sentences if each not in told]) == (1, []), told


def test_a_hook_that_asks_to_be_called_later_has_not_done_its_work(
    said: Said, hooks: HookServer
) -> None:
    hooks.handlers["sync"] = lambda _: (429, {"Retry-After": "30"}, "")
    code, told = said("run", EXAMPLE, "--once", "--hook", hooks.url)
    assert (code, "1 deferred by the hook" in told) == (1, True), told


def test_controllers_without_an_object_say_so(tmp_path: Path, said: Said) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.rpartition("---")[0])
    code, told = said("run", tmp_path, "--once")
    assert "greetings started; there is no Greeting for it yet" in told
    assert code == 0


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        pytest.param([], "no such host: specify the hook with --hook or --start", id="no hook"),
        pytest.param(
            ["--hook", "http://127.0.0.1:1"],
            "http://127.0.0.1:1/sync: connection refused: check that the hook is running",
            id="a wrong port",
        ),
    ],
)
def test_a_hook_that_is_not_there_is_said_once(
    tmp_path: Path, said: Said, options: list[str], sentence: str
) -> None:
    text = MANIFESTS.replace("http://greetings.default", "http://greetings.invalid")
    (tmp_path / "a.yaml").write_text(text)
    code, told = said("run", tmp_path, "--once", *options)
    assert (code, told.count(sentence)) == (1, 1), told


def test_a_port_that_is_taken_is_named(tmp_path: Path, said: Said, hooks: HookServer) -> None:
    taken = f"127.0.0.1:{hooks.port}: Address already in use"
    assert said("run", EXAMPLE, "--port", hooks.port) == (2, f"metalocal: {taken}\n")
    record = ("record", tmp_path, "--hook", hooks.url, "--listen", hooks.port)
    assert said(*record) == (2, f"metalocal: {taken}\n")


def test_two_hooks_on_one_port_are_told_apart(said: Said, hooks: HookServer) -> None:
    code, told = said("run", EXAMPLE, "--once", "--start", "true", "--hook", hooks.url)
    assert (code, f"another process is listening at {hooks.url}" in told) == (2, True)


def test_files_that_are_not_there_are_named(tmp_path: Path, said: Said) -> None:
    missing = tmp_path / "missing"
    code, told = said("run", EXAMPLE, "--token-file", missing)
    assert (code, told) == (2, f"metalocal: {missing}: No such file or directory\n")
    code, told = said("run", EXAMPLE, "--kubeconfig", missing)
    assert (code, f"the kubeconfig {missing} cannot be used" in told) == (2, True)


def test_a_command_may_be_anything_that_a_shell_takes_and_is_started_again(
    tmp_path: Path, said: Said
) -> None:
    """This hook ends after each answer, as Node.js does after an error."""
    port = free_port()
    hook = (EXAMPLE / "hook.py").read_text().replace("8080", 'int(__import__("os").environ["P"])')
    ended = "self.wfile.write(body); __import__('os')._exit(1)"
    (tmp_path / "hook.py").write_text(hook.replace("self.wfile.write(body)", ended))
    start = f"cd {shlex.quote(str(tmp_path))} && P={port} {sys.executable} hook.py"
    options = ("--once", "--start", start, "--hook", f"http://127.0.0.1:{port}")
    code, told = said("run", EXAMPLE, *options)
    assert (code, told.splitlines()[-1][10:]) == (0, "all objects are synced"), told
    with socket.socket() as probe:
        assert probe.connect_ex(("127.0.0.1", port))  # it has gone with us


def test_a_file_that_is_being_written_has_to_wait_and_a_broken_one_changes_nothing(
    tmp_path: Path,
) -> None:
    path, files = tmp_path / "a.yaml", Files((tmp_path,))
    path.write_text(MANIFESTS)
    assert (files.changed(), files.changed()) == (True, False)
    before, _ = files.manifests()
    for size in (100, 200):
        path.write_text(MANIFESTS[:size])
        os.utime(path, ns=(size, size))
        assert not files.changed()
    assert files.changed()
    path.write_text(MANIFESTS + "---\n{")
    found, problems = files.manifests()
    assert (found, len(problems)) == (before, 1)


def test_a_bug_of_metalocal_does_not_look_like_success(
    said: Said, hooks: HookServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Composite, "_sync", lambda *_: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        said("run", EXAMPLE, "--once", "--hook", hooks.url)

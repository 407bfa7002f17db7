"""Common user errors, and the messages that explain how to fix them."""

import os
import shlex
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from kubernetes.client import Configuration

from metalocal.__main__ import main
from metalocal.files import Files
from metalocal.metacontroller.composite import Composite
from metalocal.processes import free_port
from metalocal.remote.kubeconfig import load_kubeconfig
from metalocal.tests.helpers import HookServer
from tests.support.results import CommandResult
from tests.support.tools.programs import PYTHON

pytestmark = pytest.mark.servers

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "metalocal" / "example"
MANIFESTS = (EXAMPLE / "greetings.yaml").read_text()
SECRET = """---
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData: {user: bob}
"""

RunCli = Callable[..., CommandResult]


@pytest.fixture
def run_cli(capsys: pytest.CaptureFixture[str]) -> RunCli:
    """A function that runs metalocal, and returns its exit code and combined output."""

    def run(*arguments: object) -> CommandResult:
        code = main([str(each) for each in arguments])
        out, err = capsys.readouterr()
        return CommandResult(code, out + err)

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
            "updateStrategy",
            "ignoreStatusChanges: true\n      updateStrategy",
            "ignoreStatusChanges: unknown field (added in Metacontroller 4.19.0;",
            id="a field of a newer release",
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
def test_manifest_error_is_reported_with_cause(
    tmp_path: Path, run_cli: RunCli, command: str, before: str, after: str, sentence: str
) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.replace(before, after, 1))
    options = ["--once"] if command == "run" else []
    code, output = run_cli(command, tmp_path, *options)
    assert code == 1, output
    assert sentence in output, output


@pytest.mark.exhaustive
def test_non_ascii_character_is_escaped_on_ascii_terminal(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(SECRET.replace("name: ", "name: Zoë"), encoding="utf-8")
    done = subprocess.run(
        [sys.executable, "-m", "metalocal", "check", tmp_path],
        env={"PYTHONPATH": str(ROOT), "PYTHONIOENCODING": "ascii"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 1, done
    assert r"Secret Zo\xeb" in done.stdout, done


def test_path_is_accepted_after_option(tmp_path: Path, run_cli: RunCli) -> None:
    (tmp_path / "secret.yaml").write_text(SECRET)
    result = run_cli("check", EXAMPLE, "--recursive", tmp_path)
    assert result.code == 0
    assert result.output == "checked: 4, problems: 0\n"


def test_secret_with_string_data_is_accepted(tmp_path: Path, run_cli: RunCli) -> None:
    (tmp_path / "secret.yaml").write_text(SECRET)
    result = run_cli("check", tmp_path)
    assert result.code == 0
    assert result.output == "checked: 1, problems: 0\n"


def test_object_without_namespace_is_synced_in_default_namespace(
    tmp_path: Path, run_cli: RunCli, hooks: HookServer
) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.replace("  namespace: default\n", ""))
    code, output = run_cli("check", tmp_path, "--hook", hooks.url)
    assert code == 0
    assert "Greeting default/first: the hook returned Sent" in output


def test_conform_reports_rejected_object_and_unreachable_hook(
    tmp_path: Path, run_cli: RunCli, hooks: HookServer
) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.replace("to: world", "to: ''"))
    code, output = run_cli("conform", tmp_path, "--hook", hooks.url)
    assert code == 1
    assert "not tested: Greeting default/first was rejected: Greeting.example.com" in output
    code, output = run_cli("conform", EXAMPLE, "--hook", "http://127.0.0.1:1")
    assert code == 2
    assert "metalocal: nothing is listening at http://127.0.0.1:1" in output


@pytest.mark.variants("exhaustive")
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
def test_invalid_controller_does_not_block_others(
    tmp_path: Path, run_cli: RunCli, hooks: HookServer, command: list[str], sentences: list[str]
) -> None:
    documents = MANIFESTS.split("---\n")
    bad = documents[1].replace("name: greetings", "name: bad").replace("sync:", "snyc:")
    (tmp_path / "a.yaml").write_text("---\n".join([*documents, bad]))
    code, output = run_cli(*command, tmp_path, "--hook", hooks.url)
    assert code == 1, output
    assert [each for each in sentences if each not in output] == [], output


def test_run_once_fails_when_hook_returns_429(run_cli: RunCli, hooks: HookServer) -> None:
    hooks.handlers["sync"] = lambda _: (429, {"Retry-After": "30"}, "")
    code, output = run_cli("run", EXAMPLE, "--once", "--hook", hooks.url)
    assert code == 1, output
    assert "1 deferred by the hook" in output, output


def test_controller_without_parent_objects_is_reported(tmp_path: Path, run_cli: RunCli) -> None:
    (tmp_path / "a.yaml").write_text(MANIFESTS.rpartition("---")[0])
    code, output = run_cli("run", tmp_path, "--once")
    assert "greetings started; there is no Greeting for it yet" in output
    assert code == 0


@pytest.mark.exhaustive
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
def test_unreachable_hook_is_reported_once(
    tmp_path: Path, run_cli: RunCli, options: list[str], sentence: str
) -> None:
    text = MANIFESTS.replace("http://greetings.default", "http://greetings.invalid")
    (tmp_path / "a.yaml").write_text(text)
    code, output = run_cli("run", tmp_path, "--once", *options)
    assert code == 1, output
    assert output.count(sentence) == 1, output


def test_port_in_use_is_reported(tmp_path: Path, run_cli: RunCli, hooks: HookServer) -> None:
    taken = f"127.0.0.1:{hooks.port}: Address already in use"
    result = run_cli("run", EXAMPLE, "--port", hooks.port)
    assert result.code == 2
    assert result.output == f"metalocal: {taken}\n"
    record = ("record", tmp_path, "--hook", hooks.url, "--listen", hooks.port)
    result = run_cli(*record)
    assert result.code == 2
    assert result.output == f"metalocal: {taken}\n"


def test_start_fails_when_hook_port_is_in_use(run_cli: RunCli, hooks: HookServer) -> None:
    code, output = run_cli("run", EXAMPLE, "--once", "--start", "true", "--hook", hooks.url)
    assert code == 2
    assert f"another process is listening at {hooks.url}" in output


def test_missing_token_file_or_kubeconfig_is_reported(tmp_path: Path, run_cli: RunCli) -> None:
    missing = tmp_path / "missing"
    code, output = run_cli("run", EXAMPLE, "--token-file", missing)
    assert code == 2
    assert output == f"metalocal: {missing}: No such file or directory\n"
    code, output = run_cli("run", EXAMPLE, "--kubeconfig", missing)
    assert code == 2
    assert f"the kubeconfig {missing} cannot be used" in output


def test_token_file_in_another_encoding_is_reported(tmp_path: Path, run_cli: RunCli) -> None:
    token = tmp_path / "token"
    token.write_bytes("sécret".encode("cp1252"))
    code, output = run_cli("run", EXAMPLE, "--token-file", token)
    assert code == 2
    assert output == f"metalocal: {token}: invalid UTF-8: save the file as UTF-8\n"


def test_start_accepts_shell_command_and_restarts_exited_hook(
    tmp_path: Path, run_cli: RunCli
) -> None:
    """This hook exits after each response, as Node.js does after an error."""
    port = free_port()
    hook = (EXAMPLE / "hook.py").read_text().replace("8080", 'int(__import__("os").environ["P"])')
    ended = "self.wfile.write(body); __import__('os')._exit(1)"
    (tmp_path / "hook.py").write_text(hook.replace("self.wfile.write(body)", ended))
    start = f"cd {shlex.quote(str(tmp_path))} && P={port} {PYTHON} hook.py"
    options = ("--once", "--start", start, "--hook", f"http://127.0.0.1:{port}")
    code, output = run_cli("run", EXAMPLE, *options)
    assert code == 0, output
    assert output.splitlines()[-1][10:] == "all objects are synced", output
    with socket.socket() as probe:
        assert probe.connect_ex(("127.0.0.1", port))  # the hook stopped with metalocal


def test_file_changes_are_debounced_and_invalid_yaml_keeps_manifests(
    tmp_path: Path,
) -> None:
    path = tmp_path / "a.yaml"
    files = Files((tmp_path,))
    path.write_text(MANIFESTS)
    changed = files.changed()
    assert changed
    changed = files.changed()
    assert not changed
    before, _ = files.manifests()
    for size in (100, 200):
        path.write_text(MANIFESTS[:size])
        os.utime(path, ns=(size, size))
        changed = files.changed()
        assert not changed
    changed = files.changed()
    assert changed
    path.write_text(MANIFESTS + "---\n{")
    found, problems = files.manifests()
    assert found == before
    assert len(problems) == 1


def test_internal_exception_propagates_from_run(
    run_cli: RunCli, hooks: HookServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Composite, "_sync", lambda *_: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        run_cli("run", EXAMPLE, "--once", "--hook", hooks.url)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_token_file_of_a_kubeconfig_can_have_a_byte_order_mark(tmp_path, encoding) -> None:
    (tmp_path / "token").write_bytes("secret\r\n".encode(encoding))
    path = tmp_path / "kubeconfig"
    path.write_text(
        "current-context: a\n"
        "contexts: [{name: a, context: {cluster: a, user: a}}]\n"
        "clusters: [{name: a, cluster: {server: 'http://127.0.0.1:1'}}]\n"
        "users: [{name: a, user: {tokenFile: token}}]\n"
    )
    configuration = Configuration()
    load_kubeconfig(path, configuration)
    assert list(configuration.api_key.values()) == ["Bearer secret"]

"""`kubectl hooks check` with a credential plugin that asks the user to log in."""

import json
import os
import pty
import subprocess

import pytest

from hooks.plugin.check import cluster, prerequisites
from tests.support.cluster.administrator import administrator

PLUGIN = """\
#!/bin/sh
if ! test -f "$HOME/logged-in"; then
  printf 'Enter the code: ' >&2
  read -r code && test "$code" = 1234 || exit 1
  touch "$HOME/logged-in"
fi
cat "$HOME/credential.json"
"""
API_VERSION = "client.authentication.k8s.io/v1"


@pytest.fixture
def interactive_mode():
    return "IfAvailable"


@pytest.fixture
def environment(control_plane, tmp_path, interactive_mode):
    """The variables of a user whose kubeconfig has that plugin."""
    shell = administrator(tmp_path, control_plane, None)
    shell.apply({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "user"}})
    token = shell.kubectl("create", "token", "user").strip()
    credential = {"apiVersion": API_VERSION, "kind": "ExecCredential", "status": {"token": token}}
    (tmp_path / "credential.json").write_text(json.dumps(credential))
    plugin = tmp_path / "log-in"
    plugin.write_text(PLUGIN)
    plugin.chmod(0o755)
    config = json.loads(shell.kubectl("config", "view", "--minify", "--flatten", "-o", "json"))
    login = {"apiVersion": API_VERSION, "command": str(plugin), "interactiveMode": interactive_mode}
    config["users"][0]["user"] = {"exec": login}
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(json.dumps(config))
    return {**shell.environment, "KUBECONFIG": str(kubeconfig)}


def check_on_terminal(environment, typed):
    keyboard, terminal = pty.openpty()
    command = ["kubectl", "hooks", "check", "-o", "json"]
    try:
        os.write(keyboard, typed)
        return subprocess.run(
            command, stdin=terminal, env=environment, capture_output=True, text=True, check=False
        )
    finally:
        os.close(keyboard)
        os.close(terminal)


def test_prompt_is_shown_once_and_can_be_answered(environment):
    ended = check_on_terminal(environment, b"1234\n")
    kubernetes, *_ = json.loads(ended.stdout)["checks"]
    assert ended.stderr == "Enter the code: "
    assert kubernetes["state"] == "passed"


def test_failed_login_ends_the_checks_with_its_cause(environment):
    ended = check_on_terminal(environment, b"wrong\n")
    (kubernetes,) = json.loads(ended.stdout)["checks"]
    assert kubernetes["state"] == "failed"
    assert "log-in failed with exit code 1" in kubernetes["message"]


@pytest.mark.parametrize("interactive_mode", ["Always"])
def test_plugin_that_always_needs_a_terminal_is_named_as_the_cause(environment):
    ended = check_on_terminal(environment, b"1234\n")
    (kubernetes,) = json.loads(ended.stdout)["checks"]
    assert kubernetes["state"] == "failed"
    assert "has interactiveMode: Always" in kubernetes["message"]
    assert "IfAvailable" in kubernetes["message"]


@pytest.mark.parametrize("interactive_mode", ["Always"])
def test_other_command_names_that_cause_too(environment):
    command = ["kubectl", "hooks", "why"]
    ended = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert "IfAvailable" in ended.stderr


def test_login_is_not_bound_by_the_limit_of_other_calls(environment, tmp_path, monkeypatch):
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    (tmp_path / "logged-in").touch()
    monkeypatch.setattr(cluster, "_CALL_SECONDS", 0)
    result, _ = prerequisites.kubernetes(cluster.BoundedKubectl())
    assert result.message == "kubectl config did not finish in 0 seconds"

"""The plugin's arguments, and what it imports."""

import subprocess
import sys
from argparse import SUPPRESS

import pytest

from hooks import __main__ as hooks_cli
from hooks.plugin.__main__ import main, parsers
from tests.support.docs.pages import ROOT


@pytest.fixture(autouse=True)
def _no_kubectl(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))


def exit_code(line):
    try:
        return main(line.split())
    except SystemExit as error:
        return error.code


@pytest.mark.parametrize("command", ["why", "list", "onboard", "adopt"])
def test_commands_take_the_options_of_hooks(command):
    def arguments(parser):
        actions = [each for each in parser._actions if each.help != SUPPRESS]  # noqa: SLF001  no accessor
        return {(each.nargs, name) for each in actions for name in each.option_strings}

    _, in_pod = hooks_cli._parsers(command)  # noqa: SLF001  what --help prints
    _, in_plugin = parsers()
    assert arguments(in_pod) <= arguments(in_plugin[command])


@pytest.mark.parametrize(
    "line",
    [
        "",
        "--context blue",
        "serve",
        "sync",
        "sync orders",
        "sync druidin/orders",
        "sync pgtenant/team-a/orders",
        "sync pgtenant/orders --all",
        "sync --all --timeout 5",
        "sync --all --namespace=",
        "sync pgtenant",
        "sync pgtenant/",
        "sync pgtenant/orders -A",
        "sync pgtenant orders pglogin/reader",
        "sync --all --as=",
        "why orders",
        "why pgtenant/orders -l app=shop",
        "why pginstance team-a/shared",
        "list pgtenant/orders",
        "onboard team-a -A",
        "help serve",
        "pause -n team-a",
        "adopt team-b/orders -n team-a",
        "adopt --instance shared -n team-a",
        "onboard team-b -n team-a",
    ],
)
def test_invalid_arguments_are_rejected_before_kubectl_runs(line):
    code = exit_code(line)
    assert code == 2


@pytest.mark.parametrize(
    "line", ["sync --all", "--context list -n why sync --all", "--context=a sync tenants/b -nc"]
)
def test_options_can_precede_or_follow_the_command(line, capsys):
    code = exit_code(line)
    assert code == 1
    assert capsys.readouterr().err == "hooks: kubectl is not in PATH\n"


@pytest.mark.parametrize(
    ("line", "start"),
    [
        ("help", "usage: kubectl hooks [-h]"),
        ("help sync", "usage: kubectl hooks sync"),
        ("version --client", "Plugin: database-hooks "),
        ("version", "Plugin: database-hooks "),
    ],
)
def test_help_and_version_need_no_cluster(line, start, capsys):
    code = exit_code(line)
    assert code == 0
    assert capsys.readouterr().out.startswith(start)


@pytest.mark.servers
def test_plugin_needs_only_the_standard_library():
    command = [sys.executable, "-S", "-m", "hooks.plugin", "adopt", "--help"]
    printed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert printed.startswith("usage: kubectl hooks adopt")

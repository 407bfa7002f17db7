"""When the Pod is deleted or left, with a script as kubectl; tests/e2e/node runs real ones."""

import io
import os
import signal
import time
from argparse import Namespace

import pytest

from hooks.plugin.data import call, exports, pod
from hooks.plugin.data.account import Account
from hooks.plugin.data.workspace import Disconnected, Workspace
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.plugin.objects import Reference

KUBECTL = """
case $1 in
create) : >pod ;;
delete) rm -f pod ;;
exec) test ! -e evicted ;;
get)
    status='{"containerStatuses": [{"name": "client", "state": {"running": {}}}]}'
    [ ! -e evicted ] || status='{"phase": "Failed", "reason": "Evicted"}'
    printf '{"status": %s}' "$status" ;;
esac
"""


@pytest.fixture
def started(tmp_path, monkeypatch):
    """Starts a Pod, which is the file `pod`. kubectl first runs the given script."""
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Workspace, "await_server", lambda _: (tmp_path / "awaited").touch())
    account = Account(Reference("PostgreSQLTenant", "team-a", "orders", "1"), "orders", "db", 5432)

    def start(fault=""):
        (tmp_path / "kubectl").write_text(f"#!/bin/sh\n{fault}{KUBECTL}")
        (tmp_path / "kubectl").chmod(0o755)
        return pod.started(Kubectl(), account, Namespace(overrides=None, timeout=60), "i")

    return start


def test_start_outlasts_a_failed_poll_and_awaits_the_server(started, tmp_path):
    with started("[ $1 = get ] && mkdir failed && exit 1"):
        assert (tmp_path / "awaited").exists()


def test_termination_deletes_the_pod(started, tmp_path):
    with pytest.raises(KeyboardInterrupt), started():
        signal.raise_signal(signal.SIGTERM)
    assert not (tmp_path / "pod").exists()


@pytest.mark.parametrize(
    ("error", "may_exist"), [("Error from server (Forbidden)", False), ("unexpected EOF", True)]
)
def test_pod_is_reported_as_left_only_if_it_may_exist(started, capsys, error, may_exist):
    with pytest.raises(Failure, match="cannot create"), started(f"echo '{error}' >&2; exit 1"):
        pass
    assert ("may be left" in capsys.readouterr().err) is may_exist


def test_pod_with_unsaved_files_is_left(started, tmp_path):
    earliest = time.strftime("%Y-%m-%d %H:%M", time.localtime(time.time() + 3600))
    with pytest.raises(Failure, match="kubectl cp") as raised, started():
        raise exports.Unsaved
    _, _, kept_until = str(raised.value).partition("until ")
    assert kept_until >= earliest
    assert (tmp_path / "pod").exists()


def test_files_of_an_evicted_pod_are_reported_as_lost(started, tmp_path):
    with pytest.raises(Failure, match="lost with the Pod"), started("[ $1 = exec ] && : >evicted"):
        raise exports.Unsaved
    assert not (tmp_path / "pod").exists()


def test_eviction_ends_an_upload_that_hangs(started, monkeypatch):
    monkeypatch.setattr(pod, "_HEARTBEAT_SECONDS", 0.1)
    monkeypatch.setattr(call, "TICK_SECONDS", 0.01)
    monkeypatch.setattr("hooks.plugin.data.channel.OUTAGE_SECONDS", 10**9)
    with (
        pytest.raises(Disconnected, match=r"Evicted.*larger volume"),
        started("case $* in *--stdin*) : >evicted; exec sleep infinity; esac") as workspace,
    ):
        workspace.upload(io.BytesIO(bytes(2**21)), "archive")

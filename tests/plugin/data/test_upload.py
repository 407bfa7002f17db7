"""An upload ends although `kubectl exec` can hang when nothing reads its input any more."""

import io
import os
from argparse import Namespace

import pytest

from hooks.plugin.data import pod
from hooks.plugin.data.account import Account
from hooks.plugin.data.workspace import Disconnected, Workspace
from hooks.plugin.kubectl import Kubectl
from hooks.plugin.objects import Reference

ARCHIVE = bytes(2**21)
EVICTING_KUBECTL = """#!/bin/sh
case $* in
*--stdin*) : >"$0.evicted"; exec sleep infinity ;;
exec*) test ! -e "$0.evicted" ;;
get*)
    status='{"containerStatuses": [{"name": "client", "state": {"running": {}}}]}'
    [ ! -e "$0.evicted" ] || status='{"phase": "Failed", "reason": "Evicted"}'
    printf '{"status": %s}' "$status" ;;
esac
"""


def test_full_disk_leaves_no_input_unread(tmp_path):
    unread = tmp_path / "unread"
    workspace = Workspace(lambda _: ["sh", "-c", 'LC_ALL=C "$@"; cat >"$0"', str(unread)])
    with pytest.raises(Disconnected, match="No space left"):
        workspace.upload(io.BytesIO(ARCHIVE), "/dev/full")
    assert unread.stat().st_size == 0


def test_eviction_ends_an_upload_that_hangs(tmp_path, monkeypatch):
    (tmp_path / "kubectl").write_text(EVICTING_KUBECTL)
    (tmp_path / "kubectl").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(pod, "_HEARTBEAT_SECONDS", 0.1)
    account = Account(Reference("PostgreSQLTenant", "team-a", "orders", "1"), "orders", "db", 5432)
    arguments = Namespace(image="postgres:18", overrides=None, timeout=60)
    with (
        pytest.raises(Disconnected, match=r"Evicted.*larger volume"),
        pod.started(Kubectl(), account, arguments) as workspace,
    ):
        workspace.upload(io.BytesIO(ARCHIVE), "archive")

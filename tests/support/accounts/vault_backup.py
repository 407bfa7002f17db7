"""Back up an OpenBao with a Raft snapshot, and restore it."""

from contextlib import contextmanager

from hvac.exceptions import VaultError

from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from tests.support.accounts.environment import TenantEnvironment
from tests.support.server.process import until

_MARKER = "written-after-the-backup"


@contextmanager
def restorable_environment(postgres, authority, directory):
    """Yield an environment with an Instance, and an OpenBao of its own that can be restored."""
    with (
        OpenBaoServer.start(directory / "openbao", authority, clustered=True) as openbao,
        TenantEnvironment(postgres, openbao, authority, directory) as env,
    ):
        (directory / ".vault-token").write_text(openbao.root_token)
        env.make_instance()
        yield env


class VaultBackup:
    """A snapshot, taken when this is constructed."""

    def __init__(self, openbao):
        self._root = openbao.client(openbao.root_token)
        self._snapshot = self._root.sys.take_raft_snapshot().content

    def restore(self):
        root = self._root
        root.secrets.kv.v2.create_or_update_secret(_MARKER, {"a": "b"}, mount_point=MOUNT)
        # OpenBao 2.7.2 deadlocks if a restore begins while it revokes an expired wrapping token.
        root.sys.revoke_prefix(f"{MOUNT}/")
        until(lambda: root.list(f"sys/leases/lookup/{MOUNT}/") is None)
        root.sys.restore_raft_snapshot(self._snapshot)  # returns before the restore begins
        until(self._is_restored)

    def _is_restored(self):
        try:
            is_mounted = self._root.read(f"{MOUNT}/config") is not None
            return is_mounted and self._root.read(f"{MOUNT}/metadata/{_MARKER}") is None
        except VaultError:
            return False

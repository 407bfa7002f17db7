"""A real pg_upgrade keeps the accounts working."""

import os
import shutil
import signal
import subprocess

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.privileges import (
    IN_SYNC,
    assert_ready_with,
    attempt,
    follow,
)
from tests.support.accounts.rotation import Account
from tests.support.docs.check_move import CHECK_MOVE
from tests.support.docs.live import Administrator
from tests.support.docs.pages import commands
from tests.support.docs.switch import (
    assert_writes_only_its_table,
    create_custom_writer,
    provision,
    reasons,
)
from tests.support.docs.writers import Applications
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.postgres_versions import LOCAL_UPGRADES, NEWEST, PINNED


class UpgradableServer(PostgresServer):
    def upgrade(self, version):
        """Run pg_upgrade, and start the new cluster with the old one's configuration."""
        had_checksums = self.sql("SHOW data_checksums") == [("on",)]
        self._halt(signal.SIGINT)
        old_programs, old_data = self.programs, self._data
        self.programs = programs_of(version)
        self._data = self._home / "new"
        self._create_cluster()
        if version >= 18 and not had_checksums:  # initdb turns them on, and both must agree
            self._launch("pg_checksums", "--disable", f"--pgdata={self._data}").finish()
        hba = old_data / "pg_hba.conf"
        hba.write_text(f"local all postgres trust\n{hba.read_text()}")
        for name in ("pg_hba.conf", "postgresql.conf", "server.key", "server.crt"):
            shutil.copy(old_data / name, self._data)
            self._chown(self._data / name)
        subprocess.run(
            [
                self.programs / "pg_upgrade",
                *(f"--old-bindir={old_programs}", f"--old-datadir={old_data}"),
                *(f"--new-datadir={self._data}", "--username=postgres", "--no-sync"),
            ],
            cwd=self._data,  # for its sockets
            user=self._account and self._account.uid,
            env={"LC_ALL": "C", "PATH": os.defpath},
            check=True,
        )
        self._run()


def create_tenants(env, server):
    names = {case: f"{env.name}{case}" for case in ("swept", "synced", "missed", "new")}
    for case, env.name in names.items():
        env.create_ready_tenant()
        if case != "new":  # as earlier releases held their roles
            env.as_superuser(f"REVOKE ADMIN OPTION FOR {{me}} FROM {server.admin.name}")
        if case == "swept":
            env.as_superuser(
                "UPDATE tenant_registry.tenant SET updated_at = now() - interval '1 day'"
            )
            env.sync_instance()
        elif case == "synced":
            env.sync()
    return names


def test_passwords_and_deletions_work_after_pg_upgrade(openbao, authority, tmp_path):
    """From 16 on, CREATEROLE no longer suffices to alter a role."""
    old = programs_of(15)
    with (
        UpgradableServer.start(tmp_path, authority, programs=old) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        names = create_tenants(env, server)
        env.as_owner("CREATE TABLE t ()")
        env.create_ready_login()

        server.upgrade(17)

        env.sync_instance()
        env.edit_login("reader", access="ReadWrite")
        env.settle_login()
        assert_ready_with(env, IN_SYNC)
        assert attempt(env, "DELETE FROM t") == SUCCEEDED
        env.delete_login()
        for case, env.name in names.items():
            env.put(username=env.name, password="after-the-upgrade")
            if case == "missed":
                env.settle()
                assert "lacks ADMIN OPTION" in env.status().message
                follow(env, env.ready()["message"])
            env.settle()
            assert env.status().reason == "Ready", (case, env.status())
            assert env.secret()["password"] == "after-the-upgrade"
            env.delete()
            env.settle()
            assert env.is_deleted(), case
            assert env.resources() == set(), case


@pytest.mark.release
@pytest.mark.parametrize("versions", [(PINNED, NEWEST), *LOCAL_UPGRADES], ids=str)
def test_upgrade_beside_writers_keeps_rotated_accounts_and_a_custom_login(
    openbao, authority, tmp_path, versions
):
    old_version, new_version = versions
    with (
        UpgradableServer.start(tmp_path, authority, programs=programs_of(old_version)) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        drill = provision(env)
        custom = create_custom_writer(env)
        with Applications(env) as applications:
            administrator = Administrator(env, applications, tmp_path)
            administrator.name_server("old.example.internal", server, server.superuser)
            administrator.placeholders["examples/check-move.sh"] = str(CHECK_MOVE)
            administrator.placeholders["=MAJOR"] = f"={new_version}"
            (check,) = commands("Upgrade with pg_upgrade")
            checked = administrator.run(check)

            server.upgrade(new_version)

            administrator.let_time_pass()
            applications.assert_no_write_is_lost()
        administrator.sync()
        assert checked == "Found nothing that stops the route pg_upgrade.\n"
        assert reasons(env) == {"Ready"}
        assert drill.failures() == []
        assert_writes_only_its_table(custom)
        for account in (Account(env), custom):
            previous = account.credentials()
            revoked = account.annotate(rotate_now="leak")
            assert account.works(revoked)
            assert not account.works(previous)

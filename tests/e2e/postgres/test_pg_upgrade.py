"""A real pg_upgrade from 15 to 17, where CREATEROLE no longer suffices to alter a role."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess

from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.servers.programs import programs
from tests.e2e.postgres.conftest import RELEASES
from tests.login.house import House
from tests.login.privileges import attempt, follow, sync


class UpgradableServer(PostgresServer):
    def upgrade(self, version):
        """Run pg_upgrade, and start the new cluster with the old one's configuration."""
        self._halt(signal.SIGINT)
        old_programs, old_data = self.programs, self._data
        self.programs, self._data = programs(f"postgresql={RELEASES[version]}"), self._home / "new"
        self._create_cluster()
        hba = old_data / "pg_hba.conf"
        hba.write_text(f"local all postgres trust\n{hba.read_text()}")
        for name in ("pg_hba.conf", "postgresql.conf", "server.key", "server.crt"):
            shutil.copy(old_data / name, self._data)
            self._give(self._data / name)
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


def create_tenants(house, server):
    names = {case: f"{house.name}{case}" for case in ("swept", "synced", "missed", "new")}
    for case, house.name in names.items():
        house.born()
        if case != "new":  # as earlier releases held their roles
            house.operator(f"REVOKE ADMIN OPTION FOR {{me}} FROM {server.admin.name}")
        if case == "swept":
            house.operator(
                "UPDATE tenant_registry.tenant SET updated_at = now() - interval '1 day'"
            )
            house.sync_instance()
        elif case == "synced":
            house.sync()
    return names


def test_passwords_and_deletions_work_after_pg_upgrade(openbao, authority, tmp_path):
    old = programs(f"postgresql={RELEASES[15]}")
    with (
        UpgradableServer.start(tmp_path, authority, programs=old) as server,
        House(server, openbao, authority, tmp_path) as house,
    ):
        house.make_instance()
        names = create_tenants(house, server)
        house.owner("CREATE TABLE t ()")
        house.hired()

        server.upgrade(17)

        house.sync_instance()
        house.change("reader", access="ReadWrite")
        assert sync(house)[:2] == ("Ready", "AsSpecified")
        assert attempt(house, "DELETE FROM t") == "yes"
        house.fire()
        for case, house.name in names.items():
            house.put(username=house.name, password="after-the-upgrade")
            if case == "missed":
                assert "lacks ADMIN OPTION" in house.after()[1]
                follow(house, house.ready()["message"])
            assert house.after()[0] == "Ready", (case, house.says())
            assert house.secret()["password"] == "after-the-upgrade"
            house.delete()
            assert (house.settle(), house.left()) == ({}, set()), case

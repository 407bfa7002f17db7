"""A Tenant and a PostgreSQLLogin, from creation to deletion, with their passwords in Vault."""

from __future__ import annotations

from pathlib import Path

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import VaultServer
from hooks_demo.servers.postgres import PostgresServer
from tests.login.house import House


def test_the_lifecycle_of_a_tenant_and_a_login(
    postgres: PostgresServer, vault: VaultServer, authority: Authority, tmp_path: Path
) -> None:
    with House(postgres, vault, authority, tmp_path) as env:
        env.make_instance()
        env.begin()
        env.born()
        env.hired()
        env.owner("CREATE TABLE orders AS SELECT 1")
        with env.session(env.login_of("reader")) as reader:
            assert reader.execute("TABLE orders").fetchall() == [(1,)]
        env.fire()
        env.delete()
        env.settle()
        assert env.left() | env.left_of_logins() == set()

"""A Tenant and a PostgreSQLLogin, from creation through rotation to deletion, on Vault."""

from __future__ import annotations

from pathlib import Path

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import VaultServer
from hooks_demo.servers.postgres import PostgresServer
from tests.login.environment import LoginEnvironment
from tests.rotation.account import assert_lifecycle_of_both_kinds


def test_the_lifecycle_of_a_tenant_and_a_login(
    postgres: PostgresServer, vault: VaultServer, authority: Authority, tmp_path: Path
) -> None:
    with LoginEnvironment(postgres, vault, authority, tmp_path) as env:
        env.make_instance()
        env.begin()
        env.create_ready_tenant()
        assert_lifecycle_of_both_kinds(env)
        assert env.left() | env.left_of_logins() == set()

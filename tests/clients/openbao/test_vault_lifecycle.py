"""A Tenant and a PostgreSQLLogin, from creation through rotation to deletion, on Vault."""

from pathlib import Path

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import VaultServer
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.rotation import assert_lifecycle_of_both_kinds


@pytest.mark.exhaustive
def test_tenant_and_login_lifecycle_on_vault(
    postgres: PostgresServer, vault: VaultServer, authority: Authority, tmp_path: Path
) -> None:
    with TenantEnvironment(postgres, vault, authority, tmp_path) as env:
        env.make_instance()
        env.reset()
        env.create_ready_tenant()
        assert_lifecycle_of_both_kinds(env)
        assert env.resources() | env.login_resources() == set()

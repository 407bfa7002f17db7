"""One environment per module, and one Tenant name per test."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.tenant.environment import TenantEnvironment


@pytest.fixture(scope="module")
def shared_env(
    postgres: PostgresServer,
    openbao: OpenBaoServer,
    authority: Authority,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[TenantEnvironment]:
    """An environment with a Ready Instance."""
    with TenantEnvironment(postgres, openbao, authority, tmp_path_factory.mktemp("env")) as made:
        made.make_instance()
        yield made
        made.revoke_predefined_roles()


@pytest.fixture
def env(shared_env: TenantEnvironment) -> TenantEnvironment:
    """The module's environment, with an unused Tenant name."""
    shared_env.begin()
    return shared_env

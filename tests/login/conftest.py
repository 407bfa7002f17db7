"""One environment per module, and one Ready Tenant per test."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.login.environment import LoginEnvironment


@pytest.fixture(scope="module")
def shared_env(
    postgres: PostgresServer,
    openbao: OpenBaoServer,
    authority: Authority,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[LoginEnvironment]:
    """An environment with a Ready Instance."""
    with LoginEnvironment(postgres, openbao, authority, tmp_path_factory.mktemp("env")) as made:
        made.make_instance()
        yield made
        made.revoke_predefined_roles()


@pytest.fixture
def env(shared_env: LoginEnvironment) -> LoginEnvironment:
    """The module's environment, with a new Ready Tenant."""
    shared_env.begin()
    shared_env.create_ready_tenant()
    return shared_env

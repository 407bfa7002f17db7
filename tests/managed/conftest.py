"""Worlds with a server of each provider, and an Instance as the page on managed servers has it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from tests.managed.administrator import endpoint, types_sql
from tests.managed.servers import AZURE, RDS, Provider, managed
from tests.names import Names
from tests.tenant.environment import TenantEnvironment

Settle = Callable[[Provider], TenantEnvironment]


@pytest.fixture(scope="module")
def names() -> Iterator[Names]:
    """What the names of the servers lead to."""
    with pytest.MonkeyPatch.context() as patch:
        made = Names()
        made.replace_dns(patch)
        yield made


@pytest.fixture(scope="module")
def settle(
    names: Names,
    openbao: OpenBaoServer,
    authority: Authority,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[Settle]:
    """Makes a world with a provider's server."""
    with ExitStack() as stack:

        def made(provider: Provider) -> TenantEnvironment:
            directory = tmp_path_factory.mktemp(provider.group)
            server = stack.enter_context(managed(provider, directory, authority))
            names[provider.host] = (server.hostaddr,)
            login = types_sql(server, provider, directory)
            environment = stack.enter_context(
                TenantEnvironment(server, openbao, authority, directory)
            )
            environment.make_instance(login=login, **endpoint(server, provider))
            return environment

        yield made


@pytest.fixture(scope="module")
def azure(settle: Settle) -> TenantEnvironment:
    return settle(AZURE)


@pytest.fixture(scope="module")
def rds(settle: Settle) -> TenantEnvironment:
    return settle(RDS)

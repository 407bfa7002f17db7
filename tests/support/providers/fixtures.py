"""One test environment per provider, with an Instance configured as documented."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from tests.support.accounts.environment import TenantEnvironment
from tests.support.dns import Names
from tests.support.providers.servers import Provider, managed
from tests.support.providers.setup import endpoint, run_documented_sql

Settle = Callable[[Provider], TenantEnvironment]


@pytest.fixture(scope="module")
def names() -> Iterator[Names]:
    """The DNS records of the servers."""
    with pytest.MonkeyPatch.context() as patch:
        records = Names()
        records.replace_dns(patch)
        yield records


@pytest.fixture(scope="module")
def settle(
    names: Names,
    openbao: OpenBaoServer,
    authority: Authority,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[Settle]:
    """A factory for environments with a provider's server."""
    with ExitStack() as stack:

        def create(provider: Provider) -> TenantEnvironment:
            directory = tmp_path_factory.mktemp(provider.group)
            server = stack.enter_context(managed(provider, directory, authority))
            names[provider.host] = (server.hostaddr,)
            login = run_documented_sql(server, provider, directory)
            environment = stack.enter_context(
                TenantEnvironment(server, openbao, authority, directory)
            )
            environment.make_instance(login=login, **endpoint(server, provider))
            return environment

        yield create

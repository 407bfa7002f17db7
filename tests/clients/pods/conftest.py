"""A PostgreSQL server with trust authentication on its socket, as in a database container."""

from collections.abc import Iterator

import pytest

from hooks.clients.pods.psql import Psql
from hooks.core.deadline import Deadline
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from tests.support.initsql.container import APPLICATION, LocalContainer, trusting_server


@pytest.fixture(scope="session")
def trusting(
    authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[PostgresServer]:
    with trusting_server(authority, tmp_path_factory.mktemp("trusting")) as server:
        yield server


@pytest.fixture
def container(trusting: PostgresServer) -> LocalContainer:
    return LocalContainer(trusting)


@pytest.fixture
def psql(container: LocalContainer) -> Psql:
    return Psql(container, Deadline(90), application=APPLICATION)

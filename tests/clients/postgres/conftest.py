"""A shared real PostgreSQL with TLS; each test has its own registry and names."""

import secrets
from collections.abc import Iterator
from contextlib import ExitStack, closing

import psycopg
import pytest

from hooks.clients import Admin, Row
from hooks_demo.servers.postgres import HBA, PostgresServer
from tests.support.postgres.client import (
    AUTH_METHODS,
    ServerEnvironment,
    planned,
)
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.shared_server import SharedServer

SETTINGS = {"log_statement": "all", "autovacuum_naptime": "1d"}


@pytest.fixture(scope="session")
def shared_server(version, tmp_path_factory, authority):
    hba = [f"host all +{group} 127.0.0.1/32 {method}" for group, method in AUTH_METHODS.items()]

    def start():
        server = PostgresServer.start(
            tmp_path_factory.mktemp("postgres"),
            authority,
            settings=SETTINGS,
            hba=[*hba, *HBA],
            programs=programs_of(version),
        )
        for group in AUTH_METHODS:
            server.sql(f"CREATE ROLE {group}")
        return server

    with closing(SharedServer(start)) as shared:
        yield shared


@pytest.fixture(scope="module")
def server(shared_server):
    return shared_server.lend()


@pytest.fixture
def env(server, version, admin_kind):
    return ServerEnvironment(server, f"registry_{secrets.token_hex(4)}", version, admin_kind)


@pytest.fixture
def sessions() -> Iterator[ExitStack]:
    """Closes what a test has opened."""
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def connect(env, sessions):
    """Opens a session that lasts until the end of the test, and runs statements in it."""

    def open_session(credentials, *statements, **options):
        login = {"user": credentials.username, "password": credentials.password}
        parameters = env.server.parameters(env.server.superuser) | login | options
        session = sessions.enter_context(closing(psycopg.connect(autocommit=True, **parameters)))
        for statement in statements:
            session.execute(statement)
        return session

    return open_session


@pytest.fixture
def admin(env: ServerEnvironment, sessions: ExitStack) -> Admin:
    """An admin session with an empty registry."""
    session = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
    session.registry.create()
    return session


@pytest.fixture
def row() -> Row:
    """A planned row with unique names."""
    return planned(f"shop_{secrets.token_hex(4)}")

"""A server of its own, on which a team has also planted markers in the Instance's database."""

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.adoption import create_role
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs.pages import sql_blocks
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.markers import MarkedDatabase, plant_overloads


@pytest.fixture(scope="module")
def shared_env(version, openbao, authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("advice")
    with (
        PostgresServer.start(
            directory / "server", authority, programs=programs_of(version)
        ) as server,
        TenantEnvironment(server, openbao, authority, directory) as env,
    ):
        env.make_instance()
        env.reset()
        env.as_superuser("GRANT CREATE ON SCHEMA public TO PUBLIC")  # as before PostgreSQL 15
        plant_overloads(server, "postgres", create_role(env, "team"))
        yield env


@pytest.fixture
def db(env):
    """The marked database of a Ready Tenant, prepared for logins."""
    env.create_ready_tenant()
    marked = MarkedDatabase(env)
    marked.as_superuser(*sql_blocks("PUBLIC can create objects"))
    return marked

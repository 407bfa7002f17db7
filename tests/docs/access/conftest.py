"""A server for each test, because these procedures change the admin role and end sessions."""

from contextlib import ExitStack

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.privileges import close_public_schema
from tests.support.docs.access import Leaver
from tests.support.docs.manual import Manual
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.replication import REPLICATION_HBA


@pytest.fixture
def env(version, openbao, authority, tmp_path):
    """A server of its own, with a Tenant and its login `reader`."""
    programs = programs_of(version)
    with (
        PostgresServer.start(
            tmp_path / "server", authority, hba=REPLICATION_HBA, programs=programs
        ) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant(deletionPolicy="Retain")
        close_public_schema(env)
        env.as_owner("CREATE TABLE invoices AS SELECT 1")
        env.create_ready_login()
        yield env


@pytest.fixture
def manual(env, tmp_path):
    secret = env.get(INSTANCES, "shared")["spec"]["adminCredentialRef"]["name"]
    return Manual(env, tmp_path, {"shared-postgresql-admin": secret})


@pytest.fixture
def leaver(env):
    with ExitStack() as stack:
        yield Leaver(env, stack)

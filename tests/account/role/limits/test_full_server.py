"""An application that leaks connections, with and without a connection limit."""

from contextlib import ExitStack

import pytest

from hooks_demo.servers.postgres import Credentials, PostgresServer
from tests.support.accounts.connections import exhaust_connections
from tests.support.accounts.environment import TenantEnvironment, set_policy
from tests.support.accounts.troubleshooting import assert_status_shown, status_of
from tests.support.docs.pages import sql_blocks


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("full")
    with (
        PostgresServer.start(directory, authority, settings={"max_connections": "20"}) as server,
        TenantEnvironment(server, openbao, authority, directory) as environment,
    ):
        environment.make_instance()
        yield environment


@pytest.mark.exhaustive
def test_connection_limit_protects_other_tenants_from_leak(env):
    set_policy(env, connection_limit="5")
    env.create_ready_tenant()
    leaking = env.name
    with ExitStack() as sessions:
        opened = exhaust_connections(env, env.owner_credentials(), sessions)
        assert opened == 5
        opened_elsewhere = exhaust_connections(env, env.owner_credentials(), sessions, "postgres")
        assert opened_elsewhere == 0
        env.restart()
        response = env.sync_instance()
        assert response.ready["message"].startswith("the server is reachable")
        env.settle()
        assert env.status().reason == "Ready"
        env.name = f"{leaking}other"
        env.create_ready_tenant()
        env.as_owner("SELECT 1")


@pytest.mark.exhaustive
def test_full_server_reports_top_tenant_and_runbook_frees_connections(env):
    env.create_ready_tenant()
    env.restart()
    with ExitStack() as sessions:
        opened = exhaust_connections(env, env.owner_credentials(), sessions)
        assert opened > 10
        response = env.sync_instance()
        assert_status_shown("The server is full", status_of(response))
        top_tenant = f"Tenant team-a/{env.name} (role '{env.name}') has the most connections"
        assert top_tenant in response.ready["message"]
        assert "connection-limit, then terminate its sessions" in response.ready["message"]
        env.settle()
        assert_status_shown("InstanceNotReady", env.status())

        find, limit, terminate = (
            block.replace("orders", env.name) for block in sql_blocks("The server is full")
        )
        top_role, *_ = env.postgres.sql(find)[0]
        assert top_role == env.name
        set_policy(env, connection_limit="5")
        env.sync_instance()
        env.postgres.sql(terminate)
        opened = exhaust_connections(env, env.owner_credentials(), sessions)
        assert 0 < opened <= 5
        env.postgres.sql(limit)
        response = env.sync_instance()
        assert response.ready["message"].startswith("the server is reachable")
        env.settle()
        assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_full_server_reports_unmanaged_role_after_restart(env):
    env.postgres.restart()
    env.sync_instance()
    env.as_superuser("CREATE ROLE analyst LOGIN PASSWORD 'analyst'")
    with ExitStack() as sessions:
        exhaust_connections(env, Credentials("analyst", "analyst"), sessions, "postgres")
        response = env.sync_instance()
        assert "The unmanaged role 'analyst' has the most" in response.ready["message"]

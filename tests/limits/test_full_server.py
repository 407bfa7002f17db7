"""An application that opens connections without end."""

from contextlib import ExitStack, suppress

import psycopg
import pytest

from hooks_demo.servers.postgres import Credentials, PostgresServer
from tests.docs.pages import sql_blocks
from tests.limits.conftest import instance_message, set_policy
from tests.login.environment import LoginEnvironment


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("full")
    with (
        PostgresServer.start(directory, authority, settings={"max_connections": "20"}) as server,
        LoginEnvironment(server, openbao, authority, directory) as made,
    ):
        made.make_instance()
        yield made


def leak(env, login, sessions, database=""):
    """Open as many connections as the server accepts, and return their number."""
    opened = 0
    for _ in range(25):
        with suppress(psycopg.OperationalError):
            sessions.enter_context(env.session(login, database))
            opened += 1
    return opened


def test_a_limited_tenant_leaves_the_others_ready_and_able_to_log_in(env):
    set_policy(env, connection_limit="5")
    env.create_ready_tenant()
    leaking = env.name
    with ExitStack() as sessions:
        assert leak(env, env.login(), sessions) == 5
        assert leak(env, env.login(), sessions, "postgres") == 0
        env.restart()
        assert instance_message(env).startswith("the server is reachable")
        assert env.after()[0] == "Ready"
        env.name = f"{leaking}other"
        env.create_ready_tenant()
        env.owner("SELECT 1")


def test_the_instance_names_who_fills_the_server_and_the_runbook_frees_it(env):
    env.create_ready_tenant()
    env.restart()
    with ExitStack() as sessions:
        assert leak(env, env.login(), sessions) > 10
        assert f"Tenant team-a/{env.name} (role '{env.name}') has the most" in instance_message(env)
        assert env.after()[0] == "InstanceNotReady"

        find, limit, terminate = (
            block.replace("orders", env.name) for block in sql_blocks("The server is full")
        )
        assert env.postgres.sql(find)[0][0] == env.name
        set_policy(env, connection_limit="5")
        env.sync_instance()
        env.postgres.sql(terminate)
        assert 0 < leak(env, env.login(), sessions) <= 5
        env.postgres.sql(limit)
        assert instance_message(env).startswith("the server is reachable")
        assert env.after()[0] == "Ready"


def test_an_unmanaged_role_is_named_after_a_restart_of_the_server(env):
    env.postgres.restart()
    env.sync_instance()
    env.operator("CREATE ROLE analyst LOGIN PASSWORD 'analyst'")
    with ExitStack() as sessions:
        leak(env, Credentials("analyst", "analyst"), sessions, "postgres")
        assert "the unmanaged role 'analyst' has the most" in instance_message(env)

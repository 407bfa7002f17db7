"""Reuse of idle admin sessions between requests: isolation and recovery."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace

import pytest
from psycopg.rows import TupleRow

from hooks.clients import Admin, Available, Credentials, Endpoint, Postgres, Row
from hooks.clients.postgres import PostgresServers
from hooks.clients.postgres.connecting.attempts import ConnectionAttempts
from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.connecting.idle import RESET, Key, VerifiedCredentials
from hooks.core.deadline import Deadline
from hooks.core.errors import OutOfTime, Unavailable
from tests.support.builders import Clock
from tests.support.postgres.client import ServerEnvironment, error_of, make_role, not_none, planned
from tests.support.postgres.relay import Relay
from tests.support.postgres.sqlstates import INVALID_AUTHORIZATION, INVALID_PASSWORD
from tests.support.server.process import until


@pytest.fixture
def servers(env: ServerEnvironment) -> PostgresServers:
    """The servers of one process, for several requests."""
    return env.servers()


@pytest.fixture
def connection(env: ServerEnvironment) -> Iterator[PostgresConnection]:
    """An admin connection for arbitrary statements."""
    ca_file = env.server.ca_file
    with closing(
        PostgresConnection.open(
            env.endpoint,
            env.login,
            Deadline(),
            seconds=5,
            ca_file=ca_file,
            require_auth="scram-sha-256",
        )
    ) as opened:
        yield opened


def verified(login, instance="shared"):
    return VerifiedCredentials(instance, login, lambda: login)


def use_session(
    servers: PostgresServers,
    env: ServerEnvironment,
    login: Credentials | None = None,
    endpoint: Endpoint | None = None,
) -> int:
    """Use an admin session, as a Tenant's request does, and return its backend's PID."""
    bound: Postgres = servers.bind(Deadline())
    target = endpoint or env.endpoint
    with bound.administer(target, verified(login or env.login)) as admin:
        has_lock = admin.try_lock("somebody")
        assert has_lock
        return backend(env, (login or env.login).username)


def backend(env: ServerEnvironment, role: str) -> int:
    """Return the PID of the backend that holds the lock."""
    [(pid,)] = env.query(
        "SELECT l.pid FROM pg_locks l JOIN pg_stat_activity a USING (pid)"
        " WHERE l.locktype = 'advisory' AND a.usename = %s",
        role,
    )
    assert isinstance(pid, int)
    return pid


def test_next_request_reuses_session(servers: PostgresServers, env: ServerEnvironment) -> None:
    first = use_session(servers, env)
    second = use_session(servers, env)
    assert first == second


def test_changed_endpoint_gets_new_session(
    servers: PostgresServers, env: ServerEnvironment
) -> None:
    with Relay(env.server.port) as relay:
        moved = replace(env.endpoint, port=relay.port)
        first = use_session(servers, env)
        second = use_session(servers, env, endpoint=moved)
        assert first != second


def test_two_instances_of_one_server_keep_their_sessions(servers, env):
    first = use_session(servers, env)
    with servers.bind(Deadline()).administer(env.endpoint, verified(env.login, "other")) as admin:
        admin.server()
    second = use_session(servers, env)
    assert second == first


def test_idle_session_holds_no_lock(servers: PostgresServers, env: ServerEnvironment) -> None:
    use_session(servers, env)
    with env.bind().administer(env.endpoint, env.login) as another:
        has_lock = another.try_lock("somebody")
        assert has_lock


def reuse(
    servers: PostgresServers, env: ServerEnvironment, connection: PostgresConnection
) -> PostgresConnection | None:
    """Return a session to the pool, and return the one that the next request gets."""
    key = Key("shared", env.login, env.endpoint)
    servers.idle.release(key, connection, time.monotonic())
    found = servers.idle.take(key, Deadline())
    return found[0] if found else None


def state(connection: PostgresConnection) -> TupleRow:
    """Return all that a request can leave in a session."""
    [found] = connection.rows(
        """
        SELECT ARRAY(SELECT name || '=' || setting FROM pg_settings WHERE source = 'session'),
            current_user, to_regclass('pg_temp.left_over'),
            ARRAY(SELECT name FROM pg_cursors), ARRAY(SELECT pg_listening_channels()),
            (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid())
        """
    )
    return found


def test_session_state_is_reset_between_requests(
    servers: PostgresServers, env: ServerEnvironment, connection: PostgresConnection
) -> None:
    role = make_role(env, "plain").username
    env.sql("GRANT {} TO {}", role, env.login.username)
    untouched = state(connection)
    for statement in (
        "SET statement_timeout = 0",
        "CREATE TEMP TABLE left_over ()",
        "DECLARE left_over CURSOR WITH HOLD FOR SELECT 1",
        "LISTEN left_over",
        "SELECT pg_advisory_lock(1)",
        f'SET ROLE "{role}"',
    ):
        connection.rows(statement)
    assert all(left != before for left, before in zip(state(connection), untouched, strict=True))
    reused = reuse(servers, env, connection)
    assert reused is connection
    assert state(connection) == untouched


def test_session_in_transaction_is_not_reused(
    servers: PostgresServers, env: ServerEnvironment, connection: PostgresConnection
) -> None:
    connection.rows("BEGIN")
    reused = reuse(servers, env, connection)
    assert reused is None


def test_snapshot_query_keeps_its_plan_when_the_session_is_reused(
    servers: PostgresServers, env: ServerEnvironment, connection: PostgresConnection
) -> None:
    admin = Admin(connection, env.schema, frozenset())
    admin.registry.create()
    row = planned("once")
    for _ in range(2):
        admin.tenants.snapshot(row.uid, intent=row)
        reused = reuse(servers, env, connection)
        assert reused is connection
    plans = "SELECT generic_plans, custom_plans FROM pg_prepared_statements"
    assert connection.rows(plans) == [(2, 0)]


def test_newly_available_extension_is_found(
    env: ServerEnvironment, connection: PostgresConnection
) -> None:
    admin = Admin(connection, env.schema, frozenset())
    extensions = frozenset({"hstore"})
    admin.databases.available(extensions)
    del connection.extensions["hstore"]  # as if its package had just been installed
    assert admin.databases.available(extensions) == [Available("hstore", by_owner=True)]


def test_unknown_extension_does_not_reread_the_others(env, connection):
    admin = Admin(connection, env.schema, frozenset())
    (hstore,) = admin.databases.available(frozenset({"hstore"}))
    (again,) = admin.databases.available(frozenset({"hstore", "nonesuch"}))
    assert again is hstore


def test_reused_session_reads_restored_registry(
    servers: PostgresServers, env: ServerEnvironment, admin: Admin
) -> None:
    row = planned("restored")

    def held() -> Row | None:
        with servers.bind(Deadline()).administer(env.endpoint, verified(env.login)) as one:
            return one.tenants.snapshot(row.uid).row

    assert held() is None
    env.sql("DROP SCHEMA {} CASCADE", env.schema)
    admin.registry.create()
    admin.tenants.rows.insert_row(row)
    assert held() == row


def test_changed_admin_password_forces_new_login(
    servers: PostgresServers, env: ServerEnvironment
) -> None:
    use_session(servers, env)
    wrong = replace(env.login, password="rotated")
    bound = servers.bind(Deadline())

    def enter() -> None:
        with bound.administer(env.endpoint, verified(wrong)):
            pass

    assert not_none(error_of(enter)).code == INVALID_PASSWORD


def test_terminated_session_is_replaced(servers: PostgresServers, env: ServerEnvironment) -> None:
    login = make_role(env, "plain")
    first = use_session(servers, env, login)
    env.query("SELECT pg_terminate_backend(%s, 5000)", first)
    second = use_session(servers, env, login)
    assert second != first


def test_instance_check_always_opens_new_session(
    servers: PostgresServers, env: ServerEnvironment
) -> None:
    login = make_role(env, "plain")
    use_session(servers, env, login)
    env.sql("ALTER ROLE {} NOLOGIN", login.username)
    bound = servers.bind(Deadline())

    def enter() -> None:
        with bound.administer(env.endpoint, login):
            pass

    assert not_none(error_of(enter)).code == INVALID_AUTHORIZATION


@pytest.mark.exhaustive
def test_unresponsive_idle_session_is_replaced(
    servers: PostgresServers, env: ServerEnvironment
) -> None:
    with Relay(env.server.port) as relay:
        endpoint = replace(env.endpoint, port=relay.port)
        with servers.bind(Deadline()).administer(endpoint, verified(env.login)) as admin:
            admin.server()
        relay.silence_open_connections()
        with servers.bind(Deadline()).administer(endpoint, verified(env.login)) as admin:
            assert admin.server().version_num > 0


@pytest.mark.exhaustive
def test_session_is_discarded_after_statement_timeout(
    servers: PostgresServers, env: ServerEnvironment
) -> None:
    with Relay(env.server.port) as relay:
        endpoint = replace(env.endpoint, port=relay.port)

        def cut_off() -> None:
            with servers.bind(Deadline(4, clock=Clock())).administer(
                endpoint, verified(env.login)
            ) as one:
                relay.silence_open_connections()
                one.server()

        assert isinstance(error_of(cut_off), Unavailable)
        with servers.bind(Deadline()).administer(endpoint, verified(env.login)) as another:
            assert another.server().version_num > 0


def test_hung_server_holds_only_two_requests(env, servers):
    clock = Clock()
    servers.attempts = ConnectionAttempts(clock=clock)
    with ThreadPoolExecutor() as pool, Relay(None) as relay:
        hung = replace(env.endpoint, port=relay.port)
        for _ in range(2):
            pool.submit(use_session, servers, env, endpoint=hung)
        until(lambda: relay.accepted == 2)
        clock.now += 1
        with pytest.raises(OutOfTime, match="slow to accept connections"):
            use_session(servers, env, endpoint=hung)
        pid = use_session(servers, env)
        assert pid
        assert relay.accepted == 2


def test_server_gives_up_on_a_silent_controller_after_a_minute(connection):
    connection.rows(RESET)
    query = "SELECT name, setting::int FROM pg_settings WHERE name ~ '^tcp_keepalives'"
    settings = dict(connection.rows(query))
    probing = settings["tcp_keepalives_interval"] * settings["tcp_keepalives_count"]
    assert settings["tcp_keepalives_idle"] + probing == 60

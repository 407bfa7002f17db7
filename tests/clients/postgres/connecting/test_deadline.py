"""PostgreSQL operations end by the request deadline, whatever the server does."""

from contextlib import ExitStack
from dataclasses import replace

import psycopg
import pytest

from hooks.clients import Row
from hooks.clients.postgres.connecting import certificate
from hooks.core.deadline import Deadline
from hooks.core.errors import Blocked, OutOfTime, StillRunning, Unavailable
from tests.support.builders import Clock
from tests.support.postgres.client import (
    ServerEnvironment,
    credentials_of,
    error_of,
    not_none,
    with_role,
)
from tests.support.postgres.relay import Relay
from tests.support.postgres.sqlstates import LOCK_NOT_AVAILABLE, OBJECT_IN_USE

SILENT = Unavailable("PostgreSQL", "timed out while logging in")
STATEMENT = Unavailable("PostgreSQL", "timed out; the server may still complete the statement")
AT_WORK = StillRunning("PostgreSQL", "the server is still working on it")
NOT_ASKED = OutOfTime(
    "PostgreSQL", "not contacted: this sync ran out of time; the next sync tries again"
)


@pytest.mark.exhaustive
def test_unresponsive_server_times_out_on_connect(env: ServerEnvironment) -> None:
    with Relay(None) as relay:
        endpoint = replace(env.endpoint, port=relay.port)
        clock = Clock()
        servers = env.bind(Deadline(3.2, clock=clock))
        assert error_of(lambda: servers.log_in(endpoint, env.login)) == SILENT
        clock.now = 2
        assert error_of(lambda: servers.certificate(endpoint)) == Unavailable(
            "PostgreSQL", "no answer in time while connecting"
        )


def test_unresponsive_server_times_out_in_session(env: ServerEnvironment) -> None:
    clock = Clock()
    with Relay(env.server.port) as relay:
        endpoint = replace(env.endpoint, port=relay.port)
        servers = env.bind(Deadline(20, clock=clock))
        with servers.administer(endpoint, env.login) as admin:
            relay.go_silent()
            clock.now = 18.8
            assert error_of(lambda: admin.tenants.roles.role("postgres")) == STATEMENT
            assert isinstance(error_of(lambda: admin.tenants.roles.role("postgres")), Unavailable)


def test_unanswered_tls_shutdown_does_not_fail_or_block_a_probe(env):
    with Relay(env.server.port) as relay:
        endpoint = replace(env.endpoint, port=relay.port)
        clock = Clock()
        deadline = Deadline(20, clock=clock)
        with certificate.connect(endpoint, deadline, ca_file=env.server.ca_file) as connection:
            relay.go_silent()
            clock.now = 20
    assert connection.gettimeout() < 0.01


def test_no_operation_starts_near_deadline(env: ServerEnvironment) -> None:
    clock = Clock()
    servers = env.bind(Deadline(20, clock=clock))
    with servers.administer(env.endpoint, env.login) as admin:
        clock.now = 17.5
        assert error_of(lambda: servers.log_in(env.endpoint, env.login)) == NOT_ASKED
        assert admin.server().superuser is False
        clock.now = 19.5
        assert error_of(lambda: admin.tenants.roles.role("postgres")) == NOT_ASKED
        assert error_of(lambda: servers.certificate(env.endpoint)) == NOT_ASKED


def test_jit_is_disabled(env: ServerEnvironment) -> None:
    with env.bind().administer(env.endpoint, env.login) as admin:
        shown = admin._connection.rows("SHOW jit")  # noqa: SLF001  nothing else tells
    assert shown == [("off",)]


@pytest.mark.exhaustive
@pytest.mark.matrix(admin="createrole")
def test_timed_out_transaction_is_rolled_back(
    env: ServerEnvironment, row: Row, sessions: ExitStack
) -> None:
    clock = Clock()
    servers = env.bind(Deadline(20, clock=clock))
    admin = sessions.enter_context(servers.administer(env.endpoint, env.login))
    admin.registry.create()
    admin.tenants.rows.insert_row(row)
    blocker = _blocker(env, sessions)
    blocker.execute("LOCK TABLE pg_authid IN SHARE MODE")
    clock.now = 18.8
    error = error_of(lambda: admin.tenants.roles.create_role(row.uid, credentials_of(row)))
    assert error == STATEMENT
    blocker.execute("ROLLBACK")
    with env.bind().administer(env.endpoint, env.login) as second:
        assert second.tenants.roles.role(row.role) is None
        assert second.tenants.rows.row(row.uid) == row


@pytest.mark.exhaustive
def test_blocked_statement_hits_lock_timeout(
    env: ServerEnvironment, row: Row, sessions: ExitStack
) -> None:
    admin = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
    admin.registry.create()
    admin.tenants.rows.insert_row(row)
    blocker = _blocker(env, sessions)
    blocker.execute("LOCK TABLE pg_authid IN SHARE MODE")
    assert error_of(
        lambda: admin.tenants.roles.create_role(row.uid, credentials_of(row))
    ) == Blocked(
        "PostgreSQL",
        "cannot create the role: another session holds a lock",
        fix="if this persists, find its transaction in pg_locks or pg_prepared_xacts, and end it",
        code=LOCK_NOT_AVAILABLE,
    )
    blocker.execute("ROLLBACK")
    retry_error = error_of(lambda: admin.tenants.roles.create_role(row.uid, credentials_of(row)))
    assert retry_error is None


@pytest.mark.exhaustive
@pytest.mark.matrix(admin="createrole")
def test_timed_out_create_database_completes_under_lock(
    env: ServerEnvironment, row: Row, sessions: ExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    close = psycopg.Connection.close

    def cancel_and_close(connection: psycopg.Connection) -> None:  # as after psycopg 3.3
        if not connection.closed:
            connection.cancel_safe()
        close(connection)

    monkeypatch.setattr(psycopg.Connection, "close", cancel_and_close)
    clock = Clock()
    servers = env.bind(Deadline(20, clock=clock))
    admin = sessions.enter_context(servers.administer(env.endpoint, env.login))
    watcher = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
    admin.registry.create()
    with_role(admin, row)
    admin_has_lock = admin.try_lock(row.uid)
    assert admin_has_lock
    blocker = _blocker(env, sessions)
    blocker.execute("LOCK TABLE pg_database IN SHARE MODE")
    clock.now = 18.8
    error = error_of(lambda: admin.databases.create_database(row.database, owner=row.role))
    assert error == AT_WORK
    watcher_has_lock = watcher.try_lock(row.uid)
    assert watcher_has_lock is False
    assert watcher.databases.database(row.database) is None
    blocker.execute("ROLLBACK")
    while not watcher.try_lock(row.uid):
        assert watcher.databases.database("nonesuch") is None  # ends with the watcher's deadline
    created = not_none(watcher.databases.database(row.database))
    assert created.owner_oid == not_none(watcher.tenants.roles.role(row.role)).oid


@pytest.mark.exhaustive
@pytest.mark.matrix(since=17, admin="createrole")  # transaction_timeout
def test_server_timeouts_do_not_cancel_create_database(
    env: ServerEnvironment, row: Row, sessions: ExitStack
) -> None:
    env.sql("ALTER ROLE {} SET transaction_timeout = 1500", env.login.username)
    try:
        admin = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
    finally:
        env.sql("ALTER ROLE {} RESET transaction_timeout", env.login.username)
    admin.registry.create()
    with_role(admin, row)
    env.sql("ALTER DATABASE template0 ALLOW_CONNECTIONS true")
    try:
        _blocker(env, sessions, database="template0")
        # PostgreSQL waits five seconds for the template, more than a plain statement may take.
        assert error_of(
            lambda: admin.databases.create_database(row.database, owner=row.role)
        ) == Blocked("PostgreSQL", "cannot create the database: it is in use", code=OBJECT_IN_USE)
    finally:
        env.sql("ALTER DATABASE template0 ALLOW_CONNECTIONS false")


def _blocker(
    env: ServerEnvironment, sessions: ExitStack, *, database: str = "postgres"
) -> psycopg.Connection:
    """A superuser's session inside a transaction."""
    parameters = env.server.parameters(env.server.superuser, database=database)
    connection = psycopg.connect("", **parameters)  # type: ignore[arg-type]  # all are text
    sessions.callback(connection.close)
    return connection

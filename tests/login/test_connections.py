"""The connections of a login's requests: how long they last, and what they prepare."""

import pytest

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.connecting.idle import IdleSessions
from tests.support.postgres.connections import Connections

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def connections(env, monkeypatch):
    """The connections of the test's requests, including their admin session."""
    env.restart()
    return Connections(monkeypatch)


def test_first_sync_connects_as_the_owner_once(env, connections):
    env.make_login()
    env.sync_login()
    assert connections.users == [env.postgres.admin.name, env.name]


def test_request_never_holds_three_connections(env, connections):
    env.create_ready_login(access="ReadWrite")
    env.edit_login("reader", access="ReadOnly")
    env.sync_login()
    assert connections.users[-2:] == [env.name, f"{env.name}_reader"]
    assert connections.peak == 2


def test_connection_of_the_owner_is_closed_before_the_lock_is_released(
    env, connections, monkeypatch
):
    open_at_release = []
    release = IdleSessions.release

    def record_and_release(*arguments):
        open_at_release.extend(connections.open_users())
        release(*arguments)

    monkeypatch.setattr(IdleSessions, "release", record_and_release)
    env.make_login()
    env.sync_login()
    assert open_at_release == [env.postgres.admin.name]


@pytest.fixture
def prepared(env, monkeypatch):
    """For each session in the Tenant's database, how many statements it has prepared at its end."""
    counts = []
    close = PostgresConnection.close

    def count_and_close(connection):
        if not connection.closed and connection.info.dbname == env.name:
            counts.append(len(connection.rows("TABLE pg_prepared_statements")))
        close(connection)

    monkeypatch.setattr(PostgresConnection, "close", count_and_close)
    return counts


def test_reads_of_a_change_share_one_prepared_statement(env, prepared):
    env.make_login()
    env.sync_login()
    assert prepared == [1]


def test_resync_prepares_nothing(env, prepared):
    env.make_login()
    env.sync_login()
    prepared.clear()
    env.sync_login()  # until there is a Secret, the owner reads the privileges
    env.project()
    env.sync_login()
    assert prepared == [0, 0]

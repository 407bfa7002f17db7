"""Statements that share a round trip fail as they would alone."""

from dataclasses import replace

import psycopg
import pytest

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.errors import translating
from hooks.core.deadline import Deadline
from hooks.core.errors import OutOfTime, Unavailable
from tests.support.postgres.client import error_of
from tests.support.postgres.relay import Relay
from tests.support.server.process import until

pytestmark = pytest.mark.matrix

WAYS = {
    "alone": lambda connection, query: connection.rows(query),
    "first": lambda connection, query: connection.pipelined("SELECT 1", preceded_by=[query]),
    "last": lambda connection, query: connection.pipelined(query, preceded_by=["SELECT 1"]),
    "prepared": lambda connection, query: connection.prepared(query, ()),
}


@pytest.fixture
def open_connection(env, sessions):
    def connect(endpoint=env.endpoint):
        connection = PostgresConnection.open(
            endpoint,
            env.login,
            Deadline(),
            seconds=10,
            ca_file=env.server.ca_file,
            require_auth="scram-sha-256",
        )
        sessions.callback(connection.close)
        return connection

    return connect


def failure(way, connection, query):
    return error_of(translating("cannot test")(lambda: WAYS[way](connection, query)))


def test_values_are_bound_and_earlier_statements_have_run(open_connection):
    query = "SELECT current_setting('work_mem'), current_query(), %s::text"
    rows = open_connection().pipelined(query, ["value"], preceded_by=["SET work_mem = '5MB'"])
    assert rows == [("5MB", query.replace("%s", "$1"), "value")]


@pytest.mark.parametrize("way", ["last", "prepared"])
def test_pipeline_is_refused_in_an_open_transaction(open_connection, way):
    connection = open_connection()
    with connection.atomic(), pytest.raises(RuntimeError, match="open transaction"):
        WAYS[way](connection, "SELECT 1")


@pytest.mark.parametrize("query", ["TABLE absent", "SELECT 1 / (random() * 0)::int"])
def test_error_is_the_same_in_every_position(open_connection, query):
    errors = {way: failure(way, open_connection(), query) for way in WAYS}
    assert errors["alone"].code is not None
    assert errors == dict.fromkeys(WAYS, errors["alone"])


@pytest.mark.parametrize("way", WAYS)
def test_terminated_session_is_unavailable(env, open_connection, way):
    connection = open_connection()
    pid = connection.info.backend_pid
    env.query("SELECT pg_terminate_backend(%s)", pid)
    until(lambda: not env.query("SELECT 1 FROM pg_stat_activity WHERE pid = %s", pid))
    assert isinstance(failure(way, connection, "SELECT 1"), Unavailable)


@pytest.mark.exhaustive
def test_error_of_the_callback_during_a_wait_is_the_one_raised(open_connection):
    out_of_time = OutOfTime("PostgreSQL", "not contacted")

    def fail():
        raise out_of_time

    connection = open_connection()
    connection.while_waiting = fail
    assert failure("prepared", connection, "SELECT pg_sleep(4)") is out_of_time


def test_statement_that_could_not_be_prepared_works_later(open_connection):
    connection = open_connection()
    with pytest.raises(psycopg.errors.UndefinedTable):
        connection.prepared("TABLE late", ())
    connection.rows("CREATE TEMPORARY TABLE late AS SELECT 1")
    assert connection.prepared("TABLE late", ()) == [(1,)]


def test_silent_server_times_out(env, open_connection):
    with Relay(env.server.port) as relay:
        connection = open_connection(replace(env.endpoint, port=relay.port))
        connection.cap = 0.1
        relay.go_silent()
        error = failure("last", connection, "SELECT 1")
    assert error == Unavailable(
        "PostgreSQL", "timed out; the server may still complete the statement"
    )


def test_second_failure_does_not_log_the_username(open_connection, caplog):
    late_failure = "SELECT 1 / (random() * 0)::int FROM pg_sleep(0.2)"
    with pytest.raises(psycopg.DataError, match="NUL"):
        open_connection().pipelined("SELECT %s::text", ["\0"], preceded_by=[late_failure])
    assert caplog.records == []

"""The second session of `kubectl hooks dump`: its locks, its limits and its end."""

import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.support.dumping import (
    GATE,
    REPEATED,
    Stages,
    dump_beside,
    restored_counts,
    waiting,
)
from tests.support.server.process import until

pytestmark = pytest.mark.exhaustive

COMPLETE = {"gate": 0, "t": 1}
SESSIONS = "FROM pg_stat_activity WHERE datname = %s AND application_name ^@ 'kubectl-hooks'"


@pytest.fixture(autouse=True)
def _source(team):
    team.create(team.source)
    team.env.as_owner(GATE, "CREATE TABLE t AS SELECT 1")


def select(team, expression):
    """Return an expression's value for each session of the dump."""
    return team.env.query_column(f"SELECT {expression} {SESSIONS}", team.source)


def limit_connections(team, count):
    of_role = "SELECT pid FROM pg_stat_activity WHERE usename = %s"
    until(lambda: not team.env.query_column(of_role, team.source))
    team.env.as_superuser(f"ALTER ROLE {team.source} CONNECTION LIMIT {count}")


@pytest.mark.matrix
@pytest.mark.parametrize("catalog", ["pg_depend", "pg_class"])
def test_lock_on_a_catalog_is_released_if_pg_dump_needs_it(team, catalog):
    """Behind VACUUM FULL of pg_class, pg_dump cannot even connect."""
    stages = Stages(team)

    def vacuum():
        stages.hold("psql")
        team.env.as_superuser(f"VACUUM FULL {catalog}", database=team.source)

    ended = stages.dump(vacuum)

    assert f"because of a statement on the catalog {catalog}." in ended.stderr
    assert restored_counts(team) == COMPLETE


def test_statement_on_a_catalog_that_pg_dump_has_locked_repeats_nothing(team):
    stages = Stages(team)
    with ThreadPoolExecutor(1) as pool:

        def vacuum():
            with stages.at_gate():
                pool.submit(team.env.as_superuser, "VACUUM FULL pg_depend", database=team.source)
                until(lambda: len(waiting(team)) == 2)
                stages.await_check()
                stages.hold("check")
                stages.await_held("check")
            until(stages.has_pg_dump_exited)

        ended = stages.dump(vacuum)

    assert ended.returncode == 0, ended.stderr
    assert REPEATED not in ended.stderr


@pytest.mark.matrix
def test_short_timeouts_of_the_role_end_neither_session(team):
    pattern = "^(statement|lock|transaction|idle_.*session)_timeout$"
    timeouts = team.env.query_column("SELECT name FROM pg_settings WHERE name ~ %s", pattern)
    team.env.as_superuser(*(f"ALTER ROLE {team.source} SET {each} = '1s'" for each in timeouts))
    stages = Stages(team)

    def outlast_the_timeouts():
        with stages.at_gate():
            stages.hold("check")
            stages.await_held("check")
            until(lambda: select(team, "state_change < now() - interval '2s'") == [True, True])

    ended = stages.dump(outlast_the_timeouts)

    assert ended.returncode == 0, ended.stderr
    assert restored_counts(team) == COMPLETE


@pytest.mark.matrix
def test_two_connections_suffice_for_a_repetition(team):
    limit_connections(team, 2)
    ended = dump_beside(team, "TRUNCATE t; INSERT INTO t VALUES (2)")
    assert REPEATED in ended.stderr
    assert restored_counts(team) == COMPLETE


def test_one_connection_fails_with_the_cause(team):
    limit_connections(team, 1)
    ended = team.dump()
    assert ended.returncode == 1
    assert "dump needs two connections" in ended.stderr


def test_end_of_the_second_session_stops_pg_dump(team):
    stages = Stages(team)

    def terminate():
        with stages.at_gate():
            select(team, "wait_event_type IS DISTINCT FROM 'Lock' AND pg_terminate_backend(pid)")
            until(lambda: select(team, "pid") == [])

    ended = stages.dump(terminate)

    assert ended.returncode == 1
    assert "the dump failed" in ended.stderr
    assert list(Path().glob("*dump*")) == []


@pytest.mark.matrix
@pytest.mark.parametrize("limit", [-1, 2])
def test_ctrl_c_leaves_no_session(team, limit):
    limit_connections(team, limit)
    stages = Stages(team)

    def interrupt():
        with stages.at_gate():
            assert len(select(team, "pid")) == 2
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
            until(lambda: select(team, "pid") == [])

    ended = stages.dump(interrupt)

    assert ended.returncode == 130
    assert "No statement is running" in ended.stderr

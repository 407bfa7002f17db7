"""Ctrl-C and SIGTERM end the running statement, and no later one starts."""

import os
import pty
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

from hooks.plugin.__main__ import main
from hooks.plugin.data import jobs
from tests.support.server.process import open_pipe, until
from tests.support.workspace import exported, read_until

SLOW_DELETE = "DELETE FROM t WHERE pg_sleep(900) IS NOT NULL"
CONFIRMED, UNCONFIRMED = "No statement is running", "may still commit"
WITHOUT_CHECKS = 'PGOPTIONS= real "$@"'
"""A client whose death the server does not notice, as before PostgreSQL 14."""


@pytest.fixture
def psql(team):
    team.create(team.source)
    team.env.as_owner("CREATE TABLE t AS SELECT 1")
    return lambda words="", stdin=b"": team.run(f"psql pgtenant/{team.source} -- {words}", stdin)


def blocked(team):
    query = """SELECT pid FROM pg_stat_activity
        WHERE datname = %s AND wait_event IN ('PgSleep', 'relation')"""
    return team.env.postgres.sql(query, [team.env.name])


@contextmanager
def meanwhile(action):
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(action)
        yield
        done.result()


@contextmanager
def interrupted(team, number=signal.SIGINT):
    """Send the plugin a signal once a statement is blocked."""

    def send():
        until(lambda: blocked(team))
        signal.pthread_kill(threading.main_thread().ident, number)

    with meanwhile(send):
        yield


@pytest.mark.matrix
@pytest.mark.rotated
def test_ctrl_c_cancels_and_saves_the_files(team, psql):
    team.pods.wrap("psql", WITHOUT_CHECKS)
    with interrupted(team):
        ended = psql(rf"-c '\copy t TO old.csv' -c '{SLOW_DELETE}' -c 'TRUNCATE t'")
    assert blocked(team) == []
    assert team.rows("TABLE t") == [(1,)]
    assert ended.returncode == 130
    assert CONFIRMED in ended.stderr
    assert exported(ended.stderr) == {"old.csv": "1\n"}


@pytest.mark.exhaustive
def test_server_cancels_if_no_further_connection_is_possible(team, psql):
    team.pods.wrap("psql", 'case $* in *since=*) exit 2; esac; real "$@"')
    with interrupted(team, signal.SIGTERM):
        ended = psql(stdin=f"{SLOW_DELETE}; TRUNCATE t;".encode())
    until(lambda: not blocked(team))
    assert UNCONFIRMED in ended.stderr
    assert team.rows("TABLE t") == [(1,)]


@pytest.mark.exhaustive
def test_statement_that_goes_on_under_another_name_is_reported(team, psql, monkeypatch):
    monkeypatch.setattr(jobs, "CANCEL", jobs.CANCEL.replace("5s", "200ms"))
    team.pods.wrap("psql", WITHOUT_CHECKS)
    with interrupted(team):
        ended = psql(f"-c 'SET application_name = other' -c '{SLOW_DELETE}'")
    team.env.postgres.sql("SELECT pg_terminate_backend(%s)", *blocked(team))
    assert UNCONFIRMED in ended.stderr


@pytest.mark.exhaustive
@pytest.mark.usefixtures("psql")
def test_dump_is_cancelled_and_other_sessions_stay(team, env):
    team.pods.wrap("pg_dump", WITHOUT_CHECKS)
    with env.session(env.owner_credentials()) as other, interrupted(team):
        other.execute("BEGIN; LOCK t")
        ended = team.dump()
        left = blocked(team)
        other.execute("COMMIT")
    assert left == []
    assert CONFIRMED in ended.stderr
    assert list(Path().glob("*dump*")) == []


@pytest.mark.exhaustive
def test_restore_is_cancelled(team):
    slow = "SELECT pg_sleep(900 * (current_database() ~ 'copy')::int)::text"
    team.prepare("CREATE TABLE t ()", f"CREATE MATERIALIZED VIEW slow AS {slow}")
    team.pods.wrap("psql", WITHOUT_CHECKS)
    with interrupted(team, signal.SIGTERM):
        ended = team.restore()
    assert blocked(team) == []
    assert CONFIRMED in ended.stderr
    assert team.contents() == []


@pytest.mark.parametrize("kind", [jobs.detached, jobs.streamed, jobs.interactive])
def test_job_that_arrives_after_its_cancellation_does_not_start(tmp_path, kind):
    (tmp_path / "pgpass").touch()
    variables = {"SECRET": str(tmp_path), "PATH": os.defpath}
    for script, name in ((jobs.CANCEL, "a"), (kind(": >$0.ran"), "a"), (kind(": >$0.ran"), "b")):
        subprocess.run(["/bin/sh", "-c", script, name], cwd=tmp_path, env=variables, check=False)
    assert [each.name for each in tmp_path.glob("*.ran")] == ["b.ran"]


@pytest.fixture
def terminal(team, psql):  # noqa: ARG001  creates the Tenant
    """The user's end of a terminal, and a function that runs psql on it."""
    master, slave = pty.openpty()
    team.pods.transport = '[ -t 0 ] && exec setsid --ctty "$@" 2>&1; exec "$@"'

    def run(*words):
        with team.kubectl.patched(), pytest.MonkeyPatch.context() as patch:
            patch.setattr("sys.stdin", stdin)
            patch.setattr("sys.stdout", stdout)
            return main(["psql", f"pgtenant/{team.source}", "-n", "team-a", "--", *words])

    with os.fdopen(slave) as stdin, os.fdopen(os.dup(slave), "w") as stdout:
        yield master, run
    os.close(master)


def test_interactive_psql_outlasts_ctrl_c_and_exports(team, terminal, capfd):
    master, run = terminal

    def type_in():
        read_until(master, "=>")
        os.write(master, f"{SLOW_DELETE};\n".encode())
        until(lambda: blocked(team))
        os.write(master, b"\x03")
        read_until(master, "(?s)canceling statement.*=>")
        os.write(master, b"\\copy t TO old.csv\n\\q\n")

    with meanwhile(type_in):
        code = run()
    assert code == 0
    assert exported(capfd.readouterr().err) == {"old.csv": "1\n"}


@pytest.mark.exhaustive
def test_commands_get_no_terminal_on_which_ctrl_c_would_start_the_next(terminal):
    master, run = terminal
    os.write(master, b"\\! tty\n\x04")
    run("-f", "-")
    printed = read_until(master, "not a tty|/dev/")
    assert "not a tty" in printed


def test_closed_output_ends_psql_quietly(team, psql, monkeypatch):
    with open_pipe() as (reader, writer), monkeypatch.context() as patch:
        reader.close()
        patch.setattr("sys.stdout", writer)
        ended = psql(f"-c 'SELECT 1' -c '{SLOW_DELETE}'")
    assert ended.returncode == 141
    assert ended.stderr == ""
    assert blocked(team) == []

"""`kubectl hooks psql` and `dump`, and how they notice a stream that was cut."""

from pathlib import Path

import pytest

from hooks.plugin.data.psql import reads_input

PRINTABLE = "".join(map(chr, range(ord(" "), ord("~") + 1)))
CUT_OUTPUT = '"$@" | { head -c 200; cat >/dev/null; }'


@pytest.fixture
def psql(team):
    team.create(team.source)
    team.env.as_owner("CREATE TABLE t AS SELECT generate_series(1, 3) AS id")
    return lambda words="", stdin=b"": team.run(f"psql pgtenant/{team.source} {words}", stdin)


def test_psql_reads_a_pipe_and_returns_its_exit_code(team, psql):
    team.env.put(username=team.source, password=PRINTABLE)
    team.env.settle()
    ended = psql("-- -At -v ON_ERROR_STOP=1 -v 'text=$(a) b'", b"SELECT :'text'; TABLE absent;")
    assert ended.stdout == "$(a) b\n"
    assert 'relation "absent" does not exist' in ended.stderr
    assert ended.returncode == 3


@pytest.mark.rotated
def test_psql_connects_as_a_login(team):
    team.create(team.source)
    team.login("reader")
    ended = team.run(f"psql pglogin/{team.source}-reader -- -Atc 'SELECT current_user'")
    assert ended.stdout == f"{team.source}_reader\n"


def test_address_in_the_secret_is_not_used(team, psql):
    pgpass = team.env.secret()["pgpass"].replace(f":{team.env.postgres.port}:", ":1:")
    team.env.change_secret(port="1", pgpass=pgpass)
    ended = psql("-- -Atc 'SELECT 1'")
    assert ended.stdout == "1\n"


def test_status_of_an_older_controller_asks_for_an_upgrade(team, psql):
    team.env.lose_status(**{k: v for k, v in team.env.tenant()["status"].items() if k != "server"})
    ended = psql()
    assert "docs/operate/upgrade.md" in ended.stderr


def test_input_that_was_cut_is_not_run(team, psql):
    team.pods.transport = 'head -c 13 | "$@"'
    ended = psql(stdin=b"DELETE FROM t WHERE id = 1")
    assert "incomplete" in ended.stderr
    assert team.rows("SELECT count(*) FROM t") == [(3,)]


def test_output_that_was_cut_fails(team, psql):
    team.pods.transport = CUT_OUTPUT
    ended = psql("-- -c 'SELECT generate_series(1, 500)'")
    assert ended.returncode == 1


@pytest.mark.usefixtures("psql")
def test_dump_that_was_cut_keeps_the_previous_file(team):
    Path("a.dump").write_text("previous")
    team.pods.transport = CUT_OUTPUT
    ended = team.dump()
    assert "incomplete" in ended.stderr
    assert [each.read_text() for each in Path().glob("*dump*")] == ["previous"]


@pytest.mark.usefixtures("psql")
def test_dump_outlasts_an_idle_stream_that_is_closed(team):
    team.pods.wrap("pg_dump", 'touch began; until [ -e polled ]; do sleep 0.05; done; real "$@"')
    team.pods.transport = """case $3 in
        *pg_dump*) ("$@"; :) >/dev/null 2>&1 & until [ -e began ]; do sleep 0.05; done ;;
        *) "$@"; touch polled
    esac"""
    ended = team.dump()
    assert ended.returncode == 0, ended.stderr
    assert Path("a.dump").stat().st_mode & 0o777 == 0o600


@pytest.mark.usefixtures("psql")
def test_rows_hidden_by_row_security_fail_the_dump(team):
    team.env.as_owner("ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    ended = team.dump()
    assert "would lack rows" in ended.stderr
    assert list(Path().glob("*dump*")) == []


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ([], True),
        (["-v", "c=1"], True),
        (["-Atc", "TABLE t"], False),
        (["--list"], False),
        (["-c", "COPY t FROM STDIN"], True),
        (["-c", "BEGIN", "-f", "-"], True),
        (["--command=BEGIN", "--file=-"], True),
    ],
)
def test_stdin_is_read_only_if_psql_needs_it(words, expected):
    assert reads_input(words) is expected

"""`kubectl hooks psql` and `dump`: how they connect, and what they read and write."""

from pathlib import Path

import pytest

from hooks.core import advice
from hooks.plugin.data.psql import reads_input
from tests.support.accounts.expiry import PAST, create_expiring_login
from tests.support.docs.pages import commands
from tests.support.postgres.extensions import CREATE_ALL
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres_versions import OLDEST
from tests.support.workspace import exported

PRINTABLE = "".join(map(chr, range(ord(" "), ord("~") + 1)))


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


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_psql_connects_as_a_login(team):
    team.create(team.source)
    team.login("reader")
    ended = team.run(f"psql pglogin/{team.source}-reader -- -Atc 'SELECT current_user'")
    assert ended.stdout == f"{team.source}_reader\n"


def test_psql_says_that_a_login_has_expired(team):
    team.create(team.source)
    create_expiring_login(team.env, PAST)
    ended = team.run("psql pglogin/reader -- -l")
    assert "pglogin team-a/reader has expired: run kubectl hooks why" in ended.stderr


def test_address_in_the_secret_is_not_used(team, psql):
    pgpass = team.env.secret()["pgpass"].replace(f":{team.env.postgres.port}:", ":1:")
    team.env.change_secret(port="1", pgpass=pgpass)
    ended = psql("-- -Atc 'SELECT 1'")
    assert ended.stdout == "1\n"


def test_status_of_an_older_controller_asks_for_an_upgrade(team, psql):
    team.env.lose_status(**{k: v for k, v in team.env.tenant()["status"].items() if k != "server"})
    ended = psql()
    assert "docs/operate/upgrade.md" in ended.stderr


def test_network_that_starts_late_is_awaited(team, psql, tmp_path):
    for program in ("psql", "pg_isready"):
        team.pods.wrap(program, f'[ -e {tmp_path}/up ] || export PGHOST={tmp_path}; real "$@"')
    team.kubectl.between_polls = (tmp_path / "up").touch
    ended = psql("-- -Atc 'SELECT 1'")
    assert ended.stdout == "1\n"
    assert ended.stderr == ""


@pytest.mark.exhaustive
def test_unreachable_server_names_the_likely_causes(team, psql, tmp_path):
    team.pods.transport = f'PGHOST={tmp_path} "$@"'
    team.kubectl.between_polls = lambda: None
    ended = psql("-- -l")
    assert "psql: error: connection to server" in ended.stderr
    assert "a NetworkPolicy, a service mesh" in ended.stderr
    team.assert_documented("The Pod cannot connect to the server", ended)


def test_local_file_gets_a_hint(team, psql):
    ended = psql("-- -f local.sql")
    assert "on stdin, as in < local.sql" in ended.stderr
    team.assert_documented("psql does not find a file", ended)
    assert ended.returncode == 1


def test_exports_are_saved_after_an_error(psql):
    script = rb"""\copy t TO 'old.csv'
        \copy t TO '~/home.csv'
        SELECT 7;
        TABLE absent;"""
    ended = psql("-- -qAt -o out -v ON_ERROR_STOP=1", script)
    assert exported(ended.stderr) == {"old.csv": "1\n2\n3\n", "home.csv": "1\n2\n3\n", "out": "7\n"}
    assert ended.returncode == 3


@pytest.mark.exhaustive
def test_guide_exports_and_imports_rows(team, psql):
    team.env.as_owner("ALTER TABLE t RENAME TO invoices")
    export, load = (each.partition("team-a")[2] for each in commands("Export and import files"))
    words, _, name = load.partition(" < ")
    psql(words, exported(psql(export).stderr)[name.strip()].encode())
    assert team.rows("SELECT count(*) FROM invoices") == [(6,)]


@pytest.mark.exhaustive
@pytest.mark.usefixtures("psql")
def test_rows_hidden_by_row_security_fail_the_dump(team):
    team.env.as_owner("ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    ended = team.dump()
    assert "would lack rows" in ended.stderr
    assert advice.CONNECT in ended.stderr
    team.assert_documented("Forced row security fails the dump", ended)
    assert list(Path().glob("*dump*")) == []


@pytest.mark.usefixtures("psql")
def test_dump_fills_an_empty_file_and_never_replaces_an_archive(team):
    path = Path("a.dump")
    path.touch()
    first = team.dump()
    archive = path.read_bytes()
    team.env.as_owner("DROP TABLE t")
    second = team.dump()
    assert first.returncode == 0
    assert archive.startswith(b"PGDMP")
    assert second.returncode == 2
    assert "a.dump exists" in second.stderr
    assert path.read_bytes() == archive


@pytest.mark.exhaustive
@pytest.mark.usefixtures("psql")
def test_dump_keeps_a_file_that_was_written_meanwhile(team):
    path = Path("a.dump").absolute()
    team.pods.wrap("pg_dump", f'echo other > {path}; {team.env.postgres.programs}/pg_dump "$@"')
    ended = team.dump()
    assert ended.returncode == 1
    assert [each.read_text() for each in Path().glob("*dump*")] == ["other\n"]


@pytest.mark.exhaustive
@pytest.mark.postgresql(since=OLDEST + 1)
@pytest.mark.usefixtures("psql")
def test_dump_of_a_newer_server_advises_another_image(team):
    team.pods.wrap("pg_dump", f'{programs_of(OLDEST)}/pg_dump "$@"')
    ended = team.dump()
    assert "--image" in ended.stderr
    team.assert_documented("The server is newer than the image", ended)


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ([], True),
        (["-v", "c=1"], True),
        (["-wAtc", "TABLE t"], False),
        (["--list"], False),
        (["-f", "local.sql"], False),
        (["-f", "/dev/stdin"], True),
        (["-c", "COPY t FROM STDIN"], True),
        (["-c", "BEGIN", "-f", "-"], True),
        (["--command=BEGIN", "--file=-"], True),
    ],
)
def test_stdin_is_read_only_if_psql_needs_it(words, expected):
    assert reads_input(words) is expected


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.usefixtures("psql")
def test_dump_needs_no_flag_for_the_extensions_that_postgresql_ships(team):
    team.env.as_superuser(CREATE_ALL, database=team.source)
    ended = team.dump()
    assert ended.returncode == 0, ended.stderr

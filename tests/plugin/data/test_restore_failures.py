"""A restore leaves the database as it was, or with one complete archive."""

import gzip
from pathlib import Path

import pytest

from hooks.plugin.data import archive_file, database
from hooks.plugin.kubectl import Usage
from tests.support.tables import rows

COMPLETE = ["7", "t"]


@pytest.fixture
def team(team):
    team.prepare(
        "CREATE TABLE t AS SELECT generate_series(1, 5000) AS id",
        "SELECT lo_from_bytea(7, 'attached')",
    )
    return team


@pytest.mark.exhaustive
def test_database_with_any_object_is_refused(team, env):
    for create, drop in (
        ("CREATE TABLE mine ()", "DROP TABLE mine"),
        ("CREATE TYPE mood AS ENUM ()", "DROP TYPE mood"),
        ("SELECT lo_create(9)", "SELECT lo_unlink(9)"),
    ):
        env.as_owner(create)
        ended = team.restore()
        assert "the database is not empty" in ended.stderr, create
        env.as_owner(drop)


@pytest.mark.exhaustive
def test_refusal_of_a_filled_database_is_documented(team, env):
    env.as_owner("CREATE TABLE invoices ()")
    refused = team.restore()
    team.assert_documented("The target is not empty", refused)


@pytest.mark.exhaustive
def test_restore_that_another_has_overtaken_changes_nothing(team):
    team.pods.wrap(
        "psql", """case $* in */null) real -c 'CREATE TABLE first ()'; esac; real "$@" """
    )
    ended = team.restore()
    assert "nothing was restored" in ended.stderr
    assert team.contents() == ["first"]


@pytest.mark.exhaustive
def test_restore_beside_a_running_one_changes_nothing(team, env):
    with env.session(env.owner_credentials()) as other:
        other.execute(f"{database.BEGIN} CREATE TABLE public.first ()".encode())
        ended = team.restore()
        other.execute("COMMIT")
    assert "another restore" in ended.stderr
    assert team.contents() == ["first"]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("program", "when", "last_line"),
    [
        ("pg_restore", "-L objects", "^2500$"),
        pytest.param("pg_restore", "-L last", "lo_close", marks=pytest.mark.exhaustive),
        *(
            pytest.param("psql", "-o /dev/null", line, marks=pytest.mark.exhaustive)
            for line in ("^CREATE TABLE", "^2500$", "lo_close")
        ),
    ],
)
def test_killed_program_leaves_the_database_empty(team, program, when, last_line):
    stages = ['real "$@"', f"sed '/{last_line}/q'"]
    cut = " | ".join(stages if program == "pg_restore" else reversed(stages))
    team.pods.wrap(program, f'case $* in *"{when}"*) {cut}; kill -9 $$; esac; real "$@"')
    ended = team.restore()
    assert ended.returncode == 1
    assert team.contents() == []


@pytest.mark.exhaustive
def test_pg_restore_that_dies_before_it_writes_fails_the_restore(team, env):
    # A large object is filled in the last part, which would fail by itself.
    env.postgres.sql("SELECT lo_unlink(7)", database=team.source)
    team.dump()
    team.pods.wrap("pg_restore", 'case $* in *"-L objects"*) kill -9 $$; esac; real "$@"')
    ended = team.restore()
    assert ended.returncode == 1
    assert team.contents() == []


@pytest.mark.exhaustive
def test_incomplete_archive_is_refused(team):
    team.pods.transport = 'head -c 5000 | "$@"'
    cut = team.restore()
    Path("a.dump").write_bytes(Path("a.dump").read_bytes()[:5000])
    truncated = team.restore()
    assert "transfer to or from the Pod is incomplete" in cut.stderr
    assert "the archive is damaged" in truncated.stderr
    assert team.contents() == []


@pytest.mark.exhaustive
def test_archive_without_tables_is_refused(team):
    team.pg_dump(team.source, "-Fc", "--data-only", "-f", "a.dump")
    ended = team.restore("--skip-unrestorable")
    assert "without --data-only" in ended.stderr


@pytest.mark.exhaustive
def test_lost_result_is_reported_as_unknown(team):
    team.pods.transport = '"$@" >reply; [ -e sent ] || cat reply'
    ended = team.restore()
    assert "either still empty or completely restored" in ended.stderr
    assert team.contents() == COMPLETE


@pytest.mark.exhaustive
def test_failed_analyze_says_what_to_run(team):
    team.pods.transport = 'case $3 in *ANALYZE*) exit 1; esac; "$@"'
    ended = team.restore()
    advice = ended.stderr.partition("The data is restored, but ANALYZE did not succeed: run ")[2]
    repeated = team.run(advice.removeprefix("kubectl hooks"))
    assert ended.returncode == 1
    assert repeated.stdout == "ANALYZE\n"


@rows(
    ("content", "message"),
    {
        "SQL": (b"--\n-- PostgreSQL database dump", "Pipe plain SQL into PSQL"),
        "gzip": (gzip.compress(b"PGDMP"), "decompress"),
        "PowerShell": ("PGDMP".encode("utf-16"), "converted as text"),
        "empty": (b"", "empty"),
    },
)
def test_other_kind_of_file_is_named(tmp_path, content, message):
    (tmp_path / "file").write_bytes(content)
    with pytest.raises(Usage, match=message), archive_file.opened(tmp_path / "file", "PSQL"):
        pass


@pytest.mark.exhaustive
def test_truncated_tar_file_is_refused(team):
    team.pg_dump(team.source, "-Ft", "-f", "a.tar")
    ended = team.run(f"restore pgtenant/{team.target} -f -", Path("a.tar").read_bytes()[:15000])
    assert "the archive is damaged" in ended.stderr

"""Realistic scripts run by the real psql on a real server, and the reported results."""

import os
import re
import shutil
import signal
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import psycopg
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from psycopg import sql
from psycopg.conninfo import make_conninfo

from hooks.clients.pods.output import Report
from hooks.clients.pods.psql import Psql, without_final_quit
from hooks.clients.pods.values import NotExecuted, OutcomeUnknown, ScriptFailed
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Misconfigured
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from tests.support.docs.pages import DOCS, INIT_SQL, fenced, section
from tests.support.initsql.container import APPLICATION, LocalContainer, trusting_server
from tests.support.server.process import until

CREATE_TABLE = "CREATE TABLE t AS SELECT 1 AS n;\n"
OPEN = "BEGIN;\nCREATE TABLE t (n int);\n"
UNFINISHED = (
    "unexpected end of script: unterminated quote, comment, parenthesis, COPY data,"
    r" \if block or \restrict block"
)


@dataclass
class Database:
    """A per-test database, to which psql connects initially."""

    server: PostgresServer
    name: str
    container: LocalContainer

    def run(self, script: str, *, seconds: float = 90, **changes: object) -> None:
        for key, value in changes.items():
            setattr(self.container, key, value)
        self.container.env = {"PGDATABASE": self.name, **self.container.env}
        psql = Psql(self.container, Deadline(seconds, clock=lambda: 0.0), application=APPLICATION)
        psql.exec("team-a", "hippo-0", container="database", stdin=script)

    def fails(self, script: str, kind: type[EffectError] = ScriptFailed, **changes: object) -> str:
        """Run a script that must raise this error, and return the message."""
        with pytest.raises(kind) as caught:
            self.run(script, **changes)  # type: ignore[arg-type]  # container attributes
        return str(caught.value).removeprefix("PostgreSQL: ")

    def rows(self, statement: str, *, database: str = "") -> list[tuple[object, ...]]:
        return self.server.sql(sql.SQL(statement), database=database or self.name)


@pytest.fixture
def db(trusting: PostgresServer, container: LocalContainer) -> Iterator[Database]:
    name = f"t{uuid.uuid4().hex[:12]}"
    trusting.sql(sql.SQL("CREATE DATABASE {} TEMPLATE template0").format(sql.Identifier(name)))
    database = Database(trusting, name, container)
    yield database
    trusting.sql(sql.SQL("DROP DATABASE {} WITH (FORCE)").format(sql.Identifier(name)))


APPLIED = {
    "no-semicolon-at-the-end": "CREATE TABLE t AS SELECT 1 AS n",
    "comment-at-the-end": f"{CREATE_TABLE}-- done",
    "bom-and-crlf": "\ufeffCREATE TABLE t AS\r\nSELECT 1 AS n;\r\n",
    "copy": "CREATE TABLE t (n int);\nCOPY t FROM STDIN;\n1\n\\.\n",
    "meta-copy": "CREATE TABLE t (n int);\n\\copy t from stdin\n1\n\\.\n",
    "do-block": "DO $$BEGIN CREATE TABLE t AS SELECT 1 AS n; END$$;",
    "gexec": "SELECT 'CREATE TABLE t AS SELECT 1 AS n' \\gexec\n",
    "transaction-and-vacuum": f"BEGIN; {CREATE_TABLE} COMMIT; VACUUM t;",
    "autocommit-off-and-committed": f"\\set AUTOCOMMIT off\n{CREATE_TABLE}COMMIT;",
    "a-cursor-before-psql-17": f"\\set FETCH_COUNT 1\n{CREATE_TABLE}",
    "single-line": "\\set SINGLELINE on\nCREATE TABLE t AS SELECT 1 AS n\n",
    "dump": f"\\restrict k\n{CREATE_TABLE}\\unrestrict k\n",
    "path": "SET search_path = '';\nCREATE TABLE public.t AS SELECT 1 AS n;",
    "connects": f"\\c - - \\c -\nBEGIN; {CREATE_TABLE} COMMIT; \\c -\n\\c -\n",
    "output-elsewhere": f"\\o /dev/null\n\\t\n{CREATE_TABLE}",
    "output-of-others": f"{CREATE_TABLE}\\! printf noise\n",
    "much-output": f"{CREATE_TABLE}SELECT repeat('x', 5000000);",
    "many-warnings": CREATE_TABLE
    + "DO $$BEGIN FOR i IN 1..5000 LOOP RAISE WARNING 'x'; END LOOP; END$$;",
    "a-condition": "SELECT to_regclass('t') IS NULL AS new \\gset\n\\if :new\n"
    f"{CREATE_TABLE}\\else\nDROP TABLE t;\n\\endif\n-- done\n",
    "a-condition-around-its-end": "\\if true\nCREATE TABLE t AS SELECT 1 AS n\n\\endif\n-- done",
    "asked-before-each-statement": f"\\set SINGLESTEP on\n{CREATE_TABLE}",
    "a-program-that-reads": f"\\! cat\n{CREATE_TABLE}",
    "an-editor": f"\\e\n{CREATE_TABLE}",
    "repeated": pytest.param(
        "CREATE TABLE t AS SELECT 1 AS n \\watch c=1\n", marks=pytest.mark.postgresql(since=16)
    ),
    "a-long-comment-first": f"/*{'-' * 70_000}*/\n{CREATE_TABLE}",
    "final-quit": f"{CREATE_TABLE}\\q",
    "final-quit-crlf": f"{CREATE_TABLE}  \\quit\r\n\r\n",
    "final-quit-and-comments": f"{CREATE_TABLE}\\q -- that's all\n/* \\q ends psql */\n",
    "final-quit-without-semicolon": "CREATE TABLE t AS SELECT 1 AS n \\q\n",
    "final-quit-in-a-condition": f"\\if true\n{CREATE_TABLE}\\q\n\\endif\n",
    "final-quit-after-a-skipped-one": f"\\if false\n\\q\n\\endif\n{CREATE_TABLE}\\q\n",
    "1-mib": CREATE_TABLE + "-- filler line\n" * 69_900,
}


@pytest.mark.parametrize("script", APPLIED.values(), ids=APPLIED)
def test_successful_script_is_applied_once(db: Database, script: str) -> None:
    db.run(script)
    assert db.rows("SELECT n FROM public.t") == [(1,)]


@settings(max_examples=200, derandomize=True)
@given(
    st.lists(st.sampled_from([" \\q ", "\n\\quit\n", "--", "/*", "*/", "\n", ";", "\\endif", "x"])),
    st.sampled_from(["'", '"', "$$", "$body$"]),
)
def test_quit_inside_quotes_is_never_removed(parts: list[str], quote: str) -> None:
    script = f"SELECT {quote}{''.join(parts)}{quote};\n"
    assert without_final_quit(script) == without_final_quit(script + "\\q") == script


def test_script_creates_and_connects_to_database(db: Database) -> None:
    other = f"{db.name}_app"
    db.run(f"CREATE DATABASE {other};\n\\c {other}\n{CREATE_TABLE}")
    try:
        assert db.rows("SELECT n FROM t", database=other) == [(1,)]
    finally:
        db.run(f"DROP DATABASE {other};")


@pytest.fixture
def owner(db: Database) -> Iterator[str]:
    """A role without special attributes that owns the database."""
    db.rows(f"CREATE ROLE {db.name} LOGIN; ALTER DATABASE {db.name} OWNER TO {db.name}")
    yield db.name
    db.rows(f"REASSIGN OWNED BY {db.name} TO CURRENT_USER; DROP ROLE {db.name}")


@pytest.mark.parametrize(
    "connect", ["\\c {0} {0}", "\\c - {0}\n\\c postgres\n\\c {0}", "\\c 'dbname={0} user={0}'"]
)
def test_script_connects_as_non_superuser(db: Database, owner: str, connect: str) -> None:
    db.run(f"{connect.format(owner)}\n{CREATE_TABLE}")
    assert db.rows("SELECT tableowner FROM pg_tables WHERE tablename = 't'") == [(owner,)]


def test_after_connect_only_the_server_logs_a_failed_statement(db: Database, owner: str) -> None:
    statement = f"CREATE ROLE x PASSWORD '{uuid.uuid4().hex}';"
    message = db.fails(f"\\c - {owner}\n{statement}")
    assert message == f"{ON_LINE_2}: insufficient_privilege (42501)"
    assert f"STATEMENT:  {statement}" in db.server.log_text()


def test_role_setting_keeps_failed_statements_out_of_server_log(db: Database, owner: str) -> None:
    password = uuid.uuid4().hex
    (recipe,) = fenced(section(DOCS / "reference" / "init-sql.md", "What is logged"), "sql")
    failing = f"DO $$BEGIN CREATE ROLE x PASSWORD '{password}'; END$$;"
    script = f"{recipe.text}\n\\c shop shop\n{failing}"
    message = db.fails(script.replace("shop", owner))
    assert message.endswith("insufficient_privilege (42501)")
    assert password not in db.server.log_text()


def test_connect_detects_transactions_with_track_activities_off(db: Database) -> None:
    db.rows(f"ALTER DATABASE {db.name} SET track_activities = off")
    db.run("\\c -\nSELECT 1;\n\\c -\n")
    message = db.fails(f"{OPEN}\\c -\n")
    assert message.startswith(r"\connect on line 3 is not allowed")


def test_translated_server_messages_do_not_change_the_result(db: Database) -> None:
    """The test server has no translations, so its severities are replaced with the German ones."""
    db.container.edit_errors = lambda line: line.replace(b"ERROR:", b"FEHLER:").replace(
        b"NOTICE:", b"HINWEIS:"
    )
    notice = "DROP TABLE IF EXISTS missing;\n"
    db.run(notice)
    message = db.fails(f"{notice}SELECT 1/0;")
    assert message == f"{ON_LINE_2}: division_by_zero (22012)"
    message = db.fails(f"{notice}SELECT 'never closed;")
    assert message == UNFINISHED
    message = db.fails(f"\\set ON_ERROR_STOP off\nSELECT 1/0;\n{notice}")
    assert message == "a statement failed with ON_ERROR_STOP off: division_by_zero (22012)"


@pytest.mark.parametrize(
    "env",
    [
        {"PGCLIENTENCODING": "LATIN1"},
        {"LC_ALL": "C.UTF-8", "LANG": "de_DE.UTF-8"},
        {"PGOPTIONS": "-c client_encoding=SQL_ASCII"},
    ],
    ids=["encoding", "locale", "options"],
)
def test_container_environment_does_not_change_script_encoding(
    db: Database, env: dict[str, str]
) -> None:
    db.run("CREATE TABLE t AS SELECT '数据🐘é' AS n;", env=env)
    assert db.rows("SELECT n FROM t") == [("数据🐘é",)]


NOTHING_RAN = r"no statement was executed: \if skips all of them, or there are only meta-commands"
RESTRICTED = (
    r"the meta-command on line 2 is not allowed in a \restrict block:"
    r" move it before \restrict or after \unrestrict"
)
NO_FILE = (
    "psql meta-command failed on line 2: a file or directory does not exist. Files are read in the"
    " database's container, which lacks the ConfigMap's other keys"
)
ON_LINE_2 = "the statement that ends on line 2 failed"
FAILED = {
    "last-statement": ("SELECT 1;\nTABLE nope;\n", f"{ON_LINE_2}: undefined_table (42P01)"),
    "no-semicolon": ("SELECT 1;\nSELECT 1/0", f"{ON_LINE_2}: division_by_zero (22012)"),
    "verbosity": ("\\set VERBOSITY default\nSELECT 'secret'::int;", ON_LINE_2),
    "own-code": (
        "\nDO $$BEGIN RAISE EXCEPTION 'secret' USING ERRCODE = 'ZZ123'; END$$;",
        f"{ON_LINE_2}: ZZ123 (ZZ123)",
    ),
    "no-such-database": (
        "\\c nosuchdb\n",
        r"\connect on line 1 failed: the database does not exist",
    ),
    "no-such-role": ("\\c - nosuchrole\n", r"\connect on line 1 failed: the role does not exist"),
    "no-connections": (
        "\\c template0\n",
        r"\connect on line 1 failed: check its arguments and the server log",
    ),
    "final-quit-in-a-transaction": (
        f"{OPEN}\\q\n",
        "the script leaves a transaction open: add COMMIT",
    ),
    "early-and-final-quit": (
        f"SELECT 1;\n\\q\n{CREATE_TABLE}\\q\n",
        r"the script exited early: use \q only as its last command",
    ),
    "no-such-command": ("SELECT 1;\n\\foo\n", "psql meta-command failed on line 2"),
    "no-file-to-include": ("SELECT 1;\n\\i secret.sql\n", NO_FILE),
    "no-file-beside-the-script": ("SELECT 1;\n\\ir secret.sql\n", NO_FILE),
    "no-file-to-copy": (f"{CREATE_TABLE}\\copy t from 'secret: 1.csv' csv\n", NO_FILE),
    "no-file-to-import": ("SELECT 1;\n\\lo_import secret\n", NO_FILE),
    "no-file-on-the-server": ("\\set VERBOSITY terse\nSELECT pg_read_file('secret');", ON_LINE_2),
    "directory-to-copy": (
        f"{CREATE_TABLE}\\copy t from '/'\n",
        "psql meta-command failed on line 2",
    ),
    "no-socket": (
        "\\c - - /nonexistent\n",
        r"\connect on line 1 failed: check its arguments and the server log",
    ),
    "open-transaction": (OPEN, "the script leaves a transaction open: add COMMIT"),
    "autocommit-off": (
        f"\\set AUTOCOMMIT off\n{CREATE_TABLE}",
        "the script leaves a transaction open: add COMMIT",
    ),
    "open-if": ("\\set ON_ERROR_STOP 0\nBEGIN;\n\\if false\nSELECT 1;\n", UNFINISHED),
    "open-quote": ("SELECT 'never closed;", UNFINISHED),
    "open-comment": ("SELECT 1; /* never closed", UNFINISHED),
    "open-parenthesis": ("CREATE TABLE t (n int;\nSELECT 1;", UNFINISHED),
    "restricted": ("\\restrict k\nSELECT 1;\n", UNFINISHED),
    "connects-while-restricted": (
        "\\restrict k\n\\c -\nSELECT 1;\n\\unrestrict k\n",
        RESTRICTED,
    ),
    "quits": (
        f"SELECT 1;\n\\q\n{CREATE_TABLE}",
        r"the script exited early: use \q only as its last command",
    ),
    "question": (
        f"\\prompt 'which one? ' answer\n{CREATE_TABLE}",
        "psql meta-command failed on line 1",
    ),
    "password": (
        "BEGIN; CREATE ROLE asks;\n\\password asks\nROLLBACK;\n",
        r"\password cleared the password because there is no terminal: set it outside the script",
    ),
    "skipped": (f"-- first\n\\if false\n{CREATE_TABLE}\\endif\n-- done\n", NOTHING_RAN),
    "skipped-by-what-is-not-set": (f"\\if :{{?all}}\n{CREATE_TABLE}\\endif\n", NOTHING_RAN),
    "skipped-but-its-end": ("\\if false\nCREATE TABLE t (n int)\n\\endif\n;\n", NOTHING_RAN),
    "in-an-empty-variable": ("\\set ddl `true`\n:ddl;\n", NOTHING_RAN),
    "commented-out": ("\\c -\n/* CREATE TABLE t (n int /* id */); */;\n", NOTHING_RAN),
    "discarded": ("CREATE TABLE t (n int)\n\\r\n", NOTHING_RAN),
    "only-commands": ("\\c -\n\\set n 1\n\\echo CREATE TABLE t;\n", NOTHING_RAN),
    "empty": ("", "the script is empty or has only comments"),
    "comments": (
        "\ufeff-- later\n/* or ** never */ ;\n",
        "the script is empty or has only comments",
    ),
    "only-cr": (
        "-- tables\rCREATE TABLE t (n int);\r",
        "the script's lines end in CR alone, which psql reads as one line: save it with LF",
    ),
    "comments-with-cr": ("-- one\r-- two\r\n", "the script is empty or has only comments"),
    "comment-in-a-comment": (
        "/* CREATE TABLE t (n int /* id */); */\n",
        "the script is empty or has only comments",
    ),
    "nul": ("SELECT '\0';", "the script contains a NUL character: save it as UTF-8"),
}


@pytest.mark.parametrize(("script", "expected"), FAILED.values(), ids=FAILED)
def test_failure_reports_line_and_sqlstate_without_script_text(
    db: Database, script: str, expected: str
) -> None:
    message = db.fails(script)
    assert message == expected


@pytest.mark.parametrize(("sent", "executed"), [("SET a = 1;", True), ("/* later */;", False)])
@pytest.mark.parametrize(
    "frame", ["{0} QUERY {0}\n{1}\n{0}{0}{0}\n", "/{0} QUERY {0}/\n{1}\n/{0}{0}{0}/\n"]
)
def test_query_log_is_parsed_in_old_and_psql_16_formats(
    frame: str,
    sent: str,
    executed: bool,  # noqa: FBT001  parametrized
) -> None:
    report = Report("token")
    queries = ["SELECT 0", sent, ";", "SELECT true AS init_sql_open"]
    log = "".join(frame.format("*" * 9, query) for query in queries)
    report.feed(f"token00000fTRUEFALSE\n{log}".encode())
    assert report.executed == executed


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    ("failing", "expected"),
    [
        ("SELECT 1/0;", "the statement that ends on line 3 failed: division_by_zero (22012)"),
        ("BEGIN; SELECT 1/0; COMMIT;", "the statement that ends on line 3 failed"),
        ("SELECT 'SELECT 1/0' \\gexec", "the statement that ends on line 3 failed"),
        ("\\i missing.sql", "psql meta-command failed on line 3"),
        ("\\lo_import missing", "psql meta-command failed on line 3"),
        ("\\c nosuchdb", r"\connect on line 3 failed: the database does not exist"),
        ("\\if maybe\n\\endif", "psql meta-command failed on line 3"),
        (
            "\\set ON_ERROR_ROLLBACK on\nBEGIN; SELECT 1/0; COMMIT;",
            "the statement that ends on line 4",
        ),
    ],
)
def test_failure_is_detected_with_on_error_stop_off_and_stderr_noise(
    db: Database, failing: str, expected: str
) -> None:
    script = f"\\set ON_ERROR_STOP off\n\\! printf noise >&2\n{failing}\nSELECT 1;\n"
    message = db.fails(script)
    assert message.startswith(expected)


def test_failure_is_detected_without_stderr(db: Database) -> None:
    """Simulates an error message that another program's output has made unparsable."""
    script = "\\set ON_ERROR_STOP off\nSELECT 1/0;\nSELECT 1;\n"
    message = db.fails(script, edit_errors=lambda _: b"")
    assert message == "a statement failed with ON_ERROR_STOP off: division_by_zero (22012)"


CONNECTS_IN_TRANSACTION = {
    "begin": f"{OPEN}\\c postgres\nSELECT 1;",
    "conninfo": f"{OPEN}\\connect -reuse-previous=on dbname=postgres\n",
    "autocommit-off": "\\set AUTOCOMMIT off\nCREATE TABLE t (n int);\n\\c -\n",
    "gexec": "SELECT 'BEGIN' \\gexec\nCREATE TABLE t (n int);\n\\c -\n",
    "variable": "\\set b BEGIN\n:b; CREATE TABLE t (n int);\n\\c -\n",
    "goes-on": "\\set ON_ERROR_STOP off\nBEGIN; CREATE TABLE t (n int);\n\\c - \\c -\nSELECT 1;\n",
    "renamed": "SET application_name = 'x'; BEGIN;\nCREATE TABLE t (n int);\n\\c -\n",
}


@pytest.mark.parametrize("script", CONNECTS_IN_TRANSACTION.values(), ids=CONNECTS_IN_TRANSACTION)
def test_connect_inside_transaction_is_rejected(db: Database, script: str) -> None:
    expected = r"\connect on line 3 is not allowed in a transaction or after SET application_name"
    message = db.fails(script)
    assert message == expected
    assert db.rows("SELECT to_regclass('t')") == [(None,)]


def test_failure_in_included_file_reports_its_line(db: Database, tmp_path: Path) -> None:
    included = tmp_path / "more.sql"
    included.write_text("SELECT 1;\nSELECT 1/0;\n")
    place = "line 2 of an included file"
    message = db.fails(f"\\i {included}\n")
    assert message.startswith(f"the statement that ends on {place} failed")
    included.write_text("SELECT 1;\n\\c -\n")
    message = db.fails(f"{OPEN}\\i {included}\n")
    assert message.startswith(rf"\connect on {place} is not allowed")


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    "command",
    [
        "\\! false",
        "\\! no-such-program",
        "\\! psql -Xc 'SELECT 1/0'",
        "\\set output `false`",
        "SELECT 1 \\g | cat; false",
        "\\o | cat; false\nSELECT 1;\n\\o",
    ],
)
@pytest.mark.postgresql(since=16)  # SHELL_ERROR
def test_failed_shell_command_is_detected_only_by_documented_check(
    db: Database, command: str
) -> None:
    (example,) = fenced(section(INIT_SQL, "Failures that are not detected"), "sql")
    check = example.text.partition("\n")[2]
    db.run(f"{command}\nSELECT 1;")
    db.run(f"\\! true\n{check}\nSELECT 1;")
    message = db.fails(f"{command}\n{check}")
    assert message.endswith("raise_exception (P0001)")


def test_failed_copy_program_fails_script(db: Database) -> None:
    script = f"{CREATE_TABLE}\\copy t from program 'false'\n"
    message = db.fails(script)
    assert message == "psql meta-command failed on line 2"


def test_work_that_psql_skips_without_an_error_is_not_detected(
    db: Database, tmp_path: Path
) -> None:
    (tmp_path / "more.sql").write_text(f"\\q\n{CREATE_TABLE}")
    create = "CREATE TABLE t (n int)"
    db.run(f"\\i {tmp_path}/more.sql\n{create} \\r\n{create} \\gdesc\n{OPEN}ROLLBACK;")
    assert db.rows("SELECT to_regclass('t')") == [(None,)]


@pytest.mark.parametrize("options", ["", " (FORMAT csv)", " (ENCODING 'LATIN1')"])
def test_unterminated_copy_data_inserts_no_rows(db: Database, options: str) -> None:
    script = f"CREATE TABLE t (n text);\nCOPY t FROM STDIN{options};\n1\n2"
    message = db.fails(script)
    assert message == UNFINISHED
    assert db.rows("SELECT n FROM t") == []


@pytest.mark.parametrize("cut", [0, 10, 40])
def test_truncated_script_executes_nothing(db: Database, cut: int) -> None:
    db.run(CREATE_TABLE)
    message = db.fails("DELETE FROM t WHERE n = 2;", NotExecuted, cut=cut)
    assert message == "the script was truncated in transit and was not executed"
    assert db.rows("SELECT n FROM t") == [(1,)]


def test_script_is_not_run_on_standby(authority: Authority, tmp_path: Path) -> None:
    with trusting_server(authority, tmp_path) as server:
        directory = server.sql("SHOW data_directory")[0][0]
        (Path(str(directory)) / "standby.signal").touch()
        server.restart()
        message = Database(server, "postgres", LocalContainer(server)).fails(
            "SELECT 1;", NotExecuted
        )
    assert message == "the server is in recovery and is read-only"


PREDECESSOR = "init-sql-0a1b2c3d-2222-3333-4444-555555555555"


def session(db, application):
    parameters = db.server.parameters(db.server.superuser, database=db.name)
    return psycopg.connect(make_conninfo(**parameters, application_name=application))


def test_documented_query_stops_the_script_of_a_predecessor(db):
    steps = section(INIT_SQL, "Stop a running script")
    (query,) = re.findall(r'-c "(.*?)"', steps, re.DOTALL)
    with closing(session(db, PREDECESSOR)), session(db, "shop") as other:
        ended = db.rows(query)
        assert len(ended) == 1
        assert other.execute("SELECT 1").fetchone() == (1,)


@pytest.mark.parametrize("application", [APPLICATION, PREDECESSOR], ids=["own", "predecessor"])
def test_script_is_deferred_while_previous_attempt_runs(db: Database, application: str) -> None:
    with session(db, application):
        message = db.fails(CREATE_TABLE, NotExecuted)
        assert message == "an earlier attempt is still running"
        assert db.rows("SELECT to_regclass('t')") == [(None,)]


def test_lost_session_reports_unknown_outcome_and_keeps_changes(db: Database) -> None:
    ended = f"{CREATE_TABLE}SELECT pg_terminate_backend(pg_backend_pid());\nSELECT 2;"
    expected = "the database session was lost (57P01)"
    message = db.fails(ended, OutcomeUnknown)
    assert message == expected
    expected = "the connection was lost before psql reported a result"
    message = db.fails("UPDATE t SET n = 2;", OutcomeUnknown, lose_end=True)
    assert message == expected
    assert db.rows("SELECT n FROM t") == [(2,)]


def test_script_whose_idle_session_was_ended_cannot_reconnect(db: Database) -> None:
    end_sessions = (
        "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity"
        " WHERE starts_with(application_name, 'init-sql-')"
    )
    administrator = f'env -u PGSERVICE PGAPPNAME=admin psql -Xc "{end_sessions}"'
    script = f"\\set ON_ERROR_STOP off\n\\! {administrator}\n\\c -\n\\c {db.name}\n{CREATE_TABLE}"
    message = db.fails(script)
    assert message.startswith(r"\connect on line 3 is not allowed")
    assert db.rows("SELECT to_regclass('t')") == [(None,)]


def test_unreachable_server_is_retryable(db: Database) -> None:
    message = db.fails("SELECT 1;", NotExecuted, env={"PGPORT": "1"})
    assert message == "psql cannot connect from the database container"


@pytest.mark.parametrize("programs", [["bash"], ["bash", "head", "timeout", "mkfifo", "mktemp"]])
def test_missing_container_program_is_reported(
    db: Database, programs: list[str], tmp_path: Path
) -> None:
    for name in programs:
        (tmp_path / name).symlink_to(str(shutil.which(name)))
    message = db.fails("SELECT 1;", Misconfigured, env={"PATH": str(tmp_path)})
    assert message == "the container lacks bash, coreutils, psql or a writable /tmp"


def test_timed_out_script_is_canceled_on_server(db: Database, tmp_path: Path) -> None:
    """The test fires the alarm of `timeout`, psql's parent, once the statement is running."""
    script = f"\\! cut -d' ' -f4 /proc/$PPID/stat >{tmp_path}/pid\nSELECT pg_sleep(600);"
    sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(db.fails, script, seconds=330)
        until(lambda: bool(db.rows(sleeping)))
        pid = int((tmp_path / "pid").read_text())
        assert re.match("timeout\0.*\x00300\0psql", Path(f"/proc/{pid}/cmdline").read_text())
        os.kill(pid, signal.SIGALRM)
    assert (
        future.result() == "the script timed out and was canceled: raise INIT_SQL_SECONDS (57014)"
    )
    assert db.rows(sleeping) == []


def test_script_is_not_started_near_deadline(db: Database) -> None:
    db.fails("SELECT 1;", NotExecuted, seconds=30)
    assert db.container.argv == []


@pytest.mark.parametrize(
    "script",
    [
        "CREATE ROLE x LOGIN PASSWORD 's3cret' NOSUCHOPTION;",
        "\\set ECHO all\n\\set ECHO_HIDDEN on\nSELECT 's3cret'::int;",
        "\\warn s3cret\nSELECT s3cret;",
        "\\c s3cret",
        "DO $$BEGIN CREATE ROLE postgres PASSWORD 's3cret'; END$$;",
    ],
)
def test_script_text_stays_out_of_errors_argv_and_server_log(db: Database, script: str) -> None:
    """The server logs error messages, which may quote a word but never a statement."""
    outputs = [db.fails(script, EffectError), str(db.container.argv)]
    log = db.server.log_text().splitlines()
    outputs += [line for line in log if not re.search("ERROR:|FATAL:", line)]
    assert [text for text in outputs if "s3cret" in text] == []

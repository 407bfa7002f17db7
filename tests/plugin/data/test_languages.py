"""`dump` and `restore` give their remedies on a server that reports in German or French."""

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.environment import TenantEnvironment
from tests.support.postgres.languages import translated_programs
from tests.support.tables import rows

pytestmark = pytest.mark.e2e

SEVERITIES = {"de_DE": "FEHLER:", "fr_FR": "ERREUR:"}
_FAILING_CHECK = """
    CREATE FUNCTION is_valid(n int) RETURNS boolean RETURN true;
    CREATE TABLE u (n int CHECK (is_valid(n)));
    INSERT INTO u VALUES (1);
    CREATE OR REPLACE FUNCTION is_valid(n int) RETURNS boolean LANGUAGE plpgsql AS $$
    BEGIN RAISE WARNING 'earlier'; RETURN {}; END $$
"""


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("languages")
    with (
        translated_programs(*SEVERITIES) as programs,
        PostgresServer.start(directory / "server", authority, programs=programs) as server,
        TenantEnvironment(server, openbao, authority, directory) as env,
    ):
        env.make_instance()
        yield env


def failing_check(expression):
    """Return the statements for a row whose check has changed to this expression."""
    return _FAILING_CHECK.format(expression)


def speak(team, language):
    team.env.as_superuser(f"ALTER ROLE ALL SET lc_messages = '{language}.UTF-8'")


@rows(
    ("language", "statement", "remedy"),
    {
        "failed check": ("de_DE", failing_check("false"), "--exclude 'TABLE public.u'"),
        "missing function": (
            "fr_FR",
            failing_check("public.absent()"),
            "uses an object that is excluded",
        ),
        "missing operator": (
            "de_DE",
            failing_check("1 ### NULL::information_schema.sql_identifier"),
            "relies on the search path",
        ),
        "denied parameter": (
            "fr_FR",
            "CREATE FUNCTION f() RETURNS int SET jit = off SET app.region = eu RETURN 1",
            "GRANT SET ON PARAMETER",
        ),
    },
)
def test_failed_restore_has_its_remedy(team, language, statement, remedy):
    speak(team, language)
    team.bring(statement)
    ended = team.restore()
    assert f"nothing was restored: {SEVERITIES[language]}" in ended.stderr
    assert remedy in ended.stderr
    assert "LOCATION" not in ended.stderr


@rows(
    ("language", "owner"),
    {"own table": ("fr_FR", "{me}"), "another role's table": ("de_DE", "postgres")},
)
def test_dump_that_row_security_stops_has_its_remedy(team, language, owner):
    speak(team, language)
    team.create(team.source)
    team.env.as_superuser(
        "CREATE TABLE t (); GRANT SELECT ON t TO PUBLIC",
        "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
        f"ALTER TABLE t OWNER TO {owner}",
        database=team.source,
    )
    ended = team.dump()
    assert SEVERITIES[language] in ended.stderr
    assert "have a superuser take it" in ended.stderr


def test_dump_without_a_second_connection_has_its_remedy(team):
    speak(team, "de_DE")
    team.create(team.source)
    team.env.as_superuser("ALTER ROLE {me} CONNECTION LIMIT 1")
    ended = team.dump()
    assert "dump needs two connections" in ended.stderr

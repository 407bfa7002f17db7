"""The SET clauses of functions are restored, or their failure is explained."""

import pytest

from hooks.plugin.data import parameters
from tests.support.docs.advice import advised, psql
from tests.support.tables import rows

SERVER = parameters.Server("db", "new", 15, ["plpgsql", "timescaledb"])


def function(clause):
    body = "SELECT current_setting(name)"
    return f"CREATE FUNCTION f(name text) RETURNS text LANGUAGE sql SET {clause} AS '{body}'"


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_function_keeps_the_parameter_of_an_extension_that_the_target_lists(team, env):
    team.create(team.source, extensions=["pg_trgm"])
    env.as_owner("SELECT similarity('a', 'b')", function("pg_trgm.similarity_threshold = 0.2"))
    team.dump()
    team.create(team.target, extensions=["pg_trgm"])
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr
    assert team.rows("SELECT f('pg_trgm.similarity_threshold')") == [("0.2",)]


@pytest.mark.exhaustive
@pytest.mark.postgresql(since=15)
def test_extension_needs_no_type_and_another_may_fail_to_load(team, env):
    team.bring("CREATE EXTENSION postgres_fdw", function("postgres_fdw.application_name = 'eu'"))
    env.as_superuser(
        "CREATE EXTENSION pg_buffercache; CREATE EXTENSION postgres_fdw",
        "UPDATE pg_proc SET probin = 'missing' WHERE probin = '$libdir/pg_buffercache'",
        database=team.target,
    )
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr
    assert team.rows("SELECT f('postgres_fdw.application_name')") == [("eu",)]


@pytest.mark.exhaustive
@pytest.mark.matrix(since=15)
def test_applications_parameter_is_granted_only_for_the_restore(team, env):
    team.bring(function("app.region = 'eu'"))
    failed = team.restore()
    (database, grant), (_, revoke) = advised(failed.stderr)

    psql(env.postgres, grant, database)
    ended = team.restore()
    psql(env.postgres, revoke, database)

    assert ended.returncode == 0, ended.stderr
    assert team.rows("SELECT f('app.region')") == [("eu",)]
    assert team.rows("SELECT has_parameter_privilege('app.region', 'SET')") == [(False,)]
    team.assert_documented("A function sets a parameter", failed)
    assert (
        "Only if app.region is the application's own parameter, and no library's" in failed.stderr
    )


@pytest.mark.exhaustive
@pytest.mark.matrix
@rows(
    ("name", "value"),
    {
        "of PostgreSQL": ("session_replication_role", "replica"),
        "of an extension that is not installed": ("postgres_fdw.application_name", "eu"),
    },
)
def test_other_parameter_is_named_and_no_grant_is_advised(team, name, value):
    team.bring(function(f"{name} = {value}"))
    failed = team.restore()
    assert f"has a SET clause for {name}, which only a superuser" in failed.stderr
    assert "GRANT" not in failed.stderr


@pytest.mark.exhaustive
@pytest.mark.matrix(since=15)
def test_no_grant_is_advised_for_an_unlisted_library_with_hidden_parameters(team, env, monkeypatch):
    monkeypatch.setattr(parameters, "_OTHER_LIBRARIES", frozenset())
    team.bring(function("auto_explain.log_analyze = off"))
    env.as_superuser(
        "ALTER DATABASE {me} SET session_preload_libraries = auto_explain",
        "SET allow_system_table_mods = on",
        "CREATE OR REPLACE VIEW pg_catalog.pg_settings AS"
        " SELECT * FROM pg_show_all_settings() WHERE name !~ '^auto_explain'",
        database=team.target,
    )
    failed = team.restore()
    assert "has a SET clause for auto_explain.log_analyze" in failed.stderr
    assert "GRANT" not in failed.stderr


@pytest.mark.exhaustive
@pytest.mark.matrix(since=15)
def test_parameter_that_the_extension_lacks_is_named(team, env):
    team.bring(function("pg_trgm.misspelt = 1"))
    env.as_owner("CREATE EXTENSION pg_trgm")
    failed = team.restore()
    assert "pg_trgm.misspelt, which this version of PostgreSQL or of the ext" in failed.stderr
    assert "GRANT" not in failed.stderr


@rows(
    ("name", "server", "is_advised"),
    {
        "the application's": ("app.region", SERVER, True),
        "PostgREST's": ("pgrst.db_schemas", SERVER, True),
        "before PostgreSQL 15": ("app.region", parameters.Server("db", "new", 14, []), False),
        "known to the server": ("hidden.key", None, False),
        "PostgreSQL's": ("session_replication_role", SERVER, False),
        "of the server's library": ("TimescaleDB.restoring", SERVER, False),
        "of a module": ("auto_explain.log_analyze", SERVER, False),
        "of a missing extension": ("pg_hint_plan.enable_hint", SERVER, False),
    },
)
def test_grant_is_advised_only_for_an_applications_parameter(name, server, is_advised):
    advice = "\n".join(parameters.of_denied(name, server))
    assert ("GRANT SET" in advice) is is_advised

"""Unqualified names mean the same in a copy as in its source."""

import re
from pathlib import Path

import pytest

pytestmark = pytest.mark.exhaustive

FOLD = """
    CREATE EXTENSION unaccent;
    CREATE FUNCTION fold(text) RETURNS text IMMUTABLE LANGUAGE plpgsql
        AS 'BEGIN RETURN unaccent($1); END'
"""


@pytest.mark.matrix
def test_names_that_pg_dump_cannot_qualify_are_resolved(team):
    team.prepare(
        "CREATE EXTENSION ltree; CREATE EXTENSION citext; CREATE TABLE places (path ltree)",
        "CREATE TRIGGER moved BEFORE UPDATE ON places FOR EACH ROW"
        " WHEN (OLD.path IS DISTINCT FROM NEW.path)"
        " EXECUTE FUNCTION suppress_redundant_updates_trigger()",
        "CREATE POLICY p ON places USING (path IS DISTINCT FROM 'a')",
        FOLD,
        "CREATE TABLE a (name citext, folded text GENERATED ALWAYS AS (fold(name)) STORED)",
        "INSERT INTO a VALUES ('X'); CREATE TABLE b AS SELECT 'x'::citext AS name",
        "CREATE VIEW joined AS SELECT folded FROM a JOIN b USING (name)",
    )
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr
    assert team.rows("TABLE joined") == [("X",)]


def test_overload_does_not_capture_a_built_in_function(team):
    team.prepare(
        "CREATE VIEW v AS SELECT format('%s', 'built-in'::text)",
        "CREATE FUNCTION format(text, text) RETURNS text RETURN 'overload'",
    )
    ended = team.restore()
    assert "empty search path, because public.format(text, text)" in ended.stderr
    assert team.rows("TABLE v") == [("built-in",)]


@pytest.mark.matrix(since=17)
def test_function_of_an_index_works_after_the_advised_change(team, env):
    team.prepare(
        FOLD, "CREATE TABLE t (a text); CREATE INDEX i ON t (fold(a)); INSERT INTO t VALUES ('é')"
    )
    failed = team.restore()
    advised = re.search(r"run (ALTER FUNCTION .*), with", failed.stderr)[1]
    env.as_superuser(advised.replace("...", "fold"), database=team.source)
    Path("a.dump").unlink()
    team.run(f"dump pgtenant/{team.source} -f a.dump")
    ended = team.restore()
    assert "--exclude 'INDEX public.i'" in failed.stderr
    assert ended.returncode == 0, ended.stderr


def test_application_finds_its_schema_and_its_extension_after_the_advised_change(team, env):
    team.bring(
        "CREATE SCHEMA extensions; CREATE EXTENSION citext SCHEMA extensions",
        "CREATE ROLE {aside}; CREATE SCHEMA AUTHORIZATION {aside}",
        "CREATE TABLE {aside}.users AS SELECT 'Ab'::extensions.citext AS name",
    )
    env.as_owner("CREATE EXTENSION citext")
    mapped = f"--role aside_{team.source}={team.target}"
    team.set_advised_search_path(team.restore(mapped).stderr)
    team.restore(mapped)
    assert team.rows("SELECT name FROM users WHERE name = 'ab'") == [("Ab",)]


@pytest.mark.matrix
def test_own_dump_is_restored_with_the_tenants_path_and_no_unused_extension(team, env):
    function = "CREATE FUNCTION {}() RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT {}'"
    bodies = {"eu.rate": 20, "public.rate": 10, "eu.tax": "rate()", "eu.checked": "tax()"}
    team.prepare(
        "ALTER ROLE {me} IN DATABASE {me} SET search_path = eu, public",
        "CREATE SCHEMA eu; SET search_path = eu, public",
        *(function.format(*each) for each in bodies.items()),
        "CREATE TABLE t (tags int[], n int GENERATED ALWAYS AS (tax()) STORED)",
        "ALTER TABLE t ADD CHECK (checked() > 0); INSERT INTO t VALUES (ARRAY[1, NULL])",
        "CREATE SCHEMA tools; CREATE EXTENSION intarray SCHEMA tools",
        "CREATE VIEW tagged AS SELECT n FROM t WHERE tags && ARRAY[1]",
    )
    env.annotate(role_settings="search_path: [eu, public]")
    env.settle()
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr
    assert team.rows("TABLE tagged") == [(20,)]


def test_function_finds_an_extension_once_the_tenant_searches_its_schema(team, env):
    team.prepare(
        "CREATE SCHEMA tools; SET search_path = tools",
        FOLD,
        "CREATE TABLE t (a text CHECK (fold(a) = 'e')); INSERT INTO t VALUES ('é')",
    )
    failed = team.restore()
    env.annotate(role_settings="search_path: [public, tools]")
    env.settle()
    ended = team.restore()
    assert "add that schema to search_path" in failed.stderr
    team.assert_documented("A function fails during the restore", failed)
    assert ended.returncode == 0, ended.stderr


def test_declared_path_is_kept_if_the_archive_records_none(team, env):
    team.prepare(
        "ALTER ROLE {me} SET search_path = shop, public; CREATE SCHEMA shop",
        "CREATE TABLE shop.items AS SELECT 'current'; CREATE TABLE public.items AS SELECT 'old'",
    )
    env.annotate(role_settings="search_path: [shop, public]")
    env.settle()
    refused = team.restore()
    team.restore("--skip-unrestorable")
    assert "If it had the declared path, this line is safe to skip" in refused.stderr
    assert "Queries could then find other objects named items" in refused.stderr
    assert "It is only assumed that" in refused.stderr
    team.assert_documented("A role would have another search path", refused)
    assert team.rows("TABLE items") == [("current",)]


def test_overload_stops_the_restore_of_citext_and_the_remedy_keeps_the_rows(team, env):
    procedure = "CREATE PROCEDURE log(text, text) LANGUAGE sql AS 'SELECT 1'"
    team.prepare(
        procedure,
        "CREATE EXTENSION citext; CREATE TABLE a AS SELECT 'X'::citext AS name",
        "CREATE TABLE b AS SELECT 'x'::citext AS name",
        "CREATE VIEW joined AS SELECT name FROM a JOIN b USING (name)",
    )
    refused = team.restore()
    team.restore(" ".join(re.findall("--exclude '[^']*'", refused.stderr)))
    assert refused.returncode == 1
    team.assert_documented("An overload empties the search path", refused)
    assert "views, policies, triggers and stored values can change" in refused.stderr
    assert "and create the excluded objects afterwards" in refused.stderr
    env.as_owner(procedure)
    assert team.rows("TABLE joined") == [("X",)]


def test_overload_in_a_check_warns_that_the_exclusion_loses_the_rows(team):
    team.prepare(
        "CREATE FUNCTION log(text, text) RETURNS bool LANGUAGE sql AS 'SELECT true'",
        "CREATE EXTENSION citext; CREATE TABLE kept (name citext)",
        "CREATE TABLE checked (name text CHECK (log(name, name)))",
    )
    refused = team.restore()
    team.restore(" ".join(re.findall("--exclude '[^']*'", refused.stderr)))
    assert refused.stderr.rstrip().endswith("which leaves out all rows of public.checked too")
    assert team.contents() == ["kept"]

"""What is reported as missing for a listed view agrees with what the login's queries do."""

# ruff: noqa: S608, ISC004  tables of SQL

import re

import pytest
import yaml

from hooks.plugin.sync import problem
from hooks.plugin.sync_requests import Result
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import major_version, try_sql
from tests.support.accounts.privileges import (
    IN_SYNC,
    MISSING,
    advised_functions,
    allowed,
    assert_ready_with,
    attempt,
    columns,
    empty_entry,
    entry,
    functions,
    match_of,
    set_access,
)
from tests.support.postgres.sqlstates import DENIED, NOT_IN_PREREQUISITE_STATE, SUCCEEDED

INVOKER = "WITH (security_invoker) AS"
PLAIN = "CREATE VIEW v AS TABLE t"
OVER_T = f"CREATE VIEW v {INVOKER} TABLE t"
FUNCTION = "CREATE FUNCTION f() RETURNS int LANGUAGE sql"
CALLS = "CREATE VIEW v AS SELECT f()"
CLOSED = "REVOKE ALL ON ROUTINE f FROM PUBLIC"
COLUMN = "GRANT SELECT (a) ON t TO PUBLIC"
SECURED = "GRANT SELECT ON t TO PUBLIC; ALTER TABLE t ENABLE ROW LEVEL SECURITY"
IN_U = "(a IN (SELECT a FROM u))"
ALL = "DELETE, INSERT, SELECT, UPDATE"

# Each case creates the listed view v over the tables t and u, and gives what the login lacks.
READS = {
    "an ordinary view": (PLAIN, []),
    "a function": (f"{FUNCTION} AS 'SELECT 1'; {CALLS}", []),
    "a closed function": (f"{FUNCTION} AS 'SELECT 1'; {CLOSED}; {CALLS}", ["EXECUTE f()"]),
    "an operator": (
        "CREATE FUNCTION f(int, int) RETURNS int LANGUAGE sql AS 'SELECT 1';"
        f" CREATE OPERATOR ### (function = f, leftarg = int, rightarg = int); {CLOSED};"
        " CREATE VIEW v AS SELECT 1 ### 2 AS a",
        ["EXECUTE f(integer,integer)"],
    ),
    "an aggregate": (
        f"CREATE AGGREGATE f(int) (sfunc = int4pl, stype = int); {CLOSED};"
        " CREATE VIEW v AS SELECT f(a) FROM t",
        ["EXECUTE f(integer)"],
    ),
    "nextval": ("CREATE SEQUENCE s; CREATE VIEW v AS SELECT nextval('s')", ["USAGE s"]),
}
READS_SINCE_14 = {
    "a body": (f"{FUNCTION} RETURN (SELECT a FROM t); {CALLS}", ["SELECT t"]),
    "a body that writes": (
        f"{FUNCTION} BEGIN ATOMIC INSERT INTO u VALUES (1); SELECT 1; END; {CALLS}",
        ["INSERT u"],
    ),
    "a definer's body": (f"{FUNCTION} SECURITY DEFINER RETURN (SELECT a FROM t); {CALLS}", []),
}
READS_SINCE_15 = {
    "an invoker view": (OVER_T, ["SELECT t"]),
    "turned off": ("CREATE VIEW v WITH (security_invoker=off, check_option=local) AS TABLE t", []),
    "a join": (
        "CREATE VIEW v WITH (security_invoker=1) AS SELECT a FROM t JOIN u USING (a)",
        ["SELECT t", "SELECT u"],
    ),
    "a sample": (f"CREATE VIEW v {INVOKER} SELECT a FROM t TABLESAMPLE system (5)", ["SELECT t"]),
    "two invokers": (
        f"CREATE VIEW w {INVOKER} TABLE t; CREATE VIEW v {INVOKER} TABLE w",
        ["SELECT t", "SELECT w"],
    ),
    "below a definer": (f"CREATE VIEW w {INVOKER} TABLE t; CREATE VIEW v AS TABLE w", ["SELECT t"]),
    "above a definer": (f"CREATE VIEW w AS TABLE t; CREATE VIEW v {INVOKER} TABLE w", ["SELECT w"]),
    "materialized": (
        f"CREATE VIEW w {INVOKER} TABLE t; CREATE MATERIALIZED VIEW m AS TABLE w;"
        " CREATE VIEW v AS TABLE m",
        [],
    ),
    "granted to PUBLIC": (f"{OVER_T}; GRANT SELECT ON t TO PUBLIC", []),
    "the granted column": (f"CREATE VIEW v {INVOKER} SELECT a FROM t; {COLUMN}", []),
    "another column": (f"{OVER_T}; {COLUMN}", ["SELECT t"]),
    "any column": (f"CREATE VIEW v {INVOKER} SELECT count(*) FROM t; {COLUMN}", []),
    "no column": (f"CREATE VIEW v {INVOKER} SELECT count(*) FROM t", ["SELECT t"]),
    "the whole row": (f"CREATE VIEW v {INVOKER} SELECT to_json(t) FROM t; {COLUMN}", ["SELECT t"]),
    "a constant": (f"CREATE VIEW v {INVOKER} SELECT 't'::regclass", []),
    "a row lock": (f"{OVER_T} FOR UPDATE; GRANT SELECT ON t TO PUBLIC", ["UPDATE t"]),
    "names like fields": (
        f'CREATE VIEW v {INVOKER} SELECT 1 ":relid", 2 ":checkAsUser", 3 " :funcid 1 ",'
        ' 4 " :relid 1260 :requiredPerms 2 :checkAsUser 0 :selectedCols (b)"',
        [],
    ),
    "a policy": (f"{OVER_T}; {SECURED}; CREATE POLICY p ON t USING {IN_U}", ["SELECT u"]),
    "policies that do not apply": (
        f"{OVER_T}; {SECURED}; CREATE POLICY p ON t TO CURRENT_USER USING {IN_U};"
        f" CREATE POLICY q ON t FOR DELETE USING {IN_U};"
        f" CREATE POLICY r ON t USING (true) WITH CHECK {IN_U}",
        [],
    ),
    "a policy below a definer": (f"{PLAIN}; {SECURED}; CREATE POLICY p ON t USING {IN_U}", []),
}
WRITES_SINCE_15 = {
    "an ordinary view": (PLAIN, []),
    "an invoker view": (OVER_T, [f"{ALL} t"]),
    "a subquery": (
        f"CREATE VIEW v {INVOKER} SELECT * FROM t WHERE {IN_U}",
        [f"{ALL} t", "SELECT u"],
    ),
    "below a definer": (f"CREATE VIEW w {INVOKER} TABLE t; CREATE VIEW v AS TABLE w", [f"{ALL} t"]),
    "not updatable": (f"CREATE VIEW v {INVOKER} SELECT DISTINCT a FROM t", ["SELECT t"]),
    "a trigger": (
        f"{OVER_T}; CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql"
        " AS 'BEGIN RETURN NEW; END';"
        " CREATE TRIGGER f INSTEAD OF INSERT OR DELETE ON v FOR EACH ROW EXECUTE FUNCTION f()",
        ["SELECT, UPDATE t"],
    ),
    "a rule": (
        f"{OVER_T}; CREATE RULE r AS ON INSERT TO v DO INSTEAD INSERT INTO u VALUES (NEW.a)",
        ["DELETE, SELECT, UPDATE t"],
    ),
    "a rule into an invoker view": (
        f"{PLAIN}; CREATE VIEW w {INVOKER} TABLE u;"
        " CREATE RULE r AS ON INSERT TO v DO INSTEAD INSERT INTO w VALUES (NEW.a)",
        ["INSERT u"],
    ),
}
WRITES = ("INSERT INTO app.v (a) VALUES (1)", "UPDATE app.v SET a = 1", "DELETE FROM app.v")
NOT_UPDATABLE = NOT_IN_PREREQUISITE_STATE


def advised_entries(message):
    return [yaml.safe_load(each) for each in re.findall(r"entry (\{.*?})(?:\. |$)", message)]


def advised_columns(message):
    entries = re.findall(r"spec\.columnGrants: (\{.*?})(?:\. |$)", message)
    chosen = [columns("hidden", "t", "b")] if "any one of its columns" in message else []
    return [*map(yaml.safe_load, entries), *chosen]


def is_denied(env, statements):
    with env.session(env.credentials_of("reader")) as session:
        outcomes = {try_sql(session, each) for each in statements}
    assert outcomes <= {SUCCEEDED, DENIED, NOT_UPDATABLE}
    return DENIED in outcomes


def compare_with_queries(env, cases, access, statements):
    """Check each case's report against the queries, before and after following its advice."""
    grants = [entry("app", "v", access=access)]
    env.create_ready_login(access="Custom", grants=grants)
    for name, (definition, expected) in cases.items():
        env.as_owner(
            "DROP SCHEMA IF EXISTS app, hidden CASCADE; CREATE SCHEMA app; CREATE SCHEMA hidden;"
            " SET search_path = hidden; CREATE TABLE t AS SELECT 1 a, 2 b; CREATE TABLE u (a int)",
            definition,
            "ALTER VIEW v SET SCHEMA app",
        )
        set_access(env, grants)
        message = match_of(env)
        needs = message.partition("its views without ")[2]
        reported = re.findall(r"([A-Z, ]+) on \w+ hidden\.(\S+) for ", needs)
        found = [f"{privileges.strip()} {used}" for privileges, used in reported]
        assert found == expected, name
        assert is_denied(env, statements) == bool(expected), name
        if expected:
            set_access(
                env,
                grants + advised_entries(needs),
                functionGrants=advised_functions(needs),
                columnGrants=advised_columns(needs),
            )
            assert "its views" not in match_of(env), name
            assert not is_denied(env, statements), name


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_report_agrees_with_reads(env):
    version = major_version(env)
    cases = READS | (READS_SINCE_14 if version >= 14 else {})
    cases |= READS_SINCE_15 if version >= 15 else {}
    compare_with_queries(env, cases, "ReadOnly", ["TABLE app.v"])


@pytest.mark.exhaustive
@pytest.mark.matrix(since=15)
def test_report_agrees_with_writes(env):
    compare_with_queries(env, WRITES_SINCE_15, "ReadWrite", ["TABLE app.v", *WRITES])


def sync_failure(env):
    """Return why `kubectl hooks sync` fails for the login."""
    return problem(Result("synced", env.get(LOGINS, "reader", NAMESPACE)))


def test_base_table_is_reported_and_not_granted(env):
    env.as_owner(f'CREATE TABLE "É 1" (); CREATE SCHEMA app CREATE VIEW v {INVOKER} TABLE "É 1"')
    env.create_ready_login(access="Custom", grants=[entry("app")])
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert attempt(env, "TABLE app.v") == DENIED
    assert sync_failure(env).replace(env.name, "NAME") == (
        "MissingPrivileges: role 'NAME_reader' cannot fully use its views without SELECT on table"
        ' public."É 1" for view app.v. For SELECT on public."É 1", add the entry {schema:'
        ' "public", tables: ["É 1"], access: ReadOnly}'
    )
    env.effects.clear()
    first = env.sync_login()
    second = env.sync_login()
    assert first == second
    assert env.effects == []
    set_access(env, [entry("app"), *advised_entries(match_of(env))])
    assert_ready_with(env, IN_SYNC)
    assert sync_failure(env) is None
    assert attempt(env, "TABLE app.v") == SUCCEEDED


@pytest.mark.exhaustive
def test_advice_for_a_missing_column_keeps_the_others_hidden(env):
    env.as_owner(
        f"CREATE TABLE t (a int, b int, c int); CREATE VIEW v {INVOKER} SELECT a, b FROM t"
    )
    grants = [entry("public", "v")]
    listed = [columns("public", "t", "a")]
    env.create_ready_login(access="Custom", grants=grants, columnGrants=listed)
    advised = advised_columns(match_of(env))
    assert advised == [columns("public", "t", "b")]

    set_access(env, grants, columnGrants=listed + advised)
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, "TABLE v", "SELECT c FROM t") == ["TABLE v"]


@pytest.mark.exhaustive
@pytest.mark.matrix(since=14)
def test_table_that_a_listed_function_reads_is_reported(env):
    env.as_owner(f"CREATE TABLE t (a int, b int); {FUNCTION} BEGIN ATOMIC SELECT a FROM t; END")
    grants = [empty_entry("public")]
    listed = [functions("public", "f")]
    env.create_ready_login(access="Custom", grants=grants, functionGrants=listed)
    message = match_of(env)
    assert "its functions without SELECT on table public.t for routine public.f()" in message

    set_access(env, grants, functionGrants=listed, columnGrants=advised_columns(message))
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, "SELECT f()", "SELECT b FROM t") == ["SELECT f()"]


@pytest.mark.exhaustive
def test_no_entry_is_advised_for_a_system_catalog_or_a_listed_table(env):
    env.as_superuser("CREATE TABLE theirs ()", database=env.name)
    env.as_owner(f"CREATE VIEW v {INVOKER} SELECT pg_ls_dir('.') FROM pg_authid, theirs")
    env.create_ready_login(access="Custom", grants=[entry("public")])
    _, _, rest = match_of(env).partition("its views without ")
    needs, _, fixes = rest.partition(". ")
    assert "pg_catalog" not in fixes
    assert needs == (
        "SELECT on table pg_catalog.pg_authid for view public.v; EXECUTE on routine"
        " pg_catalog.pg_ls_dir(pg_catalog.text) for view public.v; SELECT on table public.theirs"
        " for view public.v"
    )


@pytest.mark.exhaustive
def test_views_that_cannot_be_followed_are_not_verified_and_delay_no_revocation(env, monkeypatch):
    env.as_owner(f"CREATE TABLE t (a int); CREATE TABLE pay (); {OVER_T}")
    grants = [entry("public", "t", "v", access="ReadWrite")]
    env.create_ready_login(access="Custom", grants=[*grants, entry("public", "pay")])
    monkeypatch.setattr("hooks.clients.postgres.privileges.needs.MAX_DEPENDENCIES", 5)
    set_access(env, grants)
    assert_ready_with(env, "NotVerified")
    assert sync_failure(env).endswith("the most that the controller evaluates. List fewer views")
    assert attempt(env, "TABLE pay") == DENIED


@pytest.mark.exhaustive
def test_cycles_and_shared_views_are_followed_once_without_locking_a_table(env):
    layers = [
        f"CREATE VIEW v{n} {INVOKER} SELECT 1 a FROM v{n - 1} x, v{n - 1} y" for n in range(1, 60)
    ]
    env.as_owner(
        f"CREATE TABLE t (a int); CREATE VIEW v0 {INVOKER} TABLE t; {OVER_T}",
        *layers,
        f"CREATE OR REPLACE VIEW v0 {INVOKER} SELECT t.a FROM t, v59",
    )
    env.create_ready_login(access="Custom", grants=[entry("public", access="ReadWrite")])
    with env.session(env.owner_credentials()) as migration:
        migration.execute("BEGIN; LOCK TABLE t")
        env.settle_login()
        assert_ready_with(env, IN_SYNC)


@pytest.mark.exhaustive
def test_ordinary_views_are_not_followed(env, monkeypatch):
    env.as_owner(f"CREATE TABLE t (a serial); {FUNCTION} AS 'SELECT 1'; {CALLS} FROM t")
    monkeypatch.setattr("hooks.clients.postgres.privileges.needs.MAX_DEPENDENCIES", 0)
    env.create_ready_login(access="Custom", grants=[entry("public", "v")])
    env.settle_login()
    assert_ready_with(env, IN_SYNC)

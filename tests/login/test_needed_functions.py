"""What is reported on the functions that tables and views call agrees with the login's queries."""

# ruff: noqa: S608, ISC004  tables of SQL

import re

import pytest

from tests.support.accounts.environment import major_version
from tests.support.accounts.privileges import (
    CLOSE_FUNCTIONS,
    EXCESS,
    IN_SYNC,
    MISSING,
    advised_functions,
    allowed,
    assert_ready_with,
    columns,
    empty_entry,
    entry,
    follow,
    functions,
    match_of,
    set_access,
)

OBJECTS = """
    DROP SCHEMA IF EXISTS app, lib CASCADE; CREATE SCHEMA app; CREATE SCHEMA lib;
    SET search_path = lib, app;
    CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
    CREATE FUNCTION f(int, int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
    CREATE OPERATOR ### (function = f, leftarg = int, rightarg = int);
    CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'
"""
T, BASE = "CREATE TABLE app.t (a int DEFAULT 1)", "CREATE TABLE base (a int DEFAULT 1)"
PARENT = f"{T} PARTITION BY LIST (a); CREATE TABLE part PARTITION OF t DEFAULT"
SECURED = f"{T}; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY base ON t USING (true)"
RESTRICT = f"{SECURED}; CREATE POLICY p ON t AS RESTRICTIVE"
VIEW = "CREATE VIEW app.t AS TABLE base"
BELOW = f"{BASE}; {VIEW}; CREATE POLICY p ON base USING (f(a) = 1); ALTER TABLE base ENABLE"
TRIGGER = "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW"
CONDITION = "WHEN (f(NEW.a) = 1) EXECUTE FUNCTION fire()"
CHECKED = "CREATE DOMAIN d AS int CHECK (f(VALUE) = 1)"

READ, WRITE = "TABLE app.t", "INSERT INTO app.t DEFAULT VALUES"

# Each case creates the listed relation app.t. It has the statement that then needs lib.f, if any.
CASES = {
    "a default": ("CREATE TABLE app.t (a int DEFAULT f(1))", WRITE),
    "a check": (f"{T}; ALTER TABLE t ADD CHECK (f(a) = 1)", WRITE),
    "an operator": (f"{T}; ALTER TABLE t ADD CHECK (a ### 1)", WRITE),
    "generated": (f"{T}; ALTER TABLE t ADD b int GENERATED ALWAYS AS (f(a)) STORED", WRITE),
    "an index": (f"{T}; CREATE INDEX ON t (f(a))", WRITE),
    "a predicate": (f"{T}; CREATE INDEX ON t (a) WHERE f(a) = 1", WRITE),
    "an exclusion": (f"{T}; ALTER TABLE t ADD b int, ADD EXCLUDE (b WITH =, f(a) WITH =)", WRITE),
    "a domain": (f"{CHECKED}; CREATE TABLE app.t (a d DEFAULT 1)", WRITE),
    "a nested domain": (
        f"{CHECKED}; CREATE DOMAIN e AS d; CREATE TYPE c AS (e e[]);"
        " CREATE TABLE app.t (a c DEFAULT ROW(ARRAY[1]))",
        WRITE,
    ),
    "a domain's default": ("CREATE DOMAIN d AS int DEFAULT f(1); CREATE TABLE app.t (a d)", WRITE),
    "an overridden one": (
        "CREATE DOMAIN d AS int DEFAULT f(1); CREATE TABLE app.t (a d DEFAULT 1)",
        None,
    ),
    "a partition key": (
        f"{T} PARTITION BY LIST (f(a)); CREATE TABLE part PARTITION OF t DEFAULT",
        WRITE,
    ),
    "a parent's key": (
        f"{BASE} PARTITION BY LIST (f(a)); CREATE TABLE app.t PARTITION OF base FOR VALUES IN (1)",
        WRITE,
    ),
    "a partition's check": (f"{PARENT}; ALTER TABLE part ADD CHECK (f(a) = 1)", WRITE),
    "a partition's default": (f"{PARENT}; ALTER TABLE part ALTER a SET DEFAULT f(1)", None),
    "a trigger": (f"{T}; {TRIGGER} EXECUTE FUNCTION fire()", None),
    "a trigger's condition": (f"{T}; {TRIGGER} {CONDITION}", WRITE),
    "a disabled trigger": (f"{T}; {TRIGGER} {CONDITION}; ALTER TABLE t DISABLE TRIGGER g", None),
    "a rule": (f"{T}; CREATE RULE r AS ON INSERT TO t DO ALSO SELECT f(1)", WRITE),
    "a policy": (f"{RESTRICT} USING (f(a) = 1)", READ),
    "a policy's check": (f"{RESTRICT} USING (true) WITH CHECK (a ### 1)", WRITE),
    "a policy for inserts": (f"{RESTRICT} FOR INSERT WITH CHECK (f(a) = 1)", WRITE),
    "another role's policy": (f"{RESTRICT} TO CURRENT_USER USING (f(a) = 1)", None),
    "a disabled policy": (f"{T}; CREATE POLICY p ON t USING (f(a) = 1)", None),
    "an unlisted table": (f"{T}; CREATE TABLE base (a int DEFAULT f(1))", None),
    "a view": (f"{BASE}; CREATE VIEW app.t AS SELECT a, f(a) FROM base", READ),
    "a view's default": (f"{BASE}; {VIEW}; ALTER VIEW t ALTER a SET DEFAULT f(1)", WRITE),
    "a base table's default": (f"CREATE TABLE base (a int DEFAULT f(1)); {VIEW}", WRITE),
    "a bypassed policy": (f"{BELOW} ROW LEVEL SECURITY", None),
    "a forced policy": (f"{BELOW} ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY", READ),
}


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.parametrize("access", ["ReadOnly", "ReadWrite"])
def test_report_agrees_with_queries_before_and_after_its_advice(env, access, monkeypatch):
    grants = [entry("app", "t", access=access)]
    statements = [READ] if access == "ReadOnly" else [READ, WRITE]
    env.as_owner(CLOSE_FUNCTIONS)
    env.create_ready_login(access="Custom", grants=grants)
    for name, (definition, needing) in CASES.items():
        env.as_owner(OBJECTS, definition)
        set_access(env, grants)
        assert_ready_with(env, MISSING if needing in statements else IN_SYNC, name)
        works = allowed(env, *statements) == statements
        message = match_of(env)
        with monkeypatch.context() as patch:  # as if the login had many tables
            patch.setattr("hooks.clients.postgres.privileges.needs._FEW_RELATIONS", 0)
            response = env.sync_login()
            assert response.ready["reason"] == "Ready"
            assert match_of(env) == message
        advised = advised_functions(message)
        if needing not in statements:
            assert works, name
            assert advised is None, name
            continue
        assert not works, name
        assert advised == [functions("lib", "f")], name
        set_access(env, grants, functionGrants=advised)
        assert_ready_with(env, IN_SYNC, name)
        assert allowed(env, *statements) == statements, name


@pytest.mark.exhaustive
def test_default_is_reported_to_a_writer_and_not_granted(env):
    env.as_owner(CLOSE_FUNCTIONS, OBJECTS, CASES["a default"][0])
    env.create_ready_login(access="Custom", grants=[entry("app")])
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    set_access(env, [entry("app", access="ReadWrite")])
    assert_ready_with(env, MISSING)
    assert match_of(env).replace(env.name, "NAME") == (
        "role 'NAME_reader' cannot fully use its tables without EXECUTE on routine lib.f(integer)"
        " for a default of table app.t. To list the functions that it needs or was granted, set"
        ' spec.functionGrants: [{schema: "lib", functions: ["f"]}]. From then on, an unlisted'
        " EXECUTE is revoked"
    )
    assert allowed(env, WRITE) == []
    env.effects.clear()
    first = env.sync_login()
    second = env.sync_login()
    assert first == second
    assert env.effects == []


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_level_is_told_the_grant_that_its_tables_and_views_need(env):
    env.as_owner(CLOSE_FUNCTIONS, OBJECTS, CASES["a default"][0])
    env.create_ready_login()
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    env.as_owner("CREATE VIEW v AS SELECT lib.f(1, 1)")
    for access, statement in (("ReadOnly", "TABLE v"), ("ReadWrite", WRITE)):
        set_access(env, access)
        assert_ready_with(env, MISSING)
        assert allowed(env, statement) == []
        follow(env, match_of(env))
        env.settle_login()
        assert_ready_with(env, IN_SYNC)
        assert allowed(env, statement) == [statement]


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", ["a policy", "a view", "a forced policy"])
def test_listed_columns_need_what_a_reader_needs(env, case):
    env.as_owner(CLOSE_FUNCTIONS, OBJECTS, CASES[case][0])
    listed = [columns("app", "t", "a", *(["f"] if case == "a view" else []))]
    env.create_ready_login(access="Custom", grants=[empty_entry("app")], columnGrants=listed)
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert allowed(env, READ) == []
    env.edit_login("reader", functionGrants=advised_functions(match_of(env)))
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, READ) == [READ]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_definer_in_a_schema_without_usage_is_reported_if_a_listed_relation_calls_it(env):
    grants = [entry("app", "t", access="ReadWrite")]
    env.create_ready_login(access="Custom", grants=grants)
    cases = CASES | {
        "a body": (
            "CREATE FUNCTION g() RETURNS int RETURN f(1); CREATE VIEW app.t AS SELECT g()",
            READ,
        )
    }
    names = ["a view", "a default", *(["a body"] if major_version(env) >= 14 else [])]
    definers = "ALTER FUNCTION f(int) SECURITY DEFINER; ALTER FUNCTION f(int, int) SECURITY DEFINER"
    for name in names:
        definition, statement = cases[name]
        env.as_owner(OBJECTS, definers, definition)
        set_access(env, grants)
        assert_ready_with(env, EXCESS, name)
        message = match_of(env)
        assert re.findall(r"DEFINER routine (\S+) through PUBLIC", message) == ["lib.f(integer)"]
        follow(env, message)
        env.as_owner("REVOKE ALL ON ROUTINE lib.f(int, int) FROM PUBLIC")
        set_access(env, grants, functionGrants=advised_functions(message))
        assert_ready_with(env, IN_SYNC, name)
        assert allowed(env, statement) == [statement], name

"""After random lists, DDL, grants and restores, a sync leaves exactly what spec.grants lists.

The oracle is independent of the controller's query: the login runs real statements.
"""

import random

import pytest

from hooks.core.text import quote
from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import (
    can_dump,
    dump,
    empty_entry,
    entry,
    match_reason,
    restore,
    set_access,
)
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

STEPS = 15
SCHEMAS = ("public", "app", "App", 'a "b".c')
NAMES = ("a", "A", "*", "o'\\%s{x}$$\né")
CREATE = "CREATE TABLE {table} (i serial, j int)"
CREATE_IDENTITY = "CREATE TABLE {table} (i int GENERATED ALWAYS AS IDENTITY, j int)"
CHANGES = (
    *[CREATE] * 2,
    *[CREATE_IDENTITY] * 2,
    "CREATE VIEW {table} AS TABLE {existing}",
    "DROP TABLE {existing} CASCADE",
    "ALTER TABLE {existing} RENAME TO {name}",
    "ALTER TABLE {existing} SET SCHEMA {schema}",
    "CREATE SCHEMA {own}",
    "DROP SCHEMA {own} CASCADE",
    "ALTER SCHEMA {own} RENAME TO {schema}",
    "GRANT ALL ON {existing} TO {role}",
    "GRANT UPDATE (j) ON {existing} TO {role}",
    "GRANT ALL ON ALL SEQUENCES IN SCHEMA {schema} TO {role}",
    "GRANT ALL ON SCHEMA {schema} TO {role}",
    "REVOKE ALL ON {existing} FROM {role}",
    "REVOKE ALL ON SCHEMA {schema} FROM {role}",
    "ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {role}",
    "ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} GRANT ALL ON TABLES TO {role}",
    "ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} REVOKE ALL ON TABLES FROM {role}",
)
READ = {"TABLE {}"}
WRITE = {"INSERT INTO {} (j) VALUES (1); SELECT lastval()", "UPDATE {} SET j = 1", "DELETE FROM {}"}
ON_TABLES = {None: set(), "ReadOnly": READ, "ReadWrite": READ | WRITE}
LAST, NEXT, SET = "SELECT pg_sequence_parameters({})", "SELECT nextval({})", "SELECT setval({}, 1)"
ON_SEQUENCES = {None: set(), "ReadOnly": {LAST}, "ReadWrite": {LAST, NEXT, SET}}

OWN_SCHEMAS = "SELECT nspname FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema)'"
RELATIONS = """
    SELECT table_schema, table_name, table_type = 'VIEW' FROM information_schema.tables
    WHERE table_schema !~ '^(pg_|information_schema)' ORDER BY 1, 2
"""
BASES = """
    SELECT view_schema, view_name, table_schema, table_name FROM information_schema.view_table_usage
"""
SEQUENCE = "SELECT pg_get_serial_sequence(%s, 'i')::regclass::oid"


def qualified(schema, name):
    return f"{quote(schema)}.{quote(name)}"


def level_of(grants, schema, name=None):
    covering = (
        each["access"]
        for each in grants
        if each["schema"] == schema and name in each.get("tables", [name])
    )
    return max(covering, default=None)


def succeeding(login, statements, subject):
    outcomes = {each: try_sql(login, each.format(subject)) for each in statements}
    assert set(outcomes.values()) <= {SUCCEEDED, DENIED}, outcomes
    return {each for each, outcome in outcomes.items() if outcome == SUCCEEDED}


def compare(owner, login, grants):
    """Assert what the login can do, also on new tables; return whether all listed objects exist."""
    schemas = [name for (name,) in owner.execute(OWN_SCHEMAS)]
    future = [qualified(schema, "future") for schema in (*schemas, "future")]
    created = (CREATE.format(table=table) for table in future)
    outcome = try_sql(owner, "CREATE SCHEMA future", *created)
    assert outcome == SUCCEEDED
    relations = owner.execute(RELATIONS).fetchall()
    bases = {row[:2]: row[2:] for row in owner.execute(BASES)}
    written = {row[:2] for row in relations if level_of(grants, *row[:2]) == "ReadWrite"}
    for _ in bases:
        written |= {bases[view] for view in written & bases.keys()}
    for schema, name, is_view in relations:
        table = qualified(schema, name)
        statements = READ | WRITE | (set() if is_view else {"TRUNCATE {}"})
        assert succeeding(login, statements, table) == ON_TABLES[level_of(grants, schema, name)]
        if not is_view:
            ((oid,),) = owner.execute(SEQUENCE, [table])
            needed = {LAST} if level_of(grants, schema, name) else set()
            needed |= {LAST, NEXT} if (schema, name) in written else set()
            expected = ON_SEQUENCES[level_of(grants, schema)] | needed
            assert succeeding(login, (LAST, NEXT, SET), oid) == expected, table
    assert not any(succeeding(login, ["CREATE TABLE {}.mine ()"], quote(each)) for each in schemas)
    outcome = try_sql(owner, f"DROP TABLE {', '.join(future)}", "DROP SCHEMA future")
    assert outcome == SUCCEEDED
    named = {(each["schema"], name) for each in grants for name in each.get("tables") or [None]}
    return named <= {row[:2] for row in relations} | {(schema, None) for schema in schemas}


def compare_dump(env, rng, owner, grants):
    """Assert that the login can dump a listed table, and no other; one of each is tried."""
    tables = [row[:2] for row in owner.execute(RELATIONS) if not row[2]]
    rng.shuffle(tables)
    for is_listed, table in {bool(level_of(grants, *each)): each for each in tables}.items():
        assert can_dump(env, qualified(*table)) == is_listed, table


def random_entry(rng):
    schema = rng.choice(SCHEMAS)
    level = rng.choice(["ReadOnly", "ReadWrite"])
    named = [entry(schema, *rng.sample(NAMES, count), access=level) for count in (0, 1, 2, 3)]
    return rng.choice([*named, empty_entry(schema, level)])


def random_grants(rng):
    return [random_entry(rng) for _ in range(rng.randint(1, 4))]


def change(rng, owner, role):
    """Run one random statement; those that the current objects do not permit are skipped."""
    while True:
        schema = rng.choice(SCHEMAS)
        name = rng.choice(NAMES)
        existing = rng.choice(owner.execute(RELATIONS).fetchall() or [(schema, name)])
        statement = rng.choice(CHANGES).format(
            schema=quote(schema),
            own=quote(rng.choice(SCHEMAS[1:])),
            name=quote(name),
            table=qualified(schema, name),
            existing=qualified(*existing[:2]),
            role=role,
        )
        if try_sql(owner, statement) == SUCCEEDED:
            return


def empty(owner):
    """Drop the objects, on which pg_restore --clean would fail if the dump lacks them."""
    for schema in SCHEMAS[1:]:
        owner.execute(f"DROP SCHEMA IF EXISTS {quote(schema)} CASCADE")
    for schema, name, is_view in owner.execute(RELATIONS).fetchall():
        kind = "VIEW" if is_view else "TABLE"
        outcome = try_sql(owner, f"DROP {kind} IF EXISTS {qualified(schema, name)} CASCADE")
        assert outcome == SUCCEEDED


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_statements_succeed_on_exactly_what_is_listed(env, version):
    rng = random.Random(version)  # noqa: S311  reproducible
    with env.session(env.owner_credentials()) as owner:
        for schema in SCHEMAS[:3]:
            pairs = zip((CREATE, CREATE_IDENTITY), rng.sample(NAMES, 2), strict=True)
            tables = (create.format(table=qualified(schema, name)) for create, name in pairs)
            outcome = try_sql(owner, f"CREATE SCHEMA IF NOT EXISTS {quote(schema)}", *tables)
            assert outcome == SUCCEEDED
        role = env.create_ready_login(access="ReadWrite")["status"]["loginRole"]
        archive = dump(env)
        grants = random_grants(rng)
        env.edit_login("reader", access="Custom", grants=grants)
        with env.session(env.credentials_of("reader")) as login:
            for _ in range(STEPS):
                step = rng.choice(["list", "list", "level", "dump", "restore", "sql", "sql"])
                for _ in range(3):
                    change(rng, owner, role)
                if step == "level":
                    set_access(env, rng.choice(["ReadOnly", "ReadWrite"]))
                if step in ("list", "level"):
                    grants = random_grants(rng)
                    env.edit_login("reader", access="Custom", grants=grants)
                elif step == "dump":
                    archive = dump(env)
                elif step == "restore":
                    empty(owner)
                    restore(env, archive, *rng.choice([[], ["--no-acl"]]))
                env.settle_login()
                ready, message = env.status_of("reader")
                match = match_reason(env)
                expected = "AsSpecified" if compare(owner, login, grants) else "MissingPrivileges"
                assert ready == "Ready", message
                assert match == expected, message
                assert "lacks" not in message, message
                compare_dump(env, rng, owner, grants)

"""No name in functionGrants or columnGrants becomes anything but an identifier in SQL."""

import random

import pytest
from psycopg import sql

from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import (
    CLOSE_FUNCTIONS,
    IN_SYNC,
    MISSING,
    advised_functions,
    allowed,
    assert_ready_with,
    columns,
    empty_entry,
    entry,
    functions,
    match_of,
    set_access,
)
from tests.support.postgres.sqlstates import SUCCEEDED

pytestmark = pytest.mark.exhaustive

PIECES = [
    *"\"'\\;,.()*% \n\t{}aAé\U0001f418\x85\u2028",
    *("--", "/*", "$$", "%s", "%(role)s", "{0}", '""', "(int)", ") ON pay TO PUBLIC;", "ALL"),
    "; DROP TABLE pay;",
]
ACLS = """
    SELECT ARRAY[nspname, proname, privilege_type]::text[]
    FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace, aclexplode(proacl)
    WHERE pg_proc.oid >= 16384 AND grantee <> proowner
    UNION ALL
    SELECT ARRAY[nspname, relname, attname, privilege_type]::text[]
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
        JOIN pg_namespace n ON n.oid = relnamespace, aclexplode(attacl)
    WHERE c.oid >= 16384
    UNION ALL
    SELECT ARRAY[relname, privilege_type]::text[] FROM pg_class, aclexplode(relacl)
    WHERE oid >= 16384 AND grantee <> relowner
"""


def random_names(rng, count):
    names = set()
    while len(names) < count:
        name = "".join(rng.choices(PIECES, k=rng.randint(1, 6)))
        names |= {name} if len(name.encode()) <= 60 else set()
    return rng.sample(sorted(names), count)


def quoted(*names):
    return sql.Identifier(*names).as_string()


def granted(env):
    return sorted(map(tuple, (row[0] for row in env.postgres.sql(ACLS, database=env.name))))


@pytest.mark.matrix
def test_exactly_the_named_objects_are_granted_revoked_and_advised(env):
    rng = random.Random(78)  # noqa: S311  reproducible
    schemas = random_names(rng, 6)
    names = random_names(rng, 60)
    expected, lists = [], {"functionGrants": [], "columnGrants": []}
    with env.session(env.owner_credentials()) as owner:
        statements = [CLOSE_FUNCTIONS, "CREATE TABLE pay (a int)"]
        for schema in schemas:
            table, *members = rng.sample(names, 13)
            fields = ", ".join(f"{quoted(each)} int" for each in members)
            row = quoted(schema, table)
            statements += [f"CREATE SCHEMA {quoted(schema)}", f"CREATE TABLE {row} ({fields})"]
            statements += [
                f"CREATE FUNCTION {quoted(schema, each)}({row} DEFAULT NULL) RETURNS int"
                " LANGUAGE sql AS 'SELECT 1'"
                for each in members
            ]
            lists["functionGrants"].append(functions(schema, *members[:8]))
            lists["columnGrants"].append(columns(schema, table, *members[4:]))
            expected += [(schema, each, "EXECUTE") for each in members[:8]]
            expected += [(schema, table, each, "SELECT") for each in members[4:]]
        calls = " + ".join(f"{quoted(schema, each)}()" for each in members)
        statements.append(f"ALTER TABLE pay ALTER a SET DEFAULT {calls}")
        outcome = try_sql(owner, *statements)
        assert outcome == SUCCEEDED

    env.create_ready_login(access="Custom", grants=[empty_entry("public")], **lists)
    assert granted(env) == sorted(expected)

    absent = [functions(schemas[0], *(f"x{each}" for each in names))]
    set_access(env, [empty_entry("public")], functionGrants=absent)
    assert_ready_with(env, MISSING)
    assert granted(env) == []
    assert_advice_lists(env, functions(schemas[-1], *sorted(members)))


def assert_advice_lists(env, needed):
    grants = [entry("public", "pay", access="ReadWrite")]
    insert = "INSERT INTO pay DEFAULT VALUES"
    set_access(env, grants)
    assert_ready_with(env, MISSING)
    advised = advised_functions(match_of(env))
    assert advised == [needed]
    set_access(env, grants, functionGrants=advised)
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, insert) == [insert]

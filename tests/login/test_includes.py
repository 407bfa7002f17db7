"""One access includes another if it gives all of its privileges, whatever a database contains."""

import random
from itertools import product

import pytest

from tests.support.accounts.login_facts import spec
from tests.support.accounts.privileges import (
    CLOSE_FUNCTIONS,
    columns,
    empty_entry,
    entry,
    functions,
    set_access,
)
from tests.support.tables import rows


def access_of(grants, **lists):
    """Return the access for the arguments of `set_access`."""
    if isinstance(grants, str):
        return spec(access=grants).access
    return spec(access="Custom", grants=grants, **lists).access


def custom(*grants, **lists):
    return access_of(list(grants), **lists)


USAGE = empty_entry("a")
TABLE = entry("a", "t")
WRITES = entry("a", "t", access="ReadWrite")
COLUMN = custom(USAGE, columnGrants=[columns("a", "t", "x")])
FUNCTION = custom(USAGE, functionGrants=[functions("a", "f")])


@rows(
    ("wide", "narrow"),
    {
        "a higher level": (access_of("ReadWrite"), access_of("ReadOnly")),
        "every schema": (access_of("ReadOnly"), custom(entry("a"))),
        "the whole schema": (custom(entry("a")), custom(entry("a", "t", "u"))),
        "another table": (custom(entry("a", "t", "u")), custom(TABLE)),
        "writes": (custom(WRITES), custom(TABLE)),
        "the whole table": (custom(TABLE), COLUMN),
        "another column": (custom(USAGE, columnGrants=[columns("a", "t", "x", "y")]), COLUMN),
        "a function": (FUNCTION, custom(USAGE)),
        "another schema's USAGE": (custom(TABLE, empty_entry("b")), custom(TABLE)),
    },
)
def test_only_the_wider_access_includes_the_other(wide, narrow):
    assert wide.includes(narrow)
    assert not narrow.includes(wide)


@rows(
    ("one", "other"),
    {
        "split entries": (custom(entry("a", "t", "u")), custom(entry("a", "u"), TABLE)),
        "a redundant entry": (custom(WRITES, TABLE, USAGE), custom(WRITES)),
        "the level of an empty entry": (custom(empty_entry("a", "ReadWrite")), custom(USAGE)),
        "an empty list of functions": (custom(TABLE, functionGrants=[]), custom(TABLE)),
    },
)
def test_equivalent_lists_include_each_other(one, other):
    assert one.includes(other)
    assert other.includes(one)


@rows(
    ("one", "other"),
    {
        "a level and a function": (access_of("ReadWrite"), FUNCTION),
        "more tables and more writes": (access_of("ReadOnly"), custom(WRITES)),
        "a table and a function of one name": (custom(entry("a", "f")), FUNCTION),
        "a table's name in another schema": (custom(TABLE), custom(entry("b", "t"))),
    },
)
def test_neither_includes_the_other(one, other):
    assert not one.includes(other)
    assert not other.includes(one)


# No spec names the schema, table, column or function `other`.
OBJECTS = """
    CREATE SCHEMA {0};
    CREATE TABLE {0}.t (x serial, y int, other int); CREATE TABLE {0}.u (LIKE {0}.t INCLUDING ALL);
    CREATE TABLE {0}.other (); CREATE FUNCTION {0}.other() RETURNS int RETURN 1;
    CREATE FUNCTION {0}.f() RETURNS int RETURN 1; CREATE FUNCTION {0}.g() RETURNS int RETURN 1
"""
PRIVILEGES = """
    SELECT c.oid::regclass || ' ' || p FROM pg_class c, unnest('{SELECT,INSERT,UPDATE}'::text[]) p
        WHERE c.oid >= 16384 AND relkind IN ('r', 'S') AND has_table_privilege(%(role)s, c.oid, p)
    UNION SELECT attrelid::regclass || '.' || attname FROM pg_attribute
        WHERE attrelid >= 16384 AND has_column_privilege(%(role)s, attrelid, attnum, 'SELECT')
    UNION SELECT oid::regprocedure::text FROM pg_proc
        WHERE oid >= 16384 AND has_function_privilege(%(role)s, oid, 'EXECUTE')
    UNION SELECT nspname FROM pg_namespace WHERE has_schema_privilege(%(role)s, oid, 'USAGE')
    UNION SELECT 'TEMP' WHERE has_database_privilege(%(role)s, current_database(), 'TEMP')
"""


def random_spec(rng):
    """Return the arguments of `set_access`."""

    def schema():
        return rng.choice("aaab")

    def some(names):
        return rng.sample(names, rng.randint(0, len(names)))

    def grant():
        level = rng.choice(["ReadOnly", "ReadWrite"])
        if rng.random() < 0.25:
            return entry(schema(), access=level)
        return empty_entry(schema(), level) | {"tables": some("tu")}

    lists = {"functionGrants": [], "columnGrants": []}
    if rng.random() < 0.4:
        lists["functionGrants"].append(functions(schema(), *some("fg")))
    if rng.random() < 0.4:
        lists["columnGrants"].append(columns(schema(), rng.choice("tu"), *some("xy")))
    return [grant() for _ in range(rng.randint(1, 2))], lists


@pytest.mark.exhaustive
def test_includes_agrees_with_the_privileges_that_random_specs_give(env):
    rng = random.Random(1)  # noqa: S311
    specs = [("ReadOnly", {}), ("ReadWrite", {}), *(random_spec(rng) for _ in range(40))]
    env.as_owner(CLOSE_FUNCTIONS, *(OBJECTS.format(each) for each in ("a", "b", "other")))
    role = env.create_ready_login()["status"]["loginRole"]
    given = []
    for grants, lists in specs:
        set_access(env, grants, **lists)
        with env.session(env.owner_credentials()) as session:
            held = set(session.execute(PRIVILEGES, {"role": role}))
        given.append((access_of(grants, **lists), held))

    pairs = list(product(given, repeat=2))
    wrong = [(a, b) for (a, of_a), (b, of_b) in pairs if a.includes(b) != (of_a >= of_b)]
    assert wrong == []
    assert sum(of_a > of_b for (_, of_a), (_, of_b) in pairs) > 100

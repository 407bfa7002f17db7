"""The statements that are planned for a login's privileges; test_privileges.py runs such plans."""

from dataclasses import replace

from hooks.clients.postgres.privileges import plan
from hooks.clients.postgres.privileges.access import Access, ColumnEntry
from hooks.clients.postgres.privileges.model import Grant, ObjectGroup, Privileges
from tests.support.tables import rows

READ_ONLY = Access.everywhere("ReadOnly")
CUSTOM = Access("Custom", (), columns=(ColumnEntry("app", "t", ("id",)),))

SELECT = Grant("SELECT", "reader", "owner")
INSERT = Grant("INSERT", "reader", "owner")
GRANTABLE = replace(SELECT, is_grantable=True)

TABLE = ObjectGroup("TABLE", {"app.t": 1}, "owner", frozenset({"SELECT"}))
WRITABLE = replace(TABLE, grants=(SELECT, INSERT))
UNLISTED = replace(TABLE, included=frozenset(), grants=(SELECT,))
COLUMN = replace(TABLE, column="id")
TYPE = ObjectGroup("TYPE", {"app.mood": 2}, "owner", None, (Grant("USAGE", "reader", "owner"),))
ROUTINE = ObjectGroup(
    "ROUTINE", {"app.f()": 3}, "owner", frozenset(), (Grant("EXECUTE", "reader", "owner"),)
)
DEFAULT = replace(WRITABLE, scope="default")
SCHEMA_DEFAULT = replace(TABLE, scope="schema default", oids={"app": 4}, grants=(SELECT,))

ALTER_DEFAULT = 'ALTER DEFAULT PRIVILEGES FOR ROLE "owner"'
FROM = 'FROM "reader" CASCADE'


def catalog(access, *groups):
    return Privileges("reader", "orders", "owner", access, groups)


def statements(privileges, planner):
    """Return the statements for future objects, and then those for existing ones."""
    future = plan.steps(privileges, planner, defaults=True)
    existing = plan.steps(privileges, planner, defaults=False)
    return [step.statement for step in (*future, *existing)]


@rows(
    ("group", "expected"),
    {
        "missing": (TABLE, ['GRANT SELECT ON TABLE app.t TO "reader"']),
        "held": (WRITABLE, []),
        "not-required": (replace(TABLE, is_expected=False), []),
        "of-another-owner": (replace(TABLE, is_managed=False), []),
        "of-another-kind": (replace(TABLE, kind="SEQUENCE"), []),
        "outside-the-spec": (TYPE, []),
    },
)
def test_login_is_granted_only_what_is_required(group, expected):
    assert statements(catalog(READ_ONLY, group), plan.grant_missing(kind="TABLE")) == expected


@rows(
    ("access", "group", "expected"),
    {
        "write": (READ_ONLY, WRITABLE, [f"REVOKE INSERT ON TABLE app.t {FROM}"]),
        "owned-by-the-login": (READ_ONLY, replace(WRITABLE, owner="reader"), []),
        "of-another-grantor": (
            READ_ONLY,
            replace(TABLE, grants=(replace(INSERT, grantor="dba"),)),
            [],
        ),
        "type": (CUSTOM, TYPE, []),
        "future-types": (READ_ONLY, replace(TYPE, scope="default"), []),
        "future-types-with-custom": (
            CUSTOM,
            replace(TYPE, scope="default"),
            [f"{ALTER_DEFAULT} REVOKE USAGE ON TYPES {FROM}"],
        ),
        "manual-execute": (CUSTOM, ROUTINE, []),
        "unlisted-function": (
            replace(CUSTOM, manages_functions=True),
            ROUTINE,
            [f"REVOKE EXECUTE ON ROUTINE app.f() {FROM}"],
        ),
        "allowed-but-not-required": (
            READ_ONLY,
            replace(TABLE, grants=(SELECT,), is_expected=False),
            [],
        ),
        "default-of-a-listed-schema": (CUSTOM, SCHEMA_DEFAULT, []),
        "default-of-an-unlisted-schema": (
            READ_ONLY,
            replace(SCHEMA_DEFAULT, is_expected=False),
            [f"{ALTER_DEFAULT} IN SCHEMA app REVOKE SELECT ON TABLES {FROM}"],
        ),
        "default-of-another-role": (
            READ_ONLY,
            replace(
                SCHEMA_DEFAULT,
                is_expected=False,
                owner="migrator",
                grants=(replace(SELECT, grantor="migrator"),),
            ),
            [],
        ),
    },
)
def test_login_loses_only_what_exceeds_its_spec(access, group, expected):
    assert statements(catalog(access, group), plan.revoke_excess()) == expected


@rows(
    ("groups", "expected"),
    {
        "write": (
            [DEFAULT, WRITABLE],
            [
                f"{ALTER_DEFAULT} REVOKE INSERT ON TABLES {FROM}",
                f"REVOKE INSERT ON TABLE app.t {FROM}",
            ],
        ),
        "grant-option": (
            [replace(DEFAULT, grants=(GRANTABLE,))],
            [f"{ALTER_DEFAULT} REVOKE GRANT OPTION FOR SELECT ON TABLES {FROM}"],
        ),
        "manual-grants": (
            [replace(DEFAULT, grants=(SELECT,)), replace(TABLE, grants=(GRANTABLE, INSERT))],
            [],
        ),
        "manual-column-grant": (
            [DEFAULT, replace(WRITABLE, column="id", is_expected=False)],
            [f"{ALTER_DEFAULT} REVOKE INSERT ON TABLES {FROM}"],
        ),
        "default-of-another-role": ([replace(DEFAULT, is_expected=False), WRITABLE], []),
        "future-types": ([replace(TYPE, scope="default")], []),
    },
)
def test_reader_loses_what_excess_default_privileges_grant_and_nothing_else(groups, expected):
    privileges = catalog(READ_ONLY, *groups)

    planner = plan.revoke_excess(only=plan.excess_defaults(privileges))

    assert statements(privileges, planner) == expected


@rows(
    ("column", "grant"),
    {
        "listed": (COLUMN, '; GRANT SELECT (id) ON TABLE app.t TO "reader"'),
        "unlisted": (replace(COLUMN, is_expected=False), ""),
        "of-another-table": (replace(COLUMN, oids={"app.other": 5}), ""),
        "of-another-owner": (replace(COLUMN, is_managed=False), ""),
    },
)
def test_only_listed_columns_stay_readable_when_their_table_is_revoked(column, grant):
    planned = statements(catalog(CUSTOM, UNLISTED, column), plan.revoke_excess())

    assert planned == [f"REVOKE SELECT ON TABLE app.t {FROM}{grant}"]

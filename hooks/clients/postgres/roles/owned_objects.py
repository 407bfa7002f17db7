"""Advise how to keep the objects of a role that is being dropped, without raising their privileges.

Only shared catalogs are read, so a connection to any database will do.
"""

from collections.abc import Sequence
from typing import Any

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.errors import SYSTEM
from hooks.core import advice, messages
from hooks.core.errors import Blocked
from hooks.core.text import statement

_SHOWN_STATEMENTS = 3

# No Tenant or login can have a hyphen in its role's name. The OID keeps the name unique when it is
# truncated, and when another team has had a role of the same name.
_NEW_OWNER = """
    SELECT kept::text, EXISTS (SELECT FROM pg_roles WHERE rolname = kept)
    FROM pg_roles r, CAST(format('kept-%%s-%%s', r.oid, r.rolname) AS name) kept
    WHERE r.rolname = %s
"""

_OWNERSHIP = """
    SELECT EXISTS (SELECT FROM pg_shdepend
            WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid
                AND dbid IN (0, d.oid) AND deptype = 'o' AND classid <> d.tableoid),
        EXISTS (SELECT FROM pg_database WHERE datdba = r.oid) OR EXISTS (SELECT FROM pg_shdepend
            WHERE dbid = d.oid AND deptype = 'r' AND pg_has_role(r.oid, refobjid, 'USAGE')),
        CASE WHEN pg_has_role(r.oid, o.oid, 'MEMBER') AND NOT (o.rolsuper OR o.rolcreaterole)
            THEN o.rolname::text END
    FROM pg_roles r, pg_database d JOIN pg_roles o ON o.oid = d.datdba
    WHERE r.rolname = %s AND d.datname = %s
"""


def databases_advice(connection: PostgresConnection, role: str, databases: Sequence[str]) -> str:
    """Return the problem that a role owns databases, and how to keep or drop them."""
    shown = sorted(databases, key=repr)[:_SHOWN_STATEMENTS]
    owner, create = _new_owner(connection, role)
    transfers = (statement(t"ALTER DATABASE {each:i} OWNER TO {owner:i}") for each in shown)
    keep = "; ".join([*create, *transfers])
    first_drop, *other_drops = (statement(t"run DROP DATABASE {each:i}") for each in shown)
    them = "them" if len(databases) > 1 else "it"
    return messages.sentences(
        f"you can keep {them}, or drop {them}",
        f"to keep {them}, have a superuser run {keep}",
        f"to drop {them}, {first_drop}",
        *(f"then {each}" for each in other_drops),
    )


def removal_advice(
    connection: PostgresConnection, role: str, database: str, revokes: Sequence[str] = ()
) -> str:
    """Return the sentences on removing a role from a database; `revokes` precede DROP OWNED."""
    owns_objects, needs_more_steps, member_of = _row(connection, _OWNERSHIP, role, database)
    statements = [*revokes, statement(t"DROP OWNED BY {role:i}")]
    if not owns_objects:
        return f"To remove them, {advice.in_database(database, '; '.join(statements))}"
    choice = f"You can drop its objects in {database!r}, or keep them"
    # REASSIGN OWNED would also move its databases, and free its views from its row policies.
    if needs_more_steps:
        return f"{choice}. To keep them, follow {advice.KEEP_OBJECTS}"
    create: list[str] = []
    if member_of:
        owner = member_of
    else:
        owner, create = _new_owner(connection, role)
    # In one transaction, because after a failed transfer, DROP OWNED would drop the objects.
    transfer = statement(t"REASSIGN OWNED BY {role:i} TO {owner:i}")
    statements = ["BEGIN", *create, transfer, *statements]
    keep = advice.in_database(database, "; ".join([*statements, "COMMIT"]))
    grants = f"kept objects need the grants in {advice.KEEP_OBJECTS}, and so does a dump"
    cautions = [] if member_of else [grants]
    return messages.sentences(choice, *cautions, f"to keep them, {keep}")


def _new_owner(connection: PostgresConnection, role: str) -> tuple[str, list[str]]:
    """Return the name of the role that keeps another's objects, and what creates it."""
    name, exists = _row(connection, _NEW_OWNER, role)
    create = [] if exists else [statement(t"CREATE ROLE {name:i} NOLOGIN")]
    return name, create


def _row(connection: PostgresConnection, query: str, *names: str) -> tuple[Any, ...]:
    for row in connection.rows(query, names):
        return row
    raise Blocked(SYSTEM, "cannot drop the role: it or a database was dropped or renamed meanwhile")

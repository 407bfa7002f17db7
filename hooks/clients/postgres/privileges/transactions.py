"""Find the open transactions that a change of privileges does not reach, and wait for them.

PostgreSQL rereads privileges only when a transaction begins or takes a new lock. So a transaction
keeps what its locks are good for, and every function, because a call takes no lock. One that has
created a table has also given it the earlier default privileges.

A transaction is identified by its virtual ID. A pid would also match the session's next one, and
pg_stat_activity hides xact_start from other roles.
"""

from collections.abc import Collection

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.privileges.access import Access
from hooks.clients.postgres.privileges.model import FIRST_USER_OID
from hooks.clients.postgres.values import slot_names

_FIRST_PAUSE_SECONDS = 0.05
_MAX_PAUSE_SECONDS = 0.5
"""The pauses grow, because each check makes the server copy its lock table."""

# A creator holds a lock on a relation that is not visible yet. Roles outside the owner may keep a
# temporary table open forever. They create one of the owner's only through a SECURITY DEFINER
# function, which locks the owner's role.
_CREATORS = """
    SELECT DISTINCT virtualtransaction
    FROM pg_locks l LEFT JOIN pg_stat_activity a USING (pid)
    WHERE locktype = 'relation' AND pid IS DISTINCT FROM pg_backend_pid()
        AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
        AND NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = l.relation)
        AND (a.usesysid IS NULL OR pg_has_role(a.usesysid, current_user, 'MEMBER')
            OR virtualtransaction IN (SELECT virtualtransaction FROM pg_locks
                WHERE classid = 'pg_authid'::regclass AND pg_get_userbyid(objid) = current_user))
"""

# Each transaction holds its own virtual ID. One that waits for a lock rereads its privileges then.
_HELD = """
    sessions AS (
        SELECT pid FROM pg_stat_activity
        WHERE datname = current_database() AND usename = ANY(%(usernames)s::name[])
            AND pg_has_role(usesysid, %(role)s::name, 'MEMBER')),
    held AS MATERIALIZED (
        SELECT virtualtransaction, locktype, relation, mode FROM pg_locks
        WHERE EXISTS (TABLE sessions) AND pid IN (TABLE sessions)
            AND granted AND locktype IN ('relation', 'virtualxid'))
"""

# A lock does not show which statement took it, so the role needs each privilege that can take it.
_LOST_RELATIONS = """
    SELECT virtualtransaction, relation::regclass::text AS name
    FROM held JOIN pg_class c ON c.oid = relation
    WHERE relation >= %(first)s::oid AND relpersistence <> 't'
        AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
        AND (%(any_object)s AND pg_has_role(relowner, 'USAGE')
            OR relation::regclass::text IN (TABLE revoked))
        AND EXISTS (
            SELECT FROM unnest(CASE
                WHEN mode = 'AccessShareLock' THEN '{SELECT}'
                WHEN relkind = 'S' THEN '{SELECT,UPDATE}'
                ELSE '{SELECT,INSERT,UPDATE,DELETE}' END::text[]) privilege
            WHERE NOT has_table_privilege(%(role)s::name, c.oid, privilege))
"""

# Without its schema, only a SECURITY DEFINER routine does more than the role could do by itself.
_FIRST_LOST_ROUTINE = """
    SELECT p.oid::regprocedure::text AS name
    FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
    WHERE EXISTS (TABLE held) AND p.oid >= %(first)s::oid
        AND prorettype NOT IN ('trigger'::regtype::oid, 'event_trigger'::regtype::oid)
        AND CASE WHEN has_function_privilege(%(role)s::name, p.oid, 'EXECUTE')
            THEN prosecdef AND NOT has_schema_privilege(%(role)s::name, n.oid, 'USAGE')
                AND (%(any_object)s AND pg_has_role(nspowner, 'USAGE')
                    OR quote_ident(nspname) IN (TABLE revoked))
            ELSE %(any_routine)s AND pg_has_role(proowner, 'USAGE')
                OR p.oid::regprocedure::text IN (TABLE revoked) END
    ORDER BY 1 LIMIT 1
"""

_HOLDERS = f"""
    WITH {_HELD}, revoked AS (SELECT unnest(%(revoked)s::text[]))
    SELECT virtualtransaction, min(name) FROM (
        {_LOST_RELATIONS}
        UNION ALL
        SELECT virtualtransaction, name FROM held, ({_FIRST_LOST_ROUTINE}) routine
        WHERE locktype = 'virtualxid') lost
    GROUP BY 1
"""  # noqa: S608  constants

_STILL_OPEN = "SELECT DISTINCT virtualtransaction FROM pg_locks WHERE virtualtransaction = ANY(%s)"


def creators(connection: PostgresConnection) -> list[str]:
    """Return the open transactions that have created a relation of the connected owner."""
    return [transaction for (transaction,) in connection.rows(_CREATORS)]


def holders(
    connection: PostgresConnection, role: str, access: Access, revoked: Collection[str] | None
) -> dict[str, str]:
    """Return the role's transactions that can still use a revoked privilege, with its object.

    Args:
        connection: a connection of the database owner.
        role: the login's original role; the sessions of its slots count too.
        access: what the role should be able to do.
        revoked: the objects on which it has lost a privilege, as GRANT names them. None stands for
            every object on which the owner could have revoked one.
    """
    values = {
        "role": role,
        "usernames": [role, *slot_names(role)],
        "first": str(FIRST_USER_OID),
        "revoked": list(revoked or ()),
        "any_object": revoked is None,
        "any_routine": revoked is None and access.manages_functions,
    }
    return dict(connection.rows(_HOLDERS, values))


def wait_for(connection: PostgresConnection, transactions: list[str], seconds: float) -> list[str]:
    """Wait until the transactions have ended, for about `seconds`; return those still open."""
    pause = _FIRST_PAUSE_SECONDS
    while transactions and seconds > 0:
        connection.rows("SELECT pg_sleep(%s)", [min(pause, seconds)])
        transactions = [each for (each,) in connection.rows(_STILL_OPEN, [transactions])]
        seconds -= pause
        pause = min(2 * pause, _MAX_PAUSE_SECONDS)
    return transactions

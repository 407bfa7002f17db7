"""Read what a role's tables, views and functions use with its privileges, in one statement.

`views` follows the listed views and functions down to what they use, and `routines` follows
routines up to the relations that call them. They meet at the relations that either walk reaches.
"""

# ruff: noqa: S608  the statements are composed of constants

import json
from collections.abc import Mapping
from typing import Any

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.errors import SYSTEM, translating
from hooks.clients.postgres.privileges import routines, views
from hooks.clients.postgres.privileges.access import NONE, READ_WRITE
from hooks.clients.postgres.privileges.model import GRANTS, Grant, Need, ObjectGroup
from hooks.core.errors import Blocked

MAX_DEPENDENCIES = 20_000
_MAX_NEEDS = 30
_FEW_RELATIONS = 1000

# The commands that the spec allows on a relation, as in `routines.CALLS`. An access level does not
# cover the tables of another role's extension, on which the role then has no privilege.
_LISTED_COMMANDS = f"""
    SELECT CASE WHEN {READ_WRITE} IN (%(everywhere)s::int, of_schema, of_table)
            AND has_table_privilege(%(role)s::name, oid, 'INSERT, UPDATE, DELETE')
        THEN {routines.ALL_COMMANDS} ELSE {routines.SELECT} END
    FROM (
        SELECT c.oid, (%(listed)s::jsonb ->> key)::int AS of_schema,
            CASE WHEN %(listed)s::jsonb ? key THEN (%(listed)s::jsonb
                ->> (key || '.' || encode(textsend(relname::text), 'hex')))::int END
                AS of_table
        FROM pg_class c, LATERAL (
            SELECT encode(textsend(nspname::text), 'hex') AS key FROM pg_namespace
            WHERE %(listed)s::jsonb <> '{{}}' AND oid = relnamespace
            UNION ALL SELECT '' WHERE %(listed)s::jsonb = '{{}}' OFFSET 0) s
        WHERE c.oid = relation AND relpersistence <> 't' AND relkind = ANY('{{r,p,v,f}}')
        OFFSET 0) c
    WHERE CASE WHEN %(everywhere)s::int > {NONE} OR of_schema > {NONE} OR of_table IS NOT NULL
        THEN has_any_column_privilege(%(role)s::name, oid, 'SELECT') END
"""

# The only row of `db` has the OIDs of the database's owner and of the login's role.
# A row of `bounded` is one of `reached`; its LIMIT ends that recursion.
# A row of `uses` is a relation, the commands that run on it, and the role whose policies apply.
# A row of `needed` is a privilege to report, with one object that needs it.
_QUERY = """
    WITH RECURSIVE db AS (
        SELECT datdba, quote_ident(%(role)s)::regrole::oid AS login
        FROM pg_database WHERE datname = current_database()
    ), {calls}, {reached}, bounded AS (TABLE reached LIMIT %(limit)s),
    uses (relation, commands, checked_as) AS (
        SELECT oid, acl_bit, checked_as FROM bounded JOIN operations USING (privilege)
        UNION ALL
        SELECT relation, commands, NULL FROM (SELECT DISTINCT relation FROM calls) r,
            LATERAL ({listed_commands} OFFSET 0) l (commands)
    ), needed (oid, privilege, needed_by, origin) AS (
        SELECT oid, privilege, needed_by, origin FROM bounded WHERE needed_by IS NOT NULL
        UNION ALL
        SELECT routine, 'EXECUTE', concat_ws(' ', part,
            CASE relkind WHEN 'v' THEN 'view' WHEN 'f' THEN 'foreign table' ELSE 'table' END,
            holder::regclass), CASE relkind WHEN 'v' THEN 'views' ELSE 'tables' END
        FROM db, calls JOIN uses USING (relation), LATERAL (
            SELECT relkind, relowner, relrowsecurity, relforcerowsecurity FROM pg_class
            WHERE oid = holder AND relkind <> 'm' OFFSET 0) c,
            coalesce(checked_as, login) subject
        WHERE calls.commands & uses.commands > 0
            AND (relkind = 'v' AND part = 'a domain of') IS NOT TRUE  -- its base table decides
            AND (policy_roles IS NULL OR relrowsecurity
                AND NOT (SELECT rolsuper OR rolbypassrls FROM pg_roles WHERE oid = subject)
                AND (relforcerowsecurity OR NOT pg_has_role(subject, relowner, 'USAGE'))
                AND EXISTS (SELECT FROM unnest(policy_roles) grantee
                    WHERE grantee = 0::oid OR pg_has_role(subject, grantee, 'USAGE')))
    )
    SELECT (SELECT count(*) FROM bounded) AS dependencies, (SELECT json_agg(d) FROM (
        SELECT CASE WHEN is_routine THEN 'routine' ELSE type END AS kind, identity,
            (SELECT nspname FROM pg_namespace WHERE oid = to_regnamespace(schema)) AS schema,
            coalesce(proname, (SELECT relname FROM pg_class WHERE oid = n.oid)) AS name,
            CASE WHEN is_granted THEN '{{}}' ELSE privileges END AS privileges,
            needed_by, origin, n.oid < %(first)s::oid AS is_system, routine,
            {columns} AS columns
        FROM (
            SELECT oid, privilege = 'EXECUTE' AS is_routine, max(origin) AS origin,
                (array_agg(needed_by ORDER BY origin DESC, needed_by))[1] AS needed_by,
                array_agg(DISTINCT privilege) AS privileges
            FROM needed GROUP BY oid, is_routine
        ) n LEFT JOIN LATERAL ({routine} OFFSET 0) r ON true,
            pg_identify_object(
                CASE WHEN is_routine THEN 'pg_proc' ELSE 'pg_class' END::regclass::oid, n.oid, 0)
        WHERE identity IS NOT NULL
        ORDER BY is_granted IS TRUE, (is_granted AND is_visible) IS TRUE, identity COLLATE "C"
        LIMIT %(needs)s) d) AS needs
"""

# See `Need.columns`. As in `views`, a column's number is `attnum` plus 7, and 7 is the whole row.
_COLUMNS = """(
    SELECT CASE WHEN bool_or(attnum > 0 AND NOT is_lacking)
        THEN coalesce(array_agg(attname ORDER BY attnum) FILTER (WHERE is_lacking), '{}') END
    FROM (SELECT ARRAY(SELECT DISTINCT unnest(columns) FROM bounded WHERE oid = n.oid) OFFSET 0)
            b (numbers),
        pg_attribute, LATERAL (
            SELECT (attnum + 7 = ANY(numbers) OR attnum > 0 AND 7 = ANY(numbers))
                AND NOT has_column_privilege(%(role)s::name, attrelid, attnum, 'SELECT')
        ) l (is_lacking)
    WHERE NOT is_routine AND type <> 'sequence' AND attrelid = n.oid AND NOT attisdropped)
"""

_ROUTINE = f"""
    SELECT proname, has_function_privilege(login, p.oid, 'EXECUTE') AS is_granted, is_visible,
        json_build_object('oids', json_build_object(p.oid::regprocedure::text, p.oid::int8),
            'owner', pg_get_userbyid(proowner), 'grants', {GRANTS},
            'is_definer', {routines.IS_DEFINER}, 'is_visible', is_visible,
            'is_managed', has_schema_privilege(datdba, pronamespace, 'USAGE')
                AND pg_has_role(datdba, proowner, 'USAGE')) AS routine
    FROM db, pg_proc p, LATERAL (SELECT {routines.ACL}) a (acl),
        has_schema_privilege(login, pronamespace, 'USAGE') is_visible
    WHERE is_routine AND p.oid = n.oid
"""


def to_follow(connection: PostgresConnection) -> str:
    """Return SQL for the argument `listed` of `read`; null if that would find nothing."""
    limit = MAX_DEPENDENCIES + 1
    # The views need no walk unless access is Custom: a level covers every view and base relation.
    return f"""(
    SELECT CASE
        WHEN any_called OR bodies <> '{{}}'
            OR views IS NOT NULL AND {views.any_needs_more(connection)}
        THEN json_build_object('views', coalesce(views, '{{}}'), 'bodies', bodies, 'relations', (
            SELECT CASE WHEN count(*) < {_FEW_RELATIONS}
                THEN coalesce(array_agg(oid), '{{}}')::text END
            FROM (SELECT oid FROM relations WHERE level > {NONE} OR key IS NOT NULL
                LIMIT {_FEW_RELATIONS}) r)) END
    FROM (
        SELECT {routines.ANY_CALLED} AS any_called,
            {views.listed_bodies(connection, limit)}::text AS bodies OFFSET 0
    ) c, (
        SELECT json_object_agg(oid, level = {READ_WRITE}) AS views FROM (
            SELECT oid, level FROM relations
            WHERE %(everywhere)s::int = {NONE} AND relkind = 'v' AND is_expected
                AND (level > {NONE} OR key IS NOT NULL)
            ORDER BY oid LIMIT {limit}) v
    ) v)
    """


@translating("cannot read what the login's tables and views use")
def read(
    connection: PostgresConnection, values: Mapping[str, object], listed: Mapping[str, Any]
) -> tuple[Need, ...]:
    """Return the objects on which the role lacks a privilege, then SECURITY DEFINER routines.

    Args:
        connection: a connection to the database, as any role.
        values: the parameters of the statement in `objects`.
        listed: the result of `to_follow`, which has three keys.
            `views` maps the OID of each view to whether the role should also write to it.
            `relations` is an array literal with the OIDs of its relations; None if there are many.
            `bodies` is an array literal with the OIDs of the routines to follow.

    Raises:
        Blocked: the views use too many objects, and nothing is missing on the first of them.
    """
    query = _QUERY.format(
        calls=routines.CALLS,
        reached=views.reached(connection),
        listed_commands=_LISTED_COMMANDS,
        routine=_ROUTINE,
        columns=_COLUMNS,
    )
    limit = MAX_DEPENDENCIES + 1
    own = {"views": json.dumps(listed["views"]), "limit": limit, "needs": _MAX_NEEDS}
    ((count, rows),) = connection.rows(query, {**values, **listed, **own})
    needs = tuple(_need(each) for each in rows or ())
    if count == limit and not any(each.privileges for each in needs):
        raise Blocked(
            SYSTEM,
            f"the login's views involve more than {MAX_DEPENDENCIES} privileges, which is the most"
            " that the controller evaluates",
            fix="list fewer views",
        )
    return needs


def _need(fields: dict[str, Any]) -> Need:
    if routine := fields.pop("routine"):
        grants = tuple(Grant(*each) for each in routine.pop("grants"))
        routine = ObjectGroup("ROUTINE", included=frozenset(), grants=grants, **routine)
    arrays: dict[str, Any] = {
        key: tuple(value) for key, value in fields.items() if isinstance(value, list)
    }
    return Need(**fields | arrays, routine=routine)

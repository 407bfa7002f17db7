"""SQL for the privileges that a role lacks on the objects that its views and functions use.

PostgreSQL checks a view's base relations against the view's owner. These are checked against the
role that runs the query instead, however deeply they are nested:

- the base relations of a `security_invoker` view, also below an ordinary view;
- the functions that any view calls, and the sequences that it advances;
- what those functions use, unless they are SECURITY DEFINER;
- what the row security policies of those base relations use.

No USAGE on their schemas is needed, because a view refers to them by OID. The catalog does not show
what a function uses unless it has an SQL-standard body (BEGIN ATOMIC or RETURN).
"""

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.privileges.model import FIRST_USER_OID

_IS_INVOKER = """(
    SELECT option_value::bool FROM pg_options_to_table(reloptions)
    WHERE option_name = 'security_invoker') IS TRUE"""

_ANY_NEEDS_MORE = """(
    EXISTS (SELECT FROM pg_class WHERE oid >= {first}::oid AND relkind = 'v' AND {is_invoker})
    OR EXISTS (
        SELECT FROM pg_proc p, LATERAL (
            SELECT FROM pg_depend WHERE (refclassid, refobjid) = (p.tableoid, p.oid)
                AND classid IN ('pg_rewrite'::regclass::oid, 'pg_operator'::regclass::oid)
            LIMIT 1) d
        WHERE p.oid >= {first}::oid AND {body} IS NOT NULL AND NOT prosecdef)
    OR EXISTS (
        SELECT FROM pg_sequence, LATERAL (
            SELECT FROM pg_depend
            WHERE (refclassid, refobjid, classid)
                = ('pg_class'::regclass::oid, seqrelid, 'pg_rewrite'::regclass::oid) LIMIT 1) d))
"""

_LISTED_BODIES = """ARRAY(
    SELECT oid FROM listed_routines l WHERE EXISTS (
        SELECT FROM pg_proc p WHERE p.oid = l.oid AND {body} IS NOT NULL AND NOT prosecdef OFFSET 0)
    ORDER BY oid LIMIT {limit})
"""

# A row of `operations` is a privilege on relations, with the code that each catalog has for it.
# A row of `reached` is one privilege on one object. `checked_as` is the owner of the view that
# needs it, or null if the role itself does. `needed_by` is set only if the role lacks it, or for a
# notable routine, and so are the `columns` that are read. So UNION visits a shared object once for
# each `origin`, which is the kind of listed object at which the walk started.
_REACHED = """
    operations (privilege, acl_bit, rule_event, trigger_bit, policy_command,
        updatable_bit) AS (
        VALUES ('SELECT', 2, '1'::"char", 0, 'r'::"char", 0), ('UPDATE', 4, '2', 16, 'w', 4),
            ('INSERT', 1, '3', 4, 'a', 8), ('DELETE', 8, '4', 8, 'd', 16)
    ), reached (oid, privilege, checked_as, needed_by, columns, origin) AS (
        SELECT key::oid, privilege, NULL::oid, NULL::text COLLATE "C", NULL::int[], 'views'
        FROM json_each_text(%(views)s::json), operations WHERE value::bool OR privilege = 'SELECT'
        UNION
        SELECT unnest(%(bodies)s::oid[]), 'EXECUTE', NULL, NULL, NULL, 'functions'
        UNION
        SELECT used.oid, used.privilege, CASE WHEN NOT used.is_checked THEN code.owner END,
            CASE WHEN is_needed THEN code.name END,
            CASE WHEN is_needed AND used.privilege = 'SELECT' THEN used.columns END, r.origin
        FROM reached r LEFT JOIN operations o USING (privilege),
            LATERAL ({code} OFFSET 0) code,
            LATERAL ({used} OFFSET 0) used,
            LATERAL (SELECT used.is_checked AND (NOT {is_granted}
                OR used.privilege = 'EXECUTE' AND used.oid IN (TABLE notable))
                OFFSET 0) n (is_needed)
    )
"""

# The parse trees that PostgreSQL expands for the privilege `r`: a view's rules, a function's body,
# or a table's policies. A write is forwarded to the base relation of an updatable view, unless a
# trigger or a rule replaces it. pg_relation_is_updatable briefly locks views, but no table.
_CODE = """
    SELECT 'view ' || c.oid::regclass::text AS name, ev_action::text AS tree,
        ev_type = '1' AND {is_invoker} AS is_invoker, ev_type <> o.rule_event AS is_forwarded,
        relowner AS owner
    FROM pg_class c JOIN pg_rewrite ON ev_class = c.oid
    WHERE c.oid = r.oid AND CASE
        WHEN relkind <> 'v' OR o.privilege IS NULL THEN false
        WHEN ev_type = o.rule_event THEN true
        WHEN ev_type <> '1'
            OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = r.oid
                AND tgtype::int & (64 + o.trigger_bit) = 64 + o.trigger_bit)  -- INSTEAD OF
            OR EXISTS (SELECT FROM pg_rewrite
                WHERE ev_class = r.oid AND ev_type = o.rule_event AND is_instead) THEN false
        ELSE pg_relation_is_updatable(c.oid::regclass, true) & o.updatable_bit > 0 END
    UNION ALL
    SELECT 'routine ' || oid::regprocedure::text AS name, {body}::text AS tree,
        true AS is_invoker, false AS is_forwarded, NULL AS owner
    FROM pg_proc
    WHERE r.privilege = 'EXECUTE' AND oid = r.oid AND {body} IS NOT NULL AND NOT prosecdef
    UNION ALL
    SELECT 'a policy on ' || c.oid::regclass::text AS name, CASE r.privilege
            WHEN 'INSERT' THEN coalesce(polwithcheck, polqual)::text
            WHEN 'UPDATE' THEN concat(polqual, polwithcheck) ELSE polqual::text END AS tree,
        true AS is_invoker, false AS is_forwarded, NULL AS owner
    FROM pg_class c JOIN pg_policy ON polrelid = c.oid
    WHERE r.checked_as IS NULL AND o.privilege IS NOT NULL AND c.oid = r.oid AND relrowsecurity
        AND polcmd IN ('*', o.policy_command)
        AND NOT (SELECT rolbypassrls FROM pg_roles WHERE rolname = %(role)s::name)
        AND (relforcerowsecurity OR NOT pg_has_role(%(role)s::name, relowner, 'USAGE'))
        AND EXISTS (SELECT FROM unnest(polroles) grantee
            WHERE grantee = 0::oid OR pg_has_role(%(role)s::name, grantee, 'USAGE'))
"""

# What a parse tree uses. pg_depend cannot tell a read from a write or from a regclass constant, and
# omits system catalogs. For each relation, a tree has the fields that the executor checks:
#     :relid 16390 ... :requiredPerms 2 :checkAsUser 0 :selectedCols (b 8 9)
# That is SELECT (2) on the first two columns of relation 16390. A call is, for example:
#     :funcid 16402
# Spaces in names are escaped, so a name cannot imitate them. An updatable view's first relation is
# its base relation. Before PostgreSQL 16, a view's tree also names the view itself.
_USED = r"""
    SELECT relid AS oid, privilege, code.is_invoker AS is_checked,
        string_to_array(fields[2], ' ')::int[] AS columns
    FROM (
        SELECT relid, fields
        FROM unnest(string_to_array(code.tree, ' :relid ')) WITH ORDINALITY parts (part, position),
            LATERAL (SELECT substring(left(part, 11) FROM '^(\d+) ')::oid AS relid) id,
            regexp_match(substr(part, strpos(part, ' :checkAsUser ') - 30),
                ' :requiredPerms (\d+) :checkAsUser \d+ :selectedCols \(b ?([ \d]*)\)') fields
        WHERE strpos(part, ' :checkAsUser ') > 0 AND fields IS NOT NULL
            AND (relid <> r.oid OR relid IS NOT NULL AND r.privilege = 'EXECUTE')
        ORDER BY position LIMIT CASE WHEN code.is_forwarded THEN 1 END) relations
    JOIN operations ON CASE WHEN code.is_forwarded THEN privilege = r.privilege
        ELSE fields[1]::int & acl_bit > 0 END
    UNION ALL
    SELECT DISTINCT id[1]::oid, 'EXECUTE', true AS is_checked, NULL::int[] AS columns
    FROM regexp_matches(code.tree, ' :(?:funcid|opfuncid|aggfnoid|winfnoid) (\d+) ', 'g') id
    WHERE NOT code.is_forwarded AND (id[1]::oid >= {first}::oid OR code.is_invoker)
    UNION ALL
    SELECT seqrelid, 'USAGE', true AS is_checked, NULL AS columns FROM pg_rewrite w
        JOIN pg_depend ON (classid, objid, refclassid) = (w.tableoid, w.oid, 'pg_class'::regclass)
        JOIN pg_sequence ON seqrelid = refobjid
    WHERE r.privilege = 'SELECT' AND ev_class = r.oid AND ev_type = '1'
        AND strpos(code.tree, ' :funcid ' || 'nextval(regclass)'::regprocedure::oid || ' ') > 0
"""

# `columns` has attribute numbers plus 7, so 7 is the whole row. Which columns a write needs depends
# on the statement, so any column is enough.
_IS_GRANTED = """CASE
    WHEN used.privilege = 'EXECUTE' THEN has_function_privilege(%(role)s::name, used.oid, 'EXECUTE')
    WHEN used.privilege = 'USAGE'
        THEN has_sequence_privilege(%(role)s::name, used.oid, 'USAGE, UPDATE')
    WHEN has_table_privilege(%(role)s::name, used.oid, used.privilege) THEN true
    WHEN used.privilege = 'DELETE' THEN false
    WHEN used.privilege <> 'SELECT' OR cardinality(used.columns) = 0
        THEN has_any_column_privilege(%(role)s::name, used.oid, used.privilege)
    ELSE NOT EXISTS (
        SELECT FROM pg_attribute WHERE attrelid = used.oid AND NOT attisdropped
            AND (attnum + 7 = ANY(used.columns) OR attnum > 0 AND 7 = ANY(used.columns))
            AND NOT has_column_privilege(%(role)s::name, attrelid, attnum, 'SELECT')) END
"""


def any_needs_more(connection: PostgresConnection) -> str:
    """Return an SQL condition that is false if no view needs more than EXECUTE on its routines."""
    return _format(_ANY_NEEDS_MORE, connection)


def listed_bodies(connection: PostgresConnection, limit: int) -> str:
    """Return SQL for the OIDs of the listed routines whose bodies `reached` can follow."""
    return _format(_LISTED_BODIES, connection, limit=str(limit))


def reached(connection: PostgresConnection) -> str:
    """Return recursive CTEs that end in `reached`; they read `notable` from `routines.CALLS`."""
    parts = {"code": _CODE, "used": _USED, "is_granted": _IS_GRANTED}
    formatted = {name: _format(part, connection) for name, part in parts.items()}
    return _format(_REACHED, connection, **formatted)


def _format(query: str, connection: PostgresConnection, **parts: str) -> str:
    has_bodies = connection.pgconn.server_version >= 140000  # noqa: PLR2004  PostgreSQL 14
    body = "prosqlbody" if has_bodies else "NULL"
    return query.format(first=FIRST_USER_OID, is_invoker=_IS_INVOKER, body=body, **parts)

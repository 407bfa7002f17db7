"""SQL for the routines that a table or view calls with the privileges of the role that uses it.

PostgreSQL checks EXECUTE whenever it evaluates a stored expression, but not USAGE on the routine's
schema. It checks neither for a trigger function, an operator class or a type's input function.

The search starts at the few routines that would be reported, and follows pg_depend to the
relations. So tables that use no such routine cost nothing. The fragments refer to a routine as `p`.
"""

# ruff: noqa: S608  the statements are composed of constants

from hooks.clients.postgres.privileges.access import READ_WRITE

INSERT, SELECT, UPDATE, DELETE = 1, 2, 4, 8
"""PostgreSQL's ACL bits. A column `commands` is a set of them."""
ALL_COMMANDS = INSERT | SELECT | UPDATE | DELETE

# The values of `direction`: which other tables evaluate a table's expression when they are written.
_PARENTS, _NO_OTHERS, _PARTITIONS = 1, 0, -1

_IS_CALLABLE = "prorettype NOT IN ('trigger'::regtype::oid, 'event_trigger'::regtype::oid)"

IS_DEFINER = f"(prosecdef AND {_IS_CALLABLE})"

# The EXECUTE that PUBLIC has from an extension's script is left out; pg_init_privs has a row only
# if the script changed the default. The database owner could add its own routines to an extension.
ACL = """array_remove(coalesce(proacl, acldefault('f', proowner)), (
    SELECT of_public FROM makeaclitem(0::oid, proowner, 'EXECUTE', false) of_public,
        pg_depend LEFT JOIN pg_init_privs i ON (classoid, objoid) = (classid, objid)
    WHERE (classid, objid) = (p.tableoid, p.oid) AND deptype = 'e'
        AND (initprivs IS NULL OR of_public = ANY(initprivs))
        AND NOT pg_has_role(datdba, proowner, 'USAGE') LIMIT 1))"""

# The role cannot execute it. Or it runs as its owner, and either a relation is the only way to
# call it, or the relation would break with the REVOKE from PUBLIC that the status advises.
_IS_NOTABLE = f"""p.oid >= %(first)s::oid AND {_IS_CALLABLE} AND (
    NOT has_function_privilege(%(role)s::name, p.oid, 'EXECUTE')
    OR prosecdef AND (NOT has_schema_privilege(%(role)s::name, pronamespace, 'USAGE')
        OR has_function_privilege('public', p.oid, 'EXECUTE')))"""

# A row is an object whose expression calls a notable routine, directly or as an operator.
# A role that writes nothing evaluates only policies and views.
_CALLERS = f"""
    SELECT routine, d.* FROM (
        SELECT oid, 'pg_proc'::regclass::oid, oid FROM notable
        UNION ALL
        SELECT oprcode::oid, tableoid, oid FROM pg_operator
        WHERE oid >= %(first)s::oid AND oprcode::oid IN (TABLE notable)
    ) called (routine, catalog, oid), LATERAL (
        SELECT classid, objid, objsubid FROM pg_depend
        WHERE (refclassid, refobjid) = (catalog, called.oid) AND deptype IN ('n', 'a')
            AND (classid = ANY('{{pg_policy,pg_rewrite}}'::regclass[]::oid[])
                OR %(highest)s::int = {READ_WRITE} AND classid = ANY(
                    '{{pg_attrdef,pg_class,pg_constraint,pg_trigger,pg_type}}'::regclass[]::oid[]))
        OFFSET 0) d
"""

# A row is a routine that is reported if one of the role's relations calls it.
_NOTABLE = f"notable AS (SELECT oid FROM pg_proc p WHERE {_IS_NOTABLE})"

ANY_CALLED = f"EXISTS (WITH {_NOTABLE} {_CALLERS})"
"""A condition that is false if `CALLS` would be empty."""

# A row is a domain whose check calls a notable routine, or a type or relation that contains one.
_CHECKED_TYPES = """
    SELECT routine, 'pg_type'::regclass::oid, contypid FROM callers, LATERAL (
        SELECT contypid FROM pg_constraint WHERE oid = objid AND contypid <> 0::oid OFFSET 0) c
    WHERE classid = 'pg_constraint'::regclass::oid
    UNION
    SELECT routine, d.* FROM checked_types t, LATERAL (
        SELECT classid, objid FROM pg_depend
        WHERE (refclassid, refobjid) = (t.classid, t.objid)
            AND refclassid = 'pg_type'::regclass::oid
            AND (classid = refclassid OR classid = 'pg_class'::regclass::oid AND objsubid > 0)
        UNION ALL
        SELECT 'pg_type'::regclass::oid, reltype FROM pg_class
        WHERE (tableoid, oid) = (t.classid, t.objid) OFFSET 0) d
"""

# What a caller belongs to, in the columns of `calls`. Before PostgreSQL 15, a generated column is
# the caller itself. A domain also depends on the input functions of its base type.
# The bits of `tgtype` are FOR EACH ROW 1, INSERT 4, DELETE 8 and UPDATE 16. They are converted to
# ACL bits, and the first one to the direction `_PARENTS`.
_PARTS = f"""
    SELECT adrelid AS holder,
        CASE attgenerated WHEN '' THEN 'a default of' ELSE 'a generated column of' END AS part,
        CASE attgenerated WHEN '' THEN {INSERT} ELSE {INSERT | UPDATE} END AS commands,
        CASE WHEN attgenerated <> '' THEN {_PARENTS} ELSE {_NO_OTHERS} END AS direction,
        NULL::oid[] AS policy_roles
    FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum)
    WHERE classid = 'pg_attrdef'::regclass::oid AND oid = objid
    UNION ALL
    SELECT objid, 'a generated column of', {INSERT | UPDATE}, {_PARENTS}, NULL
    WHERE classid = 'pg_class'::regclass::oid AND objsubid > 0
    UNION ALL
    SELECT indrelid, 'an index of', {INSERT | UPDATE}, {_PARENTS}, NULL FROM pg_index
    WHERE classid = 'pg_class'::regclass::oid AND indexrelid = objid AND indisready
    UNION ALL
    SELECT partrelid, 'the partition key of', {INSERT | UPDATE}, direction, NULL
    FROM pg_partitioned_table, unnest(ARRAY[{_PARENTS}, {_PARTITIONS}]) direction
    WHERE classid = 'pg_class'::regclass::oid AND partrelid = objid
    UNION ALL
    SELECT conrelid, 'a constraint of', {INSERT | UPDATE}, {_PARENTS}, NULL FROM pg_constraint
    WHERE classid = 'pg_constraint'::regclass::oid AND oid = objid AND contype = 'c'
    UNION ALL
    SELECT tgrelid, 'a trigger condition of',
        (tgtype & 4) / 4 + (tgtype & 16) / 4 + (tgtype & 8) AS commands,
        tgtype & 1 AS direction, NULL
    FROM pg_trigger
    WHERE classid = 'pg_trigger'::regclass::oid AND oid = objid AND tgenabled IN ('O', 'A')
    UNION ALL
    SELECT ev_class, CASE WHEN ev_type <> '1' THEN 'a rule of' END,
        CASE ev_type WHEN '1' THEN {SELECT} WHEN '2' THEN {UPDATE} WHEN '3' THEN {INSERT}
            ELSE {DELETE} END,
        {_NO_OTHERS}, NULL
    FROM pg_rewrite
    WHERE classid = 'pg_rewrite'::regclass::oid AND oid = objid AND ev_enabled IN ('O', 'A')
    UNION ALL
    SELECT polrelid, 'a policy on',
        CASE polcmd WHEN 'r' THEN {SELECT} WHEN 'a' THEN {INSERT} WHEN 'w' THEN {UPDATE}
            WHEN 'd' THEN {DELETE}
            ELSE CASE
                WHEN polwithcheck IS NULL OR strpos(polqual::text, 'id ' || routine || ' ') > 0
                THEN {ALL_COMMANDS} ELSE {INSERT | UPDATE} END END,
        {_NO_OTHERS}, polroles
    FROM pg_policy WHERE classid = 'pg_policy'::regclass::oid AND oid = objid
    UNION ALL
    SELECT attrelid, 'a domain of', {INSERT}, {_NO_OTHERS}, NULL FROM pg_type t, LATERAL (
        SELECT attrelid FROM pg_depend d
            JOIN pg_attribute ON (attrelid, attnum) = (d.objid, d.objsubid)
        WHERE (refclassid, refobjid, d.classid) = (t.tableoid, t.oid, 'pg_class'::regclass::oid)
            AND NOT atthasdef OFFSET 0) a
    WHERE classid = 'pg_type'::regclass::oid AND t.oid = objid
        AND strpos(typdefaultbin::text, 'id ' || routine || ' ') > 0
"""

# Thousands of unlisted tables can share a routine. If the role has only a few `relations`, it is
# cheaper to collect their parts than to look up each caller. This does not change the result.
# A row of `family` is one of those relations, an object below its views, or a partition of either.
_IS_NEARBY = """
    %(relations)s::oid[] IS NULL OR classid = ANY('{pg_class,pg_type}'::regclass[]::oid[])
    OR (classid, objid) IN (
        WITH RECURSIVE family (oid) AS (
            SELECT unnest(%(relations)s::oid[]) UNION SELECT oid FROM bounded
            UNION
            SELECT inhrelid FROM family,
                LATERAL (SELECT inhrelid FROM pg_inherits WHERE inhparent = oid OFFSET 0) i)
        SELECT d.* FROM family, LATERAL (
            SELECT classid, objid FROM pg_depend
            WHERE (refclassid, refobjid) = ('pg_class'::regclass::oid, oid) OFFSET 0) d
        UNION ALL
        SELECT tableoid, oid FROM pg_constraint WHERE contypid > 0::oid)
"""

CALLS = f"""
    {_NOTABLE}, callers AS (SELECT * FROM ({_CALLERS}) c WHERE {_IS_NEARBY}),
    checked_types (routine, classid, objid) AS ({_CHECKED_TYPES}),
    calls (routine, holder, part, commands, direction, policy_roles, relation) AS (
        SELECT routine, p.*, holder FROM callers, LATERAL ({_PARTS} OFFSET 0) p
        UNION
        SELECT routine, objid, 'a domain of', {INSERT | UPDATE}, {_NO_OTHERS}, NULL, objid
        FROM checked_types
        WHERE classid = 'pg_class'::regclass::oid
        UNION
        SELECT routine, holder, part, commands, direction, policy_roles, relative
        FROM calls, LATERAL (
            SELECT inhparent FROM pg_inherits WHERE direction = {_PARENTS} AND inhrelid = relation
            UNION ALL
            SELECT inhrelid FROM pg_inherits
            WHERE direction = {_PARTITIONS} AND inhparent = relation
            OFFSET 0) i (relative)
    )
"""
"""Recursive CTEs. A row of `calls` means that `commands` on `relation` execute a notable `routine`,
because of a `part` of the relation `holder`. `part` is null for the definition of a view.
Only a policy has `policy_roles`. They read the relations below the role's views from `bounded`.
"""

"""The statement that groups a database's objects by ACL and by the level that the spec gives them.

It continues the CTEs of `matching`. A row of the CTE `objects` is one ACL. That CTE is the union
of the SELECTs below, so each of them has these columns in this order:

    kind, scope              as in `ObjectGroup`
    schema                   the OID of the schema that contains the object, if any
    oid                      identifies the object in its catalog, also after a rename
    name, column_names       as GRANT needs them
    owner, acl               from the catalog
    relation, is_expected as in `ObjectGroup`
    level                    selects the privileges that the login may have, from `access.INCLUDED`
    is_used_by_writes        adds USAGE on a sequence to those
    is_definer               as in `ObjectGroup`
"""

# ruff: noqa: S608  the statements are composed of constants

from typing import Any, NamedTuple

from hooks.clients.postgres.privileges import matching
from hooks.clients.postgres.privileges.access import NONE, READ_ONLY, READ_WRITE
from hooks.clients.postgres.privileges.model import GRANTS

_DATABASE = """
    SELECT 'DATABASE' AS kind, 'object' AS scope, NULL::oid AS schema,
        oid, quote_ident(datname) AS name, '' AS column_names,
        datdba AS owner, coalesce(datacl, acldefault('d', datdba)) AS acl,
        '' AS relation, true AS is_expected,
        %(highest)s::int AS level,
        false AS is_used_by_writes, false AS is_definer
    FROM db
"""

# A listed schema gets USAGE, whatever is listed in it.
_SCHEMAS = f"""
    SELECT 'SCHEMA' AS kind, 'object' AS scope, NULL AS schema,
        oid, quote_ident(nspname) AS name, '' AS column_names,
        nspowner AS owner, nspacl AS acl,
        '' AS relation,
        key IS NOT NULL OR pg_has_role((SELECT datdba FROM db), nspowner, 'USAGE')
            OR oid IN (SELECT relnamespace FROM relations WHERE is_expected) AS is_expected,
        greatest(%(everywhere)s::int,
            CASE WHEN key IS NOT NULL THEN {READ_ONLY} ELSE {NONE} END) AS level,
        false AS is_used_by_writes, false AS is_definer
    FROM pg_namespace LEFT JOIN listed_schemas USING (oid)
    WHERE (oid >= %(first)s::oid OR oid = 2200::oid)  -- initdb's schema public
        AND NOT starts_with(nspname::text, 'pg_t')  -- temporary and TOAST
"""

_RELATION = """CASE relkind WHEN 'r' THEN 'table' WHEN 'p' THEN 'table' WHEN 'v' THEN 'view'
    WHEN 'm' THEN 'materialized view' WHEN 'f' THEN 'foreign table' ELSE '' END"""

_RELATIONS = f"""
    SELECT {matching.RELATION_KIND} AS kind, 'object' AS scope, relnamespace AS schema, oid,
        relnamespace::regnamespace::text || '.' || quote_ident(relname) AS name, '' AS column_names,
        relowner AS owner, relacl AS acl,
        {_RELATION} AS relation, is_expected,
        {matching.RELATION_LEVEL} AS level,
        {matching.IS_USED_BY_WRITES} AS is_used_by_writes, false AS is_definer
    FROM relations
"""

# Columns may have what their table may have. Listed ones need a grant only if that is nothing.
_COLUMNS = f"""
    SELECT 'TABLE' AS kind, 'object' AS scope, relnamespace AS schema,
        attrelid AS oid, attrelid::regclass::text AS name,
        array_to_string(ARRAY(SELECT unnest(names) AS name ORDER BY name), ', ') AS column_names,
        relowner AS owner, attacl AS acl,
        {_RELATION} AS relation, is_listed AND table_level = {NONE} AS is_expected,
        greatest(table_level, CASE WHEN is_listed THEN {READ_ONLY} ELSE {NONE} END) AS level,
        false AS is_used_by_writes, false AS is_definer
    FROM columns, LATERAL (
        SELECT relnamespace, relowner, relkind, CASE
            WHEN attrelid IN (SELECT oid FROM relations WHERE level = {READ_WRITE})
                THEN {READ_WRITE}
            WHEN attrelid IN (SELECT oid FROM relations WHERE level = {READ_ONLY})
                THEN {READ_ONLY}
            ELSE {NONE} END AS table_level
        FROM pg_class WHERE oid = attrelid AND relpersistence <> 't' OFFSET 0) c
"""

# Only the database owner's are expected: for all schemas, and for a schema that has a level.
_DEFAULT_PRIVILEGES = f"""
    SELECT CASE defaclobjtype WHEN 'r' THEN 'TABLE' WHEN 'S' THEN 'SEQUENCE'
            WHEN 'n' THEN 'SCHEMA' WHEN 'f' THEN 'FUNCTION' WHEN 'T' THEN 'TYPE'
            ELSE 'LARGE OBJECT' END AS kind,
        CASE defaclnamespace WHEN 0::oid THEN 'default' ELSE 'schema default' END AS scope,
        NULL AS schema,
        defaclnamespace AS oid, defaclnamespace::regnamespace::text AS name, '' AS column_names,
        defaclrole AS owner, defaclacl AS acl,
        '' AS relation,
        (defaclnamespace = 0::oid OR (level > {NONE}) IS TRUE)
            AND defaclrole = (SELECT datdba FROM db) AS is_expected,
        greatest(%(everywhere)s::int, level) AS level,
        false AS is_used_by_writes, false AS is_definer
    FROM defaults LEFT JOIN listed_schemas ON oid = defaclnamespace
"""

# Only a listed routine gets EXECUTE, whatever the level of its schema.
USER_ROUTINES = f"""
    SELECT 'ROUTINE' AS kind, 'object' AS scope, pronamespace AS schema,
        oid, oid::regprocedure::text AS name, '' AS column_names,
        proowner AS owner, acl,
        '' AS relation, is_listed AS is_expected,
        CASE WHEN is_listed THEN {READ_ONLY} ELSE {NONE} END AS level,
        false AS is_used_by_writes, is_definer
    FROM routines
"""

# Before a login is dropped, it loses its privileges on these too.
ALL_OTHER_KINDS = f"""
    SELECT kind, 'object' AS scope, schema, oid, name, '' AS column_names, owner, acl,
        '' AS relation, false AS is_expected,
        {NONE} AS level,
        false AS is_used_by_writes, false AS is_definer
    FROM (
        SELECT 'ROUTINE', pronamespace, oid, oid::regprocedure::text, proowner, proacl FROM pg_proc
        UNION ALL SELECT 'TYPE', typnamespace, oid, oid::regtype::text, typowner, typacl
            FROM pg_type
        UNION ALL SELECT 'LANGUAGE', NULL, oid, quote_ident(lanname), lanowner, lanacl
            FROM pg_language
        UNION ALL SELECT 'LARGE OBJECT', NULL, oid, oid::text, lomowner, lomacl
            FROM pg_largeobject_metadata
        UNION ALL SELECT 'FOREIGN SERVER', NULL, oid, quote_ident(srvname), srvowner, srvacl
            FROM pg_foreign_server
        UNION ALL SELECT 'FOREIGN DATA WRAPPER', NULL, oid, quote_ident(fdwname), fdwowner, fdwacl
            FROM pg_foreign_data_wrapper
    ) o (kind, schema, oid, name, owner, acl) WHERE acl IS NOT NULL
"""

# A row is an `ObjectGroup`: the objects that differ only in their qualified names.
_GROUPED = """
    grouped AS (
        SELECT kind, scope, column_names, owner, acl, relation, is_expected, level,
            is_used_by_writes, is_definer, array_agg(name) AS names, array_agg(o.oid) AS oids,
            has_schema_privilege(login, schema, 'USAGE') IS NOT FALSE AS is_visible,
            has_schema_privilege(datdba, schema, 'USAGE') IS NOT FALSE AS is_visible_to_owner,
            CASE WHEN NOT has_schema_privilege(datdba, schema, 'USAGE')
                AND has_schema_privilege(datdba, schema, 'USAGE WITH GRANT OPTION')
                AND pg_has_role(datdba, owner, 'USAGE') THEN schema END AS closed_schema
        FROM objects o, db
        GROUP BY kind, scope, column_names, owner, acl, relation, is_expected, level,
            is_used_by_writes, is_definer, is_visible, is_visible_to_owner, closed_schema
        LIMIT %(groups)s)
"""


class Result(NamedTuple):
    """The statement's only row. `Privileges` describes the fields that it shares.

    Attributes:
        present: the keys of the listed schemas, relations and columns that exist.
        present_functions: the keys of the listed routines that exist. They are separate, because a
            routine can have the name of a relation.
        to_follow: the value of the expression that was passed to `query`.
    """

    owner: str
    predefined_roles: list[str]
    present: list[str]
    present_functions: list[str]
    type_schemas: list[str]
    granted_functions: list[list[str]]
    large_object_owners: list[str]
    to_follow: dict[str, Any] | None
    groups: list[dict[str, Any]]


# A role can create any number of large objects, so the search stops at the first. They have no
# index by owner, and pg_shdepend has a row for each grant, so it is read only if any exists.
_SUMMARY = f"""
    pg_get_userbyid(datdba) AS owner,
    ARRAY(SELECT pg_get_userbyid(roleid) FROM pg_auth_members
        WHERE roleid < %(first)s::oid AND pg_has_role(login, roleid, 'MEMBER')
    ) AS predefined_roles,
    ARRAY(SELECT key FROM listed_schemas
        UNION ALL SELECT key FROM relations WHERE key IS NOT NULL
        UNION ALL SELECT key FROM listed_columns
    ) AS present,
    ARRAY(SELECT DISTINCT key FROM listed_routines) AS present_functions,
    ARRAY(SELECT DISTINCT nspname FROM of_extension_type
        WHERE classid = 'pg_class'::regclass::oid
            AND (objid IN (SELECT oid FROM relations WHERE level > {NONE})
                OR (objid, objsubid) IN (SELECT attrelid, attnum FROM listed_columns))
        ORDER BY nspname LIMIT %(names)s
    ) AS type_schemas,
    ARRAY(SELECT json_build_array(nspname, proname)
        FROM routines JOIN pg_namespace n ON n.oid = pronamespace
        WHERE NOT starts_with(nspname::text, 'pg_') AND nspname <> 'information_schema'
            AND login IN (
                SELECT grantee FROM aclexplode(CASE WHEN cardinality(acl) > 0 THEN acl END))
        GROUP BY nspname, proname ORDER BY nspname, proname LIMIT %(granted_functions)s
    ) AS granted_functions,
    ARRAY(SELECT rolname FROM pg_roles r
        WHERE EXISTS (SELECT FROM pg_largeobject_metadata) AND rolname = ANY(%(usernames)s::name[])
            AND pg_has_role(r.oid, login, 'MEMBER') AND EXISTS (
                SELECT FROM pg_shdepend
                WHERE (refclassid, refobjid, deptype) = ('pg_authid'::regclass::oid, r.oid, 'o')
                    AND (dbid, classid) = (db.oid, 'pg_largeobject'::regclass::oid) OFFSET 0)
        ORDER BY rolname
    ) AS large_object_owners
"""

_GROUPS_AS_JSON = f"""
    SELECT json_agg(g) FROM (
        SELECT kind, scope, column_names AS "column", pg_get_userbyid(owner) AS owner, level,
            is_used_by_writes, relation, is_expected, is_visible, is_definer,
            is_visible_to_owner AND pg_has_role(datdba, owner, 'USAGE') AS is_managed,
            pg_has_role(login, owner, 'MEMBER') AS is_owned,
            closed_schema::regnamespace::text,
            (SELECT json_object_agg(name, oid::int8) FROM (
                SELECT unnest(names) AS name, unnest(oids) AS oid ORDER BY name LIMIT %(names)s) n
            ) AS oids,
            {GRANTS} AS grants
        FROM grouped) g
"""


def query(others: str, to_follow: str = "NULL") -> str:
    """Return the statement, which selects a `Result`.

    Args:
        others: the SELECT for the remaining kinds, either `USER_ROUTINES` or `ALL_OTHER_KINDS`.
        to_follow: an expression that can read the CTEs of `matching`.
    """
    kinds = (_DATABASE, _SCHEMAS, _RELATIONS, _COLUMNS, _DEFAULT_PRIVILEGES, others)
    ctes = (*matching.CTES, f"objects AS ({' UNION ALL '.join(kinds)})", _GROUPED)
    return f"""
        WITH RECURSIVE {", ".join(ctes)}
        SELECT {_SUMMARY}, {to_follow} AS to_follow, ({_GROUPS_AS_JSON}) AS groups FROM db
    """

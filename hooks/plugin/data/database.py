"""The target of a restore: what it contains, and the transaction that fills it."""

import json
from dataclasses import dataclass

from hooks.core.operators import ADMINISTRATORS
from hooks.plugin.data import charset
from hooks.plugin.data.workspace import Workspace

SESSION = """
SET statement_timeout = 0; SET search_path = ''; SET client_min_messages = warning; SET jit = off;
SET default_transaction_read_only = off;
DO $$ BEGIN
    PERFORM set_config(name, '0', false) FROM pg_settings
    WHERE name ~ '^(lock|transaction|idle_.*session)_timeout$';
END $$;
"""
"""Overrides the role's settings, on any version of the server."""
QUIET = "SET client_min_messages = error;"

# What the role and its slots own, and all relations and large objects. An administrator's
# functions and publications hold no data, and can stay.
_CONTENTS = """
    SELECT i.type || ' ' || i.identity
    FROM (
        SELECT classid, objid FROM pg_shdepend s JOIN pg_database d ON d.oid = s.dbid
        JOIN pg_roles r ON r.oid = s.refobjid
        WHERE datname = current_database() AND deptype = 'o'
            AND NOT rolsuper AND pg_has_role(r.oid, datdba, 'MEMBER')
            AND classid <> ALL ('{pg_namespace,pg_extension,pg_default_acl}'::regclass[])
        UNION SELECT tableoid, oid FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'm')
        UNION (SELECT 'pg_largeobject'::regclass, oid FROM pg_largeobject_metadata LIMIT 1)
    ) o, pg_identify_object(classid, objid, 0) i
    WHERE coalesce(i.schema, '') !~ '^pg_temp' AND NOT EXISTS (
        SELECT FROM pg_depend d
        WHERE (d.classid, d.objid, d.objsubid) = (o.classid, o.objid, 0) AND deptype IN ('e', 'i'))
    LIMIT 3
"""
BEGIN = f"""{SESSION}
BEGIN ISOLATION LEVEL READ COMMITTED;
DO $$ BEGIN
    IF NOT pg_try_advisory_xact_lock(hashtext('database-hooks restore')) THEN
        RAISE 'another restore into this database is running';
    END IF;
    IF EXISTS ({_CONTENTS}) THEN RAISE 'the database is no longer empty'; END IF;
END $$;
"""
_ROUTINES = """
    SELECT json_build_array(nspname, name) FROM (
        SELECT tableoid, oid, pronamespace, format('%s(%s)', proname, oidvectortypes(proargtypes))
        FROM pg_proc UNION ALL SELECT tableoid, oid, oprnamespace, oprname::text FROM pg_operator
    ) r (class, id, namespace, name) JOIN pg_namespace n ON n.oid = namespace
    WHERE id >= 16384
        AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (class, id, 'e'))
"""
_PUBLIC_PRIVILEGES = """
    SELECT json_object_agg(replace(name, '"', ''),
        ARRAY(SELECT privilege_type FROM aclexplode(nullif(acl, '{}')) WHERE grantee = 0))
    FROM (
        SELECT format('SCHEMA %s', nspname), nspacl FROM pg_namespace
        UNION ALL SELECT format('LANGUAGE %s', lanname), lanacl FROM pg_language
        UNION ALL SELECT format('TABLE %s.%s', relnamespace::regnamespace, relname), relacl
            FROM pg_class
        UNION ALL SELECT format('FUNCTION %s.%s(%s)', pronamespace::regnamespace, proname,
            pg_get_function_identity_arguments(oid)), proacl FROM pg_proc
    ) o (name, acl) WHERE acl IS NOT NULL
"""
# Dropping an extension locks its members, and their parts, such as an operator family's operators.
_DROPPED = """
    WITH RECURSIVE o (class, id) AS (SELECT e.tableoid, e.oid UNION
        SELECT classid, objid FROM pg_depend JOIN o ON (refclassid, refobjid) = (class, id))
    SELECT count(*) FROM o
"""
_DESCRIBE = f"""
SELECT json_build_object(
    'name', datname,
    'role', current_user,
    'owner', pg_get_userbyid(datdba),
    'administrators', ARRAY(SELECT pg_get_userbyid(oid) FROM ({ADMINISTRATORS}) a),
    'contents', ARRAY({_CONTENTS}),
    'schemas', (SELECT json_object_agg(nspname, pg_has_role(nspowner, 'USAGE')) FROM pg_namespace),
    'closed_schemas', ARRAY(SELECT nspname FROM pg_namespace
        WHERE NOT has_schema_privilege(oid, 'CREATE') AND NOT pg_has_role(nspowner, 'USAGE')),
    'extensions', (SELECT coalesce(json_object_agg(extname, nspname), '{{}}')
        FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace),
    'own_extensions', (SELECT coalesce(json_object_agg(extname, ({_DROPPED})), '{{}}')
        FROM pg_extension e WHERE pg_has_role(extowner, 'USAGE')),
    'extension_tables', ARRAY(
        SELECT json_build_array(nspname, relname, has_table_privilege(c.oid, 'INSERT'))
        FROM pg_extension JOIN pg_class c ON c.oid = ANY (extconfig)
        JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND NOT relrowsecurity),
    'available', (SELECT json_object_agg(name, trusted OR NOT superuser)
        FROM pg_available_extension_versions JOIN pg_available_extensions USING (name)
        WHERE version = default_version),
    'languages', (SELECT json_object_agg(lanname, lanpltrusted) FROM pg_language),
    'wrappers', ARRAY(SELECT fdwname FROM pg_foreign_data_wrapper
        WHERE has_foreign_data_wrapper_privilege(oid, 'USAGE')),
    'routines', ARRAY({_ROUTINES}),
    'built_in', ARRAY(SELECT proname FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace
        UNION SELECT oprname FROM pg_operator WHERE oprnamespace = 'pg_catalog'::regnamespace),
    'public_privileges', ({_PUBLIC_PRIVILEGES}),
    'grantees', ARRAY(SELECT pg_get_userbyid(grantee) FROM aclexplode(datacl)),
    'defaults', ARRAY(SELECT json_build_array(pg_get_userbyid(grantee), kind, privilege_type)
        FROM pg_default_acl, aclexplode(defaclacl),
            (VALUES ('r', 'TABLES'), ('S', 'SEQUENCES'), ('n', 'SCHEMAS')) k (letter, kind)
        WHERE (defaclrole, defaclnamespace, defaclobjtype::text) = (datdba, 0, letter)),
    'closes_functions', EXISTS (SELECT FROM pg_default_acl
        WHERE (defaclrole, defaclnamespace, defaclobjtype) = (datdba, 0, 'f')
            AND 0 NOT IN (SELECT grantee FROM aclexplode(nullif(defaclacl, '{{}}')))),
    'settings', ARRAY(SELECT json_build_array(coalesce(rolname, ''), setting)
        FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) setting
        WHERE setdatabase IN (0, db.oid)
            AND (setrole IN (0, datdba) OR setrole IN (SELECT grantee FROM aclexplode(datacl)))
        ORDER BY setrole, setdatabase),
    'parameters', ARRAY(SELECT lower(name) FROM pg_settings WHERE context = 'user'),
    'search_path', (SELECT CASE WHEN EXISTS (
            SELECT FROM pg_db_role_setting, unnest(setconfig) s
            WHERE setdatabase IN (0, db.oid) AND setrole = datdba AND s ^@ 'search_path=')
        THEN boot_val ELSE reset_val END FROM pg_settings WHERE name = 'search_path'),
    'locale', json_strip_nulls(json_build_object(
        'ENCODING', pg_encoding_to_char(encoding), 'LC_COLLATE', datcollate, 'LC_CTYPE', datctype,
        CASE fields ->> 'datlocprovider' WHEN 'b' THEN 'BUILTIN_LOCALE' ELSE 'ICU_LOCALE' END,
        coalesce(fields ->> 'datlocale', fields ->> 'daticulocale'),
        'ICU_RULES', fields ->> 'daticurules')),
    'locks', current_setting('max_locks_per_transaction')::bigint
        * current_setting('max_connections')::int)
FROM pg_database db, to_json(db) fields WHERE datname = current_database();
"""  # noqa: S608  constants


@dataclass(frozen=True, slots=True)
class Database:
    """What the catalog shows.

    Attributes:
        administrators: the superusers and the admin role.
        contents: a few of the objects that keep it from being empty.
        schemas: whether the role owns each schema.
        closed_schemas: the schemas of other roles in which it cannot create objects.
        extensions: the schema of each installed extension.
        own_extensions: the number of objects in each extension that the role owns.
        extension_tables: the schema and name of each table that an extension has for users' rows
            and that COPY can fill, and whether the role may insert.
        available: whether the role may install each extension of the server.
        languages: whether each installed language is trusted.
        wrappers: the foreign data wrappers that the role may use.
        routines: the schema and name of each added function and operator outside of extensions.
        built_in: the names of the functions and operators in pg_catalog.
        public_privileges: the privileges of PUBLIC on each object with an ACL, named as in GRANT.
        grantees: the roles with a privilege on the database.
        defaults: the owner's database-wide default privileges, as grantee, kind and privilege.
        closes_functions: whether those defaults revoke EXECUTE from PUBLIC.
        settings: a role, which is empty for all, and `name=value`; a later one takes precedence.
        parameters: the parameters that any role may set, in lowercase.
        search_path: the server's default, or PostgreSQL's if a setting of the role hides that.
        locale: the options of CREATE DATABASE for the encoding and the locale.
        locks: the size of the lock table, which all databases of the server share.
    """

    name: str
    role: str
    owner: str
    administrators: list[str]
    contents: list[str]
    schemas: dict[str, bool]
    closed_schemas: list[str]
    extensions: dict[str, str]
    own_extensions: dict[str, int]
    extension_tables: list[tuple[str, str, bool]]
    available: dict[str, bool]
    languages: dict[str, bool]
    wrappers: list[str]
    routines: list[list[str]]
    built_in: list[str]
    public_privileges: dict[str, list[str]]
    grantees: list[str]
    defaults: list[list[str]]
    closes_functions: bool
    settings: list[list[str]]
    parameters: list[str]
    search_path: str
    locale: dict[str, str]
    locks: int

    def settings_of(self, role: str) -> dict[str, str]:
        """Return the values that are set for a role's sessions, by their names in lowercase."""
        assignments = (each.partition("=") for of, each in self.settings if of in ("", role))
        return {name.lower(): value for name, _, value in assignments}


def read(workspace: Workspace, encoding: str = "UTF8") -> Database:
    """Describe the database, with its names in this encoding."""
    text = query(workspace, _DESCRIBE, encoding, problem="cannot read the database")
    return Database(**json.loads(charset.received(text, encoding)))


def query(workspace: Workspace, statement: str, encoding: str = "UTF8", *, problem: str) -> str:
    """Return the rows of a statement as psql prints them, or raise Failure."""
    script = 'PGCLIENTENCODING=$1 psql -wXqAt -v ON_ERROR_STOP=1 -c "$2" -c "$3"'
    return workspace.read(script, encoding, SESSION, statement, problem=problem)

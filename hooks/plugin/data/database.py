"""The target of a restore: what it contains, and the transaction that fills it."""

from __future__ import annotations

import json
from dataclasses import dataclass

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
_DESCRIBE = f"""
SELECT json_build_object(
    'role', current_user,
    'owner', pg_get_userbyid(datdba),
    'contents', ARRAY({_CONTENTS}),
    'schemas', (SELECT json_object_agg(nspname, pg_has_role(nspowner, 'USAGE')) FROM pg_namespace),
    'extensions', (SELECT coalesce(json_object_agg(extname, nspname), '{{}}')
        FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace),
    'own_extensions', ARRAY(SELECT extname FROM pg_extension WHERE pg_has_role(extowner, 'USAGE')),
    'available', (SELECT json_object_agg(name, trusted OR NOT superuser)
        FROM pg_available_extension_versions JOIN pg_available_extensions USING (name)
        WHERE version = default_version),
    'grantees', ARRAY(SELECT pg_get_userbyid(grantee) FROM aclexplode(datacl)),
    'defaults', ARRAY(SELECT json_build_array(pg_get_userbyid(grantee), kind, privilege_type)
        FROM pg_default_acl, aclexplode(defaclacl),
            (VALUES ('r', 'TABLES'), ('S', 'SEQUENCES'), ('n', 'SCHEMAS')) k (letter, kind)
        WHERE (defaclrole, defaclnamespace, defaclobjtype::text) = (datdba, 0, letter)),
    'settings', ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting
        WHERE setdatabase IN (0, db.oid) AND setrole IN (0, datdba)),
    'search_path', (SELECT reset_val FROM pg_settings WHERE name = 'search_path'),
    'encoding', pg_encoding_to_char(encoding),
    'locale', coalesce(to_json(db) ->> 'datlocale', to_json(db) ->> 'daticulocale', datcollate),
    'locks', current_setting('max_locks_per_transaction')::bigint
        * current_setting('max_connections')::int)
FROM pg_database db WHERE datname = current_database();
"""  # noqa: S608  constants


@dataclass(frozen=True, slots=True)
class Database:
    """What the catalog shows.

    Attributes:
        contents: a few of the objects that keep it from being empty.
        schemas: whether the role owns each.
        extensions: the schema of each installed one.
        available: whether the role may install each extension of the server.
        grantees: the roles with a privilege on the database.
        defaults: the owner's database-wide default privileges, as grantee, kind and privilege.
        settings: of the role and the database, as `name=value`.
        locks: the size of the lock table, which all databases of the server share.
    """

    role: str
    owner: str
    contents: list[str]
    schemas: dict[str, bool]
    extensions: dict[str, str]
    own_extensions: list[str]
    available: dict[str, bool]
    grantees: list[str]
    defaults: list[list[str]]
    settings: list[str]
    search_path: str
    encoding: str
    locale: str
    locks: int


def read(workspace: Workspace, encoding: str = "UTF8") -> Database:
    """Describe the database, with its names in this encoding."""
    script = 'PGCLIENTENCODING=$1 psql -wXqAt -v ON_ERROR_STOP=1 -c "$2" -c "$3"'
    text = workspace.read(script, encoding, SESSION, _DESCRIBE, problem="cannot read the database")
    return Database(**json.loads(text))

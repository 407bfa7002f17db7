"""The SQL that creates the ownership registry, and migrates it to the current version.

The registry is a schema with four tables:

- `tenant` and `login` have a row for each PostgreSQLTenant and PostgreSQLLogin; see `values.Row`.
- `meta` has one row. `schema_version` is the last migration that ran, and `min_code` the lowest
  `REGISTRY_VERSION` with which a release may use the tables.
- `handoff` passes a password verifier to a statement unlogged; see `Roles.with_verifier`.

A new registry is created as version 1 and then migrated, so it is the same as an upgraded one.

Several releases use the tables at once during an upgrade or a rollback. So a migration only adds
tables and columns, with defaults that are correct for the rows that older releases write, and
`min_code` stays 1.

The statements are templates: `{schema}` is the registry's schema, and `{{}}` a literal `{}`.
"""

VERSION_1 = """
    CREATE TABLE {schema}.meta (
        singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
        schema_version integer NOT NULL,
        min_code integer NOT NULL,
        swept_at timestamptz
    );
    CREATE TABLE {schema}.tenant (
        uid uuid PRIMARY KEY,
        instance_uid uuid NOT NULL,
        instance_name text NOT NULL,
        namespace text NOT NULL,
        name text NOT NULL,
        database_name text NOT NULL UNIQUE,
        role_name text NOT NULL UNIQUE,
        kv_path text NOT NULL,
        secret_name text NOT NULL,
        state text NOT NULL CHECK (state IN ('planned', 'managed', 'deleting', 'unmanaged')),
        database_oid oid,
        role_oid oid,
        extensions text[] NOT NULL DEFAULT '{{}}',
        created_at timestamptz NOT NULL DEFAULT now(),
        updated_at timestamptz NOT NULL DEFAULT now(),
        unmanaged_at timestamptz
    );
    CREATE UNLOGGED TABLE {schema}.handoff (verifier text NOT NULL);
    CREATE INDEX tenant_instance_uid ON {schema}.tenant (instance_uid);
    REVOKE ALL ON SCHEMA {schema} FROM PUBLIC;
    REVOKE ALL ON {schema}.meta, {schema}.tenant, {schema}.handoff FROM PUBLIC;
    INSERT INTO {schema}.meta (schema_version, min_code) VALUES (1, 1);
"""

ADDED_COLUMNS = (
    "tenant.approvals",
    "tenant.opened",
    "login.access",
    "login.rights_in",
    "tenant.salt",
    "tenant.rotation",
    "login.salt",
    "login.rotation",
    "tenant.role_settings",
    "login.role_settings",
    "login.had_function_grants",
)
"""The columns that the migrations add. If one is missing, the registry is migrated again."""

# Version 1 has either `approvals` or `opened`, depending on the release that created it.
# `approvals` has `lost` after that adoption step; its other entries are those of early releases.
# `opened` records that the role has had LOGIN. Releases without it create the role with LOGIN, so
# it is true for each of their rows that has a role.
TO_VERSION_2 = """
    ALTER TABLE {schema}.tenant
        ADD COLUMN IF NOT EXISTS approvals text[] NOT NULL DEFAULT '{{}}',
        ADD COLUMN IF NOT EXISTS opened boolean NOT NULL DEFAULT true;
    ALTER TABLE {schema}.tenant ALTER COLUMN opened SET DEFAULT true;
    UPDATE {schema}.tenant SET opened = false WHERE role_oid IS NULL;
    UPDATE {schema}.meta SET schema_version = 2
"""

# `login` has all columns of `tenant`, so that the same queries serve both tables. A row with a
# `database_oid` authorizes dropping that database, so a login's database is in `rights_in` instead.
#
# If a superuser owns the registry, it runs the migration by hand and owns the new table too. The DO
# block therefore grants access to each role that can write `tenant`. It qualifies its functions,
# because that superuser's search_path is unknown.
TO_VERSION_3 = """
    CREATE TABLE IF NOT EXISTS {schema}.login (
        LIKE {schema}.tenant INCLUDING DEFAULTS INCLUDING CONSTRAINTS,
        access text,
        rights_in oid,
        PRIMARY KEY (uid),
        UNIQUE (role_name),
        CHECK (database_oid IS NULL)
    );
    REVOKE ALL ON {schema}.login FROM PUBLIC;
    DO $$ DECLARE writer text; BEGIN
        FOR writer IN
            SELECT DISTINCT pg_catalog.quote_ident(r.rolname::text)
            FROM pg_catalog.pg_class c CROSS JOIN pg_catalog.aclexplode(c.relacl) a
            JOIN pg_catalog.pg_roles r ON r.oid = a.grantee
            WHERE c.oid = '{schema}.tenant'::pg_catalog.regclass AND a.privilege_type = 'INSERT'
        LOOP
            EXECUTE 'GRANT SELECT, INSERT, UPDATE, DELETE ON {schema}.login TO ' || writer;
        END LOOP;
    END $$;
    UPDATE {schema}.meta SET schema_version = 3
"""

# `salt` is that of the role's SCRAM verifier, and `rotation` is a `values.Rotation`.
TO_VERSION_4 = """
    ALTER TABLE {schema}.tenant
        ADD COLUMN IF NOT EXISTS salt text, ADD COLUMN IF NOT EXISTS rotation jsonb;
    ALTER TABLE {schema}.login
        ADD COLUMN IF NOT EXISTS salt text, ADD COLUMN IF NOT EXISTS rotation jsonb;
    UPDATE {schema}.meta SET schema_version = 4
"""

# `role_settings` has what the controller has set, such as {"search_path": ["app", "public"]}.
TO_VERSION_5 = """
    ALTER TABLE {schema}.tenant ADD COLUMN IF NOT EXISTS role_settings jsonb;
    ALTER TABLE {schema}.login ADD COLUMN IF NOT EXISTS role_settings jsonb;
    UPDATE {schema}.meta SET schema_version = 5
"""

# `had_function_grants` is true from a login's first spec.functionGrants on. It is not a key of
# `rotation`, because older releases rewrite that column without the keys that they do not know.
TO_VERSION_6 = """
    ALTER TABLE {schema}.login
        ADD COLUMN IF NOT EXISTS had_function_grants boolean NOT NULL DEFAULT false;
    UPDATE {schema}.meta SET schema_version = 6
"""

TO_CURRENT = f"{TO_VERSION_2};{TO_VERSION_3};{TO_VERSION_4};{TO_VERSION_5};{TO_VERSION_6}"
"""Migrates from any earlier version; idempotent."""

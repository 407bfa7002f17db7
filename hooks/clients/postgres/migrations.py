"""The tables of the ownership registry, and their migrations.

Several releases use the tables at once during an upgrade or a rollback. So a migration only adds,
with defaults that are correct for rows written by older releases. `min_code` is the lowest registry
version that a release must support to use the tables.

1: `tenant` has either `approvals` or `opened`, depending on the release.
2: both.
3: the table `credentials`.
4: `salt` and `rotation` in both tables.
"""

from __future__ import annotations

TABLES = """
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

COLUMNS = (
    "tenant.approvals",
    "tenant.opened",
    "login.access",
    "login.rights_in",
    "tenant.salt",
    "tenant.rotation",
    "login.salt",
    "login.rotation",
)
"""The columns that were added after version 1."""

# Releases without `opened` enable LOGIN immediately, so true is correct for their rows.
TO_VERSION_2 = """
    ALTER TABLE {schema}.tenant
        ADD COLUMN IF NOT EXISTS approvals text[] NOT NULL DEFAULT '{{}}',
        ADD COLUMN IF NOT EXISTS opened boolean NOT NULL DEFAULT true;
    ALTER TABLE {schema}.tenant ALTER COLUMN opened SET DEFAULT true;
    UPDATE {schema}.tenant SET opened = false WHERE role_oid IS NULL;
    UPDATE {schema}.meta SET schema_version = 2
"""

# `login` has the columns of `tenant`, so the same statements serve both. `database_oid` permits
# dropping a database, so a login has none. Grants are copied from `tenant`, because a superuser may
# own both tables. Functions are qualified, because that superuser may run this by hand.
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

TO_VERSION_4 = """
    ALTER TABLE {schema}.tenant
        ADD COLUMN IF NOT EXISTS salt text, ADD COLUMN IF NOT EXISTS rotation jsonb;
    ALTER TABLE {schema}.login
        ADD COLUMN IF NOT EXISTS salt text, ADD COLUMN IF NOT EXISTS rotation jsonb;
    UPDATE {schema}.meta SET schema_version = 4
"""

TO_CURRENT = f"{TO_VERSION_2};{TO_VERSION_3};{TO_VERSION_4}"
"""Migrates from any earlier version; idempotent."""

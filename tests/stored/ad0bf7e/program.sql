-- What the program of this commit sends to the registry, for one Tenant from the first row to the last.
SELECT min_code, extract(epoch FROM now() - swept_at)::float8 FROM tenant_registry.meta;
INSERT INTO tenant_registry.tenant (
    uid, instance_uid, instance_name, namespace, name, database_name, role_name,
    kv_path, secret_name, state, database_oid, role_oid, extensions, opened)
VALUES ('11111111-1111-5111-8111-111111111111', '22222222-2222-5222-8222-222222222222', 'shared',
    'team-a', 'late', 'late', 'late', 'postgresql/team-a/late', 'late-db', 'planned',
    NULL::int8::oid, NULL::int8::oid, '{}', false);
SELECT uid::text, instance_uid::text, instance_name, namespace, name,
    database_name AS database, role_name AS role, kv_path, secret_name, state,
    database_oid::int8, role_oid::int8, extensions, opened
FROM tenant_registry.tenant WHERE name = 'late';
UPDATE tenant_registry.tenant SET
    state = 'managed', updated_at = now(),
    role_oid = (SELECT oid FROM pg_roles WHERE rolname = current_user)
WHERE name = 'late' AND role_oid IS NULL AND state IN ('planned', 'managed');
UPDATE tenant_registry.tenant t SET
    updated_at = CASE WHEN database_oid IS NULL THEN now() ELSE updated_at END,
    database_oid = d.oid
FROM pg_database d
WHERE t.name = 'late' AND d.datname = current_database();
UPDATE tenant_registry.tenant SET opened = true, updated_at = now(),
    extensions = ARRAY(SELECT DISTINCT unnest(extensions || '{hstore}'::text[]) ORDER BY 1)
WHERE name = 'late';
UPDATE tenant_registry.meta SET swept_at = now();
-- And for one PostgreSQLLogin.
INSERT INTO tenant_registry.login (
    uid, instance_uid, instance_name, namespace, name, database_name, role_name,
    kv_path, secret_name, state, database_oid, role_oid, extensions, opened)
VALUES ('33333333-3333-5333-8333-333333333333', '22222222-2222-5222-8222-222222222222', 'shared',
    'team-a', 'late', 'late', 'late_late', 'postgresql/team-a/late/late', 'late-login', 'planned',
    NULL::int8::oid, NULL::int8::oid, '{}', false);
UPDATE tenant_registry.login SET access = 'ReadOnly', rights_in = 5::int8::oid, updated_at = now()
WHERE name = 'late';

#!/bin/sh
# Superseded by kubectl hooks dump and restore; see docs/guides/dump-restore.md.
#
# Dumps a Tenant's database for a Tenant with other role names. Run it as the source's owner, with
# libpq's environment variables and without a pooler. Replace the source's roles in policies.sql,
# and load both files as the target's owner, with psql -Xq -v ON_ERROR_STOP=1 -f FILE.
#
# It writes two files for psql, each of which is one transaction:
#   tenant.sql    the database, without owners, grants, comments, user mappings or these policies
#   policies.sql  all policies of each table on which a policy names a role
set -eu
umask 077
export LC_ALL=C
rm -f tenant.sql policies.sql
work=$(mktemp -d dump.XXXXXX)
trap 'rm -rf "$work"' EXIT

query() { psql -XqAt -v ON_ERROR_STOP=1 -c "SET search_path = ''" -f -; }
to_sql() { pg_restore -O -x --no-comments --single-transaction -L "$1" -f "$2" "$work/dump"; }

pg_dump -Fc -f "$work/dump"
pg_restore -l -f "$work/entries" "$work/dump"

# A policy or user mapping that names a role would keep that role from being dropped. The table's
# other policies go with it, because without a restrictive policy they would show more rows.
query >"$work/patterns" <<'SQL'
SELECT format('^[0-9]*; %s %s POLICY ', tableoid, oid) FROM pg_policy
WHERE polrelid IN (SELECT polrelid FROM pg_policy WHERE polroles <> '{0}');
SQL
grep -af "$work/patterns" "$work/entries" >"$work/policies" || [ $? = 1 ]
echo '^[0-9]*; 0 0 USER MAPPING ' >>"$work/patterns"
grep -avf "$work/patterns" "$work/entries" >"$work/others"

# -x omits revokes too, which would open every function to PUBLIC. The target skips a function that
# is closed already, because for one of a superuser the statement would fail.
query >"$work/revokes.sql" <<'SQL'
SELECT format(
  $$SELECT %L WHERE has_function_privilege('public', to_regprocedure(%L), 'EXECUTE') \gexec$$,
  format('REVOKE EXECUTE ON ROUTINE %s FROM PUBLIC', oid::regprocedure), oid::regprocedure)
FROM pg_proc
WHERE NOT has_function_privilege('public', oid, 'EXECUTE') AND NOT pg_is_other_temp_schema(pronamespace);

SELECT 'ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;' FROM pg_default_acl
WHERE (pg_get_userbyid(defaclrole), defaclnamespace, defaclobjtype) = (current_user, 0, 'f')
  AND NOT EXISTS (SELECT FROM unnest(defaclacl) item WHERE item::text LIKE '=%');

SELECT 'REVOKE ALL ON SCHEMA public FROM PUBLIC;' FROM pg_namespace
WHERE nspname = 'public' AND NOT has_schema_privilege('public', oid, 'USAGE');
SQL

# Move the last COMMIT behind the revokes. psql -1 would not do: large objects end its transaction.
to_sql "$work/others" "$work/restore.sql"
commit=$(grep -anx 'COMMIT;' "$work/restore.sql" | tail -n 1 | cut -d : -f 1)
sed "${commit:?}d" "$work/restore.sql" >"$work/tenant.sql"
{ cat "$work/revokes.sql" && echo 'COMMIT;'; } >>"$work/tenant.sql"
to_sql "$work/policies" policies.sql
mv "$work/tenant.sql" .

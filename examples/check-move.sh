#!/bin/sh
# Names what a move to another server would lose; see docs/operate/switch-server.md.
#
#   check-move.sh --route=standby|dump|logical|blue-green [--replicator=ROLE] [--accept=LOSS]...
#                 [--host=HOST] [--port=PORT] [--username=ROLE]
#
# Exits with 0 if the move would lose nothing but what is accepted, with 1 if it would lose more,
# and with 2 if it could not check. It reads only catalogs, because even planning a query on a
# team's table can run the team's functions.
set -eu
export LC_ALL=C
export PGCLIENTENCODING=SQL_ASCII
export PGOPTIONS='-c role=none -c search_path=pg_catalog,pg_temp -c statement_timeout=0
  -c default_transaction_read_only=on -c quote_all_identifiers=off'
NEWLINE='
'
TAB=$(printf '\t')

refuse() {
  printf 'check-move.sh: %s\n' "$1" >&2
  exit 2
}

route=
replicator=
accepted=$NEWLINE
for option; do
  value=${option#*=}
  case $option in
    --route=*) route=$value ;;
    --replicator=*) replicator=$value ;;
    --accept=*) accepted=$accepted$value$NEWLINE ;;
    --host=*) export PGHOST="$value" ;;
    --port=*) export PGPORT="$value" ;;
    --username=*) export PGUSER="$value" ;;
    *) refuse "unknown option $option; write each as --name=value" ;;
  esac
done
case $route in
  standby | dump | blue-green) ;;
  logical) [ -n "$replicator" ] || refuse "pass --replicator, with the role that the subscriptions log in with" ;;
  *) refuse "pass --route, with standby, dump, logical or blue-green" ;;
esac
[ -z "${PGSERVICE:-}" ] || refuse "unset PGSERVICE, because a service overrides the host and the database"

# Runs the SQL on stdin in a database. Unlike --dbname, PGDATABASE is never read as a connection string.
query() {
  PGDATABASE=$1 psql -XqAt --field-separator="$TAB" --set=ON_ERROR_STOP=1 \
    --set=route="$route" --set=replicator="$replicator" --set=oid="${2:-0}"
}

# Prints a line for each loss in the database with this OID: its name, a tab, and what to do.
list_losses() {
  # The dot keeps the shell from dropping a line break at the end of the name.
  name=$(echo "SELECT datname || '.' FROM pg_database WHERE oid = :'oid'" | query postgres "$1") ||
    refuse "the databases could not be listed"
  query "${name%.}" "$1" <<'SQL' && return
WITH relation AS (
  SELECT c.*, format('%I.%I.%I', current_database(), nspname, relname) AS name
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE (nspname, relname) <> ('tenant_registry', 'handoff')  -- the controller keeps no rows in it
), loss (routes, name, advice) AS (
  SELECT '{standby,logical,blue-green}'::text[], 'unlogged table ' || name,
    'it would be empty. Have its owner run ALTER TABLE ... SET LOGGED, or move by a dump.'
  FROM relation WHERE relkind = 'r' AND relpersistence = 'u'
  UNION ALL
  SELECT '{standby}', 'unlogged sequence ' || name,
    'it would start again. Have its owner run ALTER SEQUENCE ... SET LOGGED, or move by a dump.'
  FROM relation r WHERE relkind = 'S' AND relpersistence = 'u' AND NOT EXISTS (
    SELECT FROM pg_depend JOIN pg_class owner ON (owner.tableoid, owner.oid) = (refclassid, refobjid)
    WHERE (classid, objid) = ('pg_class'::regclass, r.oid) AND owner.relpersistence = 'u')
  UNION ALL
  SELECT '{logical}', 'row security on ' || name,
    'its policies would hide rows from the copy. Give the replicator BYPASSRLS, or move by a dump.'
  FROM relation WHERE relrowsecurity AND relpersistence = 'p' AND NOT EXISTS (
    SELECT FROM pg_roles WHERE rolname = :'replicator' AND (rolsuper OR rolbypassrls))
  UNION ALL
  SELECT '{logical,blue-green}', format('large objects in %I', current_database()),
    'they are not replicated. Move by a dump.'
  WHERE EXISTS (SELECT FROM pg_largeobject_metadata)
)
SELECT regexp_replace(name, '[[:cntrl:]]', '?', 'g'), advice FROM loss WHERE :'route' = ANY (routes) ORDER BY 1
SQL
  query postgres "$1" <<'SQL' || refuse "the databases could not be listed"
SELECT regexp_replace(format('database %I', datname), '[[:cntrl:]]', '?', 'g'),
  CASE WHEN datallowconn THEN 'it could not be read. Fix the error above.'
  ELSE 'it could not be read, and pg_dumpall would omit it. Run ALTER DATABASE ... ALLOW_CONNECTIONS true.' END
FROM pg_database WHERE oid = :'oid'
SQL
}

oids=$(echo "SELECT oid FROM pg_database WHERE datname <> 'template0' ORDER BY datname" | query postgres) ||
  refuse "the databases could not be listed"
losses=$(for oid in $oids; do list_losses "$oid"; done)

code=0
while IFS=$TAB read -r loss advice; do
  [ -n "$loss" ] || continue
  case $accepted in
    *"$NEWLINE$loss$NEWLINE"*) printf 'Accepted: %s\n' "$loss" ;;
    *)
      quoted=$(printf '%s' "$loss" | sed "s/'/'\\\\''/g")
      printf "%s: %s\n  To move without it, add --accept='%s'\n" "$loss" "$advice" "$quoted"
      code=1
      ;;
  esac
done <<LOSSES
$losses
LOSSES
[ "$code" = 1 ] || echo "Found nothing that stops the route $route."
exit "$code"

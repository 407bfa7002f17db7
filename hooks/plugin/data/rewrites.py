"""Run pg_dump, and stop it if it would read other rows than those of its snapshot.

pg_dump takes its snapshot before it locks the tables, and copies them by name. So it misses the
rows of a table that is truncated, rewritten or replaced in between, or whose schema is replaced at
any time. A second session exports the snapshot, watches each table until pg_dump has locked it, and
watches the schemas to the end.

That session must keep no lock on a table: pg_dump would queue behind a statement that waits for
that lock, and the server would see no deadlock.
"""

from typing import NamedTuple

from hooks.core.text import printable
from hooks.plugin.data import charset, database
from hooks.plugin.data.workspace import Result, Workspace

TABLES = """
    pg_class c WHERE oid >= 16384 AND relkind IN ('r', 'p') AND relpersistence <> 't'
        AND oid NOT IN (
            SELECT objid FROM pg_depend WHERE (classid, deptype) = ('pg_class'::regclass, 'e')
            EXCEPT SELECT unnest(extconfig) FROM pg_extension)
"""
"""The tables that pg_dump reads. Of an extension's tables, it copies only those in extconfig."""

# Another file, name or schema gives the row in pg_class another xmin. A renamed column does not.
_VERSION = """
    hashtextextended(concat(c.xmin, ARRAY(
        SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum)), 0)
"""
# `sightings` is the number of checks that must find the table locked. pg_dump keeps the lock on an
# extension's table only once it copies it, and takes it for a moment before, to read a default.
_WATCHED_TABLES = f"""
    SELECT oid AS id, format('%s.%I', relnamespace::regnamespace, relname) AS name,
        {_VERSION} AS version,
        CASE WHEN oid IN (SELECT unnest(extconfig) FROM pg_extension) THEN 2 ELSE 1 END AS sightings
    FROM {TABLES}
"""  # noqa: S608  constants
_WATCHED_SCHEMAS = f"""
    SELECT oid AS id, nspname AS name, false AS was_being_dropped FROM pg_namespace
    WHERE oid IN (SELECT relnamespace FROM {TABLES})
"""  # noqa: S608  constants
# pg_relation_size locks each table for a moment, so it waits for a rewrite that has begun.
# Each check needs a new snapshot, so the lists are recorded in the statement that exports its own.
_EXPORT = f"""{database.SESSION}
    DO $$ BEGIN PERFORM pg_relation_size(oid) FROM {TABLES}; END $$;
    BEGIN ISOLATION LEVEL READ COMMITTED;
    SELECT pg_export_snapshot() WHERE 3 = num_nonnulls(
        set_config('hooks.queued', '{{}}', true),
        set_config('hooks.tables', to_json(ARRAY(
            SELECT t FROM ({_WATCHED_TABLES}) t))::text, true),
        set_config('hooks.schemas', to_json(ARRAY(
            SELECT s FROM ({_WATCHED_SCHEMAS}) s))::text, true));
"""  # noqa: S608  constants

_RECORDED_TABLES = """
    json_to_recordset(current_setting('hooks.tables')::json)
        t (id oid, name text, version bigint, sightings int)
"""
_RECORDED_SCHEMAS = """
    json_to_recordset(current_setting('hooks.schemas')::json)
        s (id oid, name name, was_being_dropped boolean)
"""
# The functions, because a DBA may have revoked the views pg_locks and pg_stat_activity.
_LOCKS = """
    SELECT *, pid = pg_backend_pid() AS is_own,
        pid IN (
            SELECT pid FROM pg_stat_get_activity(NULL)
            WHERE application_name = current_setting('application_name')
                AND pg_get_userbyid(usesysid) = session_user AND pid <> pg_backend_pid()
        ) AS is_of_dump
    FROM pg_lock_status()
    WHERE coalesce(database, 0) IN (
        0, (SELECT oid FROM pg_database WHERE datname = current_database()))
"""
# The transactions that wait for a table of pg_dump; NULL once that has ended.
_QUEUED = """
    SELECT ARRAY(
        SELECT transactionid FROM locks WHERE locktype = 'transactionid' AND granted AND pid IN (
            SELECT pid FROM locks WHERE NOT granted AND mode = 'AccessExclusiveLock'
                AND relation IN (
                    SELECT relation FROM locks WHERE is_of_dump AND granted AND relation >= 16384)))
    WHERE EXISTS (SELECT FROM locks WHERE is_of_dump AND locktype = 'relation')
"""
# The locks are read first: a table that is locked, and still unchanged after that, stays so.
# What waits for pg_dump, as DROP SCHEMA does, can commit just before the last check, harmlessly.
_FIND_CHANGE = f"""
    DO $$ DECLARE locked oid[]; being_dropped oid[]; queued xid[]; changed text; BEGIN
        PERFORM pg_stat_clear_snapshot();
        WITH locks AS MATERIALIZED ({_LOCKS})
        SELECT array_agg(relation) FILTER (WHERE is_of_dump AND locktype = 'relation'),
            array_agg(objid) FILTER (
                WHERE classid = 'pg_namespace'::regclass AND mode = 'AccessExclusiveLock'),
            coalesce(({_QUEUED}), current_setting('hooks.queued')::xid[])
        INTO locked, being_dropped, queued FROM locks WHERE granted;
        PERFORM set_config('hooks.queued', queued::text, true);

        SELECT format('the table %s', name) INTO changed FROM {_RECORDED_TABLES}
        WHERE version IS DISTINCT FROM (SELECT {_VERSION} FROM pg_class c WHERE oid = id)
        UNION ALL
        SELECT format('the schema %I', name) FROM {_RECORDED_SCHEMAS}
        WHERE EXISTS (
                SELECT FROM pg_namespace WHERE (oid = id OR nspname = name)
                    AND (oid, nspname) <> (id, name) AND NOT xmin = ANY (queued))
            AND (NOT was_being_dropped OR id IN (SELECT oid FROM pg_namespace))
        LIMIT 1;
        PERFORM set_config('hooks.changed', coalesce(changed, ''), true);

        PERFORM set_config('hooks.tables', to_json(ARRAY(
            SELECT rest FROM (
                SELECT id, name, version,
                    sightings - (id IN (SELECT unnest(locked)))::int AS sightings
                FROM {_RECORDED_TABLES}) rest
            WHERE sightings > 0))::text, true);
        PERFORM set_config('hooks.schemas', to_json(ARRAY(
            SELECT rest FROM (
                SELECT id, name, id IN (SELECT unnest(being_dropped))
                    OR was_being_dropped AND id NOT IN (SELECT oid FROM pg_namespace)
                    AS was_being_dropped
                FROM {_RECORDED_SCHEMAS}) rest))::text, true);
    END $$;
    SELECT translate(current_setting('hooks.changed'), chr(10), '?');
"""  # noqa: S608  constants
# The server sees no deadlock if pg_dump waits for this session, even through others:
# - This session keeps its locks on the catalogs, and pg_dump needs those too, even to connect. It
#   must not lack one for which a statement such as VACUUM FULL is waiting.
# - CREATE INDEX CONCURRENTLY waits for the snapshot, and a TRUNCATE ahead of pg_dump for that.
_FIND_DEADLOCK = f"""
    WITH RECURSIVE locks AS ({_LOCKS}), blockers AS (
        SELECT pid, relation FROM locks WHERE is_of_dump AND NOT granted
        UNION SELECT unnest(pg_blocking_pids(pid)), relation FROM blockers)
    SELECT translate(coalesce(min(cause), ''), chr(10), '?') FROM (
        SELECT format('the catalog %s', relation::regclass) AS cause FROM locks
        WHERE NOT granted AND mode = 'AccessExclusiveLock' AND relation IN (
            SELECT relation FROM locks WHERE is_own
            EXCEPT SELECT relation FROM locks WHERE is_of_dump AND granted)
        UNION ALL
        SELECT format('the table %s', relation::regclass) FROM blockers
        WHERE pid = pg_backend_pid()) causes;
"""  # noqa: S608  constants
_PAUSE = "SELECT least(1, extract(epoch FROM clock_timestamp() - now()) / 10)::numeric(4, 3);"
"""The seconds until the next check. At first they are few, to see the locks of a short dump."""

# Each request has a reply of one line. The subshell takes the SIGPIPE if the session was lost.
# The shell pauses, and not the server, so that the session ends at once if the job is killed.
# With SQL_ASCII, the server converts no name, which could fail.
# An archive that is written to a pipe lacks the offsets that a parallel restore needs.
# The archive repeats the session's standard_conforming_strings, and PostgreSQL 19 refuses `off`.
_DUMP = r"""
export_snapshot=$1 find_change=$2 find_deadlock=$3 pause=$4
export LC_ALL=C PGOPTIONS="$PGOPTIONS -c standard_conforming_strings=on"
ask() {
    reply=
    (printf '%s\n' "$1" >&3) 2>/dev/null && read -r reply <&4
}
finds_nothing() {
    ask "$1" && [ -z "$reply" ]
}
watch() {
    while kill -0 $dump 2>/dev/null; do
        finds_nothing "$find_change" && finds_nothing "$find_deadlock" || return
        ask "$pause" && sleep "$reply" || return
    done
    finds_nothing "$find_change"
}

rm -f archive requests replies && mkfifo requests replies || exit
PGCLIENTENCODING=SQL_ASCII psql -wXqAt -v ON_ERROR_STOP=1 <requests >replies &
exec 3>requests 4<replies
ask 'SHOW server_encoding;' && encoding=$reply && ask "$export_snapshot" || exit
pg_dump --no-password --format=custom --file=archive --snapshot="$reply" 3>&- 4<&- &
dump=$!
if watch; then
    wait $dump
    code=$?
else
    kill $dump 2>/dev/null
    printf '%s %s' "$encoding" "$reply"
    code=1
fi
exec 3>&-
wait
exit $code
"""


class Attempt(NamedTuple):
    """One run of pg_dump.

    Attributes:
        changed: what has made it stop, such as `the table public.orders`; empty if nothing has.
    """

    result: Result
    changed: str


def attempt_dump(workspace: Workspace) -> Attempt:
    """Write the file `archive`, which has the rows of one snapshot if the result is a success."""
    output = bytearray()
    requests = _EXPORT, _FIND_CHANGE, _FIND_DEADLOCK, _PAUSE
    result = workspace.run(_DUMP, *requests, write=output.extend)
    encoding, _, changed = output.decode(errors="surrogateescape").partition(" ")
    return Attempt(result, printable(charset.received(changed, encoding)))

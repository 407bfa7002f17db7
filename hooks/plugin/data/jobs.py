"""The shell scripts that start, await and cancel a job: a script that can connect to the database.

When a stream is cut, containerd 2 kills the process that `exec` started, and containerd 1 blocks
its writes for ever. So a job has its own process group, and keeps its state in files. $0 names it:

- `$0.pid` is a symbolic link to its process ID. Only one attempt can create that, so the job never
  runs twice. A link to `none` keeps an attempt that is still on its way from starting.
- `$0.output` and `$0.errors` have what it wrote.
- `$0.code` appears last, with its exit code.
"""

import shlex

# The key pgpass has the username together with its password, which a rotation changes at once.
_WRITE_LOGIN = r"""
umask 077
entry=$(cat "$SECRET/pgpass") || exit
printf '%s\n' "$PGHOST:$PGPORT:*:${entry#*:*:*:}" >pgpass || exit
"""
_CONNECT = r"""
entry=$(cat pgpass) || exit
entry=${entry#*:\*:}
[ ! -s session ] || IFS='|' read -r since options major <session
export PGPASSFILE="$PWD/pgpass" PGUSER="${entry%%:*}" PGCONNECT_TIMEOUT=15
export PGDATABASE="$(cat "$SECRET/database")" PGSSLMODE="$(cat "$SECRET/sslmode")"
export PGAPPNAME="$0" PGOPTIONS="$options $PGOPTIONS"
case $PGSSLMODE in verify-*)
    export PGSSLROOTCERT="$SECRET/ca.crt"
    [ -s "$PGSSLROOTCERT" ] || PGSSLROOTCERT=system
esac
"""
_CLAIM = "ln -s $$ $0.pid 2>/dev/null || exit"
_AWAIT = """
while [ ! -e $0.code ] && kill -0 $(readlink $0.pid) 2>/dev/null; do sleep 0.2; done
[ -s $0.code ] || { tail -c 16384 $0.errors >&2 2>/dev/null; exit 1; }
"""

# With this setting, a server from version 14 on aborts the statement of a client that has died.
_SESSION = """
SELECT extract(epoch FROM now()), (
    SELECT format('-c %s=%s', name, set_config(name, '250', false))
    FROM pg_settings WHERE name = 'client_connection_check_interval'
), current_setting('server_version_num')::int / 10000"""
PROBE = f"""{_WRITE_LOGIN}{_CONNECT}
pg_isready -q -t 5; code=$?
PGCONNECT_TIMEOUT=5 psql -wXqAt -c "SET search_path = ''" -c "{_SESSION}" >session
IFS='|' read -r since options major <session && echo "$major"
exit $code
"""
"""Exits as pg_isready does, with psql's error. Records the server's time, and the jobs' options.

If the login has succeeded, it prints the server's major version.
"""

# After a rotation, a session starts in a role that may not signal the role that has logged in.
# SQL can change application_name, so also wait for any statement that could be the job's.
_END_SESSIONS = """
SET ROLE NONE; SET search_path = ''; SET statement_timeout = '5s'; SET hooks.since = :'since';
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE application_name = current_setting('application_name')
    AND usename = session_user AND pid <> pg_backend_pid();
DO $$ BEGIN
    WHILE EXISTS (
        SELECT FROM pg_stat_activity WHERE usename = session_user AND pid <> pg_backend_pid() AND (
            application_name = current_setting('application_name')
            OR state = 'active' AND query_start < now() AND backend_type = 'client backend'
                AND backend_start > to_timestamp(current_setting('hooks.since')::float8)
        )
    ) LOOP
        PERFORM pg_sleep(0.05), pg_stat_clear_snapshot();
    END LOOP;
END $$;
"""
KILL = '[ -e $0.code ] || kill -9 "-$(readlink $0.pid)"'
"""Kills a job. After SIGINT, psql would cancel its statement, but then run its next `-c`."""
CANCEL = f"""
ln -s none $0.pid 2>/dev/null && exit
{KILL}
{_CONNECT}
echo {shlex.quote(_END_SESSIONS)} |
    PGCONNECT_TIMEOUT=5 psql -wXq -v ON_ERROR_STOP=1 -v since="${{since:-0}}"
"""
"""Succeeds once the server runs nothing of the job. It logs in with the job's credentials."""

AWAIT_STREAMED = f"""
ln -s none $0.pid 2>/dev/null
[ -e $0.code ] || for relay in $0.stdout.pid $0.stderr.pid; do
    ln -s none $relay || kill -9 "$(readlink $relay)"
done 2>/dev/null
{_AWAIT}
echo $(cat $0.code) 0 $(cat $0.sum) && tail -c 16384 $0.errors
"""
"""Prints the receipt of a job whose stream has ended, after killing relays that could block it."""


def detached(script: str) -> str:
    """Return a script that starts a job unless it has started, waits, and prints its receipt."""
    job = f"""
exec </dev/null >/dev/null 2>&1
{_connected(script)} >$0.output 2>$0.errors; echo $? >$0.status
"""
    return f"""{_started(job)}{_AWAIT}
echo $(cat $0.code) $(wc -c <$0.output) $(sha256sum <$0.output) && tail -c 16384 $0.errors
"""


def streamed(script: str) -> str:
    """Return a script that runs a job, and relays its output instead of storing it.

    Without its relays, the job goes on until it writes output, which would be lost.
    """
    job = f"""
mkfifo $0.output || exit
sha256sum <$0.output >$0.sum &
{{
    {{ {_connected(script)} </dev/null 2>&1 >&3; echo $? >$0.status; }} |
        {{ trap '' PIPE; tee $0.errors >&2; }}
}} 3>&1 | {{ tee $0.output || {{ touch $0.code; kill -9 0; }}; }}
wait
"""
    relay = f"sh -c '{_CLAIM}; exec cat'"
    with_errors = f"{_started(job)} 2>&1 >&3 3>&- | {relay} $0.stderr >&2 3>&-"
    return f"{{ {with_errors}; }} 3>&1 | {relay} $0.stdout"


def interactive(script: str) -> str:
    """Return a script that runs a job on a terminal, where it leads a process group already."""
    return f"{_CLAIM}; trap : INT; {_connected(script)}; echo $? >$0.code"


def _connected(script: str) -> str:
    return f"({_WRITE_LOGIN}{_CONNECT}{script}\n)"


def _started(job: str) -> str:
    whole = f"{_CLAIM}{job}mv $0.status $0.code"
    return f'setsid sh -c {shlex.quote(whole)} "$0" "$@"'

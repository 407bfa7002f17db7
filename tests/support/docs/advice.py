"""Runs advice in the session that the manual prescribes for a team's database."""

import re
import subprocess

from hooks.core.advice import CONNECT
from tests.support.docs.pages import commands

POINTER = f"(connect as in {CONNECT})"
COMMAND = r"`?(?P<sql>(?<=`)[^`]*|.*$)"
"""What a user copies after "run": the text between backticks, or else the rest of the line."""
_ADVICE = re.compile(
    rf"[Ii]n database '([^']+)' {re.escape(POINTER)}, have .*? run {COMMAND}", re.M
)


class StatementFailed(Exception):
    """Has psql's error output."""


def psql(server, script, database="postgres", login=None, *, stop_on_error=True):
    """Run a script with the documented command, by default as the superuser; return all rows."""
    login = login or server.superuser
    (command,) = commands("Connect to a team's database")
    command = re.sub(r"--(host|username|dbname)=\S+", "", command).strip()
    parameters = server.parameters(login) | {"database": database}
    done = subprocess.run(
        ["/bin/sh", "-c", f"{command} -qAt -v ON_ERROR_STOP={int(stop_on_error)}"],
        input=script,
        env={"PATH": str(server.programs)} | {f"PG{k.upper()}": v for k, v in parameters.items()},
        capture_output=True,
        text=True,
        check=False,
        start_new_session=True,  # without a terminal, \password reads from the script
    )
    if done.returncode:
        raise StatementFailed(done.stderr)
    return [tuple(line.split("|")) for line in done.stdout.splitlines()]


def commands_in(message):
    """Return each command of a message, exactly as a user would copy it."""
    return re.findall(rf"\b[Rr]un (?=`|[A-Z]{{2}}|kubectl ){COMMAND}", message, re.M)


def advised(message):
    """Return the database and the statements of each piece of advice."""
    return _ADVICE.findall(message)


def follow(server, message, login=None):
    """Run the statements for which a message sends an administrator into a database."""
    assert advised(message), message
    for database, statements in advised(message):
        psql(server, statements, database, login)

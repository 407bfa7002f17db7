"""Advice that sends an administrator into a database that a team can write to."""

from collections.abc import Iterable

from hooks.core.messages import sentences
from hooks.core.sql_names import escape_names

CONNECT = "docs/operate/administration.md#connect-to-a-teams-database"
CONNECT_FOR_POSTGIS = "docs/guides/databases.md#postgis"
KEEP_OBJECTS = "docs/operate/administration.md#keep-the-objects-of-a-role"
HAND_OVER = "docs/operate/administration.md#give-an-administrators-objects-to-a-team"

EXTENSION_RISK = (
    "an extension's script can run code that was planted in the database, as the superuser"
)
HAND_OVER_RISK = (
    "a new owner can make the previous owner's functions run its own code, with their privileges"
)

# Their scripts can fail with the path of the safe connection, which lacks public.
_NEED_ORDINARY_PATH = frozenset({"postgis_tiger_geocoder", "postgis_topology"})


def in_database(
    database: str,
    statements: str,
    *,
    runner: str = "a superuser",
    risk: str = "",
    connect: str = CONNECT,
) -> str:
    """Word the advice to run statements there, which end the text so that they are easy to copy.

    Args:
        database: the database in which the statements must run.
        statements: SQL that works with the path of `connect`, by default only pg_catalog.
        runner: who must run them.
        risk: what a safe connection does not prevent.
        connect: the section of the manual that explains how to connect.
    """
    command = escape_names(statements)
    advice = f"in database {database!r} (connect as in {connect}), have {runner} run {command}"
    return f"if you accept that {risk}, then {advice}" if risk else advice


def install_extensions(database: str, statements: str, extensions: Iterable[str]) -> str:
    """Word the advice that a superuser run the statements that install these extensions."""
    connect = CONNECT if _NEED_ORDINARY_PATH.isdisjoint(extensions) else CONNECT_FOR_POSTGIS
    return despite(EXTENSION_RISK, in_database(database, statements, connect=connect))


def despite(risk: str, fix: str) -> str:
    """Word a risk and then its fix, as sentences of a message."""
    return sentences(risk, f"if you accept that, then {fix}")

"""Translate PostgreSQL errors into errors that a condition can show.

The SQLSTATE selects the message. Server messages are never shown: they are localized, and contain
role names and addresses. Connection failures have a SQLSTATE too; see `libpq`.

A trigger can raise any SQLSTATE, which then says nothing about the statement or login that fired
it. The controller calls no stored function, so one in the context of an error reveals a trigger.

An extension's script does call functions, so there the context must name a trigger's function. The
controller sets no search path in which such a trigger would work, because a team's code could then
run by accident.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from typing import Literal, NamedTuple

import psycopg

from hooks.core.errors import (
    Blocked,
    Denied,
    EffectError,
    Misconfigured,
    Refused,
    Remedy,
    Taken,
    Unavailable,
)
from hooks.core.messages import sentences
from hooks.core.text import quote, statement

SYSTEM = "PostgreSQL"

NOT_AUTHORIZED = "28000"
"""SQLSTATE invalid_authorization_specification: rejected by pg_hba.conf, or NOLOGIN."""

UNKNOWN_SETTING = "42704"


class Meaning(NamedTuple):
    """What a failure means: the class of its error, the problem, and the fix if one is known."""

    kind: type[EffectError]
    problem: str
    fix: str = ""

    def error(
        self, doing: str = "", *, code: str | None = None, remedy: Remedy | None = None
    ) -> EffectError:
        """Return the error; `doing` is a prefix such as "cannot log in"."""
        problem = f"{doing}: {self.problem}" if doing else self.problem
        return self.kind(SYSTEM, problem, fix=self.fix, code=code, remedy=remedy)


LOST = "the connection was lost, so the outcome is unknown"
INVALID_CHARACTER = "cannot log in: the username or password contains an invalid character"
POOLER = Meaning(
    Misconfigured,
    "a connection pooler seems to be in between",
    "the controller needs a direct connection",
)

_SEE_LOG = "see the server's log for the cause"
_LOCK_ADVICE = "if this persists, find its transaction in pg_locks or pg_prepared_xacts, and end it"
_MISSING_OBJECT = Meaning(Blocked, "an object that it needs does not exist", _SEE_LOG)
_SERVER_IS_FULL = Meaning(
    Unavailable,
    "the server has no free connection",
    "see docs/operate/troubleshooting.md#the-server-is-full",
)
TRIGGER_PAGE = "docs/operate/troubleshooting-databases.md#a-trigger-fails"
_TRIGGER_ADVICE = f"have an administrator find it in the server's log, and see {TRIGGER_PAGE}"

# Such as "PL/pgSQL function note() line 1 at RAISE". The names of the language and of a DO block
# are never localized.
_STORED_FUNCTION = re.compile(
    r"^(?!.*inline_code_block).*PL/(?:pgSQL|Perl|Python|Tcl).*", flags=re.MULTILINE
)
_INTERRUPTIONS = ("40", "53100", "55P03", "57")
"""Prefixes of the SQLSTATEs that can end any statement, also while it runs a correct trigger."""

_CLASSES: Mapping[str, Meaning] = {
    "08": Meaning(Unavailable, "the connection failed"),
    "57P": Meaning(Unavailable, "the server is starting up, shutting down or ended the session"),
}

_STATEMENTS: Mapping[str, Meaning] = {
    "22P02": Meaning(Misconfigured, "a value is not of the expected form"),
    "23505": Meaning(Taken, "the name is already in use"),
    "25006": Meaning(Unavailable, "the server is read-only; it may be a standby"),
    "2BP01": Meaning(Blocked, "other objects, maybe in another database, still depend on it"),
    "3D000": Meaning(Blocked, "the database does not exist"),
    "3F000": Meaning(Blocked, "the schema does not exist", _SEE_LOG),
    "40001": Meaning(Blocked, "it collided with another transaction"),
    "40P01": Meaning(Blocked, "it collided with another transaction"),
    "42501": Meaning(Denied, "permission denied", _SEE_LOG),
    "42703": _MISSING_OBJECT,
    "42704": _MISSING_OBJECT,
    "42710": Meaning(Taken, "the name is already in use"),
    "42939": Meaning(Blocked, "the name is reserved"),
    "42P01": _MISSING_OBJECT,
    "42P04": Meaning(Taken, "the name is already in use"),
    "53100": Meaning(Blocked, "the server's disk is full"),
    "53300": _SERVER_IS_FULL,
    "55006": Meaning(Blocked, "it is in use"),
    "55P03": Meaning(Blocked, "another session holds a lock", _LOCK_ADVICE),
    "57014": Meaning(Blocked, "the statement timed out"),
    "XX000": Meaning(
        Blocked, "it collided with another change, or the server has an internal problem"
    ),
}

NOT_MIGRATED = Meaning(Unavailable, "its PostgreSQLInstance has not migrated the registry yet")
_REGISTRY: Mapping[str, Meaning] = {
    "42703": NOT_MIGRATED,
    "42P01": Meaning(Blocked, "the ownership registry does not exist"),
}

NAME_CLASHES = frozenset({"42710", "42723", "42P07", "55000"})
"""The SQLSTATEs of an install script that finds a name in use; the last is for OR REPLACE."""

_SCRIPT_FAILED = Meaning(
    Misconfigured,
    "its install script failed",
    "it may belong in another database. See the server's log, or remove it from spec.extensions",
)

EXTENSIONS: Mapping[str, Meaning] = {
    **dict.fromkeys(
        NAME_CLASHES, Meaning(Blocked, "one of its objects already exists in the database")
    ),
    "0A000": Meaning(Blocked, "it is not available on the server"),
    "3F000": Meaning(Blocked, "schema public does not exist in the database"),
    "42501": Meaning(Denied, "it or a dependency is not a trusted extension"),
    "58P01": Meaning(Blocked, "it is not available on the server"),
    "P0001": _SCRIPT_FAILED,
}

_AT_COMMIT = Meaning(
    Misconfigured,
    "the provider rejected the commit, as Neon does for hashed passwords",
    "use another server",
)

_PRELOAD = Meaning(
    Misconfigured,
    "its library must be loaded when the server starts",
    "have an administrator add it to shared_preload_libraries and restart the server",
)

_FORBIDDEN = Meaning(
    Misconfigured,
    "the server's credential policy rejects it",
    "if it uses credcheck, allow hashed passwords with credcheck.encrypted_password_allowed = on",
)

PASSWORDS: Mapping[str, Meaning] = {
    "22023": _FORBIDDEN,
    "28000": _FORBIDDEN,
}

DROPS: Mapping[str, Meaning] = {
    "42501": Meaning(Denied, "the admin role lacks the privileges of its owner"),
    "42809": Meaning(Blocked, "it is marked as a template"),
}

_LOGINS: Mapping[str, Meaning] = {
    "08P01": POOLER,
    "28000": Meaning(
        Refused,
        "the server rejects this role",
        "check pg_hba.conf, and whether the role has NOLOGIN",
    ),
    "28P01": Meaning(Refused, "the username or password is wrong, or the password has expired"),
    "3D000": Meaning(Misconfigured, "the database does not exist"),
    "42501": Meaning(Denied, "permission denied", _SEE_LOG),
    UNKNOWN_SETTING: Meaning(
        Misconfigured,
        "the server does not know a setting that every PostgreSQL 13 has",
    ),
    "53300": _SERVER_IS_FULL,
    "55000": Meaning(Blocked, "the database accepts no connections"),
    "57P03": Meaning(Unavailable, "the server is starting up or shutting down"),
}


# PostgreSQL checks these two limits after authentication, and max_connections before it.
_LIMITS: Mapping[str, Literal["role", "database"]] = {
    "InitializeSessionUserId": "role",
    "CheckMyDatabase": "database",
}


_PRELOADERS = frozenset({"internal_load_library", "check_restricted_library_name"})


class RefusedAtCommit(psycopg.DatabaseError):
    """The statements succeeded, but a provider's hook rejected the COMMIT."""

    sqlstate = "XX000"


class _MissingInRegistry(psycopg.DatabaseError):
    """A statement on the registry has named a table or a column that does not exist."""

    def __init__(self, sqlstate: str | None) -> None:
        super().__init__()
        self.sqlstate = sqlstate


class NotByPassword(Refused):
    """The server requires another authentication method, or verifies passwords externally."""


class TlsRefused(Refused):
    """The TLS handshake failed, for example because the certificate is not trusted."""


class PreloadFailed(Blocked):
    """A setting names a library that cannot be loaded, so every new session fails."""


class ConnectDenied(Denied):
    """The password was accepted, but the role lacks CONNECT on the database."""


class TriggerFailed(Blocked):
    """A trigger raised an error.

    The SQLSTATE is part of `problem`, so that no caller takes it for that of its own statement.
    """


class Postponed(Unavailable):
    """A login through a pooler was not attempted, because the server has few free connections."""


class LimitReached(Unavailable):
    """The password was accepted, but the role or database is at its connection limit."""

    of: Literal["role", "database"] = "role"


AFTER_AUTHENTICATION = (LimitReached, Denied, PreloadFailed, TriggerFailed)
"""The errors of a login that PostgreSQL raises only after it has accepted the password."""

NO_SCRAM = Meaning(
    NotByPassword,
    "cannot log in: the server does not ask for a SCRAM password",
    "set scram-sha-256 in pg_hba.conf",
)
NO_CHANNEL_BINDING = Meaning(
    Refused,
    "cannot log in: SCRAM does not work with the signature of the server's certificate, such as"
    " Ed25519",
    "have it signed by a CA with an RSA or ECDSA key",
)
_EXTERNAL = Meaning(
    NotByPassword,
    "cannot log in: the server uses external authentication for this role",
    "see pg_hba.conf",
)
_COLLATION = Meaning(
    Blocked,
    "the collation version of template0 is not the one of the operating system",
    "the database administrator must refresh it",
)
_WRAPAROUND = Meaning(
    Blocked,
    "the server has stopped assigning transaction IDs to prevent a wraparound, so all writes fail",
    "an administrator must VACUUM its databases: see"
    " docs/operate/troubleshooting.md#the-server-assigns-no-transaction-ids",
)


@contextmanager
def translating(
    doing: str,
    special: Mapping[str, Meaning] | None = None,
    *,
    triggers: Collection[str] | None = None,
) -> Iterator[None]:
    """Translate psycopg errors into EffectErrors; also usable as a decorator.

    Args:
        doing: the prefix of the message.
        special: meanings of SQLSTATEs that are specific to this statement.
        triggers: the names of the triggers' functions, if the statement also calls other stored
            functions.
    """
    try:
        yield
    except psycopg.Error as error:
        if is_from_trigger(error) and (triggers is None or _names_any(error, triggers)):
            problem = f"{doing}: a trigger failed ({error.sqlstate})"
            raise TriggerFailed(SYSTEM, problem, fix=_TRIGGER_ADVICE) from error
        of_registry = _REGISTRY if isinstance(error, _MissingInRegistry) else {}
        meanings = {**_STATEMENTS, **of_registry, **(special or {})}
        raise _of_statement(error, doing, meanings) from error


@contextmanager
def on_registry() -> Iterator[None]:
    """Mark the block's statements, so that `translating` blames a missing table on the registry."""
    try:
        yield
    except (psycopg.errors.UndefinedTable, psycopg.errors.UndefinedColumn) as error:
        if is_from_trigger(error):
            raise
        raise _MissingInRegistry(error.sqlstate) from error


def is_from_trigger(error: psycopg.Error) -> bool:
    """Return whether a statement failed because of a trigger that it fired."""
    if error.sqlstate is None or error.sqlstate.startswith(_INTERRUPTIONS):
        return False
    return has_stored_function(error.diag.context or "") and not _is_wraparound(error)


def _is_wraparound(error: psycopg.Error) -> bool:
    """Return whether the server refused a transaction ID; other limits have the same SQLSTATE."""
    return error.sqlstate == "54000" and error.diag.source_function == "GetNewTransactionId"


def _names_any(error: psycopg.Error, functions: Collection[str]) -> bool:
    """Return whether the context of an error has one of these functions, which take no arguments.

    PL/pgSQL and PL/Tcl write `note()`, with or without a schema. The other languages write "note".
    """
    frames = "\n".join(_STORED_FUNCTION.findall(error.diag.context or ""))
    return any(
        form in frames for name in functions for form in (f" {name}()", f".{name}()", quote(name))
    )


def has_stored_function(context: str) -> bool:
    """Return whether the context of an error names a function in a procedural language."""
    return _STORED_FUNCTION.search(context) is not None


def of_login(code: str, raised_by: str = "", *, is_in_trigger: bool = False) -> EffectError:
    """Translate a rejected connection, given its SQLSTATE and the function that raised it."""
    if is_in_trigger:
        problem = f"cannot log in: a login trigger failed ({code})"
        return TriggerFailed(SYSTEM, problem, fix=_TRIGGER_ADVICE)
    if code == "42501" and raised_by == "CheckMyDatabase":
        text = "cannot log in: the role may not connect to the database"
        return ConnectDenied(SYSTEM, text, code=code)
    if code == "53300" and raised_by in _LIMITS:
        text = f"cannot log in: all connections that the {_LIMITS[raised_by]} may have are in use"
        reached = LimitReached(SYSTEM, text, code=code)
        reached.of = _LIMITS[raised_by]
        return reached
    if code == NOT_AUTHORIZED and raised_by == "auth_failed":  # so it was asked for one
        return _EXTERNAL.error(code=code)
    if raised_by in _PRELOADERS:
        text = "cannot log in: a library that every session preloads cannot be loaded"
        return PreloadFailed(SYSTEM, text, fix="the server's log names it", code=code)
    return _known(code, "cannot log in", _LOGINS)


def lockout_fix(error: EffectError, database: str, *roles: str) -> str:
    """Return the fix for a failed login that an owner can cause, or nothing for any other.

    Args:
        error: the error with which the login failed.
        database: the database that the role tried to connect to.
        roles: the account's original role, then the one that logged in.
    """
    place = t"DATABASE {database:i}"
    if isinstance(error, PreloadFailed):
        named = [t"ROLE {role:i}" for role in dict.fromkeys(roles)]
        scopes = (place, *named, *(t"{role:q} IN {place:q}" for role in named))
        fixes = [t"ALTER {scope:q} RESET local_preload_libraries" for scope in scopes]
    elif isinstance(error, ConnectDenied):
        fixes = [t"GRANT CONNECT ON {place:q} TO {roles[0]:i}"]
    elif error.code == "55000":
        fixes = [t"ALTER {place:q} ALLOW_CONNECTIONS true"]
    else:
        return ""
    return f"as the admin role, run {'; '.join(map(statement, fixes))}"


def with_fix(error: EffectError, fix: str) -> EffectError:
    """Return the error with its fix appended, if there is one."""
    if not fix:
        return error
    return type(error)(error.system, error.problem, fix=sentences(error.fix, fix), code=error.code)


def _of_statement(error: psycopg.Error, doing: str, table: Mapping[str, Meaning]) -> EffectError:
    code = error.sqlstate
    if code is None:
        return _of_client(error, doing)
    if code == "XX000" and error.diag.source_function == "createdb":
        return _COLLATION.error(doing, code=code)
    if _is_wraparound(error):
        return _WRAPAROUND.error(doing, code=code)
    if isinstance(error, RefusedAtCommit):
        return _AT_COMMIT.error(doing, code=code)
    if _lacks_preload(error):
        return _PRELOAD.error(doing, code=code)
    return _known(code, doing, table)


def _lacks_preload(error: psycopg.Error) -> bool:
    """Return whether an extension failed because its library is not preloaded.

    The SQLSTATE differs by extension, but the name of the setting is never localized.
    """
    text = f"{error.diag.message_primary} {error.diag.message_hint}"
    setting = error.sqlstate == "42704" and error.diag.source_file == "guc.c"
    return setting or "shared_preload_libraries" in text


def _of_client(error: psycopg.Error, doing: str) -> EffectError:
    """Translate an error without a SQLSTATE: a broken connection, or an unsendable value."""
    if isinstance(error, psycopg.OperationalError | psycopg.InterfaceError):
        return Unavailable(SYSTEM, f"{doing}: {LOST}")
    return Misconfigured(SYSTEM, f"{doing}: a value cannot be sent to the server")


def _known(code: str, doing: str, table: Mapping[str, Meaning]) -> EffectError:
    by_class = _CLASSES.get(code[:2]) or _CLASSES.get(code[:3])
    meaning = table.get(code) or by_class or Meaning(Blocked, "the server refused", _SEE_LOG)
    return meaning.error(doing, code=code)

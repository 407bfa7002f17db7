"""Install extensions, with provider-specific advice if that is denied."""

from __future__ import annotations

from contextlib import suppress

import psycopg
from psycopg import sql

from hooks.clients.postgres.connection import Connection
from hooks.clients.postgres.errors import EXTENSIONS, SYSTEM, translating
from hooks.core.errors import Denied, EffectError

_ATTEMPTS = 3

# Provider roles that can install untrusted extensions, and the parameter with the allowlist.
# rds_extension exists since 13.16, 14.13, 15.8 and 16.4.
_PROVIDERS = {
    "rds_extension": "rds.allowed_delegated_extensions",
    "rds_superuser": "",
    "cloudsqlsuperuser": "",
    "alloydbsuperuser": "",
    "azure_pg_admin": "azure.extensions",
}
_FOR_A_PROVIDER = frozenset({"0A000", "42501"})

# Trusted extensions are installed as the owner, so a grant to the admin role would not help.
_MISSING = """
    SELECT r.rolname::text,
        u.rolname = session_user AND u.rolcreaterole AND NOT pg_has_role(r.oid, 'MEMBER')
    FROM pg_roles r, pg_roles u WHERE r.rolname = ANY(%s) AND u.rolname = current_user
"""


def manual_install(extension: str, database: str) -> str:
    """Return the advice for an extension that only a superuser can install."""
    return f'have a superuser run CREATE EXTENSION "{extension}" CASCADE in {database!r}'


def create(connection: Connection, extension: str) -> None:
    """Run CREATE EXTENSION, and retry if it collides with a concurrent one."""
    # Without SCHEMA the pinned search_path would choose pg_catalog; an extension with a schema of
    # its own keeps it, because of CASCADE.
    statement = sql.SQL("CREATE EXTENSION IF NOT EXISTS {} SCHEMA public CASCADE")
    try:
        with translating(f"cannot install extension {extension}", EXTENSIONS):
            for _ in range(_ATTEMPTS - 1):
                with suppress(psycopg.errors.UniqueViolation, psycopg.errors.DuplicateObject):
                    return connection.run_to_the_end(statement.format(sql.Identifier(extension)))
            return connection.run_to_the_end(statement.format(sql.Identifier(extension)))
    except EffectError as error:
        steps = _steps(connection) if error.code in _FOR_A_PROVIDER else []
        if not steps and isinstance(error, Denied):
            steps = [manual_install(extension, connection.presence.database)]
        if not steps:
            raise
        detail = f"{error.detail}: {', and '.join(steps)}"
        raise type(error)(SYSTEM, detail, code=error.code) from error


@translating("cannot detect the provider")
def _steps(connection: Connection) -> list[str]:
    """Return the steps that a managed service requires; none on other servers."""
    found: dict[str, bool] = dict(connection.rows(_MISSING, [list(_PROVIDERS)]))
    for role, setting in _PROVIDERS.items():
        if role in found:
            grant = f"run GRANT {role} TO <admin role>" if found[role] else ""
            listed = f"add it to the parameter {setting}" if setting else ""
            return [step for step in (grant, listed) if step]
    return []

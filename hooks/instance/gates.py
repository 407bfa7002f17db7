"""When is a PostgreSQLInstance Ready, and what is the next write towards it?

PRESENT is the whole answer, in order. Ready does not depend on OpenBao or External Secrets.
"""

from __future__ import annotations

from dataclasses import replace

from hooks.clients import CertificateNames, Credentials, RegistryInfo, ServerInfo
from hooks.clients.postgres.errors import NotByPassword
from hooks.clients.postgres.writability import NO_STANDBY, READ_ONLY
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, Verdict, Wait, decide
from hooks.core.errors import Denied, EffectError, Misconfigured, Refused, Remedy
from hooks.instance.facts import Facts
from hooks.instance.writes import (
    Action,
    CreateRegistry,
    MarkUnmanaged,
    MigrateRegistry,
    RecordSweep,
)

INVALID_SPEC = "InvalidSpec"
DEPENDENCY_UNAVAILABLE = "DependencyUnavailable"
AUTHENTICATION_FAILED = "AuthenticationFailed"
INSUFFICIENT_PRIVILEGES = "InsufficientPrivileges"

MIGRATED = "RegistryMigrated"
"""The gate of a write that only new Tenants wait for."""

LOGIN_REJECTED = "28P01"
"""SQLSTATE invalid_password; the user name may be wrong as well."""
OLDEST_VERSION = 130000
ROLE_MEMBERSHIP_OPTIONS = 160000
"""From here on INHERIT belongs to a membership, not to the role."""

_ALL_TABLES = "GRANT ALL ON ALL TABLES IN SCHEMA {} TO <admin role>"
"""The statement that gives the admin role the registry's tables."""


def _reason(error: EffectError) -> str:
    """Return the reason that a failure to reach the server has."""
    if isinstance(error, Refused):
        return AUTHENTICATION_FAILED
    return INSUFFICIENT_PRIVILEGES if isinstance(error, Denied) else DEPENDENCY_UNAVAILABLE


def admin_secret_readable(facts: Facts) -> Verdict[Action]:
    """The admin Secret exists and has a username and a password."""
    if not isinstance(facts.credentials, EffectError):
        return Met()
    refused = isinstance(facts.credentials, Refused)
    return Wait.on(
        facts.credentials, reason=AUTHENTICATION_FAILED if refused else DEPENDENCY_UNAVAILABLE
    )


def server_authenticated(facts: Facts) -> Verdict[Action]:
    """The server's certificate is trusted, and with verify-full covers host and hostaddr."""
    certificate, endpoint = facts.certificate, facts.spec.endpoint
    if isinstance(certificate, EffectError):
        failed = Wait.on(certificate, reason=_reason(certificate))
        return replace(failed, remedy=Remedy.INSPECT_CERTIFICATE)
    if endpoint.ssl_mode != "verify-full" or certificate is None:
        return Met()
    missing = _uncovered(certificate, endpoint.host, endpoint.hostaddr)
    if missing:
        managed = 'on a managed server set spec.endpoint.hostaddr to "0.0.0.0"; on your own '
        return Stuck(
            AUTHENTICATION_FAILED,
            f"the server's certificate does not cover {' and '.join(missing)}:"
            f" {managed * certificate.covers_host}issue one with both host and hostaddr as subject"
            " alternative names, or correct spec.endpoint",
            Remedy.INSPECT_CERTIFICATE,
        )
    return Met()


def _uncovered(certificate: CertificateNames, host: str, hostaddr: str) -> list[str]:
    missing = [] if certificate.covers_host else [f"DNS name {host}"]
    return missing if certificate.covers_hostaddr else [*missing, f"IP address {hostaddr}"]


def logged_in(facts: Facts) -> Verdict[Action]:
    """The admin role can log in, and the server is a writable primary of a supported version."""
    server = facts.server
    if isinstance(server, Misconfigured):
        return Stuck(INVALID_SPEC, f"spec.endpoint: {server.detail}")
    if isinstance(server, EffectError):
        if server.code == LOGIN_REJECTED:
            return _rejected(facts, server)
        if isinstance(server, NotByPassword):
            return _not_by_password(facts, server)
        return Wait.on(server, reason=_reason(server))
    if server is None:
        return Wait(RECONCILING, "the server was not contacted", inconclusive=True)
    return _suitable(server)


def _rejected(facts: Facts, error: EffectError) -> Wait:
    """Name a newline that an editor or echo put behind a value: it was sent too."""
    text = f"spec.adminCredentialRef: {error}"
    if isinstance(facts.credentials, Credentials):
        values = {"user name": facts.credentials.username, "password": facts.credentials.password}
        broken = " and the ".join(what for what, value in values.items() if value.endswith("\n"))
        if broken:
            text += f": in the Secret a newline follows the {broken}; remove it"
    return Wait(AUTHENTICATION_FAILED, text, inconclusive=True, remedy=Remedy.REPLACE_CREDENTIALS)


def _not_by_password(facts: Facts, error: EffectError) -> Wait:
    """Name what does this on Amazon RDS, where nobody can see pg_hba.conf."""
    clear = "" if facts.spec.endpoint.ssl_mode == "verify-full" else ", or sslMode to verify-full"
    return Wait(
        AUTHENTICATION_FAILED,
        f"{error}{clear}; on Amazon RDS this happens when a Tenant's role has rds_iam, because the"
        " admin role is a member of it: run REVOKE rds_iam FROM <Tenant's role>",
        inconclusive=True,
    )


def _suitable(server: ServerInfo) -> Verdict[Action]:
    if server.standby:
        message = "the server is a standby: point spec.endpoint at the primary"
        return Wait(DEPENDENCY_UNAVAILABLE, message, remedy=Remedy.EDIT)
    if server.read_only:
        return Wait(DEPENDENCY_UNAVAILABLE, READ_ONLY)
    if server.awaits_standby:
        return Wait(DEPENDENCY_UNAVAILABLE, NO_STANDBY)
    if server.version_num < OLDEST_VERSION:
        return Stuck(
            INVALID_SPEC, f"PostgreSQL {server.version} is too old: 13 or later is supported"
        )
    return Met()


def rights_sufficient(facts: Facts) -> Verdict[Action]:
    """The admin role has the privileges to provision Tenants."""
    server = facts.server
    assert isinstance(server, ServerInfo)  # noqa: S101  behind the gate logged_in
    if server.superuser:
        return Met()
    missing = [*_attributes(server), *_grants(server, facts.spec.endpoint.database)]
    if missing:
        return Stuck(
            INSUFFICIENT_PRIVILEGES,
            f"the admin role lacks privileges: run {'; '.join(missing)} as a superuser",
        )
    return Met()


def _attributes(server: ServerInfo) -> list[str]:
    inherits = server.inherit or server.version_num >= ROLE_MEMBERSHIP_OPTIONS
    lacking = [
        attribute
        for held, attribute in (
            (server.createdb, "CREATEDB"),
            (server.createrole, "CREATEROLE"),
            (inherits, "INHERIT"),
        )
        if not held
    ]
    return [f"ALTER ROLE <admin role> {' '.join(lacking)}"] if lacking else []


def _grants(server: ServerInfo, database: str) -> list[str]:
    if server.registry_creatable:
        return []
    schema = server.registry_schema
    if schema:  # of another role, maybe of the admin before this one
        return [
            f"GRANT USAGE, CREATE ON SCHEMA {schema} TO <admin role>",
            _ALL_TABLES.format(schema),
        ]
    return [f"GRANT CREATE ON DATABASE {database} TO <admin role>"]


def registry_current(facts: Facts) -> Verdict[Action]:
    """The registry has a supported version, and is writable."""
    registry = facts.registry
    if isinstance(registry, EffectError):
        return Wait.on(registry, reason=DEPENDENCY_UNAVAILABLE, subject="the registry")
    if registry is None:
        return Act(CreateRegistry(), DEPENDENCY_UNAVAILABLE, "creating the registry")
    if not registry.usable:
        return Stuck(
            DEPENDENCY_UNAVAILABLE,
            "the registry was written by a newer release of database-hooks: upgrade this one",
        )
    if not registry.writable:
        assert isinstance(facts.server, ServerInfo)  # noqa: S101  behind the gate logged_in
        grant = _ALL_TABLES.format(facts.server.registry_schema)
        return Wait(
            DEPENDENCY_UNAVAILABLE,
            f"the registry cannot be written by the admin role: run {grant} as a superuser",
        )
    return Met()


def registry_migrated(facts: Facts) -> Verdict[Action]:
    """The registry's tables are migrated; existing Tenants also work before that."""
    registry = facts.registry
    if isinstance(registry, RegistryInfo) and registry.outdated and not registry.migration:
        migrate = MigrateRegistry()
        return Act(migrate, DEPENDENCY_UNAVAILABLE, "migrating the registry")
    return Met()


def swept(facts: Facts) -> Verdict[Action]:
    """Rows of deleted Tenants are marked as unmanaged; a failure does not affect Ready."""
    orphans = facts.orphans
    if orphans is None or isinstance(orphans, EffectError):
        return Met()
    if orphans:
        return Act(MarkUnmanaged(orphans), DEPENDENCY_UNAVAILABLE, "marking rows as unmanaged")
    return Act(RecordSweep(), DEPENDENCY_UNAVAILABLE, "recording the sweep")


_UNREACHED = frozenset({DEPENDENCY_UNAVAILABLE, AUTHENTICATION_FAILED})
_UNUSABLE = _UNREACHED | {INVALID_SPEC, INSUFFICIENT_PRIVILEGES}
_NO_RIGHTS = frozenset({INSUFFICIENT_PRIVILEGES})
_NO_REGISTRY = frozenset({DEPENDENCY_UNAVAILABLE})

PRESENT: tuple[Gate[Facts, Action], ...] = (
    Gate("AdminSecretReadable", admin_secret_readable, "Validating", _UNREACHED),
    Gate("ServerAuthenticated", server_authenticated, "Validating", _UNREACHED),
    Gate("LoggedIn", logged_in, "Validating", _UNUSABLE),
    Gate("RightsSufficient", rights_sufficient, "InitializingRegistry", _NO_RIGHTS),
    Gate("RegistryCurrent", registry_current, "InitializingRegistry", _NO_REGISTRY),
    Gate(MIGRATED, registry_migrated, "Ready"),
    Gate("Swept", swept, "Ready"),
)


def evaluate(facts: Facts) -> Decision[Action]:
    """Judge what a live Instance needs."""
    return decide(PRESENT, facts)


def ready_despite_sweep(decision: Decision[Action]) -> Decision[Action]:
    """Return what is told of a migration or a sweep that could not be done: it is tried again."""
    if decision.gate in {gate.name for gate in PRESENT[-2:]}:
        return Decision(PRESENT[-1].phase, "", Met())
    return decision

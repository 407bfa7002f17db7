"""Unit tests for every gate of an Instance, in gate order."""

from dataclasses import replace
from typing import Any

import pytest

from hooks.clients import CertificateNames, Credentials, RegistryInfo, ServerInfo
from hooks.clients.postgres.errors import TlsRefused
from hooks.core.decision import Evidence, Stuck, Wait
from hooks.core.errors import Blocked, Denied, Misconfigured, Refused, Remedy, Unavailable
from hooks.instance.facts import Facts
from hooks.instance.gates import GATES, evaluate
from hooks.instance.spec import Spec, parse
from hooks.instance.writes import CreateRegistry, MarkUnmanaged, MigrateRegistry, RecordSweep
from tests.support.builders import instance
from tests.support.postgres.sqlstates import INVALID_PASSWORD
from tests.support.tables import outcome, rows

SPEC = parse(instance())
assert isinstance(SPEC, Spec)

REJECTED_ADMIN = "docs/operate/troubleshooting.md#the-server-rejects-the-admin-role"
CERTIFICATE = CertificateNames(
    covers_host=True,
    covers_hostaddr=True,
)
SERVER = ServerInfo(
    version="17.10",
    version_num=170010,
    start_time="2026-01-02T03:04:05.000006Z",
    standby=False,
    read_only=False,
    awaits_standby=False,
    superuser=False,
    createdb=True,
    createrole=True,
    inherit=True,
    registry_creatable=True,
)
REGISTRY = RegistryInfo(min_code=1, sweep_age=None, writable=True)
READY = Facts(
    spec=SPEC,
    credentials=Credentials("admin", "x"),
    certificate=CERTIFICATE,
    server=SERVER,
    registry=REGISTRY,
)

REJECTED_ADMIN = "docs/operate/troubleshooting.md#the-server-rejects-the-admin-role"


def facts(**changes: Any) -> Facts:
    return replace(READY, **changes)


def test_gate_order_matches_contract() -> None:
    assert [(gate.name, gate.phase) for gate in GATES] == [
        ("AdminSecretReadable", "Validating"),
        ("ServerAuthenticated", "Validating"),
        ("LoggedIn", "Validating"),
        ("PrivilegesSufficient", "InitializingRegistry"),
        ("RegistryCurrent", "InitializingRegistry"),
        ("RegistryMigrated", "Ready"),
        ("Swept", "Ready"),
    ]


def test_healthy_server_is_ready() -> None:
    assert outcome(evaluate(READY)) == ("", "Ready", "Ready")


@pytest.mark.parametrize(
    ("password", "expected"),
    [
        ("x", ""),
        ("x\n", ". In the Secret, a newline follows the password: remove it"),
    ],
)
def test_trailing_newline_in_rejected_admin_password_is_reported(
    password: str, expected: str
) -> None:
    refused = Refused("PostgreSQL", "the password is wrong", code=INVALID_PASSWORD)
    verdict = evaluate(facts(credentials=Credentials("admin", password), server=refused)).verdict
    assert verdict == Wait(
        "AuthenticationFailed",
        f"the server rejected the credentials of spec.adminCredentialRef. {refused}{expected}."
        f" See {REJECTED_ADMIN}",
        evidence=Evidence.OBSTACLE,
        remedy=Remedy.REPLACE_CREDENTIALS,
    )


@rows(
    ("seen", "gate", "expected"),
    {
        "secret-absent": (
            facts(credentials=Unavailable("Kubernetes", "Secret is not there")),
            "AdminSecretReadable",
            "DependencyUnavailable",
        ),
        "key-missing": (
            facts(credentials=Refused("Kubernetes", "Secret has no usable value")),
            "AdminSecretReadable",
            "AuthenticationFailed",
        ),
        "rbac-missing": (
            facts(credentials=Denied("Kubernetes", "the hooks may not get secrets")),
            "AdminSecretReadable",
            "DependencyUnavailable",
        ),
        "untrusted": (
            facts(certificate=Refused("PostgreSQL", "the certificate is not trusted")),
            "ServerAuthenticated",
            "AuthenticationFailed",
        ),
        "untrusted-at-the-login": (
            facts(certificate=None, server=TlsRefused("PostgreSQL", "it is not trusted")),
            "ServerAuthenticated",
            "AuthenticationFailed",
        ),
        "no-tls-without-verification": (
            facts(
                spec=replace(SPEC, endpoint=replace(SPEC.endpoint, ssl_mode="require")),
                certificate=None,
                server=TlsRefused("PostgreSQL", "the server does not offer TLS"),
            ),
            "LoggedIn",
            "AuthenticationFailed",
        ),
        "unreachable": (
            facts(certificate=Unavailable("PostgreSQL", "nobody answers")),
            "ServerAuthenticated",
            "DependencyUnavailable",
        ),
        "no-ip-san": (
            facts(certificate=replace(CERTIFICATE, covers_hostaddr=False)),
            "ServerAuthenticated",
            "AuthenticationFailed",
        ),
        "no-dns-san": (
            facts(certificate=replace(CERTIFICATE, covers_host=False)),
            "ServerAuthenticated",
            "AuthenticationFailed",
        ),
        "wrong-password": (
            facts(server=Refused("PostgreSQL", "the login was refused")),
            "LoggedIn",
            "AuthenticationFailed",
        ),
        "starting-up": (
            facts(server=Unavailable("PostgreSQL", "starting up")),
            "LoggedIn",
            "DependencyUnavailable",
        ),
        "may-not-connect": (
            facts(server=Denied("PostgreSQL", "the role may not connect to the database")),
            "LoggedIn",
            "InsufficientPrivileges",
        ),
        "database-closed": (
            facts(server=Blocked("PostgreSQL", "the database accepts no connections")),
            "LoggedIn",
            "DependencyUnavailable",
        ),
        "pooler": (
            facts(server=Misconfigured("PostgreSQL", "a pooler is in between")),
            "LoggedIn",
            "InvalidSpec",
        ),
        "standby": (
            facts(server=replace(SERVER, standby=True)),
            "LoggedIn",
            "DependencyUnavailable",
        ),
        "read-only": (
            facts(server=replace(SERVER, read_only=True)),
            "LoggedIn",
            "DependencyUnavailable",
        ),
        "too-old": (
            facts(server=replace(SERVER, version="12.22", version_num=120022)),
            "LoggedIn",
            "InvalidSpec",
        ),
    },
)
def test_unverified_or_unusable_server_is_not_ready(seen: Facts, gate: str, expected: str) -> None:
    phase = "" if gate == "AdminSecretReadable" else "Validating"
    assert outcome(evaluate(seen)) == (gate, phase, expected)


def test_certificate_names_are_not_checked_below_verify_full() -> None:
    spec = replace(READY.spec, endpoint=replace(READY.spec.endpoint, ssl_mode="verify-ca"))
    nameless = CertificateNames(covers_host=False, covers_hostaddr=False)
    assert outcome(evaluate(facts(spec=spec, certificate=nameless))).result == "Ready"


@rows(
    ("changes", "command"),
    {
        "createdb": ({"createdb": False}, "ALTER ROLE <admin role> CREATEDB"),
        "createrole": ({"createrole": False}, "ALTER ROLE <admin role> CREATEROLE"),
        "noinherit-before-16": (
            {"version_num": 150000, "inherit": False},
            "ALTER ROLE <admin role> INHERIT",
        ),
        "no-schema": (
            {"registry_creatable": False},
            'GRANT CREATE ON DATABASE "postgres" TO <admin role>',
        ),
    },
)
def test_missing_privileges_are_reported_with_fix(changes: dict[str, Any], command: str) -> None:
    decision = evaluate(facts(server=replace(SERVER, **changes)))
    assert decision.verdict == Stuck(
        "InsufficientPrivileges",
        f"the admin role lacks privileges. As a superuser, run {command}",
    )


@rows(
    "changes",
    {
        "noinherit-from-16": {"inherit": False},
        "superuser": {"superuser": True, "createdb": False, "createrole": False, "inherit": False},
    },
)
def test_sufficient_privileges_are_accepted(changes: dict[str, Any]) -> None:
    assert outcome(evaluate(facts(server=replace(SERVER, **changes)))).result == "Ready"


@rows(
    ("registry", "expected"),
    {
        "none": (None, CreateRegistry()),
        "too-new": (replace(REGISTRY, min_code=99), "DependencyUnavailable"),
        "too-new-to-be-migrated": (
            replace(REGISTRY, min_code=99, outdated=True),
            "DependencyUnavailable",
        ),
        "earlier": (replace(REGISTRY, outdated=True), MigrateRegistry()),
        "earlier-of-another-role": (replace(REGISTRY, outdated=True, migration="ALTER"), "Ready"),
        "not-writable": (replace(REGISTRY, writable=False), "DependencyUnavailable"),
        "unreadable": (Unavailable("PostgreSQL", "timed out"), "DependencyUnavailable"),
    },
)
def test_registry_gate_creates_migrates_or_rejects_registry(
    registry: object, expected: object
) -> None:
    assert outcome(evaluate(facts(registry=registry))).result == expected


@rows(
    ("orphans", "expected"),
    {
        "orphans": (("tenant-9", "tenant-8"), MarkUnmanaged(("tenant-9", "tenant-8"))),
        "none-left": ((), RecordSweep()),
        "unknown-marks-nothing": (Unavailable("Kubernetes", "timed out"), "Ready"),
    },
)
def test_sweep_marks_only_verified_orphans(orphans: object, expected: object) -> None:
    assert outcome(evaluate(facts(orphans=orphans))).result == expected

"""Builders for API objects and for the observed state of a healthy environment."""

from copy import deepcopy
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from hooks.account import sync
from hooks.account.credential.facts import CredentialFacts
from hooks.account.facts import AccountFacts
from hooks.account.role.probes import Probes
from hooks.account.secret.facts import SecretFacts
from hooks.account.server import Instance, Previous
from hooks.account.spec import Config
from hooks.clients import (
    Available,
    Credentials,
    Database,
    Endpoint,
    Role,
    Row,
    Secret,
    SessionInfo,
    Snapshot,
    StoredCredential,
)
from hooks.core.reads import UNREAD
from hooks.shared.manifests import Manifest
from hooks.tenant.facts import TenantFacts
from hooks.tenant.gates import PROVISIONING_GATES
from hooks.tenant.spec import TenantSpec, parse

NOW = datetime(2026, 3, 1, 12, 0, 0, tzinfo=UTC)
EARLIER = "2026-03-01T10:00:00Z"

TENANT_FINALIZER = "metacontroller.io/compositecontroller-postgresqltenants.database.ddupan.top"
INSTANCE_FINALIZER = "metacontroller.io/compositecontroller-postgresqlinstances.database.ddupan.top"

CONFIG = Config(
    controller_namespace="database-hooks",
    mount="secret",
    base_path="postgresql",
    consumer_address="https://openbao.example.internal:8200",
    store_name="openbao",
    store_kind="SecretStore",
    refresh_seconds=3600,
)

ENDPOINT = Endpoint(
    host="postgresql.example.internal",
    hostaddr="192.0.2.10",
    port=5432,
    database="postgres",
    ssl_mode="verify-full",
)

PASSWORD = "aPasswordThatNobodyShows"


class Clock:
    """A clock that the test sets."""

    def __init__(self) -> None:
        self.now = 0.0

    def __call__(self) -> float:
        return self.now


def merged(base: Manifest, changes: Manifest) -> Manifest:
    """Return a deep copy with the changes merged in; None removes a field."""
    result = deepcopy(base)
    for key, value in changes.items():
        if value is None:
            result.pop(key, None)
        elif isinstance(value, dict) and isinstance(result.get(key), dict):
            result[key] = merged(result[key], value)
        else:
            result[key] = deepcopy(value)
    return result


def instance(**changes: Any) -> Manifest:
    """Return a Ready PostgreSQLInstance."""
    ready = {
        "type": "Ready",
        "status": "True",
        "reason": "Ready",
        "message": "",
        "lastTransitionTime": EARLIER,
        "observedGeneration": 1,
    }
    return merged(
        {
            "apiVersion": "database.ddupan.top/v1alpha1",
            "kind": "PostgreSQLInstance",
            "metadata": {"name": "shared", "uid": "instance-1", "generation": 1},
            "spec": {
                "endpoint": {
                    "host": ENDPOINT.host,
                    "hostaddr": ENDPOINT.hostaddr,
                    "port": 5432,
                    "database": "postgres",
                    "sslMode": "verify-full",
                },
                "adminCredentialRef": {
                    "name": "shared-admin",
                    "usernameKey": "username",
                    "passwordKey": "password",
                },
            },
            "status": {"phase": "Ready", "conditions": [ready]},
        },
        changes,
    )


def tenant(**changes: Any) -> Manifest:
    """Return a new PostgreSQLTenant as the API server stores it, before its first sync."""
    return merged(
        {
            "apiVersion": "database.ddupan.top/v1alpha1",
            "kind": "PostgreSQLTenant",
            "metadata": {
                "name": "orders",
                "namespace": "team-a",
                "uid": "tenant-1",
                "generation": 1,
                "finalizers": [TENANT_FINALIZER],
            },
            "spec": {"instanceRef": "shared", "extensions": [], "deletionPolicy": "Retain"},
        },
        changes,
    )


def login(**changes: Any) -> Manifest:
    """Return a new PostgreSQLLogin as the API server stores it, before its first sync."""
    return merged(
        {
            "apiVersion": "database.ddupan.top/v1alpha1",
            "kind": "PostgreSQLLogin",
            "metadata": {
                "name": "reader",
                "namespace": "team-a",
                "uid": "login-1",
                "generation": 1,
            },
            "spec": {"tenantRef": "orders", "access": "ReadOnly"},
        },
        changes,
    )


def spec(**changes: Any) -> TenantSpec:
    """Return the valid spec of `tenant(spec=changes)`."""
    parsed = parse(tenant(spec=changes), CONFIG)
    assert isinstance(parsed, TenantSpec), parsed
    return parsed


ROW = Row(
    uid="tenant-1",
    instance_uid="instance-1",
    instance_name="shared",
    namespace="team-a",
    name="orders",
    database="orders",
    role="orders",
    kv_path="postgresql/team-a/orders",
    secret_name="shared-orders-postgresql",
    state="managed",
    database_oid=20001,
    role_oid=20000,
    was_enabled=True,
)

ROLE = Role(
    oid=20000,
    can_login=True,
    expired=False,
    connection_limit=-1,
    administered=True,
)

DATABASE = Database(
    oid=20001,
    owner_oid=20000,
    allows_connections=True,
    connection_limit=-1,
    is_template=False,
    public_privileges=frozenset(),
)

OWNER = {
    "tenant-uid": "tenant-1",
    "tenant-namespace": "team-a",
    "tenant-name": "orders",
    "instance": "shared",
    "instance-uid": "instance-1",
}

CREDENTIAL = StoredCredential(version=1, owner=OWNER, credentials=Credentials("orders", PASSWORD))

_TLS = "sslmode=verify-full"

SECRET = Secret(
    name="shared-orders-postgresql",
    uid="secret-1",
    controller_uid="external-secret-1",
    data={
        "username": b"orders",
        "password": PASSWORD.encode(),
        "host": ENDPOINT.host.encode(),
        "port": b"5432",
        "database": b"orders",
        "sslmode": b"verify-full",
        "uri": f"postgresql://orders:{PASSWORD}@{ENDPOINT.host}:5432/orders?{_TLS}".encode(),
        "jdbc-uri": (
            f"jdbc:postgresql://{ENDPOINT.host}:5432/orders?user=orders&password={PASSWORD}&{_TLS}"
        ).encode(),
        "pgpass": f"{ENDPOINT.host}:5432:orders:orders:{PASSWORD}".encode(),
    },
)


def external_secret(**changes: Any) -> Manifest:
    """Return the Tenant's synced ExternalSecret."""
    return merged(
        {
            "apiVersion": "external-secrets.io/v1",
            "kind": "ExternalSecret",
            "metadata": {
                "name": "shared-orders-postgresql",
                "namespace": "team-a",
                "uid": "external-secret-1",
                "generation": 3,
                "creationTimestamp": EARLIER,
                "ownerReferences": [{"uid": "tenant-1", "controller": True}],
            },
            "status": {
                "syncedResourceVersion": "3-abcdef",
                "conditions": [
                    {
                        "type": "Ready",
                        "status": "True",
                        "reason": "SecretSynced",
                        "lastTransitionTime": EARLIER,
                    }
                ],
            },
        },
        changes,
    )


OBSERVED_INSTANCE = Instance.of(instance())
OBSERVED_SERVER = Snapshot(
    row=ROW, conflicts=(), role=ROLE, database=DATABASE, admin_role="database_admin"
)
NOTHING = Snapshot(row=None, conflicts=(), role=None, database=None, admin_role="database_admin")

ACCOUNT = AccountFacts(
    spec=spec().account,
    previous=Previous(phase="Ready", has_data=True, ready={"status": "True", "type": "Ready"}),
    now=NOW.timestamp(),
    instance=OBSERVED_INSTANCE,
    server=OBSERVED_SERVER,
    vault=CredentialFacts(CREDENTIAL),
    secrets=SecretFacts(ROW.uid, external_secret(), SECRET),
    probes=Probes(SessionInfo(role="orders", database="orders", extensions=frozenset({"plpgsql"}))),
)
READY = TenantFacts(spec(), ACCOUNT.previous, instance=OBSERVED_INSTANCE, observation=ACCOUNT)
"""A Ready Tenant."""

_OF_SUBJECTS = {
    "probe": ("probes", "direct"),
    "credential": ("vault", "newest"),
    "refill": ("vault", "refill"),
    "external_secret": ("secrets", "external"),
    "secret": ("secrets", "target"),
}


def facts(base: TenantFacts = READY, **changes: Any) -> TenantFacts:
    """Return the facts of a Tenant, with changes to its own fields or to those of its account."""
    tenant = replace(base, **{key: changes[key] for key in changes if hasattr(base, key)})
    shared = {key: changes[key] for key in changes if key != "available"}
    for key in changes.keys() & _OF_SUBJECTS:
        subject, field = _OF_SUBJECTS[key]
        before = shared.get(subject, getattr(base.account, subject))
        shared[subject] = replace(before, **{field: shared.pop(key)})
    account = replace(base.account, **shared | {"spec": tenant.spec.account})
    readable = isinstance(account.server, Snapshot)
    return replace(tenant, observation=account if readable else account.server)


def evaluate(observed: TenantFacts):
    return sync.evaluate(PROVISIONING_GATES, observed)


FRESH = facts(
    previous=Previous(phase="", has_data=False, ready={}),
    server=NOTHING,
    credential=None,
    external_secret=None,
    secret=None,
    probe=UNREAD,
)
"""A Tenant for which nothing has been created yet."""

PG_TRGM = Available("pg_trgm", by_owner=True)

"""The clients of external systems: one package per system, with the values that it returns.

Calls raise only EffectError, and take their timeout from the request's deadline. `None` always
means that a read succeeded and found nothing. Writes are idempotent and safe to run concurrently.
"""

from dataclasses import dataclass, field
from datetime import datetime

from hooks.clients.druid.cluster import Druid
from hooks.clients.kubernetes.api import Kubernetes
from hooks.clients.kubernetes.values import (
    EXTERNAL_SECRETS,
    INSTANCES,
    LOGINS,
    TENANTS,
    Resource,
    Secret,
)
from hooks.clients.openbao.store import CredentialStore, StoredCredential
from hooks.clients.postgres.admin import Admin
from hooks.clients.postgres.privileges.access import Access, LoginAccess
from hooks.clients.postgres.privileges.model import Privileges
from hooks.clients.postgres.roles.account_roles import AccountRoles, Expiry, Member
from hooks.clients.postgres.servers import Postgres
from hooks.clients.postgres.values import (
    Available,
    CertificateNames,
    Credentials,
    Database,
    Endpoint,
    Membership,
    RegistryInfo,
    Role,
    Rotation,
    Row,
    RowState,
    ServerInfo,
    SessionInfo,
    Snapshot,
    SslMode,
)
from hooks.core.deadline import Deadline
from hooks.core.events import Events

__all__ = [
    "EXTERNAL_SECRETS",
    "INSTANCES",
    "LOGINS",
    "TENANTS",
    "Access",
    "AccountRoles",
    "Admin",
    "Available",
    "CertificateNames",
    "CredentialStore",
    "Credentials",
    "Database",
    "Druid",
    "Endpoint",
    "Expiry",
    "Kubernetes",
    "LoginAccess",
    "Member",
    "Membership",
    "Postgres",
    "Privileges",
    "RegistryInfo",
    "Resource",
    "Role",
    "Rotation",
    "Row",
    "RowState",
    "Secret",
    "ServerInfo",
    "Services",
    "SessionInfo",
    "Snapshot",
    "SslMode",
    "StoredCredential",
]


@dataclass(frozen=True, slots=True)
class Services:
    """The clients, deadline, time and Events of one request."""

    kubernetes: Kubernetes
    postgres: Postgres
    credentials: CredentialStore
    druid: Druid
    deadline: Deadline
    now: datetime
    events: Events = field(default_factory=Events)

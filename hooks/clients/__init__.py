"""The only code that talks to anything: one package for each system, with the values it returns.

Every call may raise EffectError and nothing else; each has a time-out taken from the request's
deadline. `None` always means "looked, not there".

A method that changes something is one write: it is atomic, safe to repeat and safe to race.
"""

from __future__ import annotations

from dataclasses import dataclass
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
from hooks.clients.openbao.store import Credential, CredentialStore
from hooks.clients.postgres.admin import Admin
from hooks.clients.postgres.privileges.model import LoginAccess, Privileges
from hooks.clients.postgres.servers import Postgres
from hooks.clients.postgres.values import (
    Available,
    CertificateNames,
    Database,
    Endpoint,
    Login,
    Member,
    Membership,
    Presence,
    RegistryInfo,
    Role,
    Rotation,
    Row,
    RowState,
    ServerInfo,
    Snapshot,
    SslMode,
)
from hooks.core.deadline import Deadline

__all__ = [
    "EXTERNAL_SECRETS",
    "INSTANCES",
    "LOGINS",
    "TENANTS",
    "Admin",
    "Available",
    "CertificateNames",
    "Credential",
    "CredentialStore",
    "Database",
    "Druid",
    "Endpoint",
    "Kubernetes",
    "Login",
    "LoginAccess",
    "Member",
    "Membership",
    "Postgres",
    "Presence",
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
    "Snapshot",
    "SslMode",
]


@dataclass(frozen=True, slots=True)
class Services:
    """The outside world of one request."""

    kubernetes: Kubernetes
    postgres: Postgres
    credentials: CredentialStore
    druid: Druid
    deadline: Deadline
    now: datetime

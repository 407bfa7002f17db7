"""The desired state of an account, and the validation of its names."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Literal, TypeGuard

from pydantic import BaseModel, ConfigDict, ValidationError
from pydantic.alias_generators import to_camel

from hooks.account.options.model import AccountOptions
from hooks.account.reasons import CONFLICT
from hooks.clients import (
    Admin,
    Credentials,
    Endpoint,
    Postgres,
    Resource,
    Row,
    SessionInfo,
    StoredCredential,
)
from hooks.clients.postgres.admin import Accounts
from hooks.clients.postgres.registry.rows import Rows
from hooks.core import messages, other_clusters
from hooks.core.decision import Stuck
from hooks.core.errors import Remedy
from hooks.core.names import DNS_SUBDOMAIN, IDENTIFIER, IDENTIFIER_RULE, MAX_NAME
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

RESERVED = frozenset({"postgres", "template0", "template1", "public", "none"})

PENDING = "Pending"
"""The phase before anything is recorded in the registry."""


def no_authorities() -> str:
    """Return the empty CA bundle of a controller without POSTGRES_CA_FILE."""
    return ""


@dataclass(frozen=True, slots=True)
class Config:
    """The controller settings that apply to all accounts.

    Attributes:
        controller_namespace: the namespace of the admin Secrets.
        mount, base_path: the KV v2 mount, and the path of the credentials below it.
        consumer_address: the address of OpenBao in status.credential.openBaoURL.
        store_name, store_kind: the store of the ExternalSecrets; see stores.py for the default.
        refresh_seconds: the minimum time between periodic refreshes of a Secret.
        authorities: returns the CA bundle for the key ca.crt; empty for none.
        connect_roles: the roles that retain CONNECT on every managed database.
    """

    controller_namespace: str
    mount: str
    base_path: str
    consumer_address: str
    store_name: str
    store_kind: Literal["SecretStore", "ClusterSecretStore"]
    refresh_seconds: float
    authorities: Callable[[], str] = no_authorities
    connect_roles: frozenset[str] = frozenset()

    def kv_path(self, *names: str) -> str:
        """Return the path of a credential, relative to the mount."""
        return "/".join(filter(None, (self.base_path, *names)))


@dataclass(frozen=True, slots=True)
class AccountKind:
    """A kind whose objects have an account.

    Attributes:
        noun, asset: what messages call an object, and what is provisioned for it.
        label: the key of the label that names the object on its ExternalSecret and Secret.
        accounts: selects the kind's rows and roles in an admin session.
        probe: logs in with the account's credentials, and reads what the kind needs for its row.
    """

    resource: Resource
    noun: str
    asset: str
    label: str
    accounts: Callable[[Admin], Accounts[Rows]]
    probe: Callable[[Postgres, Endpoint, Credentials, Row], SessionInfo] = (
        lambda postgres, endpoint, stored, _row: postgres.log_in(endpoint, stored)
    )


@dataclass(frozen=True, slots=True)
class Identity:
    """Identifies an object, even if its spec is invalid."""

    kind: AccountKind
    uid: str
    namespace: str
    name: str

    @classmethod
    def of(cls, kind: AccountKind, parent: Manifest) -> Identity:
        """Read the object's metadata."""
        return cls(kind, manifests.uid(parent), manifests.namespace(parent), manifests.name(parent))

    def owner(self, instance: str, instance_uid: str) -> dict[str, str]:
        """Return the credential's ownership metadata; the stored keys are the same for any kind."""
        return {
            "tenant-uid": self.uid,
            "tenant-namespace": self.namespace,
            "tenant-name": self.name,
            "instance": instance,
            "instance-uid": instance_uid,
        }

    def owns(self, credential: object) -> TypeGuard[StoredCredential]:
        """Return whether a credential was read and carries this object's UID."""
        return (
            isinstance(credential, StoredCredential)
            and credential.owner.get("tenant-uid") == self.uid
        )

    def has_name_of(self, row: Row) -> bool:
        """Return whether a row is of this object, or of a deleted one with the same name."""
        return (row.namespace, row.name) == (self.namespace, self.name)


@dataclass(frozen=True, slots=True)
class Fix:
    """Advice, as the end of a message and as data for `hooks why`."""

    text: str
    remedy: Remedy

    def conflict(self, *clauses: str) -> Stuck:
        """Return a Conflict with the problem and any safer fix, and then this advice."""
        return Stuck(CONFLICT, messages.sentences(*clauses, self.text), self.remedy)

    def with_caution(self) -> Fix:
        """Return the advice for a database that another cluster may be using, or for its roles."""
        caution = other_clusters.database_caution("the database")
        text = messages.sentences(caution, "adopt it only in a recovery or a move", self.text)
        return Fix(text, self.remedy)


@dataclass(frozen=True, slots=True)
class Recovery:
    """A kind's advice for each case in which ownership cannot be verified."""

    instance_replaced: Fix
    role_replaced: Fix
    data_lost: Fix
    credential_lost: Fix
    row_lost: Fix


@dataclass(frozen=True, slots=True)
class AccountSpec:
    """The effective names of an account, with all defaults applied."""

    identity: Identity
    instance: str
    database: str
    role: str
    secret_name: str
    external_secret_name: str
    kv_path: str
    recovery: Recovery
    config: Config
    options: AccountOptions
    database_owner: tuple[str, str]
    """The namespace and name of the object that owns the database."""


def default_login_role(tenant_role: str, login: str) -> str:
    """Return the role of a PostgreSQLLogin without spec.loginRole."""
    return f"{tenant_role}_{re.sub('[^a-z0-9]', '_', login)}"


def login_child_name(login: str) -> str:
    """Return the name of a PostgreSQLLogin's ExternalSecret, and the default for its Secret."""
    return f"{login}-login"


def logins_lock(namespace: str, tenant: str) -> str:
    """Return one lock key for all logins of a Tenant, because their grants share catalog rows."""
    return f"logins of {namespace}/{tenant}"


class Model(BaseModel):
    """A part of a spec, as users write it."""

    model_config = ConfigDict(frozen=True, alias_generator=to_camel, extra="ignore")


class CredentialModel(Model):
    """spec.credential."""

    secret_name: str | None = None


def problems_of(error: ValidationError) -> list[str]:
    """Return each validation error with the path of its field."""
    return [
        f"{'.'.join(('spec', *map(str, problem['loc'])))}: {problem['msg']}"
        for problem in error.errors(include_url=False, include_input=False)
    ]


def identifier_problems(path: str, value: str, *, default: str | None = None) -> Iterator[str]:
    """Validate a role or database name; `default` names its source if the field is unset."""
    if not IDENTIFIER.match(value):
        hint = f"it defaults to {default}, so set {path}" if default else ""
        yield messages.sentences(f"{path}: {value!r} cannot be used", hint, IDENTIFIER_RULE)
    elif value in RESERVED or value.startswith("pg_"):
        yield f"{path}: {value!r} is reserved by PostgreSQL. Choose another name for {path}"


def reference_problems(path: str, value: str) -> Iterator[str]:
    """Validate the name of a Kubernetes object."""
    if len(value) > MAX_NAME or not DNS_SUBDOMAIN.match(value):
        yield f"{path}: {value!r} is not a valid name for a Kubernetes object"


def reserved_role_problems(role: str, config: Config) -> Iterator[str]:
    """Reject the name of a role that retains CONNECT on every database."""
    if role in config.connect_roles:
        yield f"spec.loginRole: {role!r} is reserved here. Choose another name for spec.loginRole"

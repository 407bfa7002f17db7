"""What is read of a PostgreSQL server, as values."""

from __future__ import annotations

from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import Literal

from hooks.clients.postgres.privileges.model import LoginAccess, Privileges, quote
from hooks.core.errors import EffectError

SslMode = Literal["disable", "require", "verify-ca", "verify-full"]
RowState = Literal["planned", "managed", "deleting", "unmanaged"]

REGISTRY_VERSION = 3
"""The version of the registry's tables that this code was written for."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """Where a server is and how it is trusted; the fields of spec.endpoint.

    Attributes:
        hostaddr: its address; the unspecified one, 0.0.0.0 or ::, for whatever `host` leads to.
    """

    host: str
    hostaddr: str
    port: int
    database: str
    ssl_mode: SslMode

    @property
    def verified(self) -> bool:
        """Say whether the server has to prove who it is, by a certificate of our CA."""
        return self.ssl_mode in {"verify-ca", "verify-full"}

    @property
    def follows_host(self) -> bool:
        """Say whether `host` is looked up for each new connection."""
        return ip_address(self.hostaddr).is_unspecified


@dataclass(frozen=True, slots=True)
class Login:
    """A user name and password.

    Attributes:
        salt: of the SCRAM verifier that we gave the role; empty for a role of somebody else, whose
            server says which salt and how many iterations there are.
    """

    username: str = field(repr=False)
    password: str = field(repr=False)
    salt: bytes = field(default=b"", repr=False)


@dataclass(frozen=True, slots=True)
class CertificateNames:
    """Whether the certificate that a server showed has the names by which we reach it."""

    covers_host: bool
    covers_hostaddr: bool


@dataclass(frozen=True, slots=True)
class ServerInfo:
    """What a server says of itself and of the admin role that asks.

    Attributes:
        version: as the server prints it, "17.10".
        version_num: server_version_num, 170010.
        standby: in recovery.
        read_only: writes would fail, although the session asks for read-write.
        superuser, createdb, createrole, inherit: attributes of the admin role.
        registry_creatable: the registry schema may be created, or is there and ours.
        registry_schema: the name of the registry schema when it is there, otherwise empty.
    """

    version: str
    version_num: int
    standby: bool
    read_only: bool
    superuser: bool
    createdb: bool
    createrole: bool
    inherit: bool
    registry_creatable: bool
    registry_schema: str = ""


@dataclass(frozen=True, slots=True)
class RegistryInfo:
    """The ownership registry's own state.

    Attributes:
        min_code: the lowest REGISTRY_VERSION of code that may use these tables.
        sweep_age: seconds since the last sweep ended, by the server's clock, or None.
        writable: a write probe inside a rolled-back transaction passed.
        outdated: the tables are of an earlier version, or lack something of this one.
        migration: the statements that bring them up to date, when they are another role's.
    """

    min_code: int
    sweep_age: float | None
    writable: bool
    outdated: bool = False
    migration: str = ""

    @property
    def usable(self) -> bool:
        """Say whether this code knows enough to use the tables."""
        return self.min_code <= REGISTRY_VERSION


@dataclass(frozen=True, slots=True)
class Row:
    """One Tenant, or one more login, in the ownership registry.

    Attributes:
        database_oid: of the database that was made for a Tenant; None for a login, which has none.
        opened: the owner was allowed to log in. Until then nobody can have put anything into the
            database, so the admin may work inside it; from then on it never does.
        access: what a login was given in its Tenant's database; None while that changes.
        rights_in: the OID of the database in which it was given.
    """

    uid: str
    instance_uid: str
    instance_name: str
    namespace: str
    name: str
    database: str
    role: str
    kv_path: str
    secret_name: str
    state: RowState = "planned"
    database_oid: int | None = None
    role_oid: int | None = None
    extensions: frozenset[str] = frozenset()
    opened: bool = False
    access: LoginAccess | None = None
    rights_in: int | None = None

    @property
    def connects_to(self) -> int | None:
        """Return the OID of the database that the role was made for."""
        return self.database_oid or self.rights_in


@dataclass(frozen=True, slots=True)
class Membership:
    """A direct or indirect membership, and the grant that it comes from.

    Attributes:
        through: the role that was granted directly; `role` itself or a member of it.
        grantor: the role that REVOKE must name; empty for a superuser or the admin role.
        is_revocable: the admin role can revoke the grant.
    """

    role: str
    through: str
    has_admin_option: bool = False
    grantor: str = field(default="", repr=False)
    is_revocable: bool = False

    @property
    def is_direct(self) -> bool:
        """Return whether the role itself was granted."""
        return self.role == self.through

    def revoke(self, member: str) -> str:
        """Return the statement that removes the grant."""
        grantor = f" GRANTED BY {quote(self.grantor)}" if self.grantor else ""
        cascade = " CASCADE" if self.has_admin_option else ""
        return f"REVOKE {quote(self.through)} FROM {quote(member)}{grantor}{cascade}"


@dataclass(frozen=True, slots=True)
class Role:
    """A role as pg_roles shows it.

    Attributes:
        expired: VALID UNTIL is in the past.
        administered: the admin role can act as it, and would keep ADMIN OPTION after pg_upgrade.
        attributes: which of SUPERUSER, CREATEDB, CREATEROLE, REPLICATION and BYPASSRLS it has.
        memberships: those that reach beyond its own database.
    """

    oid: int
    can_login: bool
    expired: bool
    connection_limit: int
    administered: bool
    attributes: frozenset[str] = frozenset()
    memberships: frozenset[Membership] = frozenset()


@dataclass(frozen=True, slots=True)
class Database:
    """A database as pg_database shows it.

    Attributes:
        connection_limit: -1 none, -2 an interrupted DROP left it invalid.
        public_privileges: what PUBLIC may do, read from datacl ("CONNECT", "TEMPORARY").
        keepers_missing: roles of the setting "roles that keep CONNECT" which exist and lack it.
    """

    oid: int
    owner_oid: int
    allows_connections: bool
    connection_limit: int
    is_template: bool
    public_privileges: frozenset[str]
    keepers_missing: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Snapshot:
    """What a server and its registry hold under a Tenant's names, all of one moment.

    Attributes:
        row: the registry's row of the Tenant's UID.
        conflicts: other rows that name the same database, role or Secret, or are of an earlier
            Tenant of this name.
        role, database: by the names of the row, or of the spec when there is no row.
        admin_role: the admin's own name, which no tenant may use.
        renamed_role, renamed_database: the name that a recorded OID has now, if it is another one.
    """

    row: Row | None
    conflicts: tuple[Row, ...] = ()
    role: Role | None = None
    database: Database | None = None
    admin_role: str = field(default="", repr=False)
    renamed_role: str | None = None
    renamed_database: str | None = None


@dataclass(frozen=True, slots=True)
class Available:
    """An extension that the server can install.

    Attributes:
        by_owner: the owner of a database may install it there.
        requires: it needs others, which the owner may not be allowed to install.
    """

    name: str
    by_owner: bool
    requires: bool = False

    def resembles(self, name: str) -> bool:
        """Say whether the name is this one but for capitals and hyphens."""
        return _spelled(self.name) == _spelled(name)


def _spelled(name: str) -> str:
    return name.lower().replace("-", "_")


@dataclass(frozen=True, slots=True)
class Presence:
    """What a login into a database saw: proof that it works.

    Attributes:
        role: current_user.
        database: current_database().
        extensions: names in pg_extension.
        privileges: the role's, if they were requested.
    """

    role: str
    database: str
    extensions: frozenset[str]
    privileges: Privileges | EffectError | None = None

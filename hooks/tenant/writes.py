"""The writes that only a Tenant needs. Each is data without secrets, and is done by calling it."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hooks.account.facts import Facts
from hooks.account.writes import stored
from hooks.clients import Available, Row, Snapshot
from hooks.clients.instances import InstanceSession


@dataclass(frozen=True, slots=True)
class CreateDatabase:
    """Create the database."""

    database: str
    owner: str

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        database = access.admin().databases.create_database(self.database, owner=self.owner)
        return replace(facts, server=replace(facts.the_server, database=database))


@dataclass(frozen=True, slots=True)
class SecureDatabase:
    """Take PUBLIC's rights away and record the OID."""

    uid: str
    database: str

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        access.admin().databases.secure_database(self.uid, self.database)
        return replace(facts, server=_secured(facts.the_server, facts.the_row))


@dataclass(frozen=True, slots=True)
class OpenDatabase:
    """Prepare the database and install the first extensions, then let the owner log in.

    Nobody was in the database before, so the admin meets nobody's code. It stays out where the
    owner can do the rest.
    """

    uid: str
    role: str
    database: str
    extensions: tuple[Available, ...]

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        endpoint = replace(facts.the_instance.endpoint, database=self.database)
        postgres = access.services.postgres
        names: frozenset[str] = frozenset()
        by_owner = all(each.by_owner and not each.requires for each in self.extensions)
        if not (by_owner and postgres.is_fit(endpoint)):
            postgres.prepare(endpoint, access.admin_login(), self.extensions, owner=self.role)
            names = frozenset(each.name for each in self.extensions)
        access.admin().tenants.roles.open(self.uid, self.role, extensions=names)
        server, before = facts.the_server, facts.the_row
        row = replace(before, opened=True, extensions=before.extensions | names)
        role = server.role and replace(server.role, can_login=True)
        return replace(facts, server=replace(server, row=row, role=role))


@dataclass(frozen=True, slots=True)
class RecordOpened:
    """Record that the owner may log in already."""

    uid: str
    role: str

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        access.admin().tenants.roles.open(self.uid, self.role)
        row = replace(facts.the_row, opened=True)
        return replace(facts, server=replace(facts.the_server, row=row))


@dataclass(frozen=True, slots=True)
class CreateExtension:
    """Install extensions, logged in as the owner."""

    database: str
    extensions: tuple[str, ...]

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        endpoint = replace(facts.the_instance.endpoint, database=self.database)
        postgres = access.services.postgres
        with access.admin().telling_how_to_make_room(facts.the_row.role, self.database):
            login = postgres.create_extension(endpoint, stored(facts), *self.extensions)
        return replace(facts, login=login)


@dataclass(frozen=True, slots=True)
class RecordExtensions:
    """Record the installed extensions, which the spec has to name from then on."""

    uid: str
    extensions: frozenset[str]

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        access.admin().tenants.rows.record_extensions(self.uid, self.extensions)
        row = replace(facts.the_row, extensions=self.extensions)
        return replace(facts, server=replace(facts.the_server, row=row))


@dataclass(frozen=True, slots=True)
class MarkUnmanaged:
    """Record that the Tenant went and its database stays."""

    uid: str

    def __call__(self, access: InstanceSession) -> None:
        access.admin().tenants.rows.retain(self.uid)


@dataclass(frozen=True, slots=True)
class DropDatabase:
    """Drop the database with this OID."""

    database: str
    oid: int

    def __call__(self, access: InstanceSession) -> None:
        access.admin().databases.drop_database(self.database, oid=self.oid)


def _secured(server: Snapshot, row: Row) -> Snapshot:
    database = server.database
    if database is None:
        return server
    secured = replace(
        database,
        allows_connections=database.allows_connections or not row.opened,
        public_privileges=frozenset(),
        keepers_missing=frozenset(),
    )
    return replace(server, row=replace(row, database_oid=database.oid), database=secured)

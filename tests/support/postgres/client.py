"""Helpers for tests of the PostgreSQL client."""

import secrets
import threading
import uuid
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

import psycopg
from psycopg import sql

from hooks.clients import (
    Admin,
    Credentials,
    Endpoint,
    Expiry,
    Postgres,
    Row,
)
from hooks.clients.postgres import PostgresServers
from hooks.clients.postgres.admin import Accounts
from hooks.clients.postgres.registry.rows import Rows
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Refused
from hooks_demo.servers.postgres import PostgresServer
from tests.support.postgres.sqlstates import INVALID_PASSWORD

# A role whose name starts with one of these groups joins it, and so gets its pg_hba.conf method.
AUTH_METHODS = {"trusted": "trust", "clear": "password", "rejected": "reject", "hashed": "md5"}


@dataclass(frozen=True)
class ServerEnvironment:
    """A server, and a registry in it that only this test uses."""

    server: PostgresServer
    schema: str
    version: int = 17
    admin_kind: str = "createrole"

    @property
    def endpoint(self) -> Endpoint:
        return Endpoint(
            host=self.server.host,
            hostaddr=self.server.hostaddr,
            port=self.server.port,
            database="postgres",
            ssl_mode="verify-full",
        )

    @property
    def login(self) -> Credentials:
        if self.admin_kind == "superuser":
            return self.superuser
        return Credentials(self.server.admin.name, self.server.admin.password)

    @property
    def superuser(self) -> Credentials:
        return Credentials(self.server.superuser.name, self.server.superuser.password)

    def servers(self, *, keep_connect: frozenset[str] = frozenset()) -> PostgresServers:
        return PostgresServers(
            ca_file=self.server.ca_file, schema=self.schema, keep_connect=keep_connect
        )

    def bind(self, deadline: Deadline | None = None) -> Postgres:
        return self.servers().bind(deadline or Deadline())

    def sql(self, statement: str, *names: str, database: str = "postgres") -> list[object]:
        """Run a statement as the superuser, with the names quoted; return its first column."""
        composed = sql.SQL(statement).format(*map(sql.Identifier, names))
        rows = self.server.sql(composed, database=database)
        if statement.startswith("CREATE ROLE") and names:
            group = names[0].partition("_")[0]
            if group in AUTH_METHODS:
                self.sql("GRANT {} TO {}", group, names[0])
        return [row[0] for row in rows]

    def query(self, statement: str, *values: object) -> list[tuple[object, ...]]:
        return self.server.sql(sql.SQL(statement), values)

    def stored_role(self, name: str) -> tuple[object, ...]:
        """Return a role's row of pg_authid, which must exist."""
        (role,) = self.query("SELECT * FROM pg_authid WHERE rolname = %s", name)
        return role

    def is_waiting(self, pid: int) -> bool:
        """Return whether a backend waits for a lock."""
        return bool(self.query("SELECT 1 FROM pg_locks WHERE pid = %s AND NOT granted", pid))


def planned(database: str, role: str | None = None) -> Row:
    """Return a planned row with new UIDs; the role's name defaults to the database's."""
    return Row(
        uid=str(uuid.uuid4()),
        instance_uid=str(uuid.uuid4()),
        instance_name="main",
        namespace="shop",
        name=database,
        database=database,
        role=role or database,
        kv_path=f"postgres/shop/{database}",
        secret_name=f"{database}-db",
    )


def credentials_of(row: Row, slot: str = "") -> Credentials:
    return Credentials(slot or row.role, f"password-of-{row.uid}", row.uid.encode())


def with_role(admin: Admin, row: Row) -> None:
    """Create a tenant's row and role."""
    admin.tenants.rows.insert_row(row)
    admin.tenants.roles.create_role(row.uid, credentials_of(row))


def provision(admin: Admin, row: Row) -> Row:
    """Create a tenant's row, role and database, and return the updated row."""
    with_role(admin, row)
    admin.databases.create_database(row.database, owner=row.role)
    admin.databases.secure_database(row.uid, row.database)
    admin.tenants.roles.open(row.uid, row.role)
    return not_none(admin.tenants.rows.row(row.uid))


def create_account(accounts: Accounts[Rows], row: Row) -> Row:
    """Create a row and a role that can log in, but no database; return the updated row."""
    accounts.rows.insert_row(row)
    accounts.roles.create_role(row.uid, credentials_of(row))
    accounts.roles.open(row.uid, row.role)
    return not_none(accounts.rows.row(row.uid))


def create_slot(accounts: Accounts[Rows], row: Row) -> Credentials:
    """Create an account's first slot, and let it log in. The row's database must exist."""
    credentials = credentials_of(row, f"{row.role}_a")
    accounts.slots.create_slot(row, credentials.username, connection_limit=-1, expiry=Expiry())
    accounts.slots.enable(row, credentials)
    return credentials


def terminated(sessions: Mapping[str, psycopg.Connection]) -> set[str]:
    """Return the keys of the sessions that the server has terminated."""
    names = set()
    for name, session in sessions.items():
        try:
            session.execute("SELECT 1")
        except psycopg.OperationalError:
            names.add(name)
    return names


def database_endpoint(env: ServerEnvironment, row: Row) -> Endpoint:
    return replace(env.endpoint, database=row.database)


def not_none[T](value: T | None) -> T:
    assert value is not None
    return value


def race(*actions: Callable[[], object]) -> list[EffectError | None]:
    """Run the actions concurrently, and return the error of each, or None."""
    start = threading.Barrier(len(actions))

    def run(action: Callable[[], object]) -> EffectError | None:
        start.wait(120)
        try:
            action()
        except EffectError as error:
            return error
        return None

    with ThreadPoolExecutor(len(actions)) as pool:
        return list(pool.map(run, actions))


def error_of(action: Callable[[], object]) -> EffectError | None:
    """Run an action, and return its error, or None."""
    return race(action)[0]


AWKWARD = "% %s %(a)s {0} {x} \" ' \\ $1"
"""The special characters of SQL, of psycopg's placeholders and of templates."""
PASSWORD = "correct horse"
WRONG_PASSWORD = Refused(
    "PostgreSQL",
    "cannot log in: the username or password is wrong, or the password has expired",
    code=INVALID_PASSWORD,
)


def make_role(env: ServerEnvironment, kind: str, options: str = "LOGIN") -> Credentials:
    """Create a role with PASSWORD; see AUTH_METHODS for the kinds."""
    name = f"{kind}_{secrets.token_hex(4)}"
    env.sql(f"CREATE ROLE {{}} PASSWORD '{PASSWORD}' {options}", name)
    return Credentials(name, PASSWORD)

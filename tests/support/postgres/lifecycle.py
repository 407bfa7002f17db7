"""Tenant lifecycle steps with assertions, and the admin roles that run them."""

from contextlib import closing
from dataclasses import replace
from secrets import token_hex

import psycopg

from hooks.clients import Admin, Credentials, Database, RegistryInfo, Role, Row, SessionInfo
from hooks.clients.postgres.errors import ConnectDenied
from hooks.core.errors import Denied, Refused
from hooks_demo.servers.postgres import Credentials as ServerLogin
from tests.support.docs.advice import POINTER
from tests.support.postgres.client import (
    ServerEnvironment,
    credentials_of,
    database_endpoint,
    error_of,
    not_none,
    planned,
)
from tests.support.postgres.sqlstates import DENIED, INVALID_AUTHORIZATION

LOGIN_REJECTED = Refused(
    "PostgreSQL",
    "cannot log in: the server rejects this role",
    fix="check pg_hba.conf, and whether the role has NOLOGIN",
    code=INVALID_AUTHORIZATION,
)
NO_CONNECT = ConnectDenied(
    "PostgreSQL", "cannot log in: the role may not connect to the database", code=DENIED
)


def make_role(env: ServerEnvironment, kind: str, options: str = "") -> Credentials:
    """Create a login role; see AUTH_METHODS in `client.py` for the kinds."""
    login = Credentials(f"{kind}_{token_hex(4)}", token_hex(12))
    env.sql(f"CREATE ROLE {{}} LOGIN PASSWORD '{login.password}' {options}", login.username)
    return login


def make_admin(env: ServerEnvironment, options: str) -> Credentials:
    """Create an admin role as a managed service would."""
    login = make_role(env, "admin", options)
    env.sql("GRANT CREATE ON DATABASE postgres TO {}", login.username)
    return login


def session(
    env: ServerEnvironment, database: str, login: Credentials
) -> closing[psycopg.Connection]:
    """Open a session without the controller's startup options."""
    parameters = env.server.parameters(
        ServerLogin(login.username, login.password), database=database
    )
    return closing(psycopg.connect("", **parameters))  # type: ignore[arg-type]  # all are text


def assert_lifecycle(env: ServerEnvironment, login: Credentials) -> None:
    """Create, use and drop a tenant as this admin role."""
    row = planned(f"shop-{token_hex(4)}")
    with env.bind().administer(env.endpoint, login) as admin:
        admin.registry.create()
        assert admin.registry.info() == RegistryInfo(1, None, writable=True)
        row = make(admin, row)
        use(env, row)
        admin.tenants.rows.record_extensions(row.uid, frozenset({"hstore"}))
        admin.tenants.rows.mark(row.uid, state="deleting", was=frozenset({"managed"}))
        drop(env, admin, row)
        assert admin.tenants.rows.row(row.uid) is None
    assert remains(env, row) == []


def make(admin: Admin, row: Row) -> Row:
    """Create the role and the database, and verify the catalog and the row after each step."""
    has_lock = admin.try_lock(row.uid)
    assert has_lock
    admin.tenants.rows.insert_row(row)
    admin.tenants.roles.create_role(row.uid, credentials_of(row))
    admin.databases.create_database(row.database, owner=row.role)
    role = not_none(admin.tenants.roles.role(row.role))
    database = not_none(admin.databases.database(row.database))
    assert role == Role(
        oid=role.oid,
        can_login=False,
        expired=False,
        connection_limit=-1,
        administered=True,
    )
    created = Database(
        oid=database.oid,
        owner_oid=role.oid,
        allows_connections=False,
        connection_limit=-1,
        is_template=False,
        public_privileges=frozenset({"CONNECT", "TEMPORARY"}),  # datacl is NULL
    )
    assert database == created
    admin.databases.secure_database(row.uid, row.database)
    assert admin.databases.database(row.database) == replace(
        created, allows_connections=True, public_privileges=frozenset()
    )
    admin.tenants.roles.open(row.uid, row.role)
    assert not_none(admin.tenants.roles.role(row.role)) == replace(role, can_login=True)
    recorded = replace(
        row, state="managed", role_oid=role.oid, database_oid=database.oid, was_enabled=True
    )
    assert admin.tenants.rows.row(row.uid) == recorded
    return recorded


def use(env: ServerEnvironment, row: Row) -> None:
    """Verify that only the tenant can connect, and that it has an owner's privileges."""
    endpoint = database_endpoint(env, row)
    login = credentials_of(row)
    servers = env.bind()
    assert error_of(lambda: servers.log_in(endpoint, make_role(env, "stranger"))) == NO_CONNECT
    with session(env, row.database, login) as connection:
        connection.execute("CREATE SCHEMA things")
        connection.execute("CREATE TABLE things.sold AS SELECT 1 AS one")
        connection.commit()
    servers.create_extension(endpoint, login, "hstore")
    extensions = frozenset({"plpgsql", "hstore"})
    assert servers.log_in(endpoint, login) == SessionInfo(row.role, row.database, extensions)
    assert error_of(
        lambda: servers.create_extension(endpoint, login, "pg_stat_statements")
    ) == untrusted(row)


def untrusted(row: Row) -> Denied:
    return Denied(
        "PostgreSQL",
        "cannot install extension pg_stat_statements: it or a dependency is not a trusted"
        " extension",
        fix="an extension's script can run code that was planted in the database, as the"
        f" superuser. If you accept that, then in database {row.database!r} {POINTER}, have a"
        ' superuser run CREATE EXTENSION "pg_stat_statements" SCHEMA public CASCADE',
        code=DENIED,
    )


def drop(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    """Drop the tenant while one of its sessions is open."""
    endpoint = database_endpoint(env, row)
    login = credentials_of(row)
    with session(env, row.database, login):
        admin.tenants.roles.forbid_login(row.role)
        assert error_of(lambda: env.bind().log_in(endpoint, login)) == LOGIN_REJECTED
        admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    admin.tenants.roles.drop_role(row.role, oid=not_none(row.role_oid))
    admin.tenants.rows.delete_row(row.uid)


def remains(env: ServerEnvironment, row: Row) -> list[object]:
    """Return the tenant's objects that remain on the server."""
    rows = env.query(
        """
        SELECT datname FROM pg_database WHERE datname = %s
        UNION ALL SELECT rolname FROM pg_roles WHERE rolname = %s
        UNION ALL SELECT description FROM pg_shdescription WHERE description LIKE %s
        UNION ALL SELECT roleid::text FROM pg_auth_members
            WHERE NOT EXISTS (SELECT FROM pg_roles WHERE oid = roleid)
        """,
        row.database,
        row.role,
        f"%{row.uid}%",
    )
    return [column for [column] in rows]

"""The documented repair SQL has the documented effects on a real server."""

import uuid
from collections.abc import Iterator, Mapping
from dataclasses import replace

import psycopg
import pytest
from psycopg.conninfo import make_conninfo

from hooks.clients import Admin, Credentials, Endpoint, Row, RowState, ServerInfo
from hooks.clients.postgres import PostgresServers
from hooks.core.deadline import Deadline
from hooks.instance.facts import Facts
from hooks.instance.gates import privileges_sufficient
from hooks.instance.spec import Spec
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import Credentials as Role
from hooks_demo.servers.postgres import PostgresServer
from tests.support.docs.pages import sql_blocks

OLD, NEW, INSTANCE, OLD_INSTANCE = (str(uuid.uuid4()) for _ in range(4))
PLACEHOLDERS = {
    "OLD_UID": OLD,
    "TENANT_UID": NEW,
    "INSTANCE_UID": INSTANCE,
    "OLD_INSTANCE_UID": OLD_INSTANCE,
}
RETAINED = Row(
    uid=OLD,
    instance_uid=INSTANCE,
    instance_name="shared",
    namespace="team-a",
    name="orders",
    database="orders",
    role="orders",
    kv_path="postgresql/team-a/orders",
    secret_name="shared-orders-postgresql",
    state="unmanaged",
)


@pytest.fixture(scope="module")
def server(
    authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[PostgresServer]:
    with PostgresServer.start(tmp_path_factory.mktemp("repairs"), authority) as running:
        yield running


@pytest.fixture
def admin(server: PostgresServer) -> Iterator[Admin]:
    """An admin session with an empty registry; teardown drops it and the test's objects."""
    endpoint = endpoint_of(server)
    login = server.admin
    servers = PostgresServers(ca_file=server.ca_file).bind(Deadline(60))
    with servers.administer(endpoint, Credentials(login.name, login.password)) as session:
        session.registry.create()
        yield session
    server.sql("DROP SCHEMA tenant_registry CASCADE")
    for name in ("orders", "orders_2025"):
        server.sql(f"DROP DATABASE IF EXISTS {name}")
        server.sql(f"DROP ROLE IF EXISTS {name}")


def endpoint_of(server: PostgresServer) -> Endpoint:
    return Endpoint(server.host, server.hostaddr, server.port, "postgres", "verify-full")


def run(
    server: PostgresServer, block: str, *, placeholders: Mapping[str, str] = PLACEHOLDERS
) -> list[str]:
    """Run the statements of a block as the admin role, and return their command tags."""
    for place in sorted(placeholders, key=len, reverse=True):
        block = block.replace(f"'{place}'", f"'{placeholders[place]}'")
    parameters = make_conninfo(**server.parameters(server.admin))
    with psycopg.connect(parameters, autocommit=True) as connection:
        statements = [statement for statement in block.split(";") if statement.strip()]
        return [str(connection.execute(each.encode()).statusmessage) for each in statements]


def provision(server: PostgresServer) -> None:
    """Create the role and the database with the documented restore SQL."""
    _rename, create_role, create_database = sql_blocks("A restored database")
    run(server, create_role + create_database)


def names(server: PostgresServer) -> set[object]:
    query = (
        "SELECT datname::text FROM pg_database UNION ALL SELECT rolname::text FROM pg_roles"
        " WHERE rolname LIKE 'orders%'"
    )
    return {name for (name,) in server.sql(query) if str(name).startswith("orders")}


@pytest.mark.parametrize("state", ["unmanaged", "deleting"])
@pytest.mark.postgresql(since=16)  # membership options
def test_removal_sql_drops_retained_database_role_and_row(
    server: PostgresServer, admin: Admin, state: RowState
) -> None:
    provision(server)
    admin.tenants.rows.insert_row(replace(RETAINED, state=state))
    look_up, _rename, remove = sql_blocks("Retained data without a Tenant")
    tags = run(server, look_up + remove)
    assert tags == ["SELECT 1", "SELECT 0", "DROP DATABASE", "DROP ROLE", "DELETE 1"]
    assert admin.tenants.rows.row(OLD) is None
    assert names(server) == set()


def test_cleanup_sql_keeps_managed_registry_row(server: PostgresServer, admin: Admin) -> None:
    managed = replace(RETAINED, state="managed")
    admin.tenants.rows.insert_row(managed)
    look_up, rename, remove = sql_blocks("Retained data without a Tenant")
    tags = run(server, look_up)
    assert tags == ["SELECT 0"]
    for block in (rename, remove):
        *_, delete = filter(str.strip, block.split(";"))
        tags = run(server, delete)
        assert tags == ["DELETE 0"]
    assert admin.tenants.rows.row(OLD) == managed


@pytest.mark.parametrize("state", ["unmanaged", "deleting"])
@pytest.mark.postgresql(since=16)  # membership options
def test_rename_sql_keeps_retained_database_and_role(
    server: PostgresServer, admin: Admin, state: RowState
) -> None:
    provision(server)
    admin.tenants.rows.insert_row(replace(RETAINED, state=state))
    _look_up, rename, _remove = sql_blocks("Retained data without a Tenant")
    tags = run(server, rename)
    assert tags == ["ALTER DATABASE", "ALTER ROLE", "DELETE 1"]
    assert admin.tenants.rows.row(OLD) is None
    assert names(server) == {"orders_2025"}


@pytest.mark.parametrize("kind", ["DATABASE", "ROLE"])
def test_cleanup_sql_keeps_row_whose_database_or_role_remains(
    server: PostgresServer, admin: Admin, kind: str
) -> None:
    server.sql(f"CREATE {kind} orders")
    admin.tenants.rows.insert_row(RETAINED)
    _look_up, rename, remove = sql_blocks("Retained data without a Tenant")
    for block in (rename, remove):
        *_, delete = filter(str.strip, block.split(";"))
        tags = run(server, delete)
        assert tags == ["DELETE 0"]


def test_registry_query_returns_row(server: PostgresServer, admin: Admin) -> None:
    admin.tenants.rows.insert_row(RETAINED)
    (inspect,) = (block for block in sql_blocks("Repairs by hand") if block.startswith("SELECT n"))
    tags = run(server, inspect)
    assert tags == ["SELECT 1"]


def test_documented_admin_role_has_sufficient_privileges(server: PostgresServer) -> None:
    (block,) = sql_blocks("The admin role")
    server.sql("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")  # as the page suggests
    for statement in filter(str.strip, block.split(";")):
        server.sql(statement.encode())
    try:
        role = Role("hooks_admin", "a-password")
        server.sql(f"ALTER ROLE {role.name} PASSWORD '{role.password}'")
        info = server_info(server, Credentials(role.name, role.password))
    finally:
        server.sql("GRANT CONNECT ON DATABASE postgres TO PUBLIC")
        server.sql("DROP OWNED BY hooks_admin")
        server.sql("DROP ROLE hooks_admin")
    spec = Spec(uid=INSTANCE, name="shared", endpoint=endpoint_of(server))
    verdict = privileges_sufficient(Facts(spec=spec, credentials=Credentials("", ""), server=info))
    assert info.superuser is False
    assert type(verdict).__name__ == "Met"


def server_info(server: PostgresServer, login: Credentials) -> ServerInfo:
    servers = PostgresServers(ca_file=server.ca_file).bind(Deadline(20))
    with servers.administer(endpoint_of(server), login) as session:
        return session.server()

"""After a restore from a dump, a recorded OID may belong to an unrelated object."""

import secrets
from contextlib import ExitStack
from dataclasses import replace

import psycopg
import pytest
from psycopg import sql

from hooks.clients import Admin, Row
from hooks.core.deadline import Deadline
from tests.support.postgres.client import (
    ServerEnvironment,
    credentials_of,
    not_none,
    planned,
    provision,
    with_role,
)

pytestmark = pytest.mark.matrix


@pytest.fixture
def retained(admin: Admin) -> Row:
    """The row of a retained Tenant, whose OIDs are never updated."""
    row = replace(planned(f"left_{secrets.token_hex(4)}"), state="unmanaged")
    admin.tenants.rows.insert_row(row)
    return row


def record(
    env: ServerEnvironment, uid: str, role: str, database: str = "", table: str = "tenant"
) -> None:
    """Record the OIDs of this role and database in a registry row."""
    update = sql.SQL(
        "UPDATE {} SET role_oid = (SELECT oid FROM pg_roles WHERE rolname = %s),"
        " database_oid = (SELECT oid FROM pg_database WHERE datname = %s) WHERE uid = %s"
    )
    table_name = sql.Identifier(env.schema, table)
    env.server.sql(update.format(table_name), [role, database, uid])


@pytest.fixture
def unmanaged_role(env: ServerEnvironment, retained: Row) -> str:
    """An unmanaged role, whose OID the registry records for a role that no longer exists."""
    name = f"stranger_{secrets.token_hex(4)}"
    env.sql("CREATE ROLE {} LOGIN PASSWORD 'theirs'", name)
    record(env, retained.uid, name, "postgres")
    return name


@pytest.mark.usefixtures("unmanaged_role")
def test_reused_oid_is_not_reported_as_rename(
    env: ServerEnvironment, admin: Admin, row: Row, retained: Row
) -> None:
    held = admin.tenants.snapshot(retained.uid)
    assert held.renamed_role is None
    assert held.renamed_database is None
    provision(admin, row)
    record(env, retained.uid, row.role, row.database)
    held = admin.tenants.snapshot(retained.uid)
    assert held.renamed_role is None
    assert held.renamed_database is None


@pytest.mark.parametrize("origin", ["created", "imported"])
def test_objects_of_another_registry_are_not_reported_as_renamed(
    env: ServerEnvironment, admin: Admin, row: Row, origin: str
) -> None:
    provision(admin, row)
    theirs = f"theirs_{secrets.token_hex(4)}"
    env.sql("CREATE ROLE {0}; COMMENT ON ROLE {0} IS 'made by database-hooks'", theirs)
    if origin == "created":
        env.sql("CREATE DATABASE {0} OWNER {0}", theirs)
        record(env, row.uid, theirs, theirs)
    else:
        env.sql("COMMENT ON ROLE {} IS NULL", row.role)
        record(env, row.uid, theirs, "postgres")

    snapshot = admin.tenants.snapshot(row.uid)

    assert snapshot.renamed_role is None
    assert snapshot.renamed_database is None


@pytest.mark.parametrize("table", ["tenant", "login"])
def test_reused_oid_does_not_hide_membership_in_login_of_another_team(
    env: ServerEnvironment, admin: Admin, row: Row, retained: Row, table: str
) -> None:
    with_role(admin, row)
    reader = planned(retained.database, f"reader_{secrets.token_hex(4)}")
    admin.logins.rows.insert_row(reader)
    admin.logins.roles.create_role(reader.uid, credentials_of(reader))
    env.sql("GRANT {} TO {}", reader.role, row.role)
    stale = retained if table == "tenant" else reader
    record(env, stale.uid, row.role, table=table)

    role = not_none(admin.tenants.roles.role(row.role))

    assert {each.role for each in role.memberships} == {reader.role}


def test_membership_in_unmanaged_role_with_reused_oid_is_ignored(
    env: ServerEnvironment, admin: Admin, row: Row, unmanaged_role: str
) -> None:
    with_role(admin, row)
    env.sql("GRANT {} TO {}", unmanaged_role, row.role)
    assert not_none(admin.tenants.roles.role(row.role)).memberships == frozenset()


def test_role_with_reused_oid_can_retain_connect(
    env: ServerEnvironment, admin: Admin, row: Row, unmanaged_role: str
) -> None:
    row = provision(admin, row)
    keeping = env.servers(keep_connect=frozenset({unmanaged_role}))
    with keeping.bind(Deadline()).administer(env.endpoint, env.login) as second:
        assert not_none(second.databases.database(row.database)).roles_lacking_connect == {
            unmanaged_role
        }


@pytest.mark.usefixtures("unmanaged_role")
def test_hand_over_skips_unmanaged_role_with_reused_oid(admin: Admin, retained: Row) -> None:
    assert admin.tenants.roles.hand_over(retained.instance_uid) == ""


def test_session_of_unmanaged_role_is_not_terminated(
    env: ServerEnvironment, admin: Admin, row: Row, unmanaged_role: str, sessions: ExitStack
) -> None:
    with_role(admin, row)
    env.sql("GRANT {} TO {} WITH ADMIN OPTION", row.role, unmanaged_role)
    login = {"user": unmanaged_role, "password": "theirs"}
    parameters = env.server.parameters(env.server.superuser) | login
    theirs = sessions.enter_context(psycopg.connect("", **parameters))  # type: ignore[arg-type]  # all are text
    theirs.execute(f'GRANT "{row.role}" TO "{unmanaged_role}"')
    admin.tenants.roles.forbid_login(row.role)
    assert theirs.execute("SELECT 1").fetchall() == [(1,)]


def test_logins_of_other_namespaces_are_disabled_by_name(
    env: ServerEnvironment, admin: Admin, row: Row, unmanaged_role: str
) -> None:
    row = provision(admin, row)
    reader = replace(planned(row.database, f"reader_{secrets.token_hex(4)}"), name="reader")
    logins = admin.logins
    logins.rows.insert_row(reader)
    logins.roles.create_role(reader.uid, credentials_of(reader))
    logins.roles.open(reader.uid, reader.role)
    record(env, reader.uid, unmanaged_role, table="login")
    admin.logins.roles.forbid_logins_elsewhere(row.database, "another")
    assert not_none(admin.tenants.roles.role(reader.role)).can_login is False
    assert not_none(admin.tenants.roles.role(unmanaged_role)).can_login is True

"""Ending a role's access terminates all of its sessions, and others only if they block that."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from hooks.clients.postgres.connecting.connection import PostgresConnection
from tests.support.postgres.client import (
    create_account,
    create_slot,
    credentials_of,
    make_role,
    planned,
    terminated,
)
from tests.support.server.process import until

CHANGE_PASSWORD = "BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'uncommitted'"
WRITE = "BEGIN; CREATE TEMPORARY TABLE t (); INSERT INTO t DEFAULT VALUES"


@pytest.fixture
def login(admin, row):
    return create_account(admin.logins, replace(row, database="postgres"))


def disable(admin, login):
    admin.logins.roles.forbid_login(login.role)


def move_database(admin, login):
    admin.logins.roles.forbid_logins_elsewhere(login.database, "another")


def retire(admin, login):
    slots = admin.logins.slots
    slots.retire(login, login.role, slots.members(login).original)


def drop(admin, login):
    admin.logins.roles.drop_role(login.role, oid=login.role_oid)


@pytest.mark.parametrize("end_access", [disable, retire, drop])
def test_only_the_roles_own_sessions_are_terminated(admin, login, other, connect, end_access):
    clients = {
        "idle": connect(credentials_of(login)),
        "blocking": connect(credentials_of(login), CHANGE_PASSWORD),
        "other": connect(credentials_of(other)),
        "other's slot": connect(create_slot(admin.tenants, other)),
    }

    end_access(admin, login)

    assert terminated(clients) == {"idle", "blocking"}


@pytest.mark.parametrize("end_access", [disable, retire, drop])
def test_client_that_reconnects_before_the_role_is_altered_is_terminated(
    admin, login, connect, monkeypatch, end_access
):
    # Deletion disables the original role in an earlier step, but a slot can outlast that role.
    credentials = create_slot(admin.logins, login) if end_access is drop else credentials_of(login)
    clients = {}
    change = admin.logins.roles.change

    def reconnect_and_change(*arguments):
        if not clients:
            clients["reconnected"] = connect(credentials)
        change(*arguments)

    monkeypatch.setattr(admin.logins.roles, "change", reconnect_and_change)

    end_access(admin, login)

    assert terminated(clients) == {"reconnected"}


@pytest.mark.parametrize("case", ["retired", "moved", "moved slot"])
def test_client_that_has_authenticated_but_is_not_listed_yet_is_terminated(
    env, admin, login, connect, monkeypatch, case
):
    end_access = retire if case == "retired" else move_database
    credentials = (
        create_slot(admin.logins, login) if case == "moved slot" else credentials_of(login)
    )
    # A backend locks its database after its login is accepted, and before it lists its session.
    env.sql("CREATE DATABASE {}", login.name)
    holder = connect(env.superuser, f"BEGIN; ALTER DATABASE {login.name} RENAME TO uncommitted")
    waiting = "SELECT FROM pg_locks WHERE classid = 'pg_database'::regclass AND NOT granted"
    run = PostgresConnection.rows

    def finish_login():
        holder.close()
        return starting.result()

    def finish_login_during_a_pause(connection, query, *values):
        if "pg_sleep" in str(query):
            finish_login()
        return run(connection, query, *values)

    monkeypatch.setattr(PostgresConnection, "rows", finish_login_during_a_pause)
    with ThreadPoolExecutor(1) as pool:
        starting = pool.submit(connect, credentials, dbname=login.name, connect_timeout=60)
        until(lambda: holder.execute(waiting).rowcount)
        try:
            end_access(admin, login)
        finally:
            client = finish_login()

    assert terminated({"late": client}) == {"late"}


@pytest.mark.postgresql(since=16)  # earlier, only a superuser can alter a role with REPLICATION
def test_retirement_terminates_a_replication_client(env, admin, login, connect):
    env.sql("ALTER ROLE {} REPLICATION", login.role)
    clients = {"consumer": connect(credentials_of(login), replication="database")}

    retire(admin, login)

    assert terminated(clients) == {"consumer"}


def test_retirement_terminates_clients_after_the_admin_role_lost_its_membership(
    env, admin, login, connect
):
    clients = {"application": connect(credentials_of(login))}
    connect(env.login, f"REVOKE {login.role} FROM CURRENT_USER")

    retire(admin, login)

    assert terminated(clients) == {"application"}


def test_drop_terminates_another_tenants_session_only_if_it_grants_to_the_role(
    admin, login, other, connect
):
    oid = login.role_oid
    statements = {
        "grant": f"{WRITE}; GRANT SELECT ON t TO {login.role}",
        "unrelated write": WRITE,
        "advisory lock": f"SELECT pg_advisory_lock('pg_authid'::regclass::int, {oid})",
        "same OID": f"BEGIN; SELECT lo_create({oid}); COMMENT ON LARGE OBJECT {oid} IS 'locked'",
    }
    clients = {name: connect(credentials_of(other), each) for name, each in statements.items()}

    drop(admin, login)

    assert terminated(clients) == {"grant"}


@pytest.mark.parametrize("change", ["revocation", "limit"])
def test_blocked_change_terminates_only_the_accounts_session_that_alters_a_role(
    env, admin, login, other, connect, change
):
    slot = create_slot(admin.logins, login)
    person = make_role(env, "person", f"LOGIN IN ROLE {login.role} ROLE {env.login.username}")
    clients = {
        "altering": connect(slot, CHANGE_PASSWORD),
        "writing": connect(slot, WRITE),
        "listing roles": connect(slot, "BEGIN; SELECT FROM pg_roles"),
        "another account": connect(credentials_of(other), CHANGE_PASSWORD),
        "unmanaged member": connect(person, CHANGE_PASSWORD),
    }

    if change == "limit":
        admin.limits.set_limit(login.role, 5)
    else:
        admin.logins.roles.sessions.end_altering(login.role_oid)

    assert terminated(clients) == {"altering"}


def test_limit_that_is_already_set_terminates_no_session(admin, other, connect):
    clients = {"altering": connect(credentials_of(other), CHANGE_PASSWORD)}

    admin.limits.set_limit(other.role, -1)

    assert terminated(clients) == set()


def test_moved_database_disables_only_the_logins_of_its_former_namespace(env, admin, login):
    new = replace(planned(login.database, f"{login.role}_new"), namespace="another")
    elsewhere = planned(f"{login.role}_elsewhere")
    for each in (new, elsewhere):
        create_account(admin.logins, each)
    unmanaged = make_role(env, "unmanaged", f"LOGIN ADMIN {env.login.username}").username
    admin.logins.rows.insert_row(planned(login.database, unmanaged))

    move_database(admin, login)

    names = (login.role, new.role, elsewhere.role, unmanaged)
    assert [name for name in names if not admin.logins.roles.role(name).can_login] == [login.role]


def test_session_that_is_slow_to_end_does_not_keep_other_logins_open(admin, login, connect):
    second = create_account(admin.logins, planned(login.database, f"{login.role}_second"))
    backend = connect(credentials_of(login)).info.backend_pid

    os.kill(backend, signal.SIGSTOP)
    try:
        move_database(admin, login)
    finally:
        os.kill(backend, signal.SIGCONT)

    names = (login.role, second.role)
    assert [name for name in names if admin.logins.roles.role(name).can_login] == []

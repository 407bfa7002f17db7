"""A reported problem blocks neither a password change nor a downgrade."""

# ruff: noqa: S608  the names in the statements are the test's own
from __future__ import annotations

import pytest

from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import Login
from tests.login.house import may
from tests.login.privileges import DENIED, attempt, follow, sync

PASSWORD = "a-new-password"


def alter_login(change):
    return lambda house: house.operator(f"ALTER ROLE {house.name}_reader {change}")


def retain_tenant(house):
    house.edit(deletionPolicy="Retain")
    house.delete()
    assert house.settle() == {}


def change_login_password(house):
    values = {"username": f"{house.name}_reader", "password": PASSWORD}
    house.kv.create_or_update_secret(f"{house.path}/reader", values, mount_point=MOUNT)


def assert_new_password_works(house):
    assert house.secret()["password"] == PASSWORD
    with house.session(Login(house.name, PASSWORD)):
        pass


TENANT_PROBLEMS = {
    "attribute": lambda house: house.operator("ALTER ROLE {me} CREATEDB BYPASSRLS"),
    "membership": lambda house: house.operator("GRANT pg_read_server_files TO {me}"),
    "template": lambda house: house.operator("ALTER DATABASE {me} IS_TEMPLATE true"),
    "unknown extension": lambda house: house.edit(extensions=["nonesuch"]),
    "untrusted extension": lambda house: house.edit(extensions=["dblink"]),
    "immutable field": lambda house: house.force(loginRole="other"),
}


@pytest.mark.parametrize("problem", TENANT_PROBLEMS)
def test_a_tenants_new_password_reaches_role_and_secret(house, problem):
    TENANT_PROBLEMS[problem](house)
    reported = house.after()
    house.put(username=house.name, password=PASSWORD)
    assert (house.after(), reported[0] == "Ready") == (reported, False)
    assert_new_password_works(house)


def test_a_replication_role_gets_its_password_or_the_statement_that_allows_it(house):
    house.operator("ALTER ROLE {me} REPLICATION")
    house.put(username=house.name, password=PASSWORD)
    house.settle()
    if int(house.asked("SHOW server_version_num")[0]) < 160000:  # only a superuser can alter it
        house.wait(7200)  # past the refresh interval
        house.project()
        with house.session(Login(house.name, house.secret()["password"])):
            pass
        follow(house, house.ready()["message"])
        house.settle()
    assert_new_password_works(house)


LOGIN_PROBLEMS = {
    "attribute": alter_login("REPLICATION"),
    "NOLOGIN": alter_login("NOLOGIN"),
    "lost credential": lambda house: house.services().credentials.destroy(f"{house.path}/reader"),
    "open schema": lambda house: house.owner("GRANT CREATE ON SCHEMA public TO PUBLIC"),
    "deleted Tenant": retain_tenant,
}


@pytest.mark.parametrize("problem", LOGIN_PROBLEMS)
def test_a_downgrade_reaches_open_sessions(house, problem):
    house.owner("CREATE TABLE t ()")
    house.hired(access="ReadWrite")
    with house.session(house.login_of("reader")) as session:
        LOGIN_PROBLEMS[problem](house)
        house.change("reader", access="ReadOnly")
        assert (sync(house)[0] == "Ready", may(session, "DELETE FROM t")) == (False, DENIED)


def test_an_upgrade_waits_until_the_problem_is_fixed(house):
    house.owner("CREATE TABLE t ()")
    house.hired()
    retain_tenant(house)
    house.change("reader", access="ReadWrite")
    change_login_password(house)
    assert (sync(house)[0], attempt(house, "DELETE FROM t")) == ("TenantNotReady", DENIED)
    assert house.login_of("reader").password == PASSWORD


def test_a_failing_password_change_does_not_block_a_downgrade(house):
    house.owner("CREATE TABLE t ()")
    house.hired(access="ReadWrite")
    with house.session(house.login_of("reader")) as session:
        session.execute("ALTER ROLE CURRENT_USER PASSWORD 'mine'")
        session.execute("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'locked'")
        house.change("reader", access="ReadOnly")
        house.sync_login()
        assert may(session, "ROLLBACK", "DELETE FROM t") == DENIED


def test_a_failing_downgrade_does_not_block_a_password_change(house):
    house.hired(access="ReadWrite")
    with house.session(house.login()) as owner:
        owner.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", [f"{house.name}_reader"])
        house.change("reader", access="ReadOnly")
        assert sync(house)[0] == "ProvisioningFailed"
        change_login_password(house)
        assert sync(house)[0] == "ProvisioningFailed"
    assert (house.login_of("reader").password, attempt(house, "SELECT")) == (PASSWORD, "yes")


def test_a_role_that_is_not_the_recorded_one_is_left_alone(house):
    house.hired(access="ReadWrite")
    house.operator(
        f"UPDATE tenant_registry.login SET role_oid = 1 WHERE database_name = '{house.name}'"
    )
    house.change("reader", access="ReadOnly")
    change_login_password(house)
    house.effects.clear()
    assert (sync(house)[0], house.effects) == ("Conflict", [])

"""A login's status follows the catalog after what owners and DBAs do by hand."""

# ruff: noqa: S608  the names in the statements are the test's own
from __future__ import annotations

import pytest

from hooks.tenant.adopt import adopt
from tests.login.house import may
from tests.login.privileges import DENIED, attempt, dump, follow, reapply, restore, sync
from tests.tenant.fuse import Fuse
from tests.tenant.world import LOGINS, NAMESPACE

IN_SYNC = ("Ready", "AsSpecified")


@pytest.fixture
def role(house):
    """The role of a Ready ReadOnly login, in a database with two tables."""
    house.owner("CREATE TABLE t (i serial); INSERT INTO t VALUES (1), (2); CREATE TABLE pay ()")
    house.hired()
    return f"{house.name}_reader"


def set_access(house, access):
    house.change("reader", access=access)
    assert sync(house)[:2] == IN_SYNC


def secure_rows(house, role):
    house.owner(
        "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
        "CREATE POLICY app ON t TO {me} USING (i = 1)",
        f"CREATE POLICY report ON t TO {role} USING (true)",
    )


def rows_of_owner(house):
    return len(house.postgres.sql("TABLE t", login=house.login(), database=house.name))


def test_a_policy_for_the_login_never_applies_to_the_owner(house, role):
    secure_rows(house, role)
    seen = {rows_of_owner(house)}
    fuse = Fuse(before=lambda _write: seen.add(rows_of_owner(house)))
    house.ask_to_leave()
    for _ in range(8):
        if house.cluster.get(LOGINS, NAMESPACE, "reader"):
            house.sync("reader", wrap=fuse.services, kind=LOGINS)
            house.project()
    assert (seen, house.left_of_logins()) == ({1}, set())


def test_the_owners_membership_in_a_login_is_revoked_or_reported(house, role):
    secure_rows(house, role)
    house.postgres.sql(f"GRANT {role} TO {house.name}", login=house.postgres.admin)
    assert (rows_of_owner(house), house.after()[0]) == (2, "Ready")
    assert (sync(house)[:2], rows_of_owner(house)) == (IN_SYNC, 1)

    house.operator(f"CREATE ROLE {{aside}} IN ROLE {role}", "GRANT {aside} TO {me}")
    ready, _, message = sync(house)
    assert (ready, "row security policies" in message) == ("ProvisioningFailed", True)
    follow(house, message)
    assert (sync(house)[:2], rows_of_owner(house)) == (IN_SYNC, 1)


@pytest.mark.usefixtures("role")
def test_the_logins_own_credentials_end_its_sessions(house):
    terminate = (
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE usename = session_user AND pid <> pg_backend_pid()"
    )
    with house.session(house.login_of("reader")) as session:
        assert attempt(house, terminate) == "yes"
        assert may(session, "SELECT pg_sleep(5)") != "yes"


def test_a_restore_of_wider_privileges_is_corrected_and_grants_nothing(house, role):
    set_access(house, "ReadWrite")
    archive = dump(house)
    set_access(house, "ReadOnly")
    restore(house, archive)
    house.owner(f"REVOKE SELECT ON pay FROM {role}; GRANT TRUNCATE ON pay TO {role}")
    assert attempt(house, "DELETE FROM t") == "yes"
    assert sync(house)[0] == "Ready"
    house.owner("CREATE TABLE later ()")
    for each in ("DELETE FROM t", "DELETE FROM later", "SELECT nextval('t_i_seq')", "TABLE pay"):
        assert attempt(house, each) == DENIED, each
    assert attempt(house, "TABLE t", "TRUNCATE pay") == "yes"


def test_a_restore_into_a_new_database_keeps_the_owners_revokes(house, role):
    house.owner(f"REVOKE SELECT ON pay FROM {role}")
    archive = dump(house)
    house.operator("DROP DATABASE {me} WITH (FORCE)", "CREATE DATABASE {me} OWNER {me}")
    restore(house, archive)
    house.operator("REVOKE CREATE ON SCHEMA public FROM PUBLIC", database=house.name)
    adopt(house.services(), house.config, (NAMESPACE, house.name), frozenset({"restored"}))
    house.settle()
    assert sync(house)[:2] == ("Ready", "MissingPrivileges")
    assert (attempt(house, "TABLE t"), attempt(house, "TABLE pay")) == ("yes", DENIED)


def test_lost_privileges_are_granted_only_on_request_and_only_once(house, role):
    house.owner(
        "DROP OWNED BY CURRENT_USER", "CREATE SCHEMA app CREATE TABLE a () CREATE TABLE b ()"
    )
    ready, match, message = sync(house)
    assert (ready, match) == ("ProvisioningFailed", "MissingPrivileges")
    assert attempt(house, "TABLE app.a") == DENIED
    reapply(house, message)
    assert (sync(house)[:2], attempt(house, "TABLE app.a")) == (IN_SYNC, "yes")

    house.owner(f"REVOKE SELECT ON app.a FROM {role}")
    house.cluster.replace_status(house.get(LOGINS, "reader", NAMESPACE) | {"status": {}})
    ready, _, message = sync(house)
    assert (ready, "lacks SELECT on table app.a." in message) == ("Ready", True)
    assert attempt(house, "TABLE app.a") == DENIED

    house.owner(f"REVOKE CONNECT ON DATABASE {{me}} FROM {role}")
    ready, _, message = sync(house)
    assert (ready, "CONNECT on database" in message) == ("ProvisioningFailed", True)
    reapply(house, message)
    assert sync(house)[:2] == IN_SYNC


@pytest.mark.usefixtures("role")
def test_tables_of_another_role_are_reported_with_the_grant_that_it_must_run(house):
    restore(house, dump(house), "--no-owner", "--no-acl", "--schema=public")
    ready, _, message = sync(house)
    assert (ready, "kubectl" in message) == ("ProvisioningFailed", False)
    follow(house, message)
    assert (sync(house)[:2], attempt(house, "TABLE t")) == (IN_SYNC, "yes")


def test_the_owners_grants_stay_and_are_reported_until_access_changes(house, role):
    grants = (
        f"GRANT UPDATE (i) ON t TO {role}; GRANT SELECT ON pay TO {role} WITH GRANT OPTION;"
        f" ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO {role}"
    )
    house.owner(grants)
    ready, match, message = sync(house)
    assert (ready, match, attempt(house, "UPDATE t SET i = 1")) == (
        "Ready",
        "ExcessPrivileges",
        "yes",
    )
    assert "UPDATE (i) on table public.t" in message
    assert "future tables in schema public" in message
    house.effects.clear()
    assert (house.sync_login(), house.effects) == (house.sync_login(), [])
    follow(house, message)
    assert sync(house)[:2] == IN_SYNC

    set_access(house, "ReadWrite")
    house.owner(grants)
    set_access(house, "ReadOnly")
    house.owner("CREATE TABLE later ()")
    assert {attempt(house, "UPDATE t SET i = 1"), attempt(house, "DELETE FROM later")} == {DENIED}


def test_indirect_privileges_are_reported(house, role):
    house.operator(
        f"CREATE ROLE {{aside}} IN ROLE pg_read_all_stats ROLE {role}",
        "GRANT DELETE ON t TO {aside}; GRANT INSERT ON t TO PUBLIC",
        f"ALTER TABLE pay OWNER TO {role}",
        "CREATE FUNCTION f() RETURNS void SECURITY DEFINER LANGUAGE sql AS ''",
        database=house.name,
    )
    assert sync(house)[2].partition("ReadOnly: ")[2].split("; ") == [
        "membership in pg_read_all_stats",
        "EXECUTE on SECURITY DEFINER routine public.f()",
        "ownership of table public.pay",
        f'DELETE on table public.t through "aside_{house.name}"',
        "INSERT on table public.t through PUBLIC",
    ]


@pytest.mark.usefixtures("role")
def test_a_schema_that_is_opened_to_public_later_is_reported(house):
    house.owner("GRANT CREATE ON SCHEMA public TO PUBLIC")
    ready, _, message = sync(house)
    assert ready == "ProvisioningFailed"
    follow(house, message)
    assert sync(house)[:2] == IN_SYNC


def test_a_login_at_its_connection_limit_is_still_corrected(house, role):
    with house.session(house.login_of("reader")) as session:
        house.operator(f"ALTER ROLE {role} CONNECTION LIMIT 1")
        house.owner(f"ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {role}; CREATE TABLE n ()")
        assert (sync(house)[:2], may(session, "DELETE FROM n")) == (IN_SYNC, DENIED)


def test_a_superusers_grant_delays_the_deletion_with_working_advice(house, role):
    grant = f"GRANT SELECT ON ALL TABLES IN SCHEMA public TO {role}"
    house.operator("CREATE EXTENSION pg_stat_statements", grant, database=house.name)
    assert sync(house)[:2] == IN_SYNC
    house.ask_to_leave()
    message = sync(house)[2]
    assert "view public.pg_stat_statements" in message
    follow(house, message)
    assert (house.settle_login(), house.left_of_logins()) == ({}, set())


@pytest.mark.usefixtures("role")
def test_a_tenant_that_was_recreated_with_another_database_is_named(house):
    house.delete()
    house.settle()
    house.born(database=f"{house.name}_new")
    ready, _, message = sync(house)
    assert (ready, f"now has database '{house.name}_new'" in message) == ("Conflict", True)
    house.fire()
    house.operator("REVOKE CREATE ON SCHEMA public FROM PUBLIC", database=f"{house.name}_new")
    house.hired()

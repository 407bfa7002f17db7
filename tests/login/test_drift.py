"""A login's status follows the catalog after what owners and DBAs do by hand."""

# ruff: noqa: S608  the names in the statements are the test's own

import re

import pytest

from hooks.tenant.adopt import adopt
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import (
    IN_SYNC,
    MISSING,
    assert_ready_with,
    attempt,
    dump,
    follow,
    match_reason,
    reapply,
    restore,
)
from tests.support.docs.advice import POINTER
from tests.support.faults import FaultInjector
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = pytest.mark.matrix


@pytest.fixture
def role(env):
    """The role of a Ready ReadOnly login, in a database with two tables."""
    env.as_owner("CREATE TABLE t (i serial); INSERT INTO t VALUES (1), (2); CREATE TABLE pay ()")
    env.create_ready_login()
    return f"{env.name}_reader"


def set_access(env, access):
    env.edit_login("reader", access=access)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)


def secure_rows(env, role):
    env.as_owner(
        "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
        "CREATE POLICY app ON t TO {me} USING (i = 1)",
        f"CREATE POLICY report ON t TO {role} USING (true)",
    )


def rows_of_owner(env):
    return len(env.postgres.sql("TABLE t", login=env.owner_credentials(), database=env.name))


def test_login_row_policy_never_applies_to_owner(env, role):
    secure_rows(env, role)
    seen = {rows_of_owner(env)}
    injector = FaultInjector(before=lambda _write: seen.add(rows_of_owner(env)))
    env.request_deletion()
    for _ in range(8):
        if env.cluster.get(LOGINS, NAMESPACE, "reader"):
            env.sync("reader", wrap=injector.services, kind=LOGINS)
            env.project()
    assert seen == {1}
    assert env.login_resources() == set()


@pytest.mark.exhaustive
def test_owner_membership_in_login_is_revoked_or_reported(env, role):
    secure_rows(env, role)
    env.postgres.sql(f"GRANT {role} TO {env.name}", login=env.postgres.admin)
    assert rows_of_owner(env) == 2
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert rows_of_owner(env) == 1

    env.as_superuser(f"CREATE ROLE {{aside}} IN ROLE {role}", "GRANT {aside} TO {me}")
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "ProvisioningFailed"
    assert "row security policies" in message
    follow(env, message)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert rows_of_owner(env) == 1


@pytest.mark.usefixtures("role")
def test_login_credentials_can_terminate_own_sessions(env):
    terminate = (
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE usename = session_user AND pid <> pg_backend_pid()"
    )
    with env.session(env.credentials_of("reader")) as session:
        outcome = attempt(env, terminate)
        assert outcome == SUCCEEDED
        assert try_sql(session, "SELECT pg_sleep(5)") != SUCCEEDED


@pytest.mark.exhaustive
def test_restored_excess_privileges_are_revoked_without_new_grants(env, role):
    set_access(env, "ReadWrite")
    archive = dump(env)
    set_access(env, "ReadOnly")
    restore(env, archive)
    env.as_owner(f"REVOKE SELECT ON pay FROM {role}; GRANT TRUNCATE ON pay TO {role}")
    assert attempt(env, "DELETE FROM t") == SUCCEEDED
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    env.as_owner("CREATE TABLE later ()")
    for each in ("DELETE FROM t", "DELETE FROM later", "SELECT nextval('t_i_seq')", "TABLE pay"):
        assert attempt(env, each) == DENIED, each
    assert attempt(env, "TABLE t", "TRUNCATE pay") == SUCCEEDED


@pytest.mark.exhaustive
def test_restore_into_new_database_keeps_owner_revokes(env, role):
    env.as_owner(f"REVOKE SELECT ON pay FROM {role}")
    archive = dump(env)
    env.as_superuser("DROP DATABASE {me} WITH (FORCE)", "CREATE DATABASE {me} OWNER {me}")
    restore(env, archive)
    env.as_superuser("REVOKE CREATE ON SCHEMA public FROM PUBLIC", database=env.name)
    adopt(env.services(), env.config, (NAMESPACE, env.name), frozenset({"restored"}))
    env.settle()
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert attempt(env, "TABLE t") == SUCCEEDED
    assert attempt(env, "TABLE pay") == DENIED


@pytest.mark.exhaustive
def test_lost_privileges_are_granted_only_on_request_and_only_once(env, role):
    env.as_owner(
        "DROP OWNED BY CURRENT_USER", "CREATE SCHEMA app CREATE TABLE a () CREATE TABLE b ()"
    )
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "ProvisioningFailed"
    assert match_reason(env) == "MissingPrivileges"
    assert attempt(env, "TABLE app.a") == DENIED
    reapply(env, message)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert attempt(env, "TABLE app.a") == SUCCEEDED

    env.as_owner(f"REVOKE SELECT ON app.a FROM {role}")
    env.cluster.replace_status(env.get(LOGINS, "reader", NAMESPACE) | {"status": {}})
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "Ready"
    assert "lacks SELECT on table app.a." in message
    assert attempt(env, "TABLE app.a") == DENIED

    env.as_owner(f"REVOKE CONNECT ON DATABASE {{me}} FROM {role}")
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "ProvisioningFailed"
    assert "CONNECT on database" in message
    reapply(env, message)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)


@pytest.mark.exhaustive
@pytest.mark.usefixtures("role")
def test_tables_of_another_role_are_reported_with_required_grant(env):
    restore(env, dump(env), "--no-owner", "--no-acl", "--schema=public")
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "ProvisioningFailed"
    assert "kubectl" not in message
    follow(env, message)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert attempt(env, "TABLE t") == SUCCEEDED


@pytest.mark.exhaustive
def test_owner_grants_are_kept_and_reported_until_access_changes(env, role):
    grants = (
        f"GRANT UPDATE (i) ON t TO {role}; GRANT SELECT ON pay TO {role} WITH GRANT OPTION;"
        f" ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO {role}"
    )
    env.as_owner(grants)
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "Ready"
    assert match_reason(env) == "ExcessPrivileges"
    assert attempt(env, "UPDATE t SET i = 1") == SUCCEEDED
    assert "UPDATE (i) on table public.t" in message
    assert "future tables in schema public" in message
    env.effects.clear()
    first = env.sync_login()
    second = env.sync_login()
    assert first == second
    assert env.effects == []
    follow(env, message)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)

    set_access(env, "ReadWrite")
    env.as_owner(grants)
    set_access(env, "ReadOnly")
    env.as_owner("CREATE TABLE later ()")
    assert attempt(env, "UPDATE t SET i = 1") == DENIED
    assert attempt(env, "DELETE FROM later") == DENIED


@pytest.mark.exhaustive
def test_indirect_privileges_are_reported(env, role):
    env.as_superuser(
        f"CREATE ROLE {{aside}} IN ROLE pg_read_all_stats ROLE {role}",
        "GRANT DELETE ON t TO {aside}; GRANT INSERT ON t TO PUBLIC",
        f"ALTER TABLE pay OWNER TO {role}",
        "CREATE FUNCTION f() RETURNS void SECURITY DEFINER LANGUAGE sql AS ''",
        database=env.name,
    )
    env.settle_login()
    _, _, details = env.status_of("reader").message.partition("ReadOnly: ")
    excess, _, advice = details.partition(". A revoke")
    assert advice.endswith(
        f"To revoke the excess, in database {env.name!r} {POINTER}, have role 'postgres' run"
        " REVOKE EXECUTE ON ROUTINE public.f() FROM PUBLIC CASCADE"
    )
    assert excess.split(". It also has ") == [
        "membership in pg_read_all_stats",
        "EXECUTE on SECURITY DEFINER routine public.f() through PUBLIC",
        "ownership of table public.pay",
        f'DELETE on table public.t through "aside_{env.name}"',
        "INSERT on table public.t through PUBLIC",
    ]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_execute_of_public_is_ignored_only_as_an_extension_installed_it(env, role):
    # dblink's script revokes dblink_connect_u from PUBLIC, and leaves the other functions alone.
    installed = "FUNCTION dblink_get_connections()"
    env.as_superuser(
        "CREATE EXTENSION dblink", f"ALTER {installed} SECURITY DEFINER", database=env.name
    )
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    env.as_superuser(
        f"GRANT EXECUTE ON {installed} TO {role}",
        "GRANT EXECUTE ON FUNCTION dblink_connect_u(text) TO PUBLIC",
        "CREATE FUNCTION theirs() RETURNS void SECURITY DEFINER LANGUAGE sql AS ''",
        database=env.name,
    )
    env.as_owner(
        "CREATE FUNCTION added() RETURNS void SECURITY DEFINER LANGUAGE sql AS ''",
        "CREATE EXTENSION tcn; ALTER EXTENSION tcn ADD FUNCTION added()",
    )
    env.settle_login()
    assert sorted(set(re.findall(r"public\.(\w+)\(", env.status_of("reader").message))) == [
        "added",
        "dblink_connect_u",
        "dblink_get_connections",
        "theirs",
    ]


@pytest.mark.exhaustive
@pytest.mark.usefixtures("role")
def test_later_schema_grant_to_public_is_reported(env):
    env.as_owner("GRANT CREATE ON SCHEMA public TO PUBLIC")
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "ProvisioningFailed"
    follow(env, message)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)


@pytest.mark.exhaustive
def test_privileges_are_corrected_at_connection_limit(env, role):
    with env.session(env.credentials_of("reader")) as session:
        env.as_superuser(f"ALTER ROLE {role} CONNECTION LIMIT 1")
        env.as_owner(f"ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {role}; CREATE TABLE n ()")
        env.settle_login()
        assert_ready_with(env, IN_SYNC)
        assert try_sql(session, "DELETE FROM n") == DENIED


@pytest.mark.exhaustive
def test_superuser_grant_blocks_deletion_until_remediated(env, role):
    grant = f"GRANT SELECT ON ALL TABLES IN SCHEMA public TO {role}"
    env.as_superuser("CREATE EXTENSION pg_stat_statements", grant, database=env.name)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    env.request_deletion()
    env.settle_login()
    message = env.status_of("reader").message
    assert "view public.pg_stat_statements" in message
    follow(env, message)
    env.settle_login()
    assert env.is_login_deleted()
    assert env.login_resources() == set()


@pytest.mark.exhaustive
@pytest.mark.usefixtures("role")
def test_tenant_recreated_with_another_database_is_conflict(env):
    env.delete()
    env.settle()
    env.create_ready_tenant(database=f"{env.name}_new")
    env.settle_login()
    ready, message = env.status_of("reader")
    assert ready == "Conflict"
    assert f"now has database '{env.name}_new'" in message
    env.delete_login()
    env.as_superuser("REVOKE CREATE ON SCHEMA public FROM PUBLIC", database=f"{env.name}_new")
    env.create_ready_login()

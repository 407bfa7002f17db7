"""A login whose server was dumped and restored: the same names and passwords, and other OIDs."""

import re
from contextlib import suppress

import pytest

from hooks.commands.why import LOGIN, text
from hooks.core.errors import Misconfigured
from hooks.shared import manifests
from hooks.tenant.adopt import adopt
from metalocal.cluster.kinds import SECRET
from metalocal.http_server import Fault
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.restore import Restore, run_adoption
from tests.support.accounts.rotation import Account
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.postgres_versions import NEWEST, OLDEST

pytestmark = [pytest.mark.rotated, pytest.mark.custom(since=NEWEST), pytest.mark.exhaustive]


def accept(env: TenantEnvironment, message: str) -> None:
    """Run the adoption that the message names: three times with an interruption, then fully."""
    advised = re.search(r"kubectl hooks adopt pgtenant/(\w+) -n team-a --apply (\w+)", message)
    assert advised is not None, message
    assert advised[1] == env.name
    assert advised[2] == "restored"
    for _ in range(3):
        with suppress(Killed):
            run_adoption(env, "restored", injector=FaultInjector("killed after"))
    adoption = run_adoption(env, "restored")
    assert adoption.problems == ()
    preview = run_adoption(env)
    assert not preview.required


@pytest.mark.rotated
@pytest.mark.custom(since=OLDEST)
def test_restored_login_is_adopted_with_tenant_and_keeps_secret(
    env: TenantEnvironment, restore: Restore
) -> None:
    env.as_owner("CREATE TABLE rows (a int)")
    env.create_ready_login()
    secret_uid = manifests.uid(env.get(SECRET, "reader-login", NAMESPACE))
    credentials = env.credentials_of("reader")
    restore()
    env.settle()
    accept(env, env.status().message.replace("NAME", env.name))
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    env.as_owner("CREATE TABLE later (a int)")
    with env.session(env.credentials_of("reader")) as reader:
        assert try_sql(reader, "TABLE rows", "TABLE later") == SUCCEEDED
    assert manifests.uid(env.get(SECRET, "reader-login", NAMESPACE)) == secret_uid
    assert env.credentials_of("reader") == credentials


def test_login_role_missing_after_restore_is_recreated(
    env: TenantEnvironment, restore: Restore
) -> None:
    env.create_ready_login()
    login = env.credentials_of("reader")
    restore()
    env.as_superuser(f'DROP OWNED BY "{login.name}"', database=env.name)
    env.as_superuser(f'DROP ROLE "{login.name}"')
    run_adoption(env, "restored")
    env.settle()
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    with env.session(login) as reader:
        assert try_sql(reader, "SELECT 1") == SUCCEEDED


def test_login_names_adopt_command_after_legacy_tenant_adoption(
    env: TenantEnvironment, restore: Restore
) -> None:
    env.create_ready_login()
    restore()
    run_adoption(env, "restored")
    env.as_superuser("UPDATE tenant_registry.login SET role_oid = 7")
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login()
    message = env.status_of("reader").message
    found = env.get(LOGINS, "reader", NAMESPACE)
    preview = f"kubectl hooks adopt pgtenant/{env.name} -n team-a\n"
    assert preview in text(
        LOGIN, found, env.logins.explain(found, env.services()), "database-hooks"
    )
    accept(env, message)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"


def test_deleting_login_keeps_secret_until_ownership_is_verified(
    env: TenantEnvironment, restore: Restore
) -> None:
    env.create_ready_login()
    credentials = env.credentials_of("reader")
    restore()
    env.request_deletion()
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason == "Conflict"
    assert env.credentials_of("reader") == credentials
    accept(env, message)
    env.settle()
    env.settle_login()
    assert env.is_login_deleted()
    assert env.login_resources() == set()


def test_adopt_unblocks_deletion_of_login_without_tenant(
    env: TenantEnvironment, restore: Restore
) -> None:
    env.edit(deletionPolicy="Retain")
    env.create_ready_login()
    env.delete()
    env.settle()
    restore()
    env.request_deletion()
    env.settle_login()
    accept(env, env.status_of("reader").message)
    env.settle_login()
    assert env.is_login_deleted()
    assert env.login_resources() == set()


def test_logins_of_another_namespace_are_not_adopted(env: TenantEnvironment) -> None:
    env.create_ready_login()
    env.as_superuser("UPDATE tenant_registry.login SET role_oid = 1")
    preview = run_adoption(env)
    assert preview.required == {"restored"}
    env.as_superuser("UPDATE tenant_registry.login SET namespace = 'team-b'")
    preview = run_adoption(env)
    assert not preview.required


@pytest.mark.parametrize("installed", [True, False])
def test_adopt_reports_nonexistent_tenant(env: TenantEnvironment, *, installed: bool) -> None:
    if not installed:
        env.api.faults.append(Fault(path="/postgresqllogins", times=1, status=404))
    with pytest.raises(Misconfigured, match=r"PostgreSQLTenant team-a/nobody does not exist"):
        adopt(env.services(), env.config, (NAMESPACE, "nobody"), frozenset())


def forget(env: TenantEnvironment) -> None:
    """Remove the login's role and row, as a point-in-time recovery to an earlier time does."""
    roles = ", ".join(Account(env, "reader").roles())
    env.as_superuser(f"DROP OWNED BY {roles}", database=env.name)
    env.as_superuser(f"DROP ROLE {roles}", "DELETE FROM tenant_registry.login")


def test_login_newer_than_backup_is_recreated_with_same_password(
    env: TenantEnvironment,
) -> None:
    env.create_ready_login()
    login = env.credentials_of("reader")
    forget(env)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    if env.is_rotated:  # a new role starts without slots, so it cannot reuse a slot's credential
        login = Account(env, "reader").reconcile()
    with env.session(login) as reader:
        assert try_sql(reader, "SELECT 1") == SUCCEEDED


def test_login_newer_than_backup_can_be_deleted(env: TenantEnvironment) -> None:
    env.create_ready_login()
    forget(env)
    env.delete_login()
    assert env.login_resources() == set()


def test_login_deletion_reports_conflict_when_tenant_row_is_missing(
    env: TenantEnvironment,
) -> None:
    env.create_ready_login()
    forget(env)
    env.as_superuser("DELETE FROM tenant_registry.tenant")
    env.request_deletion()
    env.settle_login()
    assert env.status_of("reader").reason == "Conflict"


def test_logins_on_recreated_instance_are_adopted_with_tenant(env: TenantEnvironment) -> None:
    env.create_ready_login("reader")
    env.create_ready_login("worker")
    env.remove_instance()
    env.make_instance()
    env.request_deletion("worker")
    for name in ("reader", "worker"):
        env.settle_login(name)
        reason, message = env.status_of(name)
        assert reason == "Conflict", message
        assert f"adopt pgtenant/{env.name} -n team-a --apply instance" in message, message
    run_adoption(env, "instance")
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    env.settle_login("worker")
    assert env.is_login_deleted("worker")

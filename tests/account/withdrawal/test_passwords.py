"""A role never gets another object's password, or a revoked one, without approval."""

from contextlib import suppress

import pytest

from hooks.shared import manifests
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.adoption import adopt
from tests.support.accounts.controller import LOGINS
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import assert_locked_out, read_only, retain
from tests.support.docs.access import can_log_in, disabling, run_sql
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands, sql_blocks
from tests.support.faults import FaultInjector, Killed

RENAMING = "Retained data without a Tenant"
FAULTS = {"create_role": "refused"}


def rename_retained(env, uid):
    _, rename, _ = sql_blocks(RENAMING)
    run_sql(env, rename.replace("OLD_UID", uid), env.postgres.admin)


def restore_path(env, path, before):
    """Put a path back as it was, except for the time of its version."""
    env.kv.delete_metadata_and_all_versions(path, mount_point=MOUNT)
    env.kv.update_metadata(path, custom_metadata=dict(before.owner), mount_point=MOUNT)
    values = {"username": before.credentials.username, "password": before.credentials.password}
    env.kv.create_or_update_secret(path, values, mount_point=MOUNT)


@pytest.mark.parametrize("is_freed", [True, False], ids=["path freed", "path not freed"])
def test_tenant_that_waits_for_a_renamed_database_gets_its_own_password(env, is_freed):
    uid = manifests.uid(env.tenant())
    old = env.owner_credentials()
    retain(env)
    env.make_tenant()
    env.settle()
    if is_freed:
        (env.directory / ".vault-token").write_text(env.openbao.root_token)
        Manual(env, env.directory).follow(*commands("Free a path"))
        env.settle()
    rename_retained(env, uid)
    env.settle()
    renamed = f"{env.name}_2025"
    assert env.reason() == "Ready"
    assert not can_log_in(env, old, env.name)
    assert not can_log_in(env, Credentials(renamed, env.owner_credentials().password), renamed)
    assert can_log_in(env, Credentials(renamed, old.password), renamed)


@pytest.mark.parametrize("write", ["store", "reassign"])
def test_interrupted_takeover_does_not_keep_the_previous_password(env, write):
    uid = manifests.uid(env.tenant())
    old = env.owner_credentials()
    retain(env)
    rename_retained(env, uid)
    env.make_tenant()
    injector = FaultInjector("killed after", spared=frozenset({"insert_row", "store"} - {write}))
    with suppress(Killed):
        env.sync(wrap=injector.services)
    env.settle()
    assert write in injector.writes
    assert env.reason() == "Ready"
    assert not can_log_in(env, old, env.name)


@pytest.mark.parametrize("keeps_secret", [False, True], ids=["sync", "lost"])
def test_recreated_login_does_not_get_a_revoked_password_from_a_restored_vault(
    env, leaver, keeps_secret
):
    env.create_ready_login()
    path = f"{env.path}/reader"
    backup = env.services().credentials.read(path)
    leaver.keep(env.credentials_of("reader"), env.name)
    Account(env, "reader").annotate(rotate_now="leak")
    if keeps_secret:
        env.orphan_secret("reader-login")
    env.delete_login()
    restore_path(env, path, backup)
    env.make_login()
    if keeps_secret:
        _, output = adopt(env, "--apply", "lost")
        assert "and with a new password" in output
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert_locked_out(leaver)


@pytest.mark.exhaustive
def test_lost_does_not_give_a_tenant_the_password_of_an_unregistered_predecessor(env):
    uid = manifests.uid(env.tenant())
    old = env.owner_credentials()
    env.orphan_secret()
    retain(env)
    rename_retained(env, uid)
    env.make_tenant()
    _, output = adopt(env, "--apply", "lost")
    env.settle()
    assert "the role gets a new password" in output
    assert env.reason() == "Ready"
    assert not can_log_in(env, old, env.name)


def roll_back(env, leaked):
    env.put(username=leaked.name, password=leaked.password)


def revoke_and_roll_back(env, leaked):
    account = Account(env)
    account.annotate(rotate_now="leak")
    account.annotate(rotate_now=None)
    roll_back(env, leaked)


def request_revocation(env, _leaked):
    env.annotate(rotate_now="leak")


def record_a_later_version(env, _leaked):
    """The registry remembers a password change that the vault's content predates."""
    stamp = f"v2 {env.credential().created.rstrip('Z')}1Z"
    statement = (
        "UPDATE tenant_registry.tenant SET rotation = jsonb_build_object('accepted', %s::text)"
        " WHERE name = %s"
    )
    env.query_column(statement, stamp, env.name)


def rotate_to_a_slot(env, _leaked):
    Account(env).start()


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "withdraw", [revoke_and_roll_back, request_revocation, record_a_later_version, rotate_to_a_slot]
)
def test_lost_replaces_a_withdrawn_password(env, withdraw):
    leaked = env.owner_credentials()
    withdraw(env, leaked)
    env.as_superuser("DROP DATABASE {me} (FORCE)")
    _, output = adopt(env, "--apply", "lost")
    assert "the role gets a new password" in output
    assert env.owner_credentials().password != leaked.password
    env.settle()
    assert env.reason() == "Ready"
    assert not can_log_in(env, leaked, env.name)


@pytest.mark.exhaustive
def test_lost_keeps_the_current_password_and_the_record_of_the_revoked_ones(env, leaver):
    account = Account(env)
    leaked = account.credentials()
    leaver.keep(leaked, "postgres")
    current = account.annotate(rotate_now="leak")
    account.annotate(rotate_now=None)
    env.as_superuser("DROP DATABASE {me}")
    adopt(env, "--apply", "lost")
    kept = account.reconcile()
    roll_back(env, leaked)
    account.reconcile()
    assert kept == current
    assert_locked_out(leaver)


def with_published_password(_env, _account):
    pass


def with_rollback(env, account):
    leaked = account.credentials()
    env.put(username=leaked.name, password="later")
    account.reconcile()
    roll_back(env, leaked)


@pytest.mark.exhaustive
@pytest.mark.parametrize("prepare", [with_published_password, with_rollback])
def test_failed_revocation_does_not_set_the_leaked_password_again(env, prepare):
    account = Account(env)
    leaked = account.credentials()
    prepare(env, account)
    env.as_superuser("ALTER ROLE {me} PASSWORD 'changed by hand'")
    env.annotate(rotate_now="leak")
    with read_only(env) as wrap:
        env.sync(wrap=wrap)
    assert not account.works(leaked)
    current = account.reconcile()
    assert account.works(current)


def test_pending_revocation_sets_no_password_that_was_stored_by_hand(env):
    account = Account(env)
    env.annotate(rotate_now="leak")
    env.put(username=env.name, password="chosen")
    with read_only(env) as wrap:
        env.sync(wrap=wrap)
    assert not account.works(Credentials(env.name, "chosen"))


@pytest.mark.exhaustive
def test_new_role_never_logs_in_with_a_password_from_before_rotate_now(env):
    env.make_login()
    injector = FaultInjector(before=lambda name: setattr(injector, "fault", FAULTS.get(name)))
    env.sync("reader", kind=LOGINS, wrap=injector.services)
    stored = env.services().credentials.read(f"{env.path}/reader").credentials
    env.annotate("reader", kind=LOGINS, rotate_now="leak")
    with read_only(env) as wrap:
        env.sync("reader", kind=LOGINS, wrap=wrap)
    assert not can_log_in(env, Credentials(stored.username, stored.password), env.name)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"


@pytest.mark.exhaustive
def test_role_that_is_recreated_during_a_revocation_never_has_the_leaked_password(env):
    env.create_ready_login()
    account = Account(env, "reader")
    leaked = account.credentials()
    env.as_superuser(f"DROP OWNED BY {account.role}; DROP ROLE {account.role}", database=env.name)
    env.annotate("reader", kind=LOGINS, rotate_now="leak")
    adopt(env, "--apply", "restored")

    def refuse_store(name):
        injector.fault = "refused" if name == "store" else None

    injector = FaultInjector(before=refuse_store)
    env.sync("reader", kind=LOGINS, wrap=injector.services)
    assert not account.works(leaked)
    current = account.reconcile()
    assert account.works(current)
    assert account.handled_token() == "leak"


@pytest.mark.exhaustive
def test_roles_that_were_disabled_during_an_outage_return_with_only_the_new_password(env, leaver):
    account = Account(env)
    for each in (account.start(), account.next_interval()):
        leaver.keep(each, env.name)
    env.annotate(rotate_now="leak")
    for role in account.roles():
        run_sql(env, disabling(role), env.postgres.admin)
    account.reconcile()
    assert account.handled_token() == "leak"
    for role in account.roles():
        run_sql(env, f"ALTER ROLE {role} LOGIN", env.postgres.admin)
    current = account.reconcile()
    assert_locked_out(leaver)
    assert account.works(current)
    assert account.condition().reason == "OnSchedule"

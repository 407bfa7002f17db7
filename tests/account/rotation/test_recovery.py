"""A rotating account after a restore or an adoption."""

import json
from typing import NamedTuple

import pytest

from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.environment import try_sql
from tests.support.accounts.restore import run_adoption
from tests.support.accounts.rotation import Account
from tests.support.docs.manual import Manual
from tests.support.docs.pages import sql_blocks
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.postgres_versions import NEWEST
from tests.support.server.process import until

pytestmark = pytest.mark.exhaustive


@pytest.mark.custom(since=NEWEST)
def test_slots_from_a_dump_are_adopted_with_their_tenant(env, restore):
    env.create_ready_login()
    accounts = Account(env), Account(env, "reader")
    before = [each.start() for each in accounts]
    restore()
    env.settle()
    assert env.status().reason == "Conflict"
    run_adoption(env, "restored")
    for account, credentials in zip(accounts, before, strict=True):
        assert account.works(credentials)
        published = account.next_interval()
        assert published.name == f"{account.role}_b"


def test_slot_is_recreated_after_restore_from_before_rotation(env):
    account = Account(env)
    current = account.start()
    env.as_superuser(f"DROP ROLE {current.name}")
    env.query_column("UPDATE tenant_registry.tenant SET rotation = NULL WHERE name = %s", env.name)
    env.sync()
    assert account.works(current)
    env.settle()
    assert env.status().reason == "Ready"


def test_vault_restore_reenables_retired_role(env):
    account = Account(env)
    first = account.credentials()
    account.start()
    account.next_interval()
    env.put(username=first.name, password=first.password)
    published = account.reconcile()
    assert published == first
    assert account.works(first)
    assert env.reason() == "Ready"


def test_revoked_password_from_vault_backup_is_revoked_again(env):
    account = Account(env)
    leaked = account.credentials()
    # The registry remembers a revocation that the vault's content predates.
    state = json.dumps({"revoked_before": f"v2 {env.credential().created.rstrip('Z')}1Z"})
    env.query_column(
        "UPDATE tenant_registry.tenant SET rotation = %s WHERE name = %s", state, env.name
    )
    published = account.reconcile()
    assert account.works(published)
    assert not account.works(leaked)


class Retained(NamedTuple):
    account: Account
    credentials: Credentials


def rotate_and_retain(env):
    account = Account(env)
    account.start()
    current = account.next_interval()
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert account.works(current)
    return Retained(account, current)


def test_retained_database_keeps_credential_and_rotates_after_adoption(env):
    account, current = rotate_and_retain(env)
    env.make_tenant()
    env.annotate(rotate_every="30d")
    run_adoption(env, "retained")
    published = account.reconcile()
    assert published == current
    published = account.next_interval()
    assert published.name == f"{env.name}_a"


def test_adoption_without_the_annotation_turns_rotation_off_and_keeps_the_slot_valid(env):
    account, current = rotate_and_retain(env)
    env.make_tenant()
    run_adoption(env, "retained")
    original = account.reconcile()
    assert original.name == env.name
    assert account.works(original)
    assert account.works(current)
    account.next_interval()
    assert account.roles() == [env.name]


def test_moved_database_rejects_slots_of_previous_tenant(env):
    account, current = rotate_and_retain(env)
    database = env.name
    env.name = f"{env.name}heir"
    env.make_tenant(database=database, loginRole=database)
    run_adoption(env, "moved")
    env.settle()
    assert env.status().reason == "Ready"
    env.name = database
    assert not account.works(current)


def test_moved_database_keeps_lock_of_administrator(env):
    account = rotate_and_retain(env).account
    env.as_superuser("ALTER ROLE {me} NOLOGIN")
    env.name = f"{account.role}heir"
    env.make_tenant(database=account.role, loginRole=account.role)
    run_adoption(env, "moved")
    env.settle()
    assert "is set to NOLOGIN" in env.status().message


def test_documented_sql_removes_retained_database_with_slots(env):
    account, current = rotate_and_retain(env)
    (uid,) = env.query_column(
        "SELECT uid::text FROM tenant_registry.tenant WHERE name = %s", env.name
    )
    manual = Manual(env, env.directory, {"OLD_UID": uid})
    (query,) = sql_blocks("Drop the slots of a retained database")
    with env.session(current) as session:
        for (drop,) in env.postgres.sql(query.replace("OLD_UID", uid), login=env.postgres.admin):
            manual.run_sql(drop)
        manual.run_sql(sql_blocks("Retained data without a Tenant")[-1])
        assert try_sql(session, "SELECT 1") != SUCCEEDED
    assert account.roles() == []
    assert env.resources() == {"credential"}


def test_runbook_terminates_sessions_of_slots(env):
    with env.session(Account(env).start()) as session:
        Manual(env, env.directory).run_sql(sql_blocks("The server is full")[-1])
        until(lambda: try_sql(session, "SELECT 1") != SUCCEEDED)

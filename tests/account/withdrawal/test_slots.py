"""An account is all of its roles, and none of them is closed or dropped with a client."""

import pytest

from tests.support.accounts.adoption import adopt, create_role
from tests.support.accounts.environment import try_sql
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import (
    assert_locked_out,
    move,
    replace_recorded_oid,
    retain,
    retain_in_another_namespace,
    run_advice,
)
from tests.support.docs.access import run_sql
from tests.support.docs.advice import commands_in
from tests.support.postgres.sqlstates import SUCCEEDED

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def login(env):
    env.create_ready_login(access="ReadWrite")
    return Account(env, "reader")


def test_move_after_a_dump_locks_out_the_slots_of_the_previous_logins(env, login, restore, leaver):
    slot = login.start()
    retain_in_another_namespace(env)
    restore()
    leaver.keep(slot, env.name)
    move(env, "moved,restored")
    assert_locked_out(leaver)


def test_move_with_restored_locks_out_an_unverified_slot(env, login, leaver):
    slot = login.start()
    leaver.keep(slot, env.name)
    retain_in_another_namespace(env)
    replace_recorded_oid(env, slot.name)
    output = move(env, "moved,restored")
    assert_locked_out(leaver)
    assert f"also disables the slots of the previous owner: '{slot.name}'" in output


def test_move_without_restored_leaves_an_unverified_slot_to_its_statement(env, leaver):
    slot = Account(env).start()
    leaver.keep(slot, env.name)
    retain(env)
    replace_recorded_oid(env, slot.name)
    env.as_superuser(f"ALTER ROLE {slot.name} RESET role")  # which any session of the slot can do
    output = move(env, "moved")
    assert leaver.sessions() == [slot.name]
    run_advice(env, output)
    assert_locked_out(leaver)


def test_move_completes_beside_a_member_that_the_admin_role_cannot_alter(env, leaver):
    leaver.keep(env.owner_credentials(), env.name)
    leaver.keep(create_role(env, f"{env.name}_a"), "postgres")
    env.as_superuser(f"GRANT {{me}} TO {env.name}_a")
    retain(env)
    output = move(env, "moved,restored")
    assert leaver.passwords() == [f"{env.name}_a"]
    run_sql(env, *commands_in(output))
    assert_locked_out(leaver)


@pytest.mark.parametrize("is_registered", [True, False], ids=["another row's member", "no member"])
def test_move_spares_another_teams_role_with_the_name_of_a_slot(env, login, is_registered):
    name = f"{login.role}_a"
    if is_registered:
        env.make_tenant(f"{env.name}other", loginRole=name)
        env.settle(f"{env.name}other")
        env.as_superuser(f"GRANT {login.role} TO {name}")
    else:
        create_role(env, name)
    retain_in_another_namespace(env)
    move(env, "moved,restored")
    assert login.attribute("rolcanlogin", name)


def test_move_spares_another_teams_role_with_the_name_of_a_dropped_login(env, login):
    env.as_superuser(f"DROP OWNED BY {login.role}; DROP ROLE {login.role}", database=env.name)
    env.make_tenant(f"{env.name}other", loginRole=login.role)
    env.settle(f"{env.name}other")
    retain_in_another_namespace(env)
    move(env, "moved")
    assert login.attribute("rolcanlogin")


def test_revocation_completes_once_and_warns_of_an_unverified_slot(env, leaver):
    account = Account(env)
    previous = account.rotate_twice()
    current = account.next_interval()
    leaver.keep(previous, env.name)
    replace_recorded_oid(env, previous.name)
    account.annotate(rotate_now="leak")
    version = env.credential().version
    account.reconcile()
    assert account.handled_token() == "leak"
    assert env.credential().version == version
    assert not account.works(current)
    assert leaver.sessions() == [previous.name]
    run_advice(env, account.condition("Warning").message)
    account.reconcile()
    assert_locked_out(leaver)
    assert account.condition("Warning").message is None


def test_revoked_condition_names_an_unverified_slot(env):
    account = Account(env)
    create_role(env, f"{env.name}_a")
    env.as_superuser(f"GRANT {{me}} TO {env.name}_a")
    account.annotate(rotate_every="30d")
    assert account.condition("Warning").message is None
    account.annotate(rotate_every=None, rotate_now="leak")
    assert f"the access of '{env.name}_a' was not withdrawn" in account.condition().message


@pytest.mark.parametrize("by_successor", [False, True], ids=["finalizer", "successor"])
def test_deletion_completes_and_warns_of_an_unverified_slot(env, login, leaver, by_successor):
    previous = login.start()
    login.next_interval()
    leaver.keep(previous, "postgres")
    replace_recorded_oid(env, previous.name)
    if by_successor:
        mark = "UPDATE tenant_registry.login SET state = 'deleting' WHERE database_name = %s"
        env.query_column(mark, env.name)
        env.remove(login.kind, login.manifest())
        env.create_ready_login()
    else:
        env.delete_login()
    (warning,) = (each.message for each in env.events.take() if each.reason == "SlotLeftOpen")
    assert leaver.passwords() == [previous.name]
    run_advice(env, warning)
    assert_locked_out(leaver)


def test_deletion_closes_both_slots_although_the_first_cannot_be_dropped(env, login, leaver):
    slots = login.start(), login.next_interval()
    for each in slots:
        leaver.keep(each, "postgres")
    env.as_superuser(
        f"DROP OWNED BY {login.role}; DROP ROLE {login.role}",
        f"GRANT SELECT ON invoices TO {slots[0].name}",
        database=env.name,
    )
    env.request_deletion()
    env.settle_login()
    assert "cannot drop the role" in env.status_of("reader").message
    assert_locked_out(leaver)


def test_blocked_deletion_disconnects_a_role_that_already_has_nologin(env, login, leaver):
    leaver.keep(login.credentials(), env.name)
    env.as_superuser(
        f"ALTER ROLE {login.role} NOLOGIN",
        f"CREATE TABLE theirs (); ALTER TABLE theirs OWNER TO {login.role}",
        database=env.name,
    )
    env.request_deletion()
    env.settle_login()
    assert not env.is_login_deleted()
    assert_locked_out(leaver)


def test_lost_closes_every_role_before_it_drops_one(env, leaver):
    account = Account(env)
    original = account.credentials()
    slot = account.start()
    leaver.keep(original, "postgres")
    leaver.keep(slot, "postgres")
    env.as_superuser("DROP DATABASE {me}", f"GRANT USAGE ON SCHEMA public TO {slot.name}")
    _, output = adopt(env, "--apply", "lost")
    assert "cannot drop the role" in output
    assert_locked_out(leaver)


def test_lost_with_restored_locks_out_an_unverified_slot(env, leaver):
    slot = Account(env).start()
    leaver.keep(slot, "postgres")
    replace_recorded_oid(env, slot.name)
    env.as_superuser("DROP DATABASE {me}")
    code, output = adopt(env, "--apply", "lost,restored")
    assert code == 0, output
    assert_locked_out(leaver)


def test_slot_with_nologin_is_dropped_only_after_its_clients_are_gone(env):
    account = Account(env)
    slot = account.start()
    with env.session(slot) as session:
        account.annotate(rotate_every=None)
        env.as_superuser(f"ALTER ROLE {slot.name} NOLOGIN")
        account.next_interval()
        assert slot.name in account.roles()
        assert f"role '{slot.name}' still has connections" in account.condition().message
        assert try_sql(session, "SELECT") == SUCCEEDED
        account.annotate(rotate_now="leak")
        assert try_sql(session, "DELETE FROM invoices") != SUCCEEDED
    assert account.roles() == [env.name]

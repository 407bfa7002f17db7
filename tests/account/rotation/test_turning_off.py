"""Removing rotate-every returns to the original role, and undoes no administrator's lock."""

import pytest

from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import HBA
from tests.support.accounts.environment import try_sql
from tests.support.accounts.rotation import Account
from tests.support.faults import FaultInjector
from tests.support.postgres.sqlstates import SUCCEEDED


def test_original_password_is_republished_at_once(env):
    account = Account(env)
    first = account.credentials()
    slot = account.start()
    with env.session(first) as session:
        published = account.annotate(rotate_every=None)
        assert published == first
        assert account.works(slot)
        published = account.next_interval()
        assert published == first
        assert not account.works(slot)
        assert account.roles() == [env.name]
        assert try_sql(session, "SELECT 1") == SUCCEEDED


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("change", "cause"),
    [
        (
            lambda env: env.kv.destroy_secret_versions(env.path, [1, 2], mount_point=MOUNT),
            "is no longer among the versions in OpenBao",
        ),
        (lambda env: env.as_superuser("ALTER ROLE {me} PASSWORD 'other'"), "does not log in"),
    ],
)
def test_return_waits_for_interval_without_usable_password(env, change, cause):
    account = Account(env)
    with env.session(account.credentials()) as session:
        slot = account.start()
        change(env)
        published = account.annotate(rotate_every=None)
        assert published == slot
        assert account.condition().message.endswith(f"because its previous password {cause}")
        current = account.next_interval()
        assert current.name == env.name
        assert account.works(current)
        assert account.works(slot)
        assert try_sql(session, "SELECT 1") == SUCCEEDED


@pytest.mark.exhaustive
def test_revoked_password_is_not_republished(env):
    account = Account(env)
    leaked = account.credentials()
    account.start()
    account.annotate(rotate_now="leak")
    env.as_superuser(f"ALTER ROLE {{me}} VALID UNTIL 'infinity' PASSWORD '{leaked.password}'")
    # If the registry listed it as retired, it would be retired again.
    forget = "UPDATE tenant_registry.tenant SET rotation = rotation - 'retired' WHERE name = %s"
    env.query_column(forget, env.name)
    published = account.annotate(rotate_every=None)
    assert published.name == f"{env.name}_a"
    assert account.condition().message.endswith("because its previous password was revoked")


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@pytest.mark.parametrize("rotations", [1, 2])
def test_lock_of_original_role_is_reported_and_kept(env, rotations):
    account = Account(env)
    current = account.start() if rotations == 1 else account.rotate_twice()
    env.as_superuser("ALTER ROLE {me} NOLOGIN")
    account.annotate(rotate_every=None)
    published = account.next_interval()
    assert published == current
    assert account.attribute("rolcanlogin") is False
    assert account.condition().reason == "RotationOverdue"
    assert env.reason() == "Ready"
    env.as_superuser(account.condition().message.partition(" run ")[2])
    published = account.reconcile()
    assert account.works(published)
    assert account.credentials().name == env.name


@pytest.mark.exhaustive
def test_lock_of_previous_slot_is_reported_and_kept(env):
    account = Account(env)
    slot = f"{env.name}_a"
    current = account.rotate_twice()
    env.as_superuser(f"ALTER ROLE {slot} NOLOGIN")
    published = account.next_interval()
    assert published == current
    assert account.attribute("rolcanlogin", slot) is False
    env.as_superuser(account.condition().message.partition(" run ")[2])
    published = account.reconcile()
    assert published.name == slot


@pytest.mark.exhaustive
def test_settings_are_copied_while_slot_is_valid(env):
    account = Account(env)
    slot = account.start()
    account.annotate(rotate_every=None)
    env.as_superuser("ALTER ROLE {me} SET app.key = 'x'", "ALTER ROLE {me} SET work_mem = '7MB'")
    account.reconcile()
    assert account.sql("SHOW work_mem", slot) == [("7MB",)]
    account.next_interval()
    assert account.roles() == [env.name]


@pytest.mark.exhaustive
def test_slot_used_in_another_database_stays_disabled(env):
    account = Account(env)
    used = f"{env.name}_a"
    account.start()
    env.as_superuser(f"CREATE TABLE {{aside}} (); GRANT SELECT ON {{aside}} TO {used}")
    published = account.next_interval()
    assert published.name == f"{env.name}_b"
    account.annotate(rotate_every=None)
    published = account.next_interval()
    assert account.works(published)
    assert account.roles() == [env.name, used]
    assert account.attribute("rolcanlogin", used) is False
    assert account.condition().reason == "RotationBlocked"
    injector = FaultInjector()
    env.sync(wrap=injector.services)
    assert injector.writes == []
    env.as_superuser("DROP TABLE {aside}")
    account.reconcile()
    assert account.roles() == [env.name]
    assert account.condition().reason is None
    assert account.condition().message is None


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@pytest.mark.parametrize("rotations", [1, 2])
def test_grant_to_a_slot_delays_only_its_removal(env, rotations):
    account = Account(env)
    slot = account.start() if rotations == 1 else account.rotate_twice()
    account.sql("CREATE TABLE public.own (); GRANT SELECT ON public.own TO SESSION_USER")
    original = account.annotate(rotate_every=None)
    assert original.name == env.name
    assert account.works(original)
    published = account.next_interval()
    assert published == original
    assert not account.works(slot)
    assert account.condition().reason == "RotationBlocked"
    assert f"name role {slot.name!r}" in account.condition().message
    account.sql(f"REVOKE ALL ON public.own FROM {slot.name}")
    account.reconcile()
    assert account.roles() == [env.name]
    assert account.condition().reason is None
    assert account.condition().message is None


@pytest.mark.exhaustive
def test_original_password_returns_once_pg_hba_admits_the_role(env):
    account = Account(env)
    original = account.credentials()
    account.start()
    try:
        env.set_hba_rules(f"host all {account.role} 127.0.0.1/32 reject", *HBA)
        account.annotate(rotate_every=None)
        assert "pg_hba.conf" in account.condition().message
    finally:
        env.set_hba_rules(*HBA)
    published = account.reconcile()
    assert published == original

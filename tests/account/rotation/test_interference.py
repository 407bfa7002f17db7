"""Other teams, adoptions and manual edits do not block a rotation unnoticed."""

import pytest

from tests.support.accounts.adoption import IMPORT, adopt, create_unmanaged
from tests.support.accounts.rotation import Account, attempt_blocked_rotation
from tests.support.builders import merged
from tests.support.docs.advice import commands_in

pytestmark = pytest.mark.exhaustive


@pytest.mark.parametrize("slot", ["a", "b"])
def test_role_with_slot_name_is_reported_and_untouched(env, slot):
    account = Account(env)
    name = f"{env.name}_{slot}"
    env.as_superuser(f"CREATE ROLE {name} LOGIN")
    message = attempt_blocked_rotation(account)
    assert f"role '{name}' exists" in message
    assert "drop" not in message
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert account.attribute("rolcanlogin", name) is True


def test_new_account_cannot_take_slot_name(env):
    account = Account(env)
    name = f"{env.name}_b"
    account.start()
    env.make_tenant("other", database=name, loginRole=name)
    env.settle("other")
    env.make_login("b")
    refusal = f"role '{name}' is reserved for the rotation of another credential"
    assert env.reason("other") == "Conflict"
    assert refusal in env.ready("other")["message"]
    env.settle_login("b")
    assert refusal in env.status_of("b").message
    published = account.next_interval()
    assert published.name == name


def test_import_grants_access_to_original_role_not_to_slots(env):
    account = Account(env)
    rotating = env.name
    account.rotate_twice()
    env.name = imported = f"i{rotating[1:]}"
    create_unmanaged(env)
    with env.session(account.credentials()):
        adoption = adopt(env, *IMPORT)
        assert adoption.code == 0
    (acl,) = env.query_column("SELECT datacl::text FROM pg_database WHERE datname = %s", imported)
    assert f",{rotating}=" in acl
    assert f"{rotating}_" not in acl
    env.name = rotating
    with env.session(account.next_interval(), imported) as session:
        assert session.info.user == f"{rotating}_a"


@pytest.mark.parametrize("key", ["extra", "password"])
def test_manual_entry_in_external_secret_is_ignored_or_reported(env, key):
    account = Account(env)
    account.start()
    entry = {"secretKey": key, "remoteRef": {"key": env.path, "property": "password"}}
    env.cluster.replace(merged(env.child(), {"spec": {"data": [entry]}}))
    if key == "password":
        published = account.next_interval()
        assert published.name == f"{env.name}_a"
        assert account.condition().reason == "RotationOverdue"
        env.cluster.replace(merged(env.child(), {"spec": {"data": None}}))
        published = account.reconcile()
        assert published.name == f"{env.name}_b"
    else:
        published = account.next_interval()
        assert published.name == f"{env.name}_b"


@pytest.mark.parametrize("rotations", [1, 2])
def test_lock_of_original_role_warns_that_the_slot_still_logs_in(env, rotations):
    account = Account(env)
    current = account.start() if rotations == 1 else account.rotate_twice()
    env.as_superuser("ALTER ROLE {me} NOLOGIN")
    published = account.reconcile()
    assert published == current
    assert account.works(current)
    assert env.reason() == "Ready"
    lock, unlock = commands_in(account.condition("Warning").message)
    env.postgres.sql(unlock, login=env.postgres.admin)
    published = account.reconcile()
    assert published == current
    assert account.condition("Warning").reason is None
    assert account.condition("Warning").message is None
    env.postgres.sql(lock, login=env.postgres.admin)
    account.reconcile()
    assert not account.works(current)
    assert env.reason() == "ProvisioningFailed"

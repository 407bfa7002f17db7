"""Roles and databases that are restored without the registry."""

from typing import NamedTuple

import pytest

from hooks.account.rotation.revocation import LockOut
from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.adoption import adopt, create_role, verifier
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.drill import Drill, adopt_all, rebuild, steps_of
from tests.support.accounts.environment import try_sql
from tests.support.accounts.restore import run_adoption
from tests.support.accounts.rotation import Account
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = pytest.mark.exhaustive


class Passwords(NamedTuple):
    credentials: list[Credentials]
    verifiers: list[str]


def rewind_clock(env):
    """Without its record, an interval starts at the credential's creation, by OpenBao's clock."""
    env.now = manifests.timestamp(env.credential().created)


def lose_rows(env, *tables):
    rewind_clock(env)
    for table in tables or ("tenant", "login"):
        statement = f"DELETE FROM tenant_registry.{table} WHERE database_name = %s RETURNING 1"  # noqa: S608
        deleted = env.query_column(statement, env.name)
        assert deleted


def passwords(env):
    """Return the credentials in the Secrets, and the verifiers of their roles."""
    held = [Account(env).credentials(), env.credentials_of("reader")]
    return Passwords(held, [verifier(env, each.name) for each in held])


@pytest.fixture
def ready(env):
    env.create_ready_tenant()
    env.create_ready_login()
    return env


def test_dump_without_the_registry_is_adopted_with_its_logins(env, restore):
    drill = Drill(env)
    restore()
    env.as_superuser("DROP SCHEMA tenant_registry CASCADE")
    env.restart()
    rewind_clock(env)
    env.sync_instance()
    with drill.undisturbed():
        table = adopt_all(Manual(env, env.directory).follow)
        assert steps_of(table) == ["restored"] * 4
    reader = Account(env, drill.logins[0])
    usernames = [reader.next_interval().name for _ in "ba"]
    assert usernames == [f"{reader.role}_b", f"{reader.role}_a"]


@pytest.mark.rotated
def test_command_in_the_status_keeps_the_login_and_its_revokes(ready):
    env = ready
    env.as_owner("CREATE TABLE shown ()", "CREATE TABLE hidden ()")
    env.as_owner(f"REVOKE ALL ON hidden FROM {env.name}_reader")
    before = passwords(env)
    lose_rows(env, "login")
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason == "Conflict"
    _, _, advised_steps = message.partition(" --apply ")
    assert advised_steps == "restored"
    Manual(env, env.directory).follow(message.partition(", run ")[2])
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert passwords(env) == before
    with env.session(env.credentials_of("reader")) as session:
        assert try_sql(session, "TABLE shown") == SUCCEEDED
        assert try_sql(session, "TABLE hidden") == DENIED


@pytest.mark.rotated
def test_command_in_the_status_completes_the_deletion_of_a_login(ready):
    env = ready
    reader = Account(ready, "reader")
    lose_rows(env)
    env.request_deletion()
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason == "Conflict"
    assert env.login_resources() == {"role", "credential"}
    Manual(env, env.directory).follow(message.partition(", run ")[2])
    env.settle_login()
    assert env.is_login_deleted()
    assert env.login_resources() == set()
    assert reader.roles() == []


@pytest.mark.rotated
def test_secrets_refill_a_vault_that_was_lost_with_the_registry(ready):
    env = ready
    before = passwords(ready)
    lose_rows(env)
    for path in (env.path, f"{env.path}/reader"):
        env.services().credentials.destroy(path)
    table = adopt_all(Manual(env, env.directory).follow)
    assert steps_of(table) == ["restored,refill"] * 2
    assert passwords(env) == before


def test_recreated_objects_keep_their_passwords_once_the_metadata_names_them(ready):
    env = ready
    before = passwords(ready)
    lose_rows(env)
    rebuild(env)
    code, output = adopt(env)
    assert code == 1
    assert "credentials.md#ownership-metadata" in output
    assert output.endswith("PostgreSQLLogin reader: waits for its Tenant\n")
    (env.directory / ".vault-token").write_text(env.openbao.root_token)
    instance = {"INSTANCE_UID": manifests.uid(env.get(INSTANCES, "shared"))}
    login = {
        "TENANT_UID": manifests.uid(env.get(LOGINS, "reader", NAMESPACE)),
        "name=orders": "name=reader",
        "team-a/orders": "team-a/orders/reader",
    }
    for placeholders in ({"TENANT_UID": manifests.uid(env.tenant())}, login):
        Manual(env, env.directory, placeholders | instance).follow(*commands("Ownership metadata"))
    plan = run_adoption(env)
    assert plan.required == {"imported", "restored"}
    adoption = adopt(env, "--apply", "imported,restored")
    assert adoption.code == 0
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert passwords(env) == before


def test_role_that_only_has_the_name_in_the_spec_is_not_adopted(env):
    env.create_ready_tenant()
    create_role(env, f"{env.name}_reader")
    env.make_login()
    code, output = adopt(env, "--apply", "restored")
    assert code == 1
    assert "nothing shows that it was created for" in output
    assert env.login_rows() == []


def test_role_without_a_known_password_is_replaced_once_it_is_dropped(ready):
    env = ready
    role = f"{ready.name}_reader"
    lose_rows(env, "login")
    env.services().credentials.destroy(f"{env.path}/reader")
    env.as_superuser(f"ALTER ROLE {role} PASSWORD 'another'")
    adoption = adopt(env, "--apply", "restored,credential")
    assert adoption.code == 1
    assert env.login_rows() == []
    env.as_superuser(f"DROP OWNED BY {role}", f"DROP ROLE {role}", database=env.name)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"


@pytest.fixture
def revoked(ready):
    """A Tenant and a login whose rotate-now has completed, and was removed."""
    accounts = [Account(ready), Account(ready, "reader")]
    for account in accounts:
        account.annotate(rotate_now="leak")
        account.annotate(rotate_now=None)
    return accounts


def lock_outs(accounts):
    """Sync the accounts, and return how many were locked out."""
    env = accounts[0].env
    env.effects.clear()
    for account in accounts:
        account.reconcile()
    return sum(isinstance(effect.action, LockOut) for effect in env.effects)


@pytest.mark.parametrize("is_older", [False, True], ids=["current roles", "older roles"])
def test_adoption_repeats_a_revocation_only_for_roles_that_predate_it(env, revoked, is_older):
    lose_rows(env)
    if is_older:
        env.as_superuser(*(f"ALTER ROLE {each.role} PASSWORD 'leaked'" for each in revoked))

    result = adopt(env, "--apply", "restored")
    count = lock_outs(revoked)

    assert result.code == 0, result.output
    assert count == (2 if is_older else 0)
    assert [each.works(each.credentials()) for each in revoked] == [True, True]


def test_row_that_an_earlier_release_has_adopted_is_not_revoked_again(env, revoked):
    forget = """UPDATE tenant_registry.tenant
        SET rotation = rotation || '{"tokens": [], "revoked_before": ""}' WHERE role_name = %s"""
    env.query_column(forget, env.name)

    at_upgrade = lock_outs(revoked)
    env.put(username=env.name, password="chosen-later")
    at_next_version = lock_outs(revoked)

    assert at_upgrade == 0
    assert at_next_version == 0


def test_adoption_with_the_annotation_keeps_the_earlier_passwords_revoked(ready):
    account = Account(ready)
    leaked = account.credentials()
    account.annotate(rotate_now="leak")
    lose_rows(ready)
    adopt(ready, "--apply", "restored")
    account.reconcile()

    ready.put(username=leaked.name, password=leaked.password)
    account.reconcile()

    assert not account.works(leaked)

"""No message or plan advises a new password where a simpler fix keeps the existing one."""

import re

import pytest

from hooks.clients.openbao import OpenBao, TokenFile
from hooks.commands.onboard import controller_policy
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import HBA
from tests.support.accounts.adoption import adopt
from tests.support.accounts.controller import BASE
from tests.support.accounts.drill import adopt_all, rebuild, steps_of
from tests.support.accounts.restore import run_adoption
from tests.support.accounts.rotation import Account
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands
from tests.support.faults import FaultInjector


@pytest.fixture
def env(env):
    env.create_ready_tenant(deletionPolicy="Retain")
    env.create_ready_login()
    return env


def lose_credential(env, login):
    env.services().credentials.destroy(f"{env.path}/{login}".rstrip("/"))


def assert_refilled(account, before):
    env = account.env
    plan = run_adoption(env, "refill")
    assert plan.required == {"refill"}
    current = account.reconcile()
    assert current == before
    assert account.condition("Ready").reason == "Ready"


@pytest.mark.exhaustive
@pytest.mark.parametrize("login", ["", "reader"])
@pytest.mark.parametrize("lock", ["NOLOGIN", "VALID UNTIL '2001-01-01'"])
def test_locked_role_is_unlocked_instead_of_losing_its_password(env, login, lock):
    account = Account(env, login)
    before = account.credentials()
    lose_credential(env, login)
    env.as_superuser(f"ALTER ROLE {account.role} {lock}")
    account.reconcile()
    advice = "To keep the password if possible" if login else "if a dry run finds none to keep"
    assert advice in account.condition("Ready").message
    code, output = adopt(env)
    assert code == 1, output
    assert "new password" not in output, output
    Manual(env, env.directory).run_sql(re.search(r"as the admin role, run (.*)", output)[1])
    assert_refilled(account, before)


@pytest.mark.exhaustive
@pytest.mark.parametrize("login", ["", "reader"])
def test_rejection_by_pg_hba_does_not_cost_the_password(env, login):
    account = Account(env, login)
    before = account.credentials()
    lose_credential(env, login)
    try:
        env.set_hba_rules(f"host all {account.role} 127.0.0.1/32 reject", *HBA)
        code, output = adopt(env)
    finally:
        env.set_hba_rules(*HBA)
    assert code == 1, output
    assert "pg_hba.conf" in output, output
    assert "new password" not in output, output
    assert_refilled(account, before)


@pytest.mark.exhaustive
@pytest.mark.parametrize("login", ["", "reader"])
def test_locked_role_gets_a_new_password_on_request(env, login):
    account = Account(env, login)
    before = account.credentials()
    lose_credential(env, login)
    env.as_superuser(f"ALTER ROLE {account.role} NOLOGIN")
    adoption = adopt(env, "--apply", "credential")
    assert adoption.code == 0
    env.as_superuser(f"ALTER ROLE {account.role} LOGIN")
    current = account.reconcile()
    assert account.works(current)
    assert not account.works(before)


def test_dropped_role_of_a_login_is_recreated_with_its_password(env):
    reader = Account(env, "reader")
    before = reader.credentials()
    env.as_superuser(f"DROP OWNED BY {reader.role}", f"DROP ROLE {reader.role}", database=env.name)
    env.settle_login()
    Manual(env, env.directory).follow(env.status_of("reader").message.partition(", run ")[2])
    current = reader.reconcile()
    assert current == before
    assert reader.works(before)


@pytest.mark.exhaustive
def test_plan_refers_to_a_deleted_version_that_can_be_restored(env):
    before = env.owner_credentials()
    env.kv.delete_latest_version_of_secret(env.path, mount_point=MOUNT)
    env.change_secret(password="another")
    dry_run = adopt(env)
    assert "credentials.md#restore-a-credential" in dry_run.output
    (env.directory / ".vault-token").write_text(env.openbao.root_token)
    Manual(env, env.directory).follow(commands("Restore a credential")[1])
    plan = run_adoption(env)
    assert plan.required == set()
    assert env.owner_credentials() == before


@pytest.fixture
def use_base_path(env, monkeypatch):
    """A function that gives the controller another base path, and the policy for only that."""

    def use(base_path):
        token = env.directory / "second-token"
        token.write_text(env.openbao.token(controller_policy(MOUNT, base_path)))
        address, ca_file = env.openbao.address, env.openbao.ca_file
        store = OpenBao(address=address, mount=MOUNT, auth=TokenFile(token), ca_file=ca_file)
        monkeypatch.setattr(env, "_store", store)
        env.set_base_path(base_path)

    yield use
    env.set_base_path(BASE)


def refused_for_base_path(env, steps):
    """Assert that an adoption writes nothing, and return the base path that its dry run advises."""
    injector = FaultInjector()
    code, output = adopt(env)
    applied = adopt(env, "--apply", steps, injector=injector)
    assert applied.code == code
    assert applied.output == output
    assert code == 1, output
    assert injector.writes == [], output
    assert "new password" not in output, output
    (advised,) = re.findall(r"OPENBAO_BASE_PATH to '(.*?)'", output)
    return advised


@pytest.mark.exhaustive
def test_second_cluster_is_told_which_base_path_it_needs(env, use_base_path):
    owner = env.owner_credentials()
    reader = env.credentials_of("reader")
    rebuild(env)
    use_base_path("clusters/green")
    env.settle()
    reason, message = env.status()
    assert reason == "Conflict"
    assert "OPENBAO_BASE_PATH" in message
    assert "--apply" not in message
    use_base_path(refused_for_base_path(env, "retained,instance,credential"))
    table = adopt_all(Manual(env, env.directory).follow)
    assert steps_of(table) == ["retained,instance", "retained"]
    assert Account(env).credentials() == owner
    assert env.credentials_of("reader") == reader


@pytest.mark.exhaustive
def test_move_from_a_base_path_that_is_out_of_reach_is_refused(env, use_base_path):
    env.delete_login()
    env.delete()
    env.settle()
    database = env.name
    env.name = f"{env.name}heir"
    env.make_tenant(database=database, loginRole=database)
    use_base_path("clusters/green")
    use_base_path(refused_for_base_path(env, "moved"))
    adoption = adopt(env, "--apply", "moved")
    assert adoption.code == 0
    env.settle()
    assert env.status().reason == "Ready"

"""Deleting a login closes it, even while the deletion is blocked."""

import pytest

from hooks_demo.external_secrets import EXTERNAL_SECRET
from tests.support.accounts.adoption import adopt
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import VaultOutage, assert_locked_out, retain, run_advice
from tests.support.builders import merged

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def login(env, leaver):
    """A login that is being deleted, whose passwords and sessions the leaver has."""
    env.create_ready_login()
    account = Account(env, "reader")
    leaver.keep(account.credentials(), env.name)
    leaver.keep(account.start(), env.name)
    env.request_deletion()
    return account


@pytest.fixture
def stuck_child(env):
    """External Secrets is down, so its finalizer stays on the login's ExternalSecret."""
    child = env.get(EXTERNAL_SECRET, "reader-login", NAMESPACE)
    env.cluster.replace(merged(child, {"metadata": {"finalizers": ["external-secrets.io/x"]}}))


def sync_while_sealed(env):
    env.openbao.seal()
    try:
        env.sync_login()
    finally:
        env.openbao.unseal()


def test_login_is_closed_while_the_vault_is_sealed(env, login, leaver):
    rows = env.login_rows()
    sync_while_sealed(env)
    assert_locked_out(leaver)
    assert env.login_rows() == rows
    reason, message = env.status_of("reader")
    assert reason == "DependencyUnavailable"
    assert message.startswith(f"role '{login.role}' is disabled; OpenBao: the server is sealed")
    env.settle_login()
    assert env.login_resources() == set()


@pytest.mark.usefixtures("login")
def test_vault_that_hangs_is_waited_for_only_once(env, leaver):
    outage = VaultOutage()
    env.sync("reader", kind=LOGINS, wrap=outage)
    assert_locked_out(leaver)
    assert outage.calls == 1


@pytest.mark.usefixtures("login")
def test_login_is_closed_without_the_vault_on_its_previous_instance(env, leaver):
    retain(env)
    env.make_tenant(instanceRef="other")
    env.sync("reader", kind=LOGINS, wrap=VaultOutage())
    assert_locked_out(leaver)


@pytest.mark.usefixtures("login", "stuck_child")
def test_login_is_closed_once_its_external_secret_has_remained_for_a_minute(env, leaver):
    env.settle_login()
    env.wait(59)
    env.settle_login()
    assert len(leaver.sessions()) == 2
    env.wait(1)
    env.sync_login()
    assert_locked_out(leaver)
    reported = env.status_of("reader")
    assert "is disabled; waiting for ExternalSecret reader-login" in reported.message
    env.wait(60)
    env.sync_login()
    assert env.status_of("reader") == reported
    assert reported.reason == "ProvisioningFailed"


@pytest.mark.usefixtures("login", "stuck_child")
def test_status_reports_the_current_obstacle_after_an_outage(env):
    env.settle_login()
    sync_while_sealed(env)
    env.sync_login()
    reason, message = env.status_of("reader")
    assert reason == "Reconciling"
    assert "is disabled; waiting for ExternalSecret" in message


def test_login_that_was_closed_returns_as_the_manual_says(env, login):
    current = login.credentials()
    env.as_owner(f"REVOKE ALL ON invoices FROM {login.role}", "CREATE TABLE other ()")
    sync_while_sealed(env)
    env.remove(LOGINS, login.manifest())
    env.make_login()
    env.annotate("reader", kind=LOGINS, rotate_every="30d")
    adopt(env, "--apply", "retained")
    env.settle_login()
    run_advice(env, env.status_of("reader").message)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert login.works(current)
    assert login.sql("SELECT has_table_privilege('invoices', 'SELECT')") == [(False,)]

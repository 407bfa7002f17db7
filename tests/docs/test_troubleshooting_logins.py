"""Each cause in troubleshooting-logins.md produces the message that the page shows."""

import socket

import pytest

from hooks.shared import manifests
from hooks_demo.servers.postgres import HBA
from tests.support.accounts.controller import LOGINS
from tests.support.accounts.environment import set_policy
from tests.support.accounts.login_advice import open_schema
from tests.support.accounts.privileges import attempt, close_public_schema, entry
from tests.support.accounts.rotation import Account
from tests.support.docs.advice import psql
from tests.support.docs.pages import DOCS, sql_blocks
from tests.support.docs.quotes import assert_quoted

PAGE = DOCS / "operate" / "troubleshooting-logins.md"

pytestmark = pytest.mark.exhaustive


def reported(env, manifest, type_="Ready"):
    condition = manifests.condition(manifest, type_)
    return f"{condition['reason']}: {condition['message']}".replace(env.name, "orders")


def rotation_of(env):
    return reported(env, env.tenant(), "CredentialRotated")


@pytest.fixture
def account(env):
    env.create_ready_tenant()
    close_public_schema(env)
    return Account(env)


@pytest.fixture
def only_owner_admitted(account):
    env = account.env
    env.set_hba_rules("host postgres,sameuser all 127.0.0.1/32 scram-sha-256")
    yield
    env.set_hba_rules(*HBA)


@pytest.mark.usefixtures("only_owner_admitted")
def test_login_without_hba_entry(env):
    env.make_login()
    env.settle_login()
    login = env.login_manifest()
    assert_quoted(PAGE, "pg_hba.conf does not admit the login", reported(env, login))


def test_missing_tenant(env):
    env.make_login()
    env.sync_login()
    env.wait(60)
    env.settle_login()
    login = env.login_manifest()
    assert_quoted(PAGE, "The login's Tenant is not ready", reported(env, login))


@pytest.mark.usefixtures("account")
def test_too_many_logins(env):
    set_policy(env, max_logins="2")
    env.create_ready_login("relay")
    env.create_ready_login("shop")
    env.make_login()
    env.settle_login()
    login = env.login_manifest()
    assert_quoted(PAGE, "The Tenant has too many logins", reported(env, login))
    assert reported(env, login).endswith("raise database.ddupan.top/max-logins")


@pytest.mark.usefixtures("account")
def test_open_schema(env):
    open_schema(env)
    env.settle_login()
    login = env.login_manifest()
    assert_quoted(PAGE, "PUBLIC can create objects", reported(env, login))


@pytest.mark.usefixtures("account")
def test_open_migration(env):
    env.make_login()
    with env.session(env.owner_credentials()) as migration:
        migration.execute("BEGIN; CREATE TABLE invoices ()")
        env.settle_login()
        login = env.login_manifest()
    assert_quoted(PAGE, "A login waits for a migration", reported(env, login))


@pytest.mark.usefixtures("account")
def test_revoked_privilege(env):
    env.as_owner("CREATE TABLE invoices (); CREATE TABLE users ()")
    env.create_ready_login()
    env.as_owner(f"REVOKE SELECT ON invoices FROM {env.name}_reader")  # noqa: S608
    env.settle_login()
    login = env.login_manifest()
    message = reported(env, login, "PrivilegesMatch")
    assert_quoted(PAGE, "A login lacks privileges", message)


@pytest.mark.usefixtures("account")
def test_table_of_another_role(env):
    env.create_ready_login()
    env.as_superuser("CREATE TABLE credit_notes ()", database=env.name)
    env.settle_login()
    message = reported(env, env.login_manifest(), "PrivilegesMatch")
    assert_quoted(PAGE, "Another role owns a table", message)


@pytest.mark.usefixtures("account")
def test_login_reads_a_table_after_its_transfer_and_the_annotation(env):
    env.create_ready_login()
    env.as_superuser("CREATE TABLE queue ()", database=env.name)
    (transfer,) = sql_blocks("Give a table to the owner")
    psql(env.postgres, transfer.replace("orders", env.name), env.name)
    env.settle_login()
    message = reported(env, env.login_manifest(), "PrivilegesMatch")
    env.annotate("reader", kind=LOGINS, reapply_privileges=message.rpartition("=")[2])
    env.settle_login()
    assert Account(env, "reader").sql("TABLE queue") == []


@pytest.mark.usefixtures("account")
def test_absent_table(env):
    login = env.create_ready_login("relay", access="Custom", grants=[entry("public", "outbox")])
    assert_quoted(PAGE, "A listed table does not exist", reported(env, login, "PrivilegesMatch"))


@pytest.mark.usefixtures("account")
def test_large_object(env):
    env.create_ready_login()
    attempt(env, "SELECT lo_create(7)")
    env.settle_login()
    login = env.login_manifest()
    assert_quoted(PAGE, "A login owns large objects", reported(env, login, "PrivilegesMatch"))


def test_unhandled_revocation(env, account):
    env.force_spec(extensions=["-- none --"])
    account.annotate(rotate_now="incident-4711")
    assert_quoted(PAGE, "A revocation does not complete", rotation_of(env))


def test_client_of_previous_role(env, account):
    with env.session(account.credentials()):
        account.rotate_twice()
    assert_quoted(PAGE, "The previous role still has connections", rotation_of(env))


@pytest.mark.usefixtures("only_owner_admitted")
def test_slot_without_hba_entry(env, account):
    account.start()
    assert_quoted(PAGE, "pg_hba.conf does not admit a slot", rotation_of(env))


def test_custom_setting(env, account):
    env.as_superuser("ALTER ROLE {me} SET app.region = 'eu'")
    account.start()
    assert_quoted(PAGE, "A slot needs an attribute or a setting", rotation_of(env))


def test_grant_to_slot(env, account):
    account.start()
    account.sql("CREATE TABLE invoices (); GRANT SELECT ON invoices TO SESSION_USER")
    account.reconcile()
    assert_quoted(PAGE, "A slot has privileges or objects", rotation_of(env))


def test_grant_to_slot_in_another_database(env, account):
    slot = account.start()
    env.as_superuser("CREATE SCHEMA {aside}", f"GRANT USAGE ON SCHEMA {{aside}} TO {slot.name}")
    account.annotate(rotate_every=None)
    account.next_interval()
    assert_quoted(PAGE, "A slot cannot be dropped", rotation_of(env))


def test_unreachable_pooler(env):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        _, port = closed.getsockname()
        set_policy(env, client_endpoint=f"localhost:{port}")
        env.make_tenant()
        env.settle()
        tenant = env.tenant()
    assert_quoted(PAGE, "The pooler does not respond", reported(env, tenant))

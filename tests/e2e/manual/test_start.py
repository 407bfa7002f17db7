"""The output that the README, the installation page, and the pages on adoption and import show."""

import json
import re

import pytest

from tests.support.cluster.installation import ADMIN_SECRET, NAMESPACE
from tests.support.docs.output import assert_shown, own_blocks
from tests.support.docs.pages import DOCS, INSTALL, ROOT, commands
from tests.support.docs.procedure import follow_steps

README = ROOT / "README.md"
ADOPTION = DOCS / "operate" / "adoption.md"
IMPORT = DOCS / "operate" / "import.md"
ORDERS = ("pgtenant/orders", "-n", "team-a")
PASSWORD = "password-of-billing"


@pytest.fixture
def admin(reader):
    return reader.operation.administrator


@pytest.fixture
def orders(reader, admin):
    """The manifest of the README's Tenant, which is Ready."""
    manifest, _, _ = own_blocks(README, "database-hooks")
    reader.apply(manifest.text)
    reader.operation.await_ready("pgtenant", "orders", "team-a")
    yield manifest.text
    drop_tenant(admin, "orders")


@pytest.fixture
def billing(admin, installation):
    """An unmanaged database, whose password is in the file that the manual names."""
    server = installation.postgres
    server.sql(f"CREATE ROLE billing LOGIN PASSWORD '{PASSWORD}' ADMIN {server.admin.name}")
    server.sql("CREATE DATABASE billing OWNER billing")
    (admin.checkout / "password.txt").write_text(f"{PASSWORD}\n")
    yield
    drop_tenant(admin, "billing")


@pytest.fixture
def mistyped_password(reader, admin, installation):
    set_admin_password(admin, "mistyped")
    reader.operation.trigger_sync("pginstance", "shared")
    admin.kubectl("wait", "pginstance/shared", "--for=condition=Ready=False", "--timeout=90s")
    yield
    set_admin_password(admin, installation.postgres.admin.password)
    admin.kubectl("hooks", "sync", "pginstance/shared")


def set_admin_password(admin, password):
    patch = json.dumps({"stringData": {"password": password}})
    secret = ("secret", ADMIN_SECRET, "-n", NAMESPACE)
    admin.kubectl("patch", *secret, "--patch-file=/dev/stdin", stdin=patch)


def drop_tenant(admin, name):
    tenant = ("pgtenant", name, "-n", "team-a")
    admin.kubectl("patch", *tenant, "--type=merge", "-p", '{"spec":{"deletionPolicy":"Delete"}}')
    admin.kubectl("delete", *tenant)


def await_conflict(admin):
    conflict = '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Conflict'
    admin.kubectl("wait", *ORDERS, conflict, "--timeout=60s")


@pytest.mark.usefixtures("orders")
def test_readme_shows_tenant_and_keys_of_secret(reader):
    reader.follow(README, "database-hooks")


def test_adoption_of_one_database(reader, admin, orders):
    admin.kubectl("delete", *ORDERS)
    secret = ("secret/shared-orders-postgresql", "-n", "team-a")
    admin.kubectl("wait", "--for=delete", *secret, "--timeout=90s")
    reader.apply(orders)
    await_conflict(admin)
    reader.follow(ADOPTION, "Adopt a database")


def test_adoption_after_instance_was_recreated(reader, admin, installation, orders):
    admin.kubectl("delete", *ORDERS)
    admin.kubectl("delete", "pginstance/shared")
    admin.apply(*installation.sample("postgresqlinstance-minimal"))
    reader.apply(orders)
    await_conflict(admin)

    dry_run, approval = follow_steps("Adopt all Tenants of an Instance", reader.run)

    assert re.search(r"team-a/orders +orders +\S+MiB +retained,instance +not done", dry_run)
    assert dry_run.endswith("kubectl hooks adopt pginstance/shared --apply retained,instance\n")
    assert "pgtenant team-a/orders: Ready" in approval


@pytest.mark.usefixtures("orders", "billing")
def test_import_of_a_listed_database(reader, admin):
    admin.kubectl("hooks", "sync", *ORDERS)  # a sync in progress would count as a connection
    reader.follow(IMPORT, "List the databases")
    manifest, *_ = own_blocks(IMPORT, "Import a database")
    reader.apply(manifest.text)

    dry_run, approval = follow_steps("Import a database", reader.run)

    assert dry_run == (
        "hooks: team-a/billing: the roles of other Tenants lose access through PUBLIC: 'orders'\n"
        "team-a/billing: imported: manage the existing database 'billing' and role 'billing'"
        " (not done, --apply lacks imported)\n"
    )
    assert_shown(IMPORT, "Import a database", approval)


@pytest.mark.usefixtures("mistyped_password")
def test_instance_with_mistyped_password(reader):
    printed = reader.run(*commands("If the Instance is not Ready", INSTALL), exit_codes=(1,))
    assert "-> LoggedIn" in printed
    assert "AuthenticationFailed: the server rejected the credentials" in printed
    assert "--from-file=username=username.txt --from-file=password=password.txt" in printed

"""The guides to databases, Secrets and charts show what their examples print."""

import pytest

from tests.support.cluster.tenants import tenant
from tests.support.docs.pages import DATABASES, DOCS

CHARTS = DOCS / "guides" / "charts.md"
CONNECT = DOCS / "guides" / "connect.md"
SECRETS = DOCS / "guides" / "secrets.md"


def provision(reader, name):
    manifest = tenant()
    manifest["metadata"]["name"] = name
    reader.operation.administrator.apply(manifest)
    reader.operation.await_ready("pgtenant", name, "team-a")


@pytest.fixture
def orders(reader):
    """The Ready Tenant `orders`, which is dropped afterwards so that no edit outlasts its test."""
    provision(reader, "orders")
    yield
    kubectl = reader.operation.administrator.kubectl
    target = ("pgtenant/orders", "-n", "team-a")
    kubectl("patch", *target, "--type=merge", "-p", '{"spec": {"deletionPolicy": "Delete"}}')
    kubectl("delete", *target)


def test_first_tenant_is_ready_and_logs_in(reader):
    reader.follow(DATABASES, "Get a database")
    reader.follow(DATABASES, "Read the status")
    reader.follow(CONNECT, "Test the credentials")


def test_misspelt_extension_is_reported(reader):
    reader.follow(DATABASES, "If the Tenant is not Ready", exit_codes=(1,))


@pytest.mark.usefixtures("orders")
def test_added_extension_works(reader):
    reader.follow(DATABASES, "Add an extension")


@pytest.mark.parametrize(
    "title",
    ["Choose the names", "Create schemas", "Role settings", "Choose the encoding and locale"],
)
def test_new_tenant_has_the_declared_option(reader, title):
    reader.follow(DATABASES, title)


def test_deletion_returns_when_the_database_is_dropped(reader):
    reader.follow(DATABASES, "Delete a database")
    databases = reader.operation.installation.postgres.sql("SELECT datname FROM pg_database")
    assert ("preview",) not in databases


@pytest.mark.usefixtures("orders")
def test_secret_gets_the_declared_entries(reader):
    reader.follow(SECRETS, "Add keys")
    reader.follow(SECRETS, "Add labels and annotations")


def test_secret_gets_the_variables_of_a_chart(reader):
    reader.follow(CHARTS, "Pass the Secret with envFrom")


def test_renamed_secret_has_the_same_credentials(reader):
    provision(reader, "billing")
    before = reader.operation.secret("team-a", "shared-billing-postgresql")
    reader.follow(SECRETS, "Rename the Secret")
    assert reader.operation.secret("team-a", "billing-database") == before


@pytest.mark.release
def test_renaming_deletes_an_orphaned_secret_as_the_plan_says(reader):
    admin = reader.operation.administrator
    provision(reader, "ledger")
    reader.run("kubectl -n team-a delete pgtenant ledger --cascade=orphan")
    renamed = tenant()
    renamed["metadata"]["name"] = "ledger"
    renamed["spec"]["credential"] = {"secretName": "ledger-database"}
    admin.apply(renamed)
    reader.run("kubectl -n team-a wait pgtenant/ledger --for=condition=Ready=False")

    dry_run = reader.run("kubectl hooks adopt pgtenant/ledger -n team-a")
    before = reader.run("kubectl -n team-a get secret")
    reader.run("kubectl hooks adopt pgtenant/ledger -n team-a --apply retained")
    after = reader.run("kubectl -n team-a get secret")

    assert "which deletes the old Secret" in dry_run
    assert "shared-ledger-postgresql" in before
    assert "shared-ledger-postgresql" not in after

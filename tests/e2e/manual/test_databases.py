"""The guides to databases, Secrets and charts show what their examples print."""

import shlex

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


def query(reader, name, *statements):
    """Sync a Tenant, and return the lines that psql prints as its role."""
    target = f"pgtenant/{name} -n team-a"
    options = shlex.join(f"--command={each}" for each in statements)
    reader.run(f"kubectl hooks sync {target}")
    return reader.run(f"kubectl hooks psql {target} -- -At {options}").splitlines()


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
    reader.follow(CONNECT, "Test the credentials")


def test_sync_reports_a_misspelt_extension(reader):
    manifest = tenant()
    manifest["metadata"]["name"] = "search"
    manifest["spec"]["extensions"] = ["uuid_ossp"]
    reader.operation.administrator.apply(manifest)
    printed = reader.run("kubectl hooks sync pgtenant/search -n team-a", exit_codes=(1,))
    assert "InvalidSpec: spec.extensions: uuid_ossp is called uuid-ossp" in printed


@pytest.mark.usefixtures("orders")
def test_added_extension_works(reader):
    reader.follow(DATABASES, "Add an extension")
    assert query(reader, "orders", "SELECT similarity('order', 'orders')") == ["0.625"]


def test_new_tenant_has_the_declared_names(reader):
    reader.follow(DATABASES, "Choose the names")
    reader.operation.await_ready("pgtenant", "my-app", "team-a")
    secret = reader.operation.secret("team-a", "my-app-database")
    assert secret["database"] == "my_app"
    assert secret["username"] == "my_app"


def test_new_tenant_has_the_declared_options(reader):
    reader.follow(DATABASES, "Schemas, role settings and locale")
    locale = "SELECT getdatabaseencoding(), datcollate, datctype FROM pg_database"
    found = query(
        reader,
        "shop",
        r"\dn au*",
        "SHOW search_path",
        "SHOW statement_timeout",
        f"{locale} WHERE datname = 'shop'",
    )
    assert found == ["audit|shop", "auth|shop", "app, public", "30s", "UTF8|C|C"]


def test_deletion_returns_when_the_database_is_dropped(reader):
    reader.follow(DATABASES, "Delete a database")
    databases = reader.operation.installation.postgres.sql("SELECT datname FROM pg_database")
    assert ("preview",) not in databases


@pytest.mark.usefixtures("orders")
def test_secret_gets_the_declared_entries(reader):
    reader.follow(SECRETS, "Add keys")
    labelled = reader.run("kubectl -n team-a get secret -l app.kubernetes.io/part-of=shop -o name")
    assert labelled.split() == ["secret/shared-orders-postgresql"]


def test_secret_gets_the_variables_of_a_chart(reader):
    reader.follow(CHARTS, "Pass the Secret with envFrom")
    reader.operation.await_ready("pgtenant", "keycloak", "team-a")
    secret = reader.operation.secret("team-a", "shared-keycloak-postgresql")
    assert {"KC_DB_PASSWORD", "KC_DB_URL", "KC_DB_USERNAME"} <= secret.keys()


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

"""The guides to logins, rotation, shared servers and poolers show what their commands print."""

import shlex

import psycopg
import pytest

from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from tests.support.cluster.operation import GROUP
from tests.support.docs.output import assert_shown, own_blocks
from tests.support.docs.pages import DOCS, SHARED_SERVERS, commands
from tests.support.postgres import pooler_recipe
from tests.support.server.process import until

LOGINS = DOCS / "guides" / "logins.md"
ROTATION = DOCS / "guides" / "rotation.md"
SCHEMA = """
    CREATE TABLE invoices AS SELECT generate_series(1, 3) AS id;
    CREATE TABLE users AS SELECT 1 AS id, 'Ada' AS name, 'ada@example.com' AS email;
    CREATE TABLE outbox (event text);
    CREATE SCHEMA reporting;
    CREATE SCHEMA api;
    CREATE FUNCTION api.place_order() RETURNS int LANGUAGE sql AS 'SELECT 1'
"""


def create_tenant(reader, name, namespace="team-a"):
    reader.operation.administrator.apply(
        {
            "apiVersion": f"{GROUP}/v1alpha1",
            "kind": "PostgreSQLTenant",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"instanceRef": "shared", "deletionPolicy": "Delete"},
        }
    )


def secret(reader):
    return reader.operation.secret("team-a", "shared-orders-postgresql")


def credentials(reader):
    values = secret(reader)
    return Credentials(values["username"], values["password"])


def connect(reader, login):
    parameters = reader.operation.installation.postgres.parameters(login, database="orders")
    return psycopg.connect(**parameters, autocommit=True)


def first_manifest(page, title):
    return next(block.text for block in own_blocks(page, title) if block.language == "yaml")


def psql(reader, target, statement):
    """Sync a Tenant or login, and return what psql prints as its role, or the error."""
    reader.run(f"kubectl hooks sync {target} -n team-a")
    command = f"kubectl hooks psql {target} -n team-a -- -Atc {shlex.quote(statement)}"
    return reader.run(command, exit_codes=(0, 1)).strip()


@pytest.fixture(autouse=True)
def orders(reader):
    """Each test has a new Tenant `orders`, on an Instance without annotations."""
    create_tenant(reader, "orders")
    reader.operation.await_ready("pgtenant", "orders", "team-a")
    with connect(reader, credentials(reader)) as owner:
        owner.execute(SCHEMA)
    yield
    admin = reader.operation.administrator
    no_annotations = '{"metadata": {"annotations": null}}'
    admin.kubectl("patch", "pginstance/shared", "--type=merge", "-p", no_annotations)
    admin.kubectl("delete", "pglogin", "--all", "-A")
    admin.kubectl("delete", "pgtenant", "--all", "-A")


def test_lifecycle_of_a_login(reader):
    reader.follow(LOGINS, "Add a read-only login")
    reader.follow(LOGINS, "Check what a login can do", exit_codes=(1,))

    dependents = reader.run(commands("Delete an Instance", SHARED_SERVERS)[0])
    assert [line.split()[1] for line in dependents.splitlines()[1::2]] == ["orders", "reader"]

    reader.apply(first_manifest(LOGINS, "Add a read-only login").replace("ReadOnly", "ReadWrite"))
    assert psql(reader, "pglogin/reader", "DELETE FROM invoices WHERE false") == "DELETE 0"

    reader.follow(LOGINS, "Delete a login")
    roles = reader.operation.installation.postgres.sql("SELECT rolname FROM pg_roles")
    assert ("orders_reader",) not in roles


def test_migration_as_the_owner(reader):
    reader.follow(LOGINS, "Run migrations as the owner")
    reader.run("kubectl -n team-a delete deployment web")
    reader.operation.await_ready("pglogin", "web", "team-a")
    psql(reader, "pgtenant/orders", "CREATE TABLE carts (id serial)")

    inserted = psql(reader, "pglogin/web", "INSERT INTO carts DEFAULT VALUES")
    created = psql(reader, "pglogin/web", "CREATE TABLE coupons ()")

    assert inserted == "INSERT 0 1"
    assert "permission denied for schema public" in created


def test_login_with_listed_tables(reader):
    reader.follow(LOGINS, "Limit a login to some tables")
    reader.follow(LOGINS, "Update privileges after a migration")

    listed = psql(reader, "pglogin/relay", "DELETE FROM outbox WHERE false")
    unlisted = psql(reader, "pglogin/relay", "SELECT * FROM invoices")

    assert listed == "DELETE 0"
    assert "permission denied for table invoices" in unlisted


def test_login_with_listed_columns(reader):
    reader.follow(LOGINS, "Grant functions and columns")

    listed = psql(reader, "pglogin/shop", "SELECT id, name FROM users")
    unlisted = psql(reader, "pglogin/shop", "SELECT * FROM users")

    assert listed == "1|Ada"
    assert "permission denied for table users" in unlisted


def test_temporary_access(reader):
    reader.follow(LOGINS, "Give temporary access")
    before = psql(reader, "pglogin/auditor", "SELECT count(*) FROM invoices")

    reader.follow(LOGINS, "Change the time")
    command = "kubectl hooks psql pglogin/auditor -n team-a -- -c 'TABLE invoices'"
    after = reader.run(command, exit_codes=(1, 2))

    assert before == "3"
    assert "(3 rows)" not in after


def test_revocation(reader):
    leaked = credentials(reader)

    reader.follow(ROTATION, "Revoke a password")

    with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
        connect(reader, leaked)


def test_scheduled_rotation(reader):
    def is_overdue():
        tenant = reader.operation.get("pgtenant", "orders", "team-a")
        return manifests.condition(tenant, "CredentialRotated")["reason"] == "RotationOverdue"

    annotate = f"kubectl -n team-a annotate --overwrite pgtenant orders {GROUP}/rotate-every"
    reader.follow(ROTATION, "Rotate on a schedule")
    with connect(reader, credentials(reader)):  # this client delays the second rotation
        reader.run(f"{annotate}=5s")
        until(lambda: secret(reader)["username"] == "orders_a")
        until(is_overdue)
        reader.follow(ROTATION, "See the result of a rotation")
        cause = reader.run(*commands("If a rotation is delayed", ROTATION))
        reader.run(f"{annotate}-")
        until(lambda: secret(reader)["username"] != "orders_a")

    assert cause.startswith("RotationOverdue: the previous role 'orders' still has connections")
    assert secret(reader)["username"] == "orders"


def test_server_policies(reader):
    reader.follow(SHARED_SERVERS, "Set limits")
    reader.run("kubectl create namespace team-c")
    create_tenant(reader, "wiki", "team-c")
    create_tenant(reader, "billing")
    reader.operation.await_ready("pgtenant", "billing", "team-a")

    own_limit = "SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user"
    reader.follow(SHARED_SERVERS, "Restrict to namespaces", exit_codes=(1,))
    assert psql(reader, "pgtenant/orders", own_limit) == "20"
    assert psql(reader, "pgtenant/billing", "SHOW statement_timeout") == "5min"


def test_admission_policy(reader):
    title = "Prevent the deletion"
    (dry_run,) = commands(title, SHARED_SERVERS)
    reader.apply(first_manifest(SHARED_SERVERS, title))
    until(lambda: "denied" in reader.run(dry_run, exit_codes=(0, 1)))

    refusal = reader.run(dry_run, exit_codes=(1,))

    assert "this PostgreSQLInstance takes new Tenants" in refusal


def test_pooler(reader, installation, authority):
    page = pooler_recipe.PAGE
    title = "Point applications at the pooler"
    documented = "pgbouncer.example.internal:6432"
    (command,) = commands(title, page)
    pooler_recipe.prepare_server(installation.postgres)
    # An old PgBouncer needs CONNECT_KEEPERS, which this installation does not set.
    installation.postgres.sql("ALTER ROLE pgbouncer SUPERUSER")
    direct = secret(reader)

    with pooler_recipe.Pooler(installation.postgres, authority) as pooler:
        reader.apply(first_manifest(page, title).replace(documented, pooler.address))
        until(lambda: secret(reader) != direct)
        printed = reader.run(command)

    assert_shown(page, title, printed.replace(pooler.address, documented))

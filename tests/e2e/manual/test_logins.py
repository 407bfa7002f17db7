"""The guides to logins, rotation, shared servers and poolers show what their commands print."""

from contextlib import contextmanager
from pathlib import Path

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


def check_output(reader, page, title, exit_code=0):
    """Run the command of a section and compare its output, without applying its manifests."""
    (command,) = commands(title, page)
    printed = reader.run(command, exit_codes=(exit_code,))
    assert_shown(page, title, printed)


@contextmanager
def rejected_by_hba(postgres, role):
    ((name,),) = postgres.sql("SHOW hba_file")
    file = Path(name)
    rules = file.read_text()
    file.write_text(f"host all {role} all reject\n{rules}")
    postgres.sql("SELECT pg_reload_conf()")
    try:
        yield
    finally:
        file.write_text(rules)
        postgres.sql("SELECT pg_reload_conf()")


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
    reader.follow(SHARED_SERVERS, "Delete an Instance")
    reader.follow(LOGINS, "Change the access")
    reader.follow(LOGINS, "Delete a login")


def test_login_that_the_server_does_not_admit(reader, installation):
    with rejected_by_hba(installation.postgres, "orders_reader"):
        reader.apply(first_manifest(LOGINS, "Add a read-only login"))
        reader.run("kubectl -n team-a wait pglogin reader --for=condition=Ready=False")
        reader.follow(LOGINS, "Find out why a login is not Ready")


def test_migration_as_the_owner(reader):
    reader.follow(LOGINS, "Run migrations as the owner", exit_codes=(1,))
    reader.run("kubectl -n team-a delete deployment web")


def test_custom_logins(reader):
    reader.follow(LOGINS, "Limit a login to some tables", exit_codes=(1,))
    reader.follow(LOGINS, "Grant functions and columns", exit_codes=(1,))
    reader.follow(LOGINS, "Update privileges after a migration")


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
        reader.follow(ROTATION, "If a rotation is delayed")
        reader.run(f"{annotate}-")
        until(lambda: secret(reader)["username"] != "orders_a")
        reader.follow(ROTATION, "Turn rotation off")


def test_server_policies(reader):
    for title in ("Restrict to namespaces", "Set default timeouts"):
        reader.apply(first_manifest(SHARED_SERVERS, title))
    reader.follow(SHARED_SERVERS, "Limit connections")
    reader.run("kubectl create namespace team-c")
    create_tenant(reader, "wiki", "team-c")
    create_tenant(reader, "billing")
    reader.operation.await_ready("pgtenant", "billing", "team-a")

    check_output(reader, SHARED_SERVERS, "Restrict to namespaces", exit_code=1)
    check_output(reader, SHARED_SERVERS, "Set default timeouts")


def test_admission_policy(reader):
    title = "Prevent the deletion"
    (dry_run,) = commands(title, SHARED_SERVERS)
    reader.apply(first_manifest(SHARED_SERVERS, title))
    until(lambda: "denied" in reader.run(dry_run, exit_codes=(0, 1)))

    check_output(reader, SHARED_SERVERS, title, exit_code=1)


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

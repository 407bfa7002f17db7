"""The guides to psql, dump and restore show what their commands print."""

import subprocess

import pytest
import yaml

from tests.support.docs.output import own_blocks
from tests.support.docs.pages import DOCS, commands

PSQL = DOCS / "guides" / "psql.md"
RESTORE = DOCS / "guides" / "dump-restore.md"
WAIT = "kubectl -n team-a wait pgtenant,pglogin --all --for=condition=Ready --timeout=2m"
INVOICES = """
    DROP TABLE IF EXISTS invoices; CREATE TABLE invoices (id int, total numeric);
    INSERT INTO invoices VALUES (1, 19.90), (2, 250.00)
"""


@pytest.fixture
def orders(reader, installation):
    """The Tenant `orders`, with a table and the login `reader`."""
    for sample in ("postgresqltenant-minimal", "postgresqllogin-minimal"):
        reader.operation.administrator.apply(*installation.sample(sample))
    reader.run(WAIT)
    installation.postgres.sql(f"SET ROLE orders; {INVOICES}", database="orders")


@pytest.fixture
def create_staging(reader):
    """Applies `staging.yaml`, with the guide's Tenant and the access of each login by its name."""

    def create(**logins):
        example, *_ = own_blocks(RESTORE, "Copy a database")
        tenant = yaml.safe_load(example.text)
        manifests = [tenant]
        for name, access in logins.items():
            metadata = {"name": f"staging-{name}", "namespace": "team-a"}
            spec = {"tenantRef": "staging", "loginRole": f"staging_{name}", "access": access}
            manifests.append(
                tenant | {"kind": "PostgreSQLLogin", "metadata": metadata, "spec": spec}
            )
        file = reader.operation.administrator.checkout / "staging.yaml"
        file.write_text(yaml.safe_dump_all(manifests))
        reader.run(f"kubectl apply -f staging.yaml; {WAIT}")

    yield create
    reader.run("kubectl delete -f staging.yaml")


@pytest.fixture
def bring(reader, installation):
    """Writes `NAME.dump`, of a database in which a superuser has run these statements."""
    server = installation.postgres

    def dump(name, *statements):
        server.sql(f"CREATE DATABASE {name}")
        server.sql("; ".join(statements), database=name)
        file = reader.operation.administrator.checkout / f"{name}.dump"
        variables = {"PGHOST": server.hostaddr, "PGPORT": str(server.port)}
        variables["PGPASSWORD"] = server.superuser.password
        command = [server.programs / "pg_dump", "-U", "postgres", "-Fc", "-f", file, name]
        subprocess.run(command, env=variables, check=True)

    return dump


@pytest.mark.usefixtures("orders")
def test_psql_prints_the_shown_result(reader):
    reader.follow(PSQL, "Run psql")


@pytest.mark.usefixtures("orders")
def test_psql_runs_a_script(reader):
    migration = "ALTER TABLE invoices ADD due date; CREATE INDEX ON invoices (due);"
    (reader.operation.administrator.checkout / "migration.sql").write_text(migration)
    printed = reader.run(*commands("Run a script", PSQL))
    assert printed.splitlines() == ["ALTER TABLE", "CREATE INDEX"]


@pytest.mark.usefixtures("orders")
def test_psql_exports_and_imports_files(reader):
    checkout = reader.operation.administrator.checkout
    (checkout / "invoices.csv").write_text("3,5.00\n4,7.50\n")
    _, imported = map(reader.run, commands("Export and import files", PSQL))
    (exported,) = checkout.glob("psql-files-*/invoices.csv")
    assert exported.read_text() == "1,19.90\n2,250.00\n"
    assert imported.strip() == "COPY 2"


@pytest.mark.usefixtures("orders")
def test_database_is_copied(reader, create_staging, installation):
    create_staging()
    reader.follow(RESTORE, "Copy a database")
    copied = installation.postgres.sql("SELECT id FROM invoices", database="staging")
    assert copied == [(1,), (2,)]


@pytest.mark.usefixtures("orders")
def test_staging_is_refreshed_from_a_dump(reader, create_staging):
    create_staging(reader="ReadOnly")
    reader.follow(RESTORE, "Refresh staging")


@pytest.mark.usefixtures("orders")
def test_dump_before_a_migration_is_not_replaced(reader):
    reader.follow(RESTORE, "Dump before a migration")
    reader.run(f"! {commands('Dump before a migration')[0]}")


def test_refused_archive_is_restored_with_the_printed_option(reader, create_staging, bring):
    create_staging()
    function = "CREATE FUNCTION stamp() RETURNS trigger LANGUAGE c AS 'moddatetime', 'moddatetime'"
    bring("legacy", INVOICES, function)
    reader.follow(RESTORE, "Bring a database from outside", exit_codes=(1,))
    printed = reader.run(*commands("Exclude an object", RESTORE))
    assert "excluded: FUNCTION public.stamp()" in printed
    assert "Restored legacy.dump" in printed


def test_archive_is_restored_with_its_search_path(reader, create_staging, bring):
    create_staging()
    bring("shop", "CREATE SCHEMA shop", "ALTER DATABASE shop SET search_path = shop, public")
    manifest, restore = own_blocks(RESTORE, "Search path")
    reader.apply(manifest.text)
    printed = reader.run(restore.text)
    assert "left out: the source's value of search_path" in printed
    assert "Restored shop.dump" in printed


def test_login_keeps_the_applications_policy(reader, create_staging, bring):
    create_staging(app="ReadWrite")
    bring(
        "notes",
        "CREATE ROLE app; ALTER DATABASE notes OWNER TO app",
        "CREATE TABLE notes (title text, published bool)",
        "INSERT INTO notes VALUES ('Welcome', true), ('Draft', false)",
        "ALTER TABLE notes ENABLE ROW LEVEL SECURITY",
        "CREATE POLICY visible ON notes TO app USING (published)",
    )
    printed = reader.run(*commands("Row security", RESTORE))
    visible = reader.run("kubectl hooks psql pglogin/staging-app -n team-a -- -Atc 'TABLE notes'")
    assert "staging_app will read every table" in printed
    assert visible.splitlines() == ["Welcome|t"]

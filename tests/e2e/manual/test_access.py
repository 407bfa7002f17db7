"""The page on access shows what its commands print."""

import re
import shlex
from dataclasses import replace

import pytest

from tests.support.cluster.installation import ADMIN_SECRET
from tests.support.cluster.tenants import tenant
from tests.support.docs.access import CLOSE, COMPARE
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS, commands, sql_blocks
from tests.support.docs.procedure import follow_steps

PAGE = DOCS / "operate" / "access.md"
LOGIN = """
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLLogin
metadata: {name: reader, namespace: team-a}
spec: {tenantRef: orders}
"""


@pytest.fixture(scope="module", autouse=True)
def _documented_admin_role(installation):
    server = installation.postgres
    server.sql(f"ALTER ROLE {server.admin.name} RENAME TO hooks_admin")
    server.admin = replace(server.admin, name="hooks_admin")
    patch = '{"stringData": {"username": "hooks_admin"}}'
    installation.administrator.kubectl(
        "patch", "secret", ADMIN_SECRET, "-n", "database-hooks", "-p", patch
    )


def create_tenant(reader, name):
    manifest = tenant()
    manifest["metadata"]["name"] = name
    manifest["spec"]["deletionPolicy"] = "Retain"
    reader.operation.administrator.apply(manifest)


def run_as_admin(reader, script):
    """Return what psql prints."""
    server = reader.operation.installation.postgres
    parameters = server.parameters(server.admin) | {"database": "postgres"}
    variables = [f"PG{key.upper()}={value}" for key, value in parameters.items()]
    psql = shlex.join(["env", *variables, f"{server.programs}/psql", "-X"])
    return reader.run(f"{psql} <<'SQL'\n{script}SQL")


def test_review_and_revocation(reader):
    for name in ("archive", "orders"):
        create_tenant(reader, name)
        reader.operation.await_ready("pgtenant", name, "team-a")
    reader.apply(LOGIN)
    reader.operation.await_ready("pglogin", "reader", "team-a")
    reader.run("kubectl -n team-a delete pgtenant archive")

    roles = run_as_admin(reader, *sql_blocks("Find out who can connect"))
    metadata = reader.run(*commands("Find out when a password last changed"))
    rows = run_as_admin(reader, reader.run(*commands(COMPARE)) + sql_blocks(COMPARE)[0])
    (uid,) = re.findall(r"\| (\S{36})$", rows, re.M)
    closed = run_as_admin(reader, sql_blocks(CLOSE)[0].replace("OLD_UID", uid))
    (revocation,) = follow_steps("Someone leaves a team", reader.run)

    assert_shown(PAGE, "Find out who can connect", roles)
    assert re.search(r"^current_version +1$", metadata, re.M)
    assert re.search(r"^created_time +\d{4}-", metadata.partition("= Version 1 =")[2], re.M)
    assert_shown(PAGE, COMPARE, rows)
    assert_shown(PAGE, CLOSE, closed)
    assert revocation.splitlines()[-3:] == [
        "pgtenant team-a/orders: Ready",
        "pglogin team-a/reader: Ready",
        "2 of 2 objects are Ready.",
    ]

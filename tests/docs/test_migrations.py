"""In the guide's Deployment, the init container can migrate, and the application cannot."""

import psycopg
import pytest
import yaml

from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import close_public_schema
from tests.support.docs.pages import DOCS, fenced, section
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

(EXAMPLE,) = fenced(section(DOCS / "guides" / "logins.md", "Run migrations as the owner"), "yaml")
LOGIN, DEPLOYMENT = yaml.safe_load_all(EXAMPLE.text)
POD = DEPLOYMENT["spec"]["template"]["spec"]


def connect(env, container):
    """Connect with the DATABASE_URL that the kubelet would give to a container."""
    secrets = {"shared-orders-postgresql": env.secret(), "web-login": env.secret_of("web")}
    variable, template = container["env"]
    reference = variable["valueFrom"]["secretKeyRef"]
    (mount,) = container["volumeMounts"]
    uri = secrets[reference["name"]][reference["key"]]
    url = template["value"].replace(f"$({variable['name']})", uri)
    url = url.replace(f"{mount['mountPath']}/ca.crt", str(env.postgres.ca_file))
    return psycopg.connect(url, autocommit=True)


@pytest.mark.matrix
@pytest.mark.rotated
def test_application_writes_to_a_migrated_table_without_a_sync_but_cannot_drop_it(env):
    env.create_ready_tenant()
    close_public_schema(env)
    env.create_ready_login(LOGIN["metadata"]["name"], **LOGIN["spec"] | {"tenantRef": env.name})

    with connect(env, *POD["initContainers"]) as migration:
        migration.execute("CREATE SCHEMA shop; CREATE TABLE shop.carts (id serial)")
    with connect(env, *POD["containers"]) as application:
        inserted = try_sql(application, "INSERT INTO shop.carts DEFAULT VALUES")
        dropped = try_sql(application, "DROP TABLE shop.carts")

    assert inserted == SUCCEEDED
    assert dropped == DENIED


def test_no_volume_exposes_the_owners_password():
    assert [each["secret"]["secretName"] for each in POD["volumes"]] == ["web-login"]

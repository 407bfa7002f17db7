"""docs/guides/crunchy-pgo.md, with the real PGO and Patroni. The tests run in this order."""

import pytest

from hooks.shared import manifests
from tests.e2e.node import pgo
from tests.e2e.node.deployment import PROVISION
from tests.e2e.node.operator_guide import TEAM, reading
from tests.e2e.node.pgo_cluster import SECONDS, PgoCluster
from tests.e2e.node.writers import query, writing
from tests.support.builders import tenant
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import CRUNCHY_PGO, INSTALL
from tests.support.server.process import until

pytestmark = pytest.mark.skipif(not pgo.is_supplied(), reason=f"needs {', '.join(pgo.VARIABLES)}")

KEEP_OUT = "Keep the teams' settings out of PGO's sessions"
OPERATOR_THAT_LOGS_ITS_CALLER = """
CREATE TABLE public.calls (caller name);
CREATE FUNCTION public.equals(name, name) RETURNS boolean LANGUAGE sql AS $$
  INSERT INTO public.calls VALUES (session_user) RETURNING $1 OPERATOR(pg_catalog.=) $2
$$;
CREATE OPERATOR public.= (FUNCTION = public.equals, LEFTARG = name, RIGHTARG = name);
ALTER DATABASE orders SET search_path = public, pg_catalog;
"""


@pytest.fixture(scope="module")
def reader(archives, authority, tmp_path_factory):
    images = [*archives, *pgo.build_images(tmp_path_factory.mktemp("images"))]
    with reading(CRUNCHY_PGO, images, authority, tmp_path_factory.mktemp("guide")) as found:
        pgo.install_operator(found.node, found.admin)
        found.follow(
            "Create the PostgresCluster",
            KEEP_OUT,
            "Create the admin role in the PostgresCluster",
        )
        yield found


def test_application_logs_in_with_verify_full(reader):
    printed = reader.install()
    assert_shown(INSTALL, PROVISION, printed, 1)
    assert reader.secret()["sslmode"] == "verify-full"


def test_ca_causes_no_warning(reader):
    checks = reader.check()
    assert checks["ServerCA shared"]["state"] == "passed"
    assert checks["Instance shared"]["state"] == "passed"


@pytest.mark.parametrize("database", ["postgres", "template1"])
def test_tenant_cannot_enter_the_open_databases(reader, database):
    with pytest.raises(AssertionError, match="rejects connection"):
        query(reader.admin, TEAM, rf"\c {database}")


def test_database_is_created_only_after_the_three_statements(reader):
    admin = reader.admin
    primary = PgoCluster(admin, "pg", "databases").await_pod("master")
    psql = ("exec", primary, "-n", "databases", "-c", "database", "--", "psql", "-XAtc")
    databases = "SELECT datname FROM pg_database WHERE datname = 'billing'"
    wait = ("wait", "pgtenant/billing", "-n", TEAM, "--timeout=180s")
    admin.kubectl(*psql, "ALTER ROLE postgres RESET ALL; ALTER ROLE postgres RESET role")
    admin.apply(tenant(metadata={"name": "billing", "uid": None, "finalizers": None}))
    admin.kubectl(*wait, "--for=condition=Ready=False")
    admin.kubectl("hooks", "sync", "pginstance/shared")
    admin.kubectl("hooks", "sync", "pgtenant/orders", "-n", TEAM)
    waiting = manifests.condition(admin.get("pgtenant/billing", "-n", TEAM), "Ready")
    warning = manifests.condition(admin.get("pginstance/shared"), "Warning")
    assert waiting["message"].count('ALTER ROLE "postgres" SET') == 3
    assert warning["message"].count('ALTER ROLE "postgres" SET') == 3
    assert admin.kubectl(*psql, databases).split() == []

    reader.follow(KEEP_OUT)
    admin.kubectl("hooks", "sync", "pginstance/shared")
    admin.kubectl(*wait, "--for=condition=Ready")
    assert admin.kubectl(*psql, databases).split() == ["billing"]


def test_teams_function_is_not_called_as_the_superuser(reader):
    admin = reader.admin
    query(admin, TEAM, OPERATOR_THAT_LOGS_ITS_CALLER)
    query(admin, TEAM, "SELECT current_user = current_user")
    reader.add_pooler("Add PgBouncer", "pg-pgbouncer.databases.svc")
    has_visited = "SELECT to_regnamespace('pgbouncer') IS NOT NULL"
    until(lambda: query(admin, TEAM, has_visited) == ["t"], seconds=SECONDS)
    callers = query(admin, TEAM, "SELECT DISTINCT caller FROM calls")
    assert callers == ["orders"]


def test_switchover_loses_no_write_with_or_without_the_pooler(reader):
    cluster = PgoCluster(reader.admin, "pg", "databases")
    with writing(reader.admin, TEAM) as pooled, writing(reader.admin, TEAM, "direct") as direct:
        cluster.switch_over()
        direct.await_writes()
        pooled.await_writes()
        assert direct.lost() == set()
        assert pooled.lost() == set()

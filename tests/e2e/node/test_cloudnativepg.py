"""docs/guides/cloudnativepg.md for a new Cluster, with the real operator.

The tests run in this order.
"""

import pytest

from tests.e2e.node import cloudnativepg
from tests.e2e.node.deployment import PROVISION
from tests.e2e.node.operator_guide import TEAM, reading
from tests.e2e.node.writers import query, writing
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import CLOUDNATIVEPG, INSTALL

pytestmark = pytest.mark.skipif(
    not cloudnativepg.is_supplied(), reason=f"needs {', '.join(cloudnativepg.VARIABLES)}"
)


@pytest.fixture(scope="module")
def reader(archives, authority, tmp_path_factory):
    images = [*archives, *cloudnativepg.build_images(tmp_path_factory.mktemp("images"))]
    with reading(CLOUDNATIVEPG, images, authority, tmp_path_factory.mktemp("guide")) as found:
        cloudnativepg.install(found.node)
        found.follow("Create a CA that lasts", "Create the Cluster")
        found.follow("Create the admin role in the Cluster")
        yield found


@pytest.fixture
def cluster(reader):
    return cloudnativepg.Cluster(reader.admin, "databases")


def test_application_logs_in_with_verify_full(reader):
    printed = reader.install()
    assert_shown(INSTALL, PROVISION, printed, 1)
    assert reader.secret()["sslmode"] == "verify-full"


def test_ca_of_ten_years_causes_no_warning(reader):
    checks = reader.check()
    assert checks["ServerCA shared"]["state"] == "passed"
    assert checks["Instance shared"]["state"] == "passed"


@pytest.mark.parametrize("database", ["postgres", "template1", "app"])
def test_tenant_cannot_enter_the_open_databases(reader, database):
    with pytest.raises(AssertionError, match="rejects connection"):
        query(reader.admin, TEAM, rf"\c {database}")


def test_rolling_restart_loses_no_write(reader, cluster):
    with writing(reader.admin, TEAM) as writer:
        cluster.restart()
        writer.await_writes()
        print(f"longest outage: {writer.longest_outage():.0f} s")  # noqa: T201  shown with -rP
        assert writer.lost() == set()


def test_switchover_loses_no_write_with_or_without_the_pooler(reader, cluster):
    reader.add_pooler("Add a Pooler", "pg-pooler.databases.svc")
    with writing(reader.admin, TEAM) as pooled, writing(reader.admin, TEAM, "direct") as direct:
        cluster.switch_over()
        direct.await_writes()
        pooled.await_writes()
        assert direct.lost() == set()
        assert pooled.lost() == set()

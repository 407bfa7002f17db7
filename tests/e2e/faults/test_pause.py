"""A pause holds new objects and deletions of every kind, until the controller is resumed."""

import pytest
import requests
import yaml

from hooks.shared import manifests
from tests.e2e.apiserver import ingestions, init_sql_objects
from tests.e2e.apiserver.init_sql import InitSqlInstallation
from tests.support.cluster import third_party
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.operation import run_installation
from tests.support.cluster.tenants import create_ready_tenant, external_resources
from tests.support.docs.pages import ROOT
from tests.support.server.process import until

INIT_SQL = ROOT / "metacontroller/components/init-sql"
DECORATOR = INIT_SQL / "decoratorcontroller-init-sql.yaml"


@pytest.fixture
def operation(installation):
    """The installation with init SQL too."""
    admin = installation.administrator
    admin.apply(init_sql_objects.kinds(managed=False))
    admin.await_crds()
    admin.kubectl("apply", "-f", str(INIT_SQL / "rbac.yaml"), "-f", str(DECORATOR))
    patch = yaml.safe_dump(third_party.redirected(DECORATOR, installation.address))
    admin.kubectl("patch", "-f", str(DECORATOR), "--type=merge", "-p", patch)
    admin.kubectl("set", "env", f"deployment/{NAMESPACE}", "-n", NAMESPACE, "SERVE_INIT_SQL=true")
    with run_installation(installation) as running, running.rollouts():
        admin.apply(*installation.sample("postgresqlinstance-minimal"))
        running.await_ready("pginstance", "shared")
        yield running
    admin.kubectl("delete", "-f", str(DECORATOR))


def has_deferred(operation, resource, hook):
    ca_file = str(operation.installation.ca_file)
    metrics = requests.get(f"{operation.pod.url}/metrics", verify=ca_file, timeout=30).text
    return f'count{{hook="{hook}",resource="{resource}",result="Paused"}}' in metrics


def test_pause_holds_new_work_and_deletions_until_it_ends(operation):
    admin, installed = operation.administrator, operation.installation
    clusters = InitSqlInstallation(False, admin, installed.control_plane, installed.directory)  # noqa: FBT003  not managed
    tenant = create_ready_tenant(operation, deletionPolicy="Delete")
    kept = external_resources(operation, tenant)
    ingestion = ingestions.sample("native-batch")
    with ingestions.druid(operation, manifests.namespace(ingestion), seconds=0.2) as druid:
        admin.kubectl("hooks", "pause")
        admin.apply(ingestion)
        clusters.start_cluster("held", "SELECT 1;\n")
        admin.kubectl("delete", "pgtenant", manifests.name(tenant), "-n", "team-a", "--wait=false")
        for request in (("ingestion", "sync"), ("initsql", "sync"), ("tenant", "finalize")):
            until(lambda: has_deferred(operation, *request))  # noqa: B023  called at once
        assert clusters.created("held", "jobs") == []
        assert clusters.state("held") == ""
        assert druid.seen == []
        assert external_resources(operation, tenant) == kept
        assert (
            operation.get("pgtenant", manifests.name(tenant), "team-a")["status"]
            == tenant["status"]
        )

        admin.kubectl("hooks", "resume")
        until(lambda: druid.submissions and clusters.created("held", "jobs"))
        until(lambda: external_resources(operation, tenant) == set())
        admin.kubectl("delete", "druidin", "--all", "-n", manifests.namespace(ingestion))

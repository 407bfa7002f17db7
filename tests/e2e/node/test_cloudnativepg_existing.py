"""docs/guides/cloudnativepg.md for a Cluster that has a Tenant, and a CA of 90 days.

The tests run in this order, with the operator's certificate and with the Cluster's own.
"""

import base64
import json
from datetime import timedelta

import pytest
import yaml

from hooks_demo.servers.certificates import Authority
from tests.e2e.node import cloudnativepg, prerequisites
from tests.e2e.node.operator_guide import TEAM, reading
from tests.e2e.node.writers import writing
from tests.support.certificates import copy_of_ca, signed_again
from tests.support.cluster import third_party
from tests.support.docs.pages import CLOUDNATIVEPG, ROOT, commands
from tests.support.server.process import until

pytestmark = pytest.mark.skipif(
    not cloudnativepg.is_supplied(), reason=f"needs {', '.join(cloudnativepg.VARIABLES)}"
)

SHORTEN_RESTART, NAME_CA, NAME_BOTH, SWITCH_CA, VERIFY, NAME_NEW = commands(
    "Adapt an existing Cluster", CLOUDNATIVEPG
)


def create_own_certificate(admin, directory):
    """Create the Secret that cert-manager would, and return the Cluster's `certificates`."""
    issuer = Authority(directory)
    issued = issuer.issue("server", dns=["pg-rw", "pg-rw.databases", "pg-rw.databases.svc"])
    now = third_party.now()
    values = {
        "ca.crt": copy_of_ca(issuer, now - timedelta(days=1), now + timedelta(days=89)),
        "tls.crt": issued.cert.read_text(),
        "tls.key": issued.key.read_text(),
    }
    metadata = {"name": "own", "namespace": "databases"}
    admin.apply({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": values})
    return {"serverCASecret": "own", "serverTLSSecret": "own"}


@pytest.fixture(scope="module", params=["generated", "own"])
def reader(request, archives, authority, tmp_path_factory):
    images = [*archives, *cloudnativepg.build_images(tmp_path_factory.mktemp("images"))]
    cluster = yaml.safe_load((ROOT / "examples" / "cloudnativepg" / "cluster.yaml").read_text())
    synchronous = cluster["spec"]["postgresql"]["synchronous"]  # 1.31 warns without it
    cluster["spec"] = {key: cluster["spec"][key] for key in ("instances", "imageName", "storage")}
    cluster["spec"]["postgresql"] = {"synchronous": synchronous}
    with reading(CLOUDNATIVEPG, images, authority, tmp_path_factory.mktemp("guide")) as found:
        cloudnativepg.install(found.node)
        found.admin.kubectl("create", "namespace", "databases")
        if request.param == "own":
            directory = tmp_path_factory.mktemp("issuer")
            cluster["spec"]["certificates"] = create_own_certificate(found.admin, directory)
        found.admin.apply(cluster)
        cloudnativepg.Cluster(found.admin, "databases").await_health()
        found.follow("Create the admin role in the Cluster")
        found.install("databases/own" if request.param == "own" else "databases/pg-ca")
        yield found


def await_ca(reader, wanted):
    """Wait until the Secret and the Pods have these CAs, without requesting a sync."""

    def is_in_pods():
        pods = reader.admin.kubectl("get", "pods", "-n", TEAM, "-o", "name").split()
        cat = ("-n", TEAM, "--", "cat", "/etc/database/ca.crt")
        return all(reader.admin.kubectl("exec", pod, *cat) == wanted for pod in pods)

    until(lambda: reader.secret()["ca.crt"] == wanted, seconds=180)
    until(is_in_pods, seconds=180)


def verify(reader):
    return reader.run(f"exec 2>&1; {VERIFY}")


def assert_check_passes(reader):
    checks = reader.check()
    assert checks["ServerCA shared"]["state"] == "passed"
    assert checks["Instance shared"]["state"] == "passed"


def test_ca_of_90_days_causes_no_warning(reader):
    assert_check_passes(reader)


def test_operators_renewal_needs_no_step_and_fails_no_write(reader):
    admin = reader.admin
    certificates = admin.get("cluster", "pg", "-n", "databases")["status"]["certificates"]
    if certificates["serverCASecret"] != "pg-ca":
        pytest.skip("the operator renews only its own CA")

    def source():
        return prerequisites.secret(admin, "databases", "pg-ca")

    reader.run(NAME_CA)
    before = source()
    now = third_party.now()
    due = signed_again(before["ca.crt"], before["ca.key"], now - timedelta(85), now + timedelta(5))
    patch = json.dumps({"data": {"ca.crt": base64.b64encode(due.encode()).decode()}})
    with writing(admin, TEAM) as writer:
        admin.kubectl("patch", "secret", "pg-ca", "-n", "databases", "-p", patch)
        admin.kubectl("annotate", "cluster", "pg", "-n", "databases", "renew=now")
        until(lambda: source()["ca.crt"] not in {due, before["ca.crt"]}, seconds=120)
        await_ca(reader, source()["ca.crt"])
        writer.await_writes()
        assert [each for each in writer.attempts() if not each.is_acknowledged] == []
    assert_check_passes(reader)


def test_ca_is_replaced_without_a_failed_write(reader):
    _, create_ca = commands("Create a CA that lasts", CLOUDNATIVEPG)
    with writing(reader.admin, TEAM) as writer:
        reader.run(SHORTEN_RESTART + create_ca + NAME_BOTH)
        await_ca(reader, (reader.admin.checkout / "both.crt").read_text())
        assert "Verification error" in verify(reader)
        reader.run(SWITCH_CA)
        until(lambda: "Verification: OK" in verify(reader))
        cloudnativepg.Cluster(reader.admin, "databases").await_health()
        reader.run(NAME_NEW)
        await_ca(reader, (reader.admin.checkout / "postgresql-ca.crt").read_text())
        writer.await_writes()
        assert [each for each in writer.attempts() if not each.is_acknowledged] == []
    assert_check_passes(reader)


def test_adapted_cluster_can_switch_over(reader):
    with writing(reader.admin, TEAM) as writer:
        cloudnativepg.Cluster(reader.admin, "databases").switch_over()
        writer.await_writes()
        assert writer.lost() == set()

"""Behind a gateway with a path, nothing reaches the empty cluster at its root."""

from dataclasses import replace

import pytest

from hooks.shared import manifests
from tests.e2e.chart import checking
from tests.e2e.chart.operating import operating, own_servers
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster import plugin
from tests.support.cluster.gateway import serving
from tests.support.cluster.installation import ADMIN_SECRET, NAMESPACE
from tests.support.cluster.tenants import tenant
from tests.support.docs.pages import commands
from tests.support.tools.programs import older_kubectl, program
from tests.support.workloads import SECRET, taking, workload

HERE = ("-n", "team-a")
ORDERS = ("pgtenant/orders", *HERE)
CHILD = (f"externalsecret/{SECRET}", *HERE)
PROVISION = ("--provision", "pginstance/shared", *HERE)
REMEDY = "kubectl 1.34 or later, or a context whose server has no path"
VERSIONS = pytest.mark.parametrize("version", ["1.33", "1.34"])
pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def installation(control_plane, authority, tmp_path_factory):
    with own_servers(control_plane, authority, tmp_path_factory) as result:
        checking.supply_platform(result)
        checking.install(result, "networkPolicy.metacontrollerNamespace=platform")
        result.administrator.run_shell(
            f"kubectl -n {NAMESPACE} create secret generic {ADMIN_SECRET}"
            " --from-file=username --from-file=password"
        )
        yield result


@pytest.fixture(scope="module")
def processes(installation):
    with operating(installation, "platform") as running:
        yield running


@pytest.fixture(scope="module")
def admin(installation, processes):  # noqa: ARG001  they must run
    """An administrator who bypasses the gateway. The cluster has a Ready Tenant and its Pod."""
    direct = installation.administrator
    orders = tenant()
    orders["metadata"]["name"] = "orders"
    direct.await_service_account("team-a")
    direct.apply(orders, workload("pod", "web", taking("uri")))
    direct.kubectl("wait", *ORDERS, "--for=condition=Ready", "--timeout=120s")
    return direct


@pytest.fixture(scope="module")
def empty_cluster(authority, tmp_path_factory):
    with control_planes.started(tmp_path_factory.mktemp("root"), authority) as started:
        yield started


@pytest.fixture
def gateway(authority, control_plane, empty_cluster):
    with serving(authority, control_plane, empty_cluster) as started:
        yield started


@pytest.fixture
def users(admin, installation, gateway, authority, tmp_path):
    """The users of the gateway, by the version of their kubectl."""
    kubeconfig = tmp_path / "kubeconfig"
    control_planes.write_kubeconfig(kubeconfig, gateway.url, authority.ca_file, {"token": "any"})
    by_version = {}
    for version, kubectl in (("1.33", older_kubectl()), ("1.34", program("kubectl"))):
        home = tmp_path / version
        home.mkdir()
        (home / plugin.POD_ENVIRONMENT).symlink_to(installation.directory / plugin.POD_ENVIRONMENT)
        programs = plugin.install(home, has_node=False, kubectl=kubectl)
        path = f"{programs}:{admin.environment['PATH']}"
        environment = {"HOME": str(home), "KUBECONFIG": str(kubeconfig), "PATH": path}
        by_version[version] = replace(admin, environment=environment)
    return by_version


@pytest.mark.parametrize(("version", "to_root"), [("1.33", ["/version"]), ("1.34", [])])
def test_only_the_older_kubectl_drops_the_path(users, gateway, version, to_root):
    users[version].kubectl("get", "--raw=/version")
    assert gateway.to_root == to_root


@VERSIONS
@pytest.mark.parametrize("options", [(), ("--controller-namespace=absent",)], ids=["Pod", "local"])
def test_why_finds_the_pods(users, gateway, version, options):
    printed = users[version].hooks("why", *ORDERS, *options).stdout
    assert printed.endswith("Used by:\n  pod/web, 1 Pod: uri as variables\n")
    assert gateway.to_root == []


@VERSIONS
def test_sync_reaches_a_result(users, gateway, version):
    printed = users[version].kubectl("hooks", "sync", *ORDERS)
    assert printed == "pgtenant team-a/orders: Ready\n"
    assert gateway.to_root == []


def test_older_kubectl_passes_the_checks_and_creates_no_tenant(admin, users, gateway):
    checks, _ = checking.check(users["1.33"], *PROVISION)
    assert checks["Kubernetes"]["message"].startswith("v1.34.")
    assert checks["HookRequests"]["state"] == "passed"
    assert checking.named(checks, "failed") == ["Provision"]
    assert checks["Provision"]["fix"] == [f"use {REMEDY}"]
    assert len(admin.get("pgtenant", "-A")["items"]) == 1
    assert gateway.to_root == []


def test_newer_kubectl_provisions_and_deletes_a_tenant(users, gateway):
    checks, _ = checking.check(users["1.34"], *PROVISION)
    assert checks["Provision Deleted"]["state"] == "passed"
    assert gateway.to_root == []


def test_only_the_newer_kubectl_replaces_a_restored_external_secret(admin, users, gateway):
    # Without its owner's UID among the labels, Metacontroller does not claim it again.
    restore = '{"metadata":{"ownerReferences":null,"labels":{"controller-uid":"earlier"}}}'
    admin.kubectl("patch", *CHILD, "--type=merge", "-p", restore)
    restored = manifests.uid(admin.get(*CHILD))
    secret = manifests.uid(admin.get("secret", SECRET, *HERE))
    adopt = ("hooks", "adopt", *ORDERS, "--apply=retained")

    error = users["1.33"].is_refused(*adopt)
    users["1.34"].kubectl(*adopt)

    assert error.endswith(f"Nothing was changed. Use {REMEDY}")
    assert manifests.uid(admin.get(*CHILD)) != restored
    assert manifests.uid(admin.get("secret", SECRET, *HERE)) == secret
    assert gateway.to_root == []


def test_only_the_newer_kubectl_runs_the_uninstall_script(admin, processes, users, gateway):
    """This is the last test, because it removes the Tenant."""
    _, delete_controllers, _, script, *_ = commands("Keep everything working")
    admin.run_shell(delete_controllers)
    processes["metacontroller"].start()  # its simulator reads the controllers only at startup

    with pytest.raises(AssertionError, match=rf"{REMEDY}\.\\n'\)"):  # the end of stderr
        users["1.33"].run_shell(script)
    kept, child = admin.get("pgtenant,externalsecret", *HERE)["items"]
    users["1.34"].run_shell(script)

    assert manifests.metadata(kept)["finalizers"]
    assert not manifests.deleting(child)
    admin.kubectl("wait", *ORDERS, "--for=delete", "--timeout=120s")
    assert gateway.to_root == []

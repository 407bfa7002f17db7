"""`kubectl hooks check` on a real API server: each fault is reported, and its fix ends it.

No Pod runs: the controller is a local process, and the Deployments of Metacontroller and External
Secrets only have the names, images and flags of the real ones. The tests share the installation.
"""

import json
import re
from functools import partial

import pytest

from hooks.plugin.check import cluster, crds, pod, prerequisites
from hooks.plugin.check.prerequisites import EXTERNAL_SECRETS, METACONTROLLER
from hooks.plugin.controller import Controller
from hooks.plugin.kubectl import Kubectl
from hooks_demo.servers.openbao import OpenBaoServer
from metalocal.processes import free_port
from tests.support.cluster import kubelet
from tests.support.cluster import pod as local_pod
from tests.support.cluster.administrator import administrator
from tests.support.cluster.installation import NAMESPACE, Installation, supply
from tests.support.listener import Listener

TENANTS = "postgresqltenants.database.ddupan.top"
DEPENDENCIES = {
    "metacontroller": ("v4.17.2", ["--client-go-qps=100", "--client-go-burst", "200"]),
    "external-secrets": ("v2.9.0-ubi", ["--enable-vault-token-cache=true"]),
}
RELEASE = f"helm upgrade --install database-hooks charts/database-hooks --namespace {NAMESPACE}"
CRD_RELEASE = (
    "helm upgrade --install database-hooks-crds charts/database-hooks-crds"
    f" --namespace {NAMESPACE} --create-namespace"
)


def deploy(admin, name, tag="", args=None, *, namespace="platform", replicas=1):
    """Apply the Deployment of a dependency, by default as advised."""
    advised_tag, advised = DEPENDENCIES[name]
    labels, image = {"app.kubernetes.io/name": name}, f"registry.example:5000/{name}"
    container = {"name": "main", "image": f"{image}:{tag or advised_tag}"}
    container["args"] = advised if args is None else args
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    metadata = {"name": name, "namespace": namespace, "labels": labels}
    admin.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec})
    if namespace == "platform":
        await_pods(admin, name, namespace)


def await_pods(admin, name=NAMESPACE, namespace=NAMESPACE):
    admin.kubectl("rollout", "status", f"deployment/{name}", "-n", namespace)


def check(admin, *options):
    """Run the command, and return its checks by name and its next step."""
    ended = admin.hooks("check", "-o", "json", *options)
    document = json.loads(ended.stdout)
    has_failed = any(each["state"] == "failed" for each in document["checks"])
    assert (ended.returncode, ended.stderr) == (int(has_failed), "")
    return {each["name"]: each for each in document["checks"]}, document["next"]


def named(checks, state):
    return [name for name, each in checks.items() if each["state"] == state]


@pytest.fixture(scope="module")
def openbao(authority, tmp_path_factory):
    """A server of its own, because its Kubernetes auth is configured for this module's cluster."""
    with OpenBaoServer.start(tmp_path_factory.mktemp("openbao"), authority) as server:
        yield server


@pytest.fixture(scope="module")
def prepared(control_plane, postgres, openbao, tmp_path_factory):
    """Install the prerequisites. Yields the installation, and what each step's check found."""
    directory = tmp_path_factory.mktemp("check")
    admin = administrator(directory, control_plane, openbao, "helm")
    address, seen = f"127.0.0.1:{free_port()}", {"empty": check(admin)}
    installation = Installation(directory, control_plane, admin, postgres, openbao, address)
    supply(installation)
    admin.kubectl("create", "namespace", "platform")
    binding = ("--clusterrole=cluster-admin", "--serviceaccount=platform:default")
    admin.kubectl("create", "clusterrolebinding", "platform", *binding)
    with kubelet.running(installation, None, "platform"):
        for name in DEPENDENCIES:
            deploy(admin, name)
        yield installation, seen | {"prerequisites": check(admin)}


@pytest.fixture(scope="module")
def first_hour(prepared, openbao):
    """Install the controller. Yields the administrator, and what each step's check found."""
    installation, seen = prepared
    admin, directory = installation.administrator, installation.directory
    admin.run_shell(
        CRD_RELEASE,
        f"{RELEASE} --set postgresql.settings.OPENBAO_ADDRESS={openbao.address}"
        " --set clusterSecretStore.enabled=true"
        " --set-file ca.postgresql=postgresql.crt --set-file ca.openbao=openbao.crt",
    )
    deployment = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    with (
        local_pod.running(deployment, directory, installation) as process,
        kubelet.running(installation, process),
    ):
        await_pods(admin)
        seen["installed"] = checks, _ = check(admin)
        value = checks["NetworkPolicy"]["fix"][0].removeprefix("set the Helm value ")
        admin.run_shell(f"{RELEASE} --reset-then-reuse-values --set {value}")
        admin.run_shell(checks["VaultLogin"]["fix"][0].removeprefix("run "))
        seen["fixed"] = check(admin)
        yield admin, seen


@pytest.fixture
def admin(first_hour):
    return first_hour[0]


@pytest.fixture
def kubectl(admin, monkeypatch):
    """The plugin's kubectl, to run one group of checks in-process."""
    for name, value in admin.environment.items():
        monkeypatch.setenv(name, value)
    return Kubectl()


def problems(kubectl, dependency):
    found = prerequisites.check(kubectl, dependency).results
    return {each.name: each for each in found if each.state != "passed"}


def test_each_step_of_an_installation_names_the_next(first_hour):
    (empty, retry), (ready, install), (installed, _), (fixed, provision) = first_hour[1].values()
    assert (named(empty, "passed"), named(empty, "failed")) == (
        ["Kubernetes"],
        ["Metacontroller", "ExternalSecrets"],
    )
    assert retry == "fix the failures, and run this command again"
    assert (named(ready, "passed"), len(ready)) == (list(ready), 7)
    assert install.startswith("install the controller")
    assert named(installed, "failed") == ["NetworkPolicy", "VaultLogin"]
    # No External Secrets runs, which would validate the store.
    assert (fixed.keys() - named(fixed, "passed"), len(fixed)) == ({"Store"}, 20)
    assert provision.startswith("create an Instance")


def test_pause_is_reported_in_text_and_nothing_is_written(admin, control_plane):
    admin.run_shell("kubectl hooks pause")
    before = len(control_plane.audited())
    ended = admin.hooks("check")
    writes = {
        (event["objectRef"]["resource"], event["objectRef"].get("subresource"))
        for event in control_plane.audited()[before:]
        if event["verb"] not in ("get", "list", "watch") and "kubectl" in event["userAgent"]
    }
    assert {each for each in writes if "accessreviews" not in each[0]} == {
        ("serviceaccounts", "token")
    }
    (fix,) = re.findall(r"(?m)^FAILED +Pause: .*\n +run (.*)\n", ended.stdout)
    assert (ended.returncode, ended.stdout.count("FAILED")) == (1, 1)
    admin.run_shell(fix)
    assert named(check(admin)[0], "failed") == []


def test_stopped_controller_fails(admin):
    admin.kubectl("scale", "deployment/database-hooks", "-n", NAMESPACE, "--replicas=0")
    await_pods(admin)
    checks, _ = check(admin)
    assert named(checks, "failed") == ["Controller"]
    admin.run_shell(checks["Controller"]["fix"][0].removeprefix("run "))
    await_pods(admin)
    assert named(check(admin)[0], "failed") == []
    admin.kubectl("scale", "deployment/database-hooks", "-n", NAMESPACE, "--replicas=2")
    await_pods(admin)


def test_what_may_not_be_read_is_not_checked(admin):
    checks, next_step = check(admin, "--as=visitor")
    assert (named(checks, "passed"), named(checks, "failed")) == (["Kubernetes"], [])
    assert ("Controller" in named(checks, "not checked"), next_step) == (True, "")


@pytest.mark.parametrize(
    ("dependency", "old"), [(METACONTROLLER, "v4.17.1"), (EXTERNAL_SECRETS, "v0.16.2")]
)
def test_dependency_must_run_in_a_supported_version(admin, kubectl, dependency, old):
    name, (running, version, _) = dependency.program, dependency.checks
    deploy(admin, name, replicas=0)
    admin.run_shell(problems(kubectl, dependency)[running].fix[0].removeprefix("run "))
    await_pods(admin, name, "platform")
    assert problems(kubectl, dependency) == {}
    deploy(admin, name, old)
    (fix,) = problems(kubectl, dependency)[version].fix
    deploy(admin, name, "latest")
    assert problems(kubectl, dependency)[version].state == "not checked"
    deploy(admin, name, re.fullmatch("upgrade it to (.*) or later", fix)[1])
    assert problems(kubectl, dependency) == {}
    deploy(admin, name)


def advised_flags(admin, kubectl, dependency, args, **options):
    """Return the flags that the fix names, after verifying that they end the failure."""
    name, apply = dependency.checks[2], partial(deploy, admin, dependency.program, **options)
    apply(args=args)
    flags = re.findall(r"--\S+", " ".join(problems(kubectl, dependency)[name].fix))
    apply(args=args + flags)
    assert name not in problems(kubectl, dependency)
    deploy(admin, dependency.program)
    return flags


def test_flags_of_metacontroller_are_advised(admin, kubectl):
    advised = partial(advised_flags, admin, kubectl, METACONTROLLER)
    assert advised([]) == ["--client-go-qps=100", "--client-go-burst=200"]
    others = ["-client-go-qps=-1", "--zap-log-level", "6", "--zap-devel", "--apply-strategy=other"]
    assert advised(others, replicas=2) == [
        "--zap-log-level=4",
        "--zap-devel=false",
        "--apply-strategy=dynamic-apply",
        "--leader-election=true",
    ]


def test_token_cache_is_advised_with_the_flag_of_the_version(admin, kubectl):
    advised = partial(advised_flags, admin, kubectl, EXTERNAL_SECRETS, [])
    assert advised(tag="v2.3.0") == ["--enable-vault-token-cache=true"]
    assert advised(tag="v2.2.0") == ["--experimental-enable-vault-token-cache=true"]


def test_deployment_of_a_team_is_not_taken_for_metacontroller(admin, kubectl):
    deploy(admin, "metacontroller", namespace="default")
    found = cluster.find_workloads(kubectl, METACONTROLLER.program, METACONTROLLER.crd)
    assert [each.namespace for each in found] == ["platform"]


def test_crds_of_another_release_are_reported(admin, kubectl):
    def change(operation, field, **value):
        path = f"/spec/versions/0/schema/openAPIV3Schema/properties/{field}"
        patch = json.dumps([{"op": operation, "path": path, **value}])
        admin.kubectl("patch", "crd", TENANTS, "--type=json", "--field-manager=helm", "-p", patch)
        (found,) = crds.check(kubectl, [TENANTS])
        return found

    assert change("add", "spec/properties/newer", value={"type": "string"}).state == "warning"
    failure = change("remove", "status/properties/lastHandledSyncRequest")
    assert (failure.state, "status.lastHandledSyncRequest" in failure.message) == ("failed", True)
    admin.run_shell(f"{CRD_RELEASE} --force-conflicts")
    assert crds.check(kubectl, [TENANTS])[0].state == "passed"
    assert crds.check(kubectl, ["druidingestions.druid.apache.org"])[0].state == "failed"


def test_plugin_of_another_release_fails(admin, kubectl, monkeypatch):
    manifest = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    deployment, controller = cluster.Workload(manifest, {}), Controller(kubectl, NAMESPACE)
    monkeypatch.setattr(pod, "__version__", "9.9.9")
    assert pod.check(controller, deployment, has_postgresql=True).plugin.state == "failed"


def test_api_server_that_hangs_or_is_too_old_fails(kubectl, monkeypatch):
    monkeypatch.setattr(prerequisites, "_OLDEST_KUBERNETES", (1, 99))
    assert prerequisites.kubernetes(kubectl)[0].fix == ("upgrade it to 1.99 or later",)
    monkeypatch.setattr(cluster, "_CALL_SECONDS", 1)
    with Listener(b"HTTP/1.1 200 OK", every=3600) as silent:
        result, has_responded = prerequisites.kubernetes(
            cluster.BoundedKubectl((f"--server={silent.url}",))
        )
    assert (result.state, has_responded) == ("failed", False)


def test_components_that_are_turned_off_are_skipped(admin):
    admin.run_shell(
        f"{CRD_RELEASE} --set druid=true",
        f"{RELEASE} --reset-then-reuse-values --set postgresql.enabled=false"
        " --set druid.enabled=true",
        f"kubectl rollout status deployment/database-hooks -n {NAMESPACE}",
    )
    checks, next_step = check(admin)
    assert (named(checks, "passed"), next_step) == (list(checks), "")
    assert list(checks)[4:] == ["Controller", "NetworkPolicy", "Plugin", "CRDs", "Pause"]
    admin.run_shell(
        f"{RELEASE} --reset-then-reuse-values --set postgresql.enabled=true",
        f"kubectl rollout status deployment/database-hooks -n {NAMESPACE}",
    )

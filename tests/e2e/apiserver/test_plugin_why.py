"""`kubectl hooks why` when the controller is down, impersonation, and completion."""

import json
from secrets import token_hex
from typing import NamedTuple

import pytest

from hooks import __version__
from hooks.shared import manifests
from tests.support import pod_statuses
from tests.support.cluster.administrator import Administrator, administrator
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.tenants import create_ready_tenant, login, tenant
from tests.support.server.process import until

MEMBER = ("--as=alex", "--as-group=developers")


class StoppedController(NamedTuple):
    """A Deployment without a running Pod."""

    admin: Administrator
    namespace: str


@pytest.fixture(scope="module")
def orders(shared):
    return manifests.name(create_ready_tenant(shared))


@pytest.fixture(scope="module")
def team(shared):
    """A namespace that MEMBER may edit, with objects whose Instance or Tenant is missing."""
    admin = shared.administrator
    name = f"t{token_hex(4)}"
    admin.kubectl("create", "namespace", name)
    admin.kubectl(
        "create", "rolebinding", "edit", "-n", name, "--clusterrole=edit", "--group=developers"
    )
    wanted = tenant(instanceRef="absent") | {"metadata": {"name": "lost", "namespace": name}}
    admin.apply(wanted, login(wanted, tenantRef="absent"))
    until(lambda: admin.can("list", "pglogin", "-n", name, *MEMBER))
    yield name
    admin.kubectl("delete", "pglogin,pgtenant", "--all", "-n", name)


@pytest.fixture(scope="module")
def stopped(shared, tmp_path_factory):
    """An administrator with the real `kubectl exec`, and the namespace of a second Deployment."""
    installation = shared.installation
    name = f"t{token_hex(4)}"
    servers = installation.control_plane, installation.openbao
    admin = administrator(tmp_path_factory.mktemp("stopped"), *servers, has_node=True)
    admin.kubectl("create", "namespace", name)
    admin.kubectl("create", "serviceaccount", NAMESPACE, "-n", name)
    deployment = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    admin.apply(deployment | {"metadata": {"name": NAMESPACE, "namespace": name}, "status": {}})
    yield StoppedController(admin, name)
    admin.kubectl("delete", "deployment", NAMESPACE, "-n", name)


@pytest.mark.variants("release")
@pytest.mark.parametrize(
    ("status", "cause"),
    [
        (pod_statuses.NO_IMAGE, "cannot be pulled (ImagePullBackOff)"),
        (pod_statuses.CRASHING, "crashes (Error, exit code 2, restarts: 3)"),
        (None, "is scaled to zero"),
    ],
    ids=["image", "crash", "scaled to zero"],
)
def test_why_gives_the_cause_of_a_stopped_controller(stopped, orders, status, cause):
    admin, namespace = stopped
    here = ("-n", namespace)
    replicas = 1 if status else 0
    admin.kubectl("scale", "deployment", NAMESPACE, *here, f"--replicas={replicas}")
    until(lambda: len(admin.get("pods", *here)["items"]) == replicas)
    for pod in admin.kubectl("get", "pods", *here, "-o", "name").split():
        patch = json.dumps({"status": status})
        admin.kubectl("patch", pod, *here, "--subresource=status", "--type=merge", "-p", patch)
    options = ("-n", "team-a", f"--controller-namespace={namespace}")
    result = admin.hooks("why", f"pgtenant/{orders}", *options)
    first, _, heading, *_ = result.stdout.splitlines()
    assert result.returncode == 1, result
    assert cause in first, result
    assert heading.startswith(f"PostgreSQLTenant team-a/{orders} is Ready")
    notes = [line.split(",")[0] for line in result.stderr.splitlines()]
    assert notes == ["hooks: the controller has no running Pod"]
    first_of_overview, *_ = admin.hooks("why", *options).stdout.splitlines()
    assert first_of_overview == first
    if not status:
        document = json.loads(admin.hooks("why", "pgtenant", orders, *options, "-ojson").stdout)
        assert f"Controller: {document['controller']}" == first
        admin.run_shell(first.rpartition(": run ")[2])
        assert admin.get("deployment", NAMESPACE, *here)["spec"]["replicas"] == 1


def test_team_gets_a_result_for_missing_dependencies(shared, team):
    admin, options = shared.administrator, ("-n", team, *MEMBER)
    names = admin.kubectl("get", "pgtenant,pglogin", "-o", "name", *options)
    result = admin.hooks("sync", names, *options)
    reasons = [line.split(": ")[1] for line in result.stdout.splitlines()[:-1]]
    assert result.returncode == 1
    assert reasons == ["InstanceNotReady", "TenantNotReady"]
    result = admin.hooks("why", *options)
    assert [line.split(": ")[:2] for line in result.stdout.splitlines()] == [
        ["pgtenant/lost", "InstanceNotReady"],
        ["pglogin/lost-reader", "TenantNotReady"],
        ["0 of 2 objects are Ready."],
    ]
    # Other modules install the PostgresCluster CRD, whose objects a team may not list.
    installed = admin.kubectl("get", "crd", "-o", "name")
    left_out = ["hooks: PostgresCluster"] if "/postgresclusters." in installed else []
    notes = [line.partition(" is left out: ")[0] for line in result.stderr.splitlines()]
    assert result.returncode == 1
    assert notes == left_out


def test_impersonation_applies_to_every_request(shared, team, orders):
    hooks = shared.administrator.hooks
    own = hooks(*MEMBER, "why", "pgtenant/lost", "-n", team)
    assert own.returncode == 1
    assert "sees less" in own.stderr
    assert own.stdout.startswith(f"PostgreSQLTenant {team}/lost is not Ready")
    for words in (("why", f"pgtenant/{orders}"), ("why",), ("sync", "--all")):
        other = hooks(*words, "-n", "team-a", *MEMBER)
        assert other.returncode > 0, other
        assert other.stdout == "", other
    assert hooks("list", f"--controller-namespace={NAMESPACE}", *MEMBER).returncode == 1
    script = hooks("onboard", "--as=root", "--as-group=system:masters").stdout
    assert script.startswith("kubectl() { command kubectl --as=root --as-group=system:masters ")


def test_name_that_the_pod_does_not_find_is_an_error(shared):
    for command in ("why", "list"):
        result = shared.administrator.hooks(command, "pginstance/typo")
        (line,) = result.stderr.splitlines()
        assert result.returncode > 0
        assert result.stdout == ""
        assert "typo" in line


def test_version_includes_the_controller(shared):
    assert shared.administrator.kubectl("hooks", "version").splitlines() == [
        f"{part}: database-hooks {__version__}" for part in ("Plugin", "Controller")
    ]


def test_kubectl_completes_the_arguments(shared, team):
    def complete(line):
        words = ("kubectl", "__complete", "hooks", *(f"'{each}'" for each in line.split(" ")))
        printed = shared.administrator.run_shell(f"{' '.join(words)} 2>/dev/null")
        return [each.partition("\t")[0] for each in printed.splitlines()]

    expected = {
        "wh": ["why", ":4"],
        "help sy": ["sync", ":4"],
        "sync --ti": ["--timeout", ":4"],
        "sync pgt": ["pgtenant/", ":6"],
        f"-n {team} why pgtenant/": ["pgtenant/lost", ":4"],
        f"why --namespace={team} pglogin ": ["lost-reader", ":4"],
        f"why -n {team[:-1]}": [team, ":4"],
        "why --output=j": ["json", ":4"],
        "pause --context ": ["test", ":4"],
        "list sha": ["shared", ":4"],
        "list --as alex sha": [":4"],
    }
    assert {line: complete(line) for line in expected} == expected

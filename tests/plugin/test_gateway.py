"""When kubectl would send `--raw` to the root of a gateway."""

import pytest

from hooks.core.report import HANDLED_SYNC_REQUEST
from hooks.plugin.kubectl import Failure, Kubectl
from tests.support.builders import login, tenant
from tests.support.simulated_kubectl import GATEWAY, installed
from tests.support.tables import rows

DIRECT = "https://api.example:6443"
OWNER = {
    "apiVersion": login()["apiVersion"],
    "kind": "PostgreSQLLogin",
    "name": "reader",
    "uid": login()["metadata"]["uid"],
    "controller": True,
}


@pytest.fixture
def kubectl():
    simulated = installed("database-hooks")
    simulated.servers = {"current": GATEWAY}
    with simulated.patched():
        yield simulated


@rows(
    ("version", "is_misrouted"),
    {
        "older": ("v1.33.4", True),
        "one digit": ("v1.9.0", True),
        "fixed": ("v1.34.0", False),
        "a vendor's build": ("v1.35.1-eks-1", False),
        "unknown": ("unknown", True),
    },
)
def test_path_needs_a_recent_kubectl(kubectl, version, is_misrouted):
    kubectl.version = version
    assert Kubectl().misroutes_raw == is_misrouted


@rows(
    "servers",
    {
        "no path": {"current": DIRECT},
        "only a slash": {"current": f"{DIRECT}/"},
        "no scheme": {"current": "localhost:8080"},
        "another context": {"other": GATEWAY, "current": DIRECT},
        "no kubeconfig": {},
    },
)
def test_version_is_not_even_read_without_a_path(kubectl, servers):
    kubectl.servers = servers
    kubectl.forbidden.add("version")
    assert not Kubectl().misroutes_raw


def test_context_of_the_command_line_applies(kubectl):
    kubectl.servers = {"current": DIRECT, "other": GATEWAY}
    assert Kubectl(("--context=other",)).misroutes_raw


@pytest.mark.usefixtures("kubectl")
def test_misrouted_request_is_refused():
    with pytest.raises(Failure, match=r"use kubectl 1\.34 or later"):
        Kubectl().raw("get", "/version")


def test_sync_still_notices_an_old_crd(kubectl):
    kubectl.cluster.load(tenant())
    status = kubectl.schemas()["PostgreSQLTenant"]["properties"]["status"]
    del status["properties"][HANDLED_SYNC_REQUEST]
    outcome = kubectl.plugin("sync pgtenant/orders -n team-a")
    assert "the CRD of PostgreSQLTenant is too old" in outcome.stderr[0]


@rows(
    ("words", "owners", "is_refused"),
    {
        "its Tenant": ("pgtenant/orders -n team-a --apply=retained", [], True),
        "its namespace": ("-n team-a --apply=retained", [], True),
        "its Instance": ("pginstance/shared --apply=retained", [], True),
        "a dry run": ("pginstance/shared", [], False),
        "another Tenant": ("pgtenant/stock -n team-a --apply=retained", [], False),
        "another Instance": ("pginstance/other --apply=retained", [], False),
        "not restored": ("-n team-a --apply=retained", [OWNER], False),
    },
)
def test_adoption_does_not_start_if_it_must_delete_an_external_secret(
    kubectl, words, owners, is_refused
):
    metadata = {"name": "reader-login", "namespace": "team-a", "ownerReferences": owners}
    child = {"apiVersion": "external-secrets.io/v1", "kind": "ExternalSecret", "metadata": metadata}
    for each in (tenant(), login(), child):
        kubectl.cluster.load(each)
    runs = []
    kubectl.before["exec"] = lambda: runs.append("adopt")
    outcome = kubectl.plugin(f"adopt {words}")
    assert ("Use kubectl 1.34 or later" in outcome.stderr[-1]) == is_refused
    assert runs == ([] if is_refused else ["adopt"])

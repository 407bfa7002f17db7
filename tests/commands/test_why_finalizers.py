"""`hooks why` names the finalizers of other controllers that hold up a deletion."""

import json

import pytest

from hooks.__main__ import main
from hooks.commands import finalizers, kinds
from hooks_demo.shipped import crds
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from tests.support.builders import NOW, instance, login, merged, tenant
from tests.support.docs.manual import Manual
from tests.support.druid.builders import parent
from tests.support.initsql.builders import cluster
from tests.support.manifests.files import ROOT, load
from tests.support.server.process import restored_logging, run_why
from tests.support.tables import rows

FOREIGN = "example.com/backup"
OURS = "metacontroller.io/compositecontroller-postgresqltenants.database.ddupan.top"
NAMED = f"the deletion waits for another controller to remove the finalizer {FOREIGN}"


def ingestion():
    return parent() | {"apiVersion": "druid.apache.org/v1alpha1", "kind": "DruidIngestion"}


def deleted(manifest, *names):
    metadata = {"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": list(names)}
    return merged(manifest, {"metadata": metadata})


@pytest.fixture
def explain(authority, tmp_path, monkeypatch, capsys):
    """Run the command outside the Pod, for an object that the API server holds."""
    stored = MemoryCluster(crds(), clock=lambda: NOW, namespaces=("team-a",))
    tls = authority.issue("kubernetes", dns=["localhost"], ips=["127.0.0.1"]).context()

    def run(manifest, *options):
        metadata = stored.load(manifest)["metadata"]
        target = "/".join(filter(None, (metadata.get("namespace"), metadata["name"])))
        with restored_logging():
            code = main(["why", manifest["kind"], target, *options])
        return code, " ".join(capsys.readouterr().out.split())

    with ApiServer(stored, tls=tls, ca_file=authority.ca_file) as api:
        monkeypatch.setenv("KUBECONFIG", str(api.kubeconfig(tmp_path / "kubeconfig")))
        yield run


@pytest.mark.parametrize("build", [instance, tenant, login, ingestion, cluster])
def test_each_kind_names_the_finalizer(explain, build):
    code, shown = explain(deleted(build(), FOREIGN))
    assert code == 1
    assert f" is being deleted. Reconciling: {NAMED}" in shown
    assert shown.endswith(finalizers.PAGE)


def test_finalizer_is_a_detail_while_ours_is_there_too(explain):
    _, shown = explain(deleted(tenant(), OURS, FOREIGN), "-o", "json")
    document = json.loads(shown)
    assert NAMED in document["finalizers"]
    assert NAMED not in document["message"]


@rows(
    ("manifest", "expected"),
    {
        "not deleted": (merged(tenant(), {"metadata": {"finalizers": [FOREIGN]}}), []),
        "ours": (deleted(tenant(), OURS), []),
        "both": (deleted(tenant(), OURS, FOREIGN), [FOREIGN]),
        "another controller of Metacontroller": (
            deleted(tenant(), "metacontroller.io/decoratorcontroller-backup"),
            ["metacontroller.io/decoratorcontroller-backup"],
        ),
    },
)
def test_finalizers_of_others_are_told_from_ours(manifest, expected):
    assert finalizers.of_others(manifest) == expected


def test_finalizer_of_each_shipped_controller_is_ours():
    paths = (ROOT / "metacontroller").rglob("compositecontroller-*.yaml")
    names = {each["metadata"]["name"] for path in paths for each in load(path)}
    assert names == {kind.resource for kind in (*kinds.POSTGRESQL, kinds.INGESTION)}


@pytest.mark.exhaustive
def test_retained_tenant_is_not_called_ready_in_the_pod(env):
    ready = env.create_ready_tenant(deletionPolicy="Retain")
    env.cluster.load(deleted(ready, FOREIGN))
    settings = Manual(env, env.directory).settings()
    code, shown = run_why("pgtenant", f"team-a/{env.name}", settings)
    assert code == 1
    assert NAMED in " ".join(shown.split())

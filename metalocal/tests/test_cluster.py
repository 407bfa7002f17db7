"""Contract of the Cluster interface: in memory here, a real API server in the e2e suite.

Names are new in each test, so that the tests may share a server.
"""

import itertools
import queue
from secrets import token_hex

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from metalocal.cluster.interface import Cluster
from metalocal.cluster.kinds import CONFIG_MAP, NAMESPACE, SECRET, ApiError, ApiKind
from metalocal.cluster.memory import MemoryCluster
from metalocal.remote.cluster import KubeCluster
from metalocal.tests.helpers import NOW, THING, crd

pytestmark = pytest.mark.matrix

HOME = "default"


@pytest.fixture
def cluster(real_cluster) -> Cluster:
    return real_cluster or MemoryCluster([crd(THING)], lambda: NOW)


def settings(name: str = "", **data: str) -> Manifest:
    """Return a ConfigMap with a unique name."""
    meta = {"name": name or f"settings-{token_hex(4)}", "namespace": HOME}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": data}


def thing() -> Manifest:
    """Return a Thing with a unique name."""
    return {
        "apiVersion": THING.api_version,
        "kind": THING.kind,
        "metadata": {"name": f"thing-{token_hex(4)}", "namespace": HOME},
        "spec": {"size": 1},
    }


def named(cluster: Cluster, kind: ApiKind, obj: Manifest) -> Manifest:
    """Return an object that must exist."""
    found = cluster.get(kind, manifests.namespace(obj), manifests.name(obj))
    assert found is not None
    return found


def test_kinds_include_served_kinds_but_not_subresources(cluster: Cluster) -> None:
    assert {CONFIG_MAP, NAMESPACE, SECRET, THING} <= set(cluster.kinds)
    assert all("/" not in kind.plural for kind in cluster.kinds)


def test_created_object_can_be_read_and_listed(cluster: Cluster) -> None:
    created = cluster.create(settings(a="1"))
    assert created["data"] == {"a": "1"}
    assert manifests.uid(created)
    assert named(cluster, CONFIG_MAP, created) == created
    assert created in cluster.list(CONFIG_MAP)
    assert created in cluster.list(CONFIG_MAP, HOME)
    assert cluster.list(CONFIG_MAP, "nowhere") == []


def test_get_returns_none_for_missing_object(cluster: Cluster) -> None:
    assert cluster.get(CONFIG_MAP, HOME, "nothing") is None


def test_replace_with_stale_resource_version_conflicts(cluster: Cluster) -> None:
    created = cluster.create(settings(a="1"))
    replaced = cluster.replace({**created, "data": {"b": "2"}})
    assert replaced["data"] == {"b": "2"}
    with pytest.raises(ApiError) as refused:
        cluster.replace({**created, "data": {"c": "3"}})
    assert refused.value.status == 409
    assert refused.value.reason == "Conflict"


def test_status_and_spec_are_written_separately(cluster: Cluster) -> None:
    created = cluster.create({**thing(), "status": {"phase": "Ready"}})
    assert "status" not in created
    both = {**created, "spec": {"size": 2}, "status": {"phase": "Planned"}}
    written = cluster.replace_status(both)
    assert written["spec"]["size"] == 1
    assert written["status"] == {"phase": "Planned"}
    both["metadata"] = written["metadata"]
    written = cluster.replace({**both, "status": {"phase": "Ready"}})
    assert written["spec"]["size"] == 2
    assert written["status"] == {"phase": "Planned"}


def test_duplicate_name_is_rejected_with_already_exists(cluster: Cluster) -> None:
    created = cluster.create(settings())
    name = manifests.name(created)
    with pytest.raises(ApiError) as refused:
        cluster.create(settings(name))
    error = refused.value
    assert error.status == 409
    assert error.reason == "AlreadyExists"
    assert error.details == {"name": name, "kind": "configmaps"}
    assert str(error) == f'configmaps "{name}" already exists'


def test_delete_honours_uid_precondition(cluster: Cluster) -> None:
    created = cluster.create(settings())
    name = manifests.name(created)
    with pytest.raises(ApiError) as refused:
        cluster.delete(CONFIG_MAP, HOME, name, uid="0b1c4f3e-0000-0000-0000-000000000000")
    assert refused.value.status == 409
    assert refused.value.reason == "Conflict"
    cluster.delete(CONFIG_MAP, HOME, name, uid=manifests.uid(created))
    assert cluster.get(CONFIG_MAP, HOME, name) is None
    with pytest.raises(ApiError) as gone:
        cluster.delete(CONFIG_MAP, HOME, name)
    assert gone.value.status == 404
    assert gone.value.reason == "NotFound"


def test_finalizer_blocks_deletion_until_removed(cluster: Cluster) -> None:
    kept = settings()
    kept["metadata"]["finalizers"] = ["example.com/kept"]
    created = cluster.create(kept)
    cluster.delete(CONFIG_MAP, HOME, manifests.name(created))
    marked = named(cluster, CONFIG_MAP, created)
    assert manifests.deleting(marked)
    marked["metadata"]["finalizers"] = []
    cluster.replace(marked)
    assert cluster.get(CONFIG_MAP, HOME, manifests.name(created)) is None


def test_repeated_event_increments_count(cluster: Cluster) -> None:
    created = cluster.create(settings())
    for reason in ("First", "Second", "First"):
        cluster.record_event(created, reason, "it happened")
    found = {
        event["reason"]: (event["count"], event["type"], event["message"])
        for event in cluster.events
        if event["involvedObject"].get("uid") == manifests.uid(created)
    }
    assert found == {
        "First": (2, "Warning", "it happened"),
        "Second": (1, "Warning", "it happened"),
    }


def test_event_in_missing_namespace_is_dropped(cluster: Cluster) -> None:
    homeless = settings()
    homeless["metadata"] |= {"namespace": "nowhere", "uid": "some-uid"}
    cluster.record_event(homeless, "Lost", "it happened")
    assert [event for event in cluster.events if event["reason"] == "Lost"] == []


def test_object_is_served_in_every_crd_version() -> None:
    definition = crd(THING)
    earlier = {**definition["spec"]["versions"][0], "name": "v1alpha1", "storage": False}
    definition["spec"]["versions"].append(earlier)
    cluster = MemoryCluster([definition], lambda: NOW)
    changes: list[object] = []
    cluster.subscribe(lambda change, obj: changes.append((change, obj["apiVersion"])))
    alpha = ApiKind("example.com/v1alpha1", "Thing", "things", namespaced=True)

    created = cluster.create(thing() | {"apiVersion": alpha.api_version})
    later = created | {"apiVersion": THING.api_version}

    assert cluster.list(alpha) == [created]
    assert cluster.list(THING) == [later]
    replaced = cluster.replace(created)
    assert replaced == created
    replaced = cluster.replace(later)
    assert replaced == later
    assert changes == [("ADDED", THING.api_version), ("ADDED", alpha.api_version)]


def test_unknown_kind_is_rejected_with_not_found(cluster: Cluster) -> None:
    with pytest.raises(ApiError) as refused:
        cluster.create({**settings(), "kind": "Nonsense"})
    assert refused.value.status == 404
    assert refused.value.reason == "NotFound"


@pytest.mark.e2e
def test_watch_reports_added_modified_and_deleted(cluster: KubeCluster) -> None:
    changes: queue.SimpleQueue[tuple[str, Manifest]] = queue.SimpleQueue()
    cluster.subscribe(lambda change, obj: changes.put((change, obj)))
    cluster.list(CONFIG_MAP)
    cluster.create(settings(unrelated="1"))
    created = cluster.create(settings(a="1"))
    replaced = cluster.replace({**created, "data": {"a": "2"}})
    cluster.delete(CONFIG_MAP, manifests.namespace(created), manifests.name(created))
    # The watch covers all namespaces, in which the server's controllers write ConfigMaps too.
    reported = iter(lambda: changes.get(timeout=20), None)
    ours = (one for one in reported if manifests.uid(one[1]) == manifests.uid(created))
    received = list(itertools.islice(ours, 3))
    assert [change for change, _ in received] == ["ADDED", "MODIFIED", "DELETED"]
    assert [obj for _, obj in received[:2]] == [created, replaced]


@pytest.mark.e2e
def test_reapply_removes_omitted_field(cluster: KubeCluster) -> None:
    wanted = settings(a="1", b="2")
    cluster.apply(wanted)
    applied = cluster.apply({**wanted, "data": {"a": "1"}})
    assert applied["data"] == {"a": "1"}

"""What is applied and deleted as the user's files change."""

import shutil
from pathlib import Path

import pytest
import yaml

from hooks.shared import manifests
from metalocal.cluster.kinds import CONFIG_MAP, ApiKind
from metalocal.cluster.memory import MemoryCluster
from metalocal.files import Files
from metalocal.run import now
from metalocal.session import Session

EXAMPLE = Path(__file__).parents[1] / "example" / "greetings.yaml"
GREETINGS = ApiKind("example.com/v1", "Greeting", "greetings", namespaced=True)


@pytest.fixture
def session(tmp_path):
    shutil.copy(EXAMPLE, tmp_path)
    session = Session(MemoryCluster([], now), Files((tmp_path,)))
    session.apply()
    return session


def greeting(to):
    meta = {"name": "second", "namespace": "default"}
    return {
        "apiVersion": "example.com/v1",
        "kind": "Greeting",
        "metadata": meta,
        "spec": {"to": to},
    }


def write(session, *documents):
    """Write second.yaml, or delete it if there are no documents, and apply the files."""
    path = session.files.paths[0] / "second.yaml"
    path.write_text(yaml.safe_dump_all(documents))
    if not documents:
        path.unlink()
    return session.apply()


def live(session):
    return session.cluster.get(GREETINGS, "default", "second")


def test_removing_rejected_file_keeps_preexisting_object(session):
    before = session.cluster.create(greeting("you"))
    refused = write(session, greeting(""))
    assert list(refused) == ["Greeting default/second"]
    write(session)
    assert live(session) == before
    assert session.removed == []


def test_removing_file_deletes_applied_object_after_rejected_edit(session):
    write(session, greeting("you"))
    write(session, greeting(""))
    assert live(session)["spec"] == {"to": "you"}
    write(session)
    assert live(session) is None
    assert session.removed == ["Greeting default/second"]


def test_removing_file_keeps_externally_recreated_object(session):
    write(session, greeting("you"))
    session.cluster.delete(GREETINGS, "default", "second")
    another = session.cluster.create(greeting("them"))
    write(session)
    assert manifests.uid(live(session)) == manifests.uid(another)
    assert session.removed == []
    assert session.refused == {}


def test_removing_file_keeps_implicit_namespace(session):
    found = greeting("you")
    found["metadata"]["namespace"] = "team-a"
    write(session, found)
    write(session)
    assert session.removed == ["Greeting team-a/second"]


def test_generate_name_is_rejected_on_apply(session):
    nameless = greeting("you")
    nameless["metadata"] = {"generateName": "second-"}
    (why,) = write(session, nameless).values()
    assert why == "was rejected: cannot use generateName with apply: set metadata.name"


def test_exported_crd_is_served(tmp_path):
    """As `kubectl get crd -o yaml` prints it."""
    crd, *_ = yaml.safe_load_all(EXAMPLE.read_text())
    crd["metadata"] |= {"uid": "u-1", "resourceVersion": "7", "creationTimestamp": "2026-01-02"}
    crd["status"] = {"storedVersions": ["v1"]}
    (tmp_path / "a.yaml").write_text(yaml.safe_dump_all([crd, greeting("you")]))
    session = Session(MemoryCluster([], now), Files((tmp_path,)))
    refused = session.apply()
    assert refused == {}
    assert live(session)["spec"] == {"to": "you"}


def test_exported_terminating_object_keeps_deletion_timestamp(session):
    deleted = {"uid": "u-1", "deletionTimestamp": "2026-01-02T03:04:05Z"}
    stuck = greeting("you")
    stuck["metadata"] |= deleted
    refused = write(session, stuck)
    assert refused == {}
    assert live(session)["metadata"].items() >= deleted.items()


def test_exported_object_with_missing_owner_is_kept(session):
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "u-2"}
    owned = greeting("you")
    owned["metadata"] |= {"uid": "u-1", "ownerReferences": [owner]}
    write(session, owned)
    session.cluster.replace(live(session) | {"spec": {"to": "me"}})
    assert live(session)["metadata"]["ownerReferences"] == [owner]


def test_dependent_loaded_before_owner_is_garbage_collected(session):
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "u-2"}
    owned = greeting("you")
    owned["metadata"] |= {"uid": "u-1", "ownerReferences": [owner]}
    meta = {"name": "owner", "namespace": "default", "uid": "u-2"}
    write(session, owned, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta})
    session.cluster.delete(CONFIG_MAP, "default", "owner")
    assert live(session) is None

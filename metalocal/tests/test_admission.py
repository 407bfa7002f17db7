"""Admission by the in-memory cluster. The e2e suite runs the same tests on a real API server."""

from __future__ import annotations

import threading
import uuid

import pytest
import yaml

from metalocal.cluster.kinds import ApiError, Kind
from metalocal.cluster.memory import MemoryCluster
from metalocal.files import Files
from metalocal.run import now
from metalocal.session import Session
from metalocal.tests.hooked import crd

POD = "kind: Pod, spec: {containers: [{name: a, image: b, %s}]}"
SERVICE = "kind: Service, spec: {ports: [{%s}]}"
INITIAL = {"observedGeneration": 0}


@pytest.fixture
def cluster():
    return MemoryCluster([], now)


@pytest.fixture
def kind():
    return Kind(f"g{uuid.uuid4().hex}.example.com/v1", "Thing", "things", namespaced=True)


def builtin(fields):
    metadata = {"generateName": "test-", "namespace": "default"}
    return {"apiVersion": "v1", "metadata": metadata} | yaml.safe_load(f"{{{fields}}}")


def thing(kind, **metadata):
    return {"apiVersion": kind.api_version, "kind": "Thing", "metadata": {"name": "t", **metadata}}


def crd_with_schema(kind, schema):
    definition = crd(kind)
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"] = schema
    return definition


def crd_with_default_status(kind):
    definition = crd(kind)
    schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    schema["properties"]["status"]["default"] = INITIAL
    return definition


@pytest.mark.parametrize(
    ("template", "valid", "invalid"),
    [
        (SERVICE, "port: 80", "port: '80'"),
        (SERVICE, "port: 80, targetPort: http", "port: 80, targetPort: true"),
        (SERVICE, "port: 80, targetPort: 8080", "port: 80, targetPort: 1.5"),
        (POD, "env: [{name: A, value: '1'}]", "env: [{name: A, value: 1}]"),
        (POD, "env: null", "env: {A: b}"),
        (POD, "args: [a, null]", "args: a"),
        (POD, "tty: true", "tty: 'true'"),
        (POD, "resources: {limits: {cpu: 0.5}}", "resources: {limits: {cpu: true}}"),
        ("kind: LimitRange, spec: {limits: [{type: Pod, max: {cpu: %s}}]}", "2", "[2]"),
        ("kind: Secret, data: {key: %s}", '"YWJj\\nYQ=="', "not-base64"),
    ],
)
def test_field_types_of_builtin_kinds_are_validated(cluster, template, valid, invalid):
    assert cluster.create(builtin(template % valid))["metadata"]["uid"]
    with pytest.raises(ApiError, match=r"must be of type|cannot be handled"):
        cluster.create(builtin(template % invalid))


def test_unknown_fields_of_builtin_kinds_are_pruned(cluster):
    created = cluster.create(builtin(SERVICE % "port: 80, target_port: 81"))
    assert "target_port" not in created["spec"]["ports"][0]


@pytest.mark.parametrize(
    "schema",
    [{"description": "x"}, {"type": "string", "x-kubernetes-preserve-unknown-fields": True}],
)
def test_a_root_schema_that_is_not_an_object_is_rejected(cluster, kind, schema):
    with pytest.raises(ApiError, match="at the root"):
        cluster.apply(crd_with_schema(kind, schema))


def test_an_object_of_a_schemaless_crd_is_applied_and_kept(cluster, kind, tmp_path):
    definition = crd_with_schema(kind, {"x-kubernetes-preserve-unknown-fields": True})
    objects = [definition, thing(kind) | {"spec": {"any": [1]}}]
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(objects))
    session = Session(cluster, Files((tmp_path,)))
    assert (session.apply(), session.apply(), session.removed) == ({}, {}, [])
    assert cluster.get(kind, "default", "t")["spec"] == {"any": [1]}


def test_changing_the_api_version_in_a_file_does_not_delete_the_object(cluster, kind, tmp_path):
    definition, path = crd(kind), tmp_path / "all.yaml"
    versions = definition["spec"]["versions"]
    versions.append(versions[0] | {"name": "v2", "storage": False})
    path.write_text(yaml.safe_dump_all([definition, thing(kind)]))
    session = Session(cluster, Files((tmp_path,)))
    session.apply()
    uid = cluster.get(kind, "default", "t")["metadata"]["uid"]
    path.write_text(path.read_text().replace(kind.api_version, f"{kind.group}/v2"))
    assert (session.apply(), session.removed) == ({}, [])
    assert cluster.get(kind, "default", "t")["metadata"]["uid"] == uid


def test_the_default_status_applies_only_while_there_is_no_status(cluster, kind):
    cluster.apply(crd_with_default_status(kind))
    obj = cluster.create(thing(kind, namespace="default") | {"status": {"phase": "Ignored"}})
    assert obj["status"] == INITIAL
    obj = cluster.replace_status(obj | {"status": {"phase": "Up"}})
    assert obj["status"] == {"phase": "Up"}
    obj = cluster.apply(thing(kind) | {"spec": {"size": 2}})
    assert obj["status"] == {"phase": "Up"}
    obj = cluster.replace_status(obj | {"status": {}})
    assert obj.pop("status") == {}
    obj = cluster.replace_status(obj)
    assert (obj["status"], obj["metadata"]["generation"]) == (INITIAL, 2)


def test_an_existing_object_gets_a_new_default_status_and_keeps_its_generation(cluster, kind):
    cluster.apply(crd(kind))
    assert "status" not in cluster.apply(thing(kind))
    cluster.apply(crd_with_default_status(kind))
    for _ in range(600):  # a real API server reloads the CRD asynchronously
        if status := cluster.get(kind, "default", "t").get("status"):
            break
        threading.Event().wait(0.1)
    assert status == INITIAL
    assert cluster.apply(thing(kind, labels={"a": "b"}))["metadata"]["generation"] == 1

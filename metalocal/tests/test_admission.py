"""Admission by the in-memory cluster. The e2e suite runs the same tests on a real API server."""

import time
import uuid

import pytest
import yaml

from metalocal.cluster.builtin import BUILTIN
from metalocal.cluster.kinds import CRD, ApiError, ApiKind
from metalocal.cluster.memory import MemoryCluster
from metalocal.files import Files
from metalocal.remote.client import KubeClient
from metalocal.run import now
from metalocal.session import Session
from metalocal.tests.helpers import crd

pytestmark = pytest.mark.matrix

POD = "kind: Pod, spec: {containers: [{name: a, image: b, %s}]}"
SERVICE = "kind: Service, spec: {ports: [{%s}]}"
INITIAL = {"observedGeneration": 0}


@pytest.fixture
def cluster(real_cluster):
    return real_cluster or MemoryCluster([], now)


@pytest.fixture
def kind():
    return ApiKind(f"g{uuid.uuid4().hex}.example.com/v1", "Thing", "things", namespaced=True)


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
    created = cluster.create(builtin(template % valid))
    assert created["metadata"]["uid"]
    with pytest.raises(ApiError, match=r"must be of type|cannot be handled"):
        cluster.create(builtin(template % invalid))


def test_unknown_fields_of_builtin_kinds_are_pruned(cluster):
    created = cluster.create(builtin(SERVICE % "port: 80, target_port: 81"))
    assert "target_port" not in created["spec"]["ports"][0]


@pytest.mark.parametrize(
    "schema",
    [{"description": "x"}, {"type": "string", "x-kubernetes-preserve-unknown-fields": True}],
)
def test_non_object_root_schema_is_rejected(cluster, kind, schema):
    with pytest.raises(ApiError, match="at the root"):
        cluster.apply(crd_with_schema(kind, schema))


def test_schemaless_crd_object_is_applied_and_preserved(cluster, kind, tmp_path):
    definition = crd_with_schema(kind, {"x-kubernetes-preserve-unknown-fields": True})
    objects = [definition, thing(kind) | {"spec": {"any": [1]}}]
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(objects))
    session = Session(cluster, Files((tmp_path,)))
    refused = session.apply()
    assert refused == {}
    refused = session.apply()
    assert refused == {}
    assert session.removed == []
    assert cluster.get(kind, "default", "t")["spec"] == {"any": [1]}


def test_changing_api_version_in_file_keeps_object(cluster, kind, tmp_path):
    definition = crd(kind)
    path = tmp_path / "all.yaml"
    versions = definition["spec"]["versions"]
    versions.append(versions[0] | {"name": "v2", "storage": False})
    path.write_text(yaml.safe_dump_all([definition, thing(kind)]))
    session = Session(cluster, Files((tmp_path,)))
    session.apply()
    uid = cluster.get(kind, "default", "t")["metadata"]["uid"]
    path.write_text(path.read_text().replace(kind.api_version, f"{kind.group}/v2"))
    refused = session.apply()
    assert refused == {}
    assert session.removed == []
    assert cluster.get(kind, "default", "t")["metadata"]["uid"] == uid


def test_default_status_applies_only_when_status_is_absent(cluster, kind):
    cluster.apply(crd_with_default_status(kind))
    obj = cluster.create(thing(kind, namespace="default") | {"status": {"phase": "Ignored"}})
    assert obj["status"] == INITIAL
    obj = cluster.replace_status(obj | {"status": {"phase": "Up"}})
    assert obj["status"] == {"phase": "Up"}
    obj = cluster.apply(thing(kind) | {"spec": {"size": 2}})
    assert obj["status"] == {"phase": "Up"}
    obj = cluster.replace_status(obj | {"status": {}})
    assert obj["status"] == {}
    del obj["status"]
    obj = cluster.replace_status(obj)
    assert obj["status"] == INITIAL
    assert obj["metadata"]["generation"] == 2


def test_new_default_status_applies_without_changing_generation(cluster, kind):
    cluster.apply(crd(kind))
    applied = cluster.apply(thing(kind))
    assert "status" not in applied
    cluster.apply(crd_with_default_status(kind))
    for _ in range(600):  # a real API server reloads the CRD asynchronously
        if status := cluster.get(kind, "default", "t").get("status"):
            break
        time.sleep(0.1)  # noqa: TID251  polls
    assert status == INITIAL
    applied = cluster.apply(thing(kind, labels={"a": "b"}))
    assert applied["metadata"]["generation"] == 1


def mismatches(ours, real, schemas, path):
    """Yield the paths at which a schema's types differ from the server's OpenAPI document."""
    if reference := real.get("allOf", [real])[0].get("$ref"):
        real = schemas[reference.rpartition("/")[2]]
    expected = real.get("type") or [each["type"] for each in real["oneOf"]]
    actual = ["integer", "string"] if ours.get("x-kubernetes-int-or-string") else ours.get("type")
    if actual != expected:
        yield f"{path}: {actual}, expected {expected}"
    elif not ours.get("x-kubernetes-preserve-unknown-fields"):
        for key, field in real.get("properties", {}).items():
            yield from mismatches(ours["properties"].get(key, {}), field, schemas, f"{path}.{key}")
        for key in real.keys() & {"items", "additionalProperties"}:
            yield from mismatches(ours[key], real[key], schemas, f"{path}[]")


@pytest.mark.e2e
@pytest.mark.parametrize(
    "resource", [each for each in BUILTIN if each.kind != CRD], ids=lambda each: str(each.kind)
)
def test_every_field_has_the_type_that_the_server_publishes(kubeconfig, resource):
    served = resource.kind
    path = f"/openapi/v3/{'apis' if served.group else 'api'}/{served.api_version}"
    schemas = KubeClient(kubeconfig).request("GET", path)["components"]["schemas"]
    version = served.api_version.rpartition("/")[2]
    name = [{"group": served.group, "version": version, "kind": served.kind}]
    (real,) = (
        one for one in schemas.values() if one.get("x-kubernetes-group-version-kind") == name
    )
    assert list(mismatches(resource.schema.schema, real, schemas, served.kind)) == []

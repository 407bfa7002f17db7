"""metalocal's admission tests and built-in schemas, verified on a real API server."""

from __future__ import annotations

import os

import pytest

from metalocal.cluster.builtin import BUILTIN
from metalocal.cluster.kinds import CRD
from metalocal.remote import control_plane
from metalocal.remote.client import KubeClient
from metalocal.remote.cluster import KubeCluster
from metalocal.run import now
from metalocal.tests.test_admission import *  # noqa: F403  they run with the cluster below
from tests.e2e.tools.programs import program


@pytest.fixture(scope="module")
def kubeconfig(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        for name in ("etcd", "kube-apiserver"):
            patch.setenv("PATH", str(program(name).parent), prepend=os.pathsep)
        with control_plane.started(tmp_path_factory.mktemp("control-plane")) as path:
            yield path


@pytest.fixture(scope="module")
def cluster(kubeconfig):
    with KubeCluster(kubeconfig, now) as real:
        yield real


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

"""Reads from the API server simulator through the real client."""

import base64

import pytest

from hooks.clients import EXTERNAL_SECRETS, INSTANCES, TENANTS, Kubernetes, Resource, Secret
from hooks.core.errors import Denied, EffectError, Misconfigured, Unavailable
from hooks.shared.manifests import Manifest
from metalocal.cluster.memory import MemoryCluster
from metalocal.http_server import Fault
from tests.support.api_server import Server

SYSTEM = "Kubernetes"


def tenant(name: str, *, instance: str = "main") -> Manifest:
    return {
        "apiVersion": "database.ddupan.top/v1alpha1",
        "kind": "PostgreSQLTenant",
        "metadata": {"name": name, "namespace": "shop"},
        "spec": {"instanceRef": instance},
    }


def secret(name: str, data: dict[str, bytes] | None, **metadata: object) -> Manifest:
    found: Manifest = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": "shop", **metadata},
    }
    if data is not None:
        found["data"] = {key: base64.b64encode(text).decode() for key, text in data.items()}
    return found


def names(found: list[Manifest]) -> list[str]:
    return [item["metadata"]["name"] for item in found]


def test_get_returns_full_object(kubernetes: Kubernetes, cluster: MemoryCluster) -> None:
    created = cluster.create(tenant("orders"))
    assert kubernetes.get(TENANTS, "orders", "shop") == created


@pytest.mark.parametrize("namespace", ["shop", "nowhere"])
def test_missing_object_returns_none(kubernetes: Kubernetes, namespace: str) -> None:
    assert kubernetes.get(TENANTS, "orders", namespace) is None
    assert kubernetes.secret(namespace, "login") is None


@pytest.mark.parametrize(
    "resource",
    [
        Resource("database.ddupan.top", "v9", "postgresqltenants"),
        Resource("database.ddupan.top", "v1alpha1", "postgresqlusers"),
        Resource("nobody.test", "v1", "things"),
    ],
)
def test_unserved_kind_raises_misconfigured(kubernetes: Kubernetes, resource: Resource) -> None:
    expected = Misconfigured(
        SYSTEM, f"the kind {resource.plural}.{resource.group} is not installed", code="404"
    )
    with pytest.raises(EffectError) as got:
        kubernetes.get(resource, "orders", "shop")
    with pytest.raises(EffectError) as listed:
        kubernetes.list(resource)
    assert got.value == expected
    assert listed.value == expected


def test_get_with_empty_name_is_an_error(kubernetes: Kubernetes) -> None:
    with pytest.raises(EffectError) as raised:
        kubernetes.get(TENANTS, "", "shop")
    assert raised.value == Misconfigured(
        SYSTEM,
        "wrong object in the response to get postgresqltenants.database.ddupan.top"
        " in namespace shop",
    )


def test_secret_data_is_decoded(kubernetes: Kubernetes, cluster: MemoryCluster) -> None:
    data = {"username": b"orders", "password": b"\x00\xff:p\xc3\xa4ss", "empty": b""}
    created = cluster.create(secret("login", data))
    uid, version = created["metadata"]["uid"], created["metadata"]["resourceVersion"]
    assert kubernetes.secret("shop", "login") == Secret("login", uid, None, data, version)


def test_secret_includes_controller_uid(kubernetes: Kubernetes, cluster: MemoryCluster) -> None:
    owner = cluster.create(tenant("orders"))["metadata"]["uid"]
    references = [
        {"apiVersion": "v1", "kind": "Thing", "name": "other", "uid": "another-uid"},
        {
            "apiVersion": "database.ddupan.top/v1alpha1",
            "kind": "PostgreSQLTenant",
            "name": "orders",
            "uid": owner,
            "controller": True,
        },
    ]
    created = cluster.create(secret("login", None, ownerReferences=references))
    found = kubernetes.secret("shop", "login")
    assert found is not None
    assert found == Secret("login", created["metadata"]["uid"], owner, {}, found.version)


def test_list_returns_metadata_from_all_namespaces(
    kubernetes: Kubernetes, cluster: MemoryCluster
) -> None:
    elsewhere = tenant("carts")
    elsewhere["metadata"]["namespace"] = "hooks"
    created = [cluster.create(elsewhere), cluster.create(tenant("orders"))]
    assert kubernetes.list(TENANTS) == [{"metadata": item["metadata"]} for item in created]


def test_list_filters_by_field_selector(kubernetes: Kubernetes, cluster: MemoryCluster) -> None:
    cluster.create(tenant("orders", instance="main"))
    cluster.create(tenant("carts", instance="other"))
    assert names(kubernetes.list(TENANTS, fields={"spec.instanceRef": "main"})) == ["orders"]


def test_unsupported_field_selector_is_an_error(
    kubernetes: Kubernetes,
) -> None:
    with pytest.raises(Misconfigured):
        kubernetes.list(TENANTS, fields={"spec.deletionPolicy": "Delete"})


@pytest.fixture
def many(cluster: MemoryCluster) -> list[str]:
    """Enough Secrets for three pages."""
    return [
        cluster.create(secret(f"login-{number:04}", None))["metadata"]["name"]
        for number in range(1001)
    ]


SECRETS = Resource("", "v1", "secrets")


def test_list_follows_pagination(kubernetes: Kubernetes, many: list[str]) -> None:
    assert names(kubernetes.list(SECRETS)) == many


@pytest.mark.exhaustive
def test_list_of_large_objects_is_complete(kubernetes: Kubernetes, cluster: MemoryCluster) -> None:
    """A page of 500 such objects would exceed the controller's memory limit."""
    for number in range(60):
        cluster.create(secret(f"login-{number:04}", None, annotations={"a": "x" * 200_000}))
    assert len(kubernetes.list(SECRETS)) == 60


def test_list_restarts_after_expired_continue_token(
    kubernetes: Kubernetes, server: Server, many: list[str]
) -> None:
    server.expired = 1
    assert names(kubernetes.list(SECRETS)) == many


def test_list_fails_when_continue_token_keeps_expiring(
    kubernetes: Kubernetes, server: Server, many: list[str]
) -> None:
    server.expired = len(many)
    with pytest.raises(EffectError) as raised:
        kubernetes.list(SECRETS)
    assert raised.value == Unavailable(
        SYSTEM, "pagination expired while trying to list secrets", code="410"
    )


def test_forbidden_error_names_missing_rbac_permission(
    kubernetes: Kubernetes, server: Server
) -> None:
    server.faults.append(Fault(times=4, status=403))
    errors: list[str] = []
    for read in (
        lambda: kubernetes.secret("shop", "login"),
        lambda: kubernetes.get(EXTERNAL_SECRETS, "login"),
        lambda: kubernetes.get(INSTANCES, "main"),
        lambda: kubernetes.list(TENANTS),
    ):
        with pytest.raises(Denied) as raised:
            read()
        errors.append(str(raised.value))
    assert errors == [
        "Kubernetes: no RBAC permission to get secrets in namespace shop (403)",
        "Kubernetes: no RBAC permission to get externalsecrets.external-secrets.io (403)",
        "Kubernetes: no RBAC permission to get postgresqlinstances.database.ddupan.top (403)",
        "Kubernetes: no RBAC permission to list postgresqltenants.database.ddupan.top (403)",
    ]

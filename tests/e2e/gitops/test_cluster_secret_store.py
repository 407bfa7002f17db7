"""The ClusterSecretStore of the Kustomize overlay, with the real External Secrets and its cache."""

import json

import pytest
from hvac.exceptions import Forbidden

from tests.support.cluster.installation import OVERLAY, install, write_overlay
from tests.support.cluster.operation import run_installation
from tests.support.cluster.tenants import API, log_in
from tests.support.docs.pages import commands
from tests.support.server.process import until

SECRET = "shared-orders-postgresql"
WAIT = "--timeout=170s"


@pytest.fixture(scope="module")
def installed(installation):
    write_overlay(installation, cluster_store=True)
    install(installation)
    with run_installation(installation) as operation:
        operation.follow("kubectl hooks onboard --all-namespaces | sh")
        operation.administrator.apply(*installation.sample("postgresqlinstance-minimal"))
        operation.await_ready("pginstance", "shared")
    return installation


@pytest.fixture
def operation(installed):
    with run_installation(installed) as operation:
        yield operation


def namespace_with_tenant(name):
    database = name.replace("-", "_")
    spec = {"instanceRef": "shared", "database": database, "loginRole": database}
    metadata = {"name": "orders", "namespace": name}
    return [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}},
        {"apiVersion": API, "kind": "PostgreSQLTenant", "metadata": metadata, "spec": spec},
    ]


def create_ready(operation, *names):
    """Create namespaces at once, each with a Tenant, and return the Tenants when they are Ready."""
    admin = operation.administrator
    admin.apply(*(each for name in names for each in namespace_with_tenant(name)))
    admin.kubectl("wait", "pgtenant", "--all", "-A", "--for=condition=Ready", WAIT)
    found = {each["metadata"]["namespace"]: each for each in admin.get("pgtenant", "-A")["items"]}
    return [found[name] for name in names]


def switch(installed, kind):
    """Apply the overlay for a kind of store, and wait until the namespace `switch` uses that."""
    admin = installed.administrator
    write_overlay(installed, cluster_store=kind == "ClusterSecretStore")
    admin.kubectl("apply", "-k", OVERLAY)
    with run_installation(installed) as operation:
        uses = f"--for=jsonpath={{.spec.secretStoreRef.kind}}={kind}"
        admin.kubectl("wait", "-n", "switch", f"externalsecret/{SECRET}", uses, WAIT)
        until(lambda: is_synced(operation.get("externalsecret", SECRET, "switch")))
        operation.await_ready("pgtenant", "orders", "switch")


def test_secrets_are_unchanged_by_switching_back_and_forth(installed):
    admin = installed.administrator

    def secret():
        return admin.get("secret", SECRET, "-n", "switch")

    (onboard_each,) = commands("Onboard every namespace")
    (withdraw,) = commands("Switch back to SecretStores")
    onboard_all, list_stores = commands("Switch to the ClusterSecretStore")
    with run_installation(installed) as operation:
        create_ready(operation, "switch")
        before = secret()
        operation.follow(onboard_each)
    admin.kubectl("delete", "clustersecretstore", "database-hooks")
    switch(installed, "SecretStore")
    admin.run_shell(withdraw)
    after = secret()
    assert after["metadata"]["uid"] == before["metadata"]["uid"]
    assert after["data"] == before["data"]
    assert "all-namespaces" not in admin.run_shell("bao policy list; bao list auth/kubernetes/role")
    with run_installation(installed) as operation:
        operation.follow(onboard_all)
    switch(installed, "ClusterSecretStore")
    after = secret()
    assert after["metadata"]["uid"] == before["metadata"]["uid"]
    assert after["data"] == before["data"]
    assert f"switch {SECRET} ClusterSecretStore" in " ".join(admin.run_shell(list_stores).split())


def is_synced(external_secret):
    generation = external_secret["metadata"]["generation"]
    return external_secret["status"].get("syncedResourceVersion", "").startswith(f"{generation}-")


def test_fifty_new_namespaces_each_log_in_to_their_own_database(operation):
    tenants = create_ready(operation, *(f"team-{number}" for number in range(50)))
    assert [log_in(operation, each) for each in tenants] == [
        (f"team_{number}", f"team_{number}") for number in range(50)
    ]


def test_external_secret_gets_only_the_paths_of_its_namespace(operation):
    admin = operation.administrator
    create_ready(operation, "pr-1", "pr-10")
    keys = {
        ("pr-1", "own"): "postgresql/pr-1/orders",
        ("pr-1", "longer"): "postgresql/pr-10/orders",
        ("pr-1", "parent"): "postgresql/pr-1/../pr-10/orders",
        ("pr-1", "encoded"): "postgresql/pr-1/%2e%2e/pr-10/orders",
        ("pr-10", "shorter"): "postgresql/pr-1/orders",
    }
    for (namespace, name), key in keys.items():
        store = {"kind": "ClusterSecretStore", "name": "database-hooks"}
        admin.apply(
            {
                "apiVersion": "external-secrets.io/v1",
                "kind": "ExternalSecret",
                "metadata": {"name": name, "namespace": namespace},
                "spec": {"secretStoreRef": store, "dataFrom": [{"extract": {"key": key}}]},
            }
        )
        ready = f"--for=condition=Ready={name == 'own'}"
        admin.kubectl("wait", "-n", namespace, f"externalsecret/{name}", ready, WAIT)
    created = {
        (namespace, name)
        for namespace, name in keys
        if admin.kubectl("get", "secret", name, "-n", namespace, "--ignore-not-found")
    }
    assert created == {("pr-1", "own")}


def test_ordinary_token_of_a_pod_cannot_log_in(installed):
    def log_in_with(*options):
        token = installed.administrator.kubectl("create", "token", "default", *options)
        method = installed.openbao.client("").auth.kubernetes
        return method.login("database-hooks_all-namespaces", token)["auth"]["metadata"]

    assert log_in_with("--audience=database-hooks")["service_account_namespace"] == "default"
    with pytest.raises(Forbidden):
        log_in_with()


def test_why_reports_a_deleted_store(operation):
    admin = operation.administrator
    admin.kubectl("delete", "clustersecretstore", "database-hooks")
    admin.apply(*namespace_with_tenant("storeless"))
    admin.kubectl("wait", "-n", "storeless", f"externalsecret/{SECRET}", "--for=create", WAIT)
    printed = operation.follow("kubectl hooks why pgtenant/orders -n storeless -o json || true")
    admin.kubectl("apply", "-k", OVERLAY)
    operation.await_ready("pgtenant", "orders", "storeless")
    missing = "ClusterSecretStore database-hooks does not exist"
    assert json.loads(printed)["secretStore"].startswith(missing)

"""Creates Tenants and lists their resources inside and outside the cluster."""

import subprocess
import sys
from secrets import token_hex
from typing import Any

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.support.cluster.operation import Operation
from tests.support.cluster.third_party import BASE_PATH
from tests.support.docs.pages import ROOT
from tests.support.results import CommandResult
from tests.support.secret_login import SessionIdentity, log_in_with_secret

API = "database.ddupan.top/v1alpha1"


def tenant(**spec: Any) -> Manifest:
    """Return a Tenant of the Instance `shared` in team-a, with a unique name."""
    return {
        "apiVersion": API,
        "kind": "PostgreSQLTenant",
        "metadata": {"name": f"t{token_hex(4)}", "namespace": "team-a"},
        "spec": {"instanceRef": "shared", **spec},
    }


def create_ready_tenant(operation: Operation, **spec: Any) -> Manifest:
    """Create a Tenant and return it when it is Ready."""
    wanted = tenant(**spec)
    operation.administrator.apply(wanted)
    return operation.await_ready("pgtenant", manifests.name(wanted), "team-a")


def log_in(operation: Operation, found: Manifest) -> SessionIdentity:
    """Connect with the Secret's values, as an application does; return the user and database."""
    name = found["status"]["credential"]["secretRef"]["name"]
    secret = operation.secret(manifests.namespace(found), name)
    installation = operation.installation
    return log_in_with_secret(installation.postgres, secret, installation.directory)


def external_resources(operation: Operation, found: Manifest) -> set[object]:
    """Return which resources of a Tenant exist in PostgreSQL and OpenBao."""
    status, meta = found["status"], found["metadata"]
    kept = operation.installation.postgres.sql(
        "SELECT 'database' FROM pg_database WHERE datname = %s"
        " UNION ALL SELECT 'role' FROM pg_roles WHERE rolname = %s"
        " UNION ALL SELECT state FROM tenant_registry.tenant WHERE uid = %s",
        [status["database"], status["loginRole"], meta["uid"]],
    )
    client = operation.installation.openbao.client(operation.installation.openbao.root_token)
    path = f"{BASE_PATH}/{meta['namespace']}"
    listed = client.adapter.session.request(
        "LIST",
        f"{operation.installation.openbao.address}/v1/secret/metadata/{path}",
        headers={"X-Vault-Token": client.token},
        timeout=10,
    )
    names = listed.json()["data"]["keys"] if listed.ok else []
    return {word for (word,) in kept} | ({"credential"} if meta["name"] in names else set())


def cluster_objects(operation: Operation, found: Manifest) -> set[str]:
    """Return the kinds of a Tenant's objects that exist in the cluster."""
    meta, status = found["metadata"], found["status"]
    secret = status["credential"]["secretRef"]["name"]
    args = (
        f"pgtenant/{meta['name']}",
        f"externalsecret/{found['spec']['instanceRef']}-{meta['name']}-postgresql",
        f"secret/{secret}",
    )
    printed = operation.administrator.kubectl(
        "get", *args, "-n", meta["namespace"], "--ignore-not-found", "-o", "name"
    )
    return {line.partition(".")[0].partition("/")[0] for line in printed.split()}


def run_adopt(operation: Operation, found: Manifest, *args: str) -> CommandResult:
    """Run `hooks adopt` with the controller's settings; return its exit code and stderr."""
    target = f"{manifests.namespace(found)}/{manifests.name(found)}"
    result = subprocess.run(
        [sys.executable, "-m", "hooks", "adopt", target, *args],
        env=dict(operation.pod.environment),
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    return CommandResult(result.returncode, result.stderr)


KEYS = {
    *("username", "password", "host", "port", "database", "sslmode"),
    *("uri", "jdbc-uri", "pgpass", "ca.crt"),
}


def login(tenant: Manifest, **spec: Any) -> Manifest:
    """Return a PostgreSQLLogin for a Tenant, named after it."""
    name = f"{manifests.name(tenant)}-reader"
    return {
        "apiVersion": API,
        "kind": "PostgreSQLLogin",
        "metadata": {"name": name, "namespace": manifests.namespace(tenant)},
        "spec": {"tenantRef": manifests.name(tenant), **spec},
    }

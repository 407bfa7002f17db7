"""The demo environment, with the real HTTP server, reconciled only when a test asks."""

import base64
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg
from psycopg import sql
from psycopg.conninfo import make_conninfo

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.pods.kubelet import Pods
from hooks_demo.samples import localized
from hooks_demo.sandbox import NAMESPACE, Sandbox
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET, ApiKind
from tests.support.accounts.controller import GROUP, TENANTS
from tests.support.results import ConditionState
from tests.support.secret_login import SessionIdentity, log_in_with_secret

TEAM = "team-a"


class DemoEnvironment:
    """Helpers for a demo environment that reconciles only in `settle`."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        sandbox.cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": TEAM}})

    @property
    def pods(self) -> Pods:
        assert self.sandbox.pods is not None
        return self.sandbox.pods

    def settle(self, *, seconds: float = 0) -> None:
        """Run Metacontroller and External Secrets until the cluster stops changing."""
        before = ""
        while before != self.sandbox.memory.resource_version:
            before = self.sandbox.memory.resource_version
            self.sandbox.runner.settle(within=seconds)
            self.sandbox.projector.reconcile_all()

    def apply(self, *objects: Manifest) -> None:
        for manifest in localized(objects, self.sandbox.local_server, NAMESPACE):
            self.sandbox.cluster.apply(manifest)
        self.settle()

    def get(self, kind: ApiKind, namespace: str | None, name: str) -> Manifest:
        found = self.sandbox.cluster.get(kind, namespace, name)
        assert found is not None, name
        return found

    def outlast_grace(self, kind, namespace, name):
        """Backdate a new object's Ready condition, so that a missing dependency is a failure."""
        found = self.get(kind, namespace, name)
        manifests.condition(found, "Ready")["lastTransitionTime"] = "2000-01-01T00:00:00Z"
        self.sandbox.cluster.replace_status(found)
        self.settle(seconds=10)

    def tenant(self, name: str) -> Manifest:
        return self.get(TENANTS, TEAM, name)

    def ready(self, name: str) -> ConditionState:
        ready = manifests.condition(self.tenant(name), "Ready")
        return ConditionState(ready["status"], ready["reason"])

    def secret(self, name: str) -> dict[str, str]:
        status = self.tenant(name)["status"]
        found = self.get(SECRET, TEAM, status["credential"]["secretRef"]["name"])
        return {key: base64.b64decode(text).decode() for key, text in found["data"].items()}

    def log_in(self, name: str) -> SessionIdentity:
        """Connect using only the Secret, as an application would; return the user and database."""
        return log_in_with_secret(self.sandbox.postgres, self.secret(name), self.sandbox.directory)

    def catalog(self, name: str) -> dict[str, int]:
        """Count the databases, roles and registry rows with this name."""
        sql = self.sandbox.postgres.sql
        queries = {
            "databases": "SELECT count(*) FROM pg_database WHERE datname = %s",
            "roles": "SELECT count(*) FROM pg_roles WHERE rolname = %s",
            "rows": "SELECT count(*) FROM tenant_registry.tenant WHERE database_name = %s",
        }
        found = {what: sql(query, [name])[0][0] for what, query in queries.items()}
        return {what: int(str(count)) for what, count in found.items()}

    def kv(self, name: str) -> int:
        """Return the current version of a Tenant's credential in OpenBao, or 0."""
        client = self.sandbox.openbao.client(self.sandbox.openbao.root_token)
        response = client.adapter.session.get(
            f"{self.sandbox.openbao.address}/v1/secret/metadata/postgresql/{TEAM}/{name}",
            headers={"X-Vault-Token": self.sandbox.openbao.root_token},
            verify=str(self.sandbox.authority.ca_file),
            timeout=10,
        )
        return int(response.json()["data"]["current_version"]) if response.ok else 0


def shared() -> Manifest:
    return {
        "apiVersion": GROUP,
        "kind": "PostgreSQLInstance",
        "metadata": {"name": "shared"},
        "spec": {
            "endpoint": {"host": "a.example", "hostaddr": "192.0.2.10"},
            "adminCredentialRef": {"name": "shared-admin"},
        },
    }


def tenant(name: str, **spec: Any) -> Manifest:
    return {
        "apiVersion": GROUP,
        "kind": "PostgreSQLTenant",
        "metadata": {"name": name, "namespace": TEAM},
        "spec": {"instanceRef": "shared", **spec},
    }


@contextmanager
def session(
    shared_env: DemoEnvironment, name: str, database: str | None = None
) -> Iterator[psycopg.Connection]:
    """Connect as the owner of a Tenant's database, to that database or another."""
    secret = shared_env.secret(name)
    login = Credentials(secret["username"], secret["password"])
    parameters = shared_env.sandbox.postgres.parameters(login, database=database or name)
    with psycopg.connect(make_conninfo(**parameters), autocommit=True) as connection:
        yield connection


def run(shared_env: DemoEnvironment, name: str, *statements: str) -> None:
    """Run statements in a Tenant's database, as its owner."""
    with session(shared_env, name) as connection:
        for statement in statements:
            connection.execute(sql.SQL(statement))

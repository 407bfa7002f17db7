"""Installs the hooks on the node with the unmodified commands of docs/start/install.md.

Everything on the node is real, as are PostgreSQL and OpenBao with Kubernetes auth. Unless their
binaries are configured, Metacontroller and External Secrets are simulated. Metacontroller calls the
hooks through their Service.
"""

from __future__ import annotations

import base64
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from hooks.core.manifests import Manifest
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.metacontroller.config import find_kind
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.webhook import Connection
from metalocal.remote.cluster import KubeCluster
from tests.e2e.node.images import POSTGRES
from tests.e2e.node.names import with_cluster_names
from tests.e2e.node.node import Node
from tests.e2e.node.paths import API, LOGS
from tests.support.cluster import third_party
from tests.support.cluster.administrator import Administrator, administrator
from tests.support.cluster.control_plane import ControlPlane
from tests.support.cluster.installation import NAMESPACE, Installation, commands, document, supply
from tests.support.tools.programs import path_from_env

PODS = ("-n", NAMESPACE, "-l", "app.kubernetes.io/name=database-hooks")
DEPLOYMENT = f"deployment/{NAMESPACE}"
NAME = f"{NAMESPACE}.{NAMESPACE}"
"""The host name that Metacontroller uses for the Service."""

_KUSTOMIZE_COMMAND = "kubectl apply -k"
_ADD_INIT_SQL = """
helm upgrade database-hooks charts/database-hooks --namespace database-hooks --wait \\
  --reset-then-reuse-values --set initSql.enabled=true
"""
_CONTROLLERS = ("compositecontrollers", "decoratorcontrollers")


@dataclass(frozen=True)
class Deployed:
    """The deployed hooks, with Metacontroller and External Secrets running."""

    installation: Installation
    cluster: KubeCluster
    connection: Connection
    application: str = ""
    """The output of the guide's last command."""

    @property
    def administrator(self) -> Administrator:
        """The cluster administrator."""
        return self.installation.administrator

    def runner(self) -> Runner:
        """Return a simulated Metacontroller that has not been started."""
        controllers = [
            found
            for resource in _CONTROLLERS
            for found in self.cluster.list(
                find_kind(
                    self.cluster.kinds,
                    {"apiVersion": "metacontroller.k8s.io/v1alpha1", "resource": resource},
                )
            )
        ]
        return Runner(self.cluster, controllers, connect=self.connection)

    def await_ready(self, *args: str) -> Manifest:
        """Wait until an object is Ready, and return it."""
        self.administrator.kubectl("wait", *args, "--for=condition=Ready", "--timeout=60s")
        return self.administrator.get(*args)

    def secret(self, namespace: str, name: str) -> dict[str, str]:
        """Return the decoded values of a Secret."""
        found = self.administrator.get("secret", name, "-n", namespace)
        return {key: base64.b64decode(text).decode() for key, text in found["data"].items()}


@contextmanager
def deployed(
    directory: Path, node: Node, postgres: PostgresServer, openbao: OpenBaoServer
) -> Iterator[Deployed]:
    """Run the installation guide from start to finish, then enable init SQL."""
    control_plane = ControlPlane(API, node.ca_file, node.kubeconfig, LOGS / "audit.log")
    admin = administrator(directory, control_plane, openbao, "helm", has_node=True)
    installation = Installation(directory, control_plane, admin, postgres, openbao, "")
    supply(installation)
    admin.apply(*_dns_objects(postgres))
    text = _localize(installation, document("orders.yaml"))
    (admin.checkout / "orders.yaml").write_text(text)
    # The node already has the image. The last commands are the Kustomize alternative.
    page = [
        _localize(installation, command) for command in commands() if "docker build" not in command
    ]
    end = next(
        number for number, command in enumerate(page) if command.startswith(_KUSTOMIZE_COMMAND)
    )
    first_team = next(
        number for number, command in enumerate(page) if "create namespace" in command
    )
    admin.run_shell(*page[:first_team])
    with _controllers_running(installation):
        *before, last = page[first_team:end]
        admin.run_shell(*before)
        application = admin.run_shell(last)
    admin.kubectl("delete", "deployment", "orders", "-n", "team-a")
    admin.kubectl(
        "create", "-f", "crds/init-sql/postgresclusters.postgres-operator.crunchydata.com.yaml"
    )
    admin.run_shell(_ADD_INIT_SQL)
    with _controllers_running(installation) as hooks:
        yield replace(hooks, application=application)


@contextmanager
def _controllers_running(installation: Installation) -> Iterator[Deployed]:
    """Run Metacontroller and External Secrets."""
    with ExitStack() as stack:
        cluster = stack.enter_context(
            KubeCluster(installation.control_plane.kubeconfig, third_party.now)
        )
        hooks = Deployed(installation, cluster, Connection())
        installation.ca_file.write_text(hooks.secret(NAMESPACE, "database-hooks-tls")["ca.crt"])
        service = installation.administrator.get("service", NAMESPACE, "-n", NAMESPACE)
        connection = Connection(
            f"https://{service['spec']['clusterIP']}:8080",
            token=hooks.secret(NAMESPACE, "database-hooks-token")["token"],
            ca_file=installation.ca_file,
            name=NAME,
        )
        hooks = replace(hooks, connection=connection)
        stack.enter_context(_metacontroller(hooks))
        stack.enter_context(third_party.external_secrets(installation, installation.directory))
        yield hooks


def _localize(installation: Installation, text: str) -> str:
    """Replace the guide's example servers with the local ones."""
    server = installation.postgres
    replacements = {
        "https://openbao.openbao:8200": installation.openbao.address,
        "postgresql.example.internal": server.host,
        "192.0.2.10": server.hostaddr,
        "port: 5432": f"port: {server.port}",
        "postgres:17": POSTGRES,
        "hooks_admin": server.admin.name,
        "its password": server.admin.password,
    }
    for example, local in replacements.items():
        text = text.replace(example, local)
    return text


def _dns_objects(server: PostgresServer) -> list[Manifest]:
    """Return the objects that give the server a DNS name in the cluster."""
    name, namespace, *_ = server.host.split(".")
    metadata = {"name": name, "namespace": namespace}
    labels = {"kubernetes.io/service-name": name}
    return [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}},
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": metadata,
            "spec": {"clusterIP": "None"},
        },
        {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {**metadata, "labels": labels},
            "addressType": "IPv4",
            "endpoints": [{"addresses": [server.hostaddr]}],
        },
    ]


def await_rollout(admin: Administrator) -> None:
    """Wait until all Pods run the latest revision and are ready."""
    try:
        admin.kubectl("rollout", "status", DEPLOYMENT, "-n", NAMESPACE, "--timeout=110s")
    except AssertionError as error:
        error.add_note(admin.kubectl("describe", "pods", *PODS))
        error.add_note(admin.kubectl("logs", *PODS, "--prefix", "--tail=20"))
        raise


def _metacontroller(hooks: Deployed) -> AbstractContextManager[None]:
    program = path_from_env("METACONTROLLER_BIN")
    if program is None:
        return third_party.in_background(hooks.runner())
    command = with_cluster_names(str(program), *third_party.METACONTROLLER_FLAGS)
    return third_party.process(
        command, hooks.installation.control_plane.kubeconfig, LOGS / "metacontroller.log"
    )

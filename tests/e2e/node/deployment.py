"""Installs the hooks on the node with the commands of docs/start/install.md.

Everything on the node is real, as are PostgreSQL and OpenBao with Kubernetes auth. For
Metacontroller and External Secrets, see `prerequisites`.
"""

import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import Credentials, PostgresServer
from tests.e2e.node import prerequisites
from tests.e2e.node.node import Node
from tests.e2e.node.paths import ADDRESS
from tests.e2e.node.prerequisites import Caller
from tests.support.cluster import third_party
from tests.support.cluster.administrator import Administrator, administrator
from tests.support.cluster.installation import NAMESPACE, Installation, prepare_servers
from tests.support.docs.pages import INSTALL, PREREQUISITES, commands, split_commands

PODS = ("-n", NAMESPACE, "-l", "app.kubernetes.io/name=database-hooks")
DEPLOYMENT = f"deployment/{NAMESPACE}"
PROVISION = "Provision a database"

_EXAMPLE_HOST = "postgresql.example.internal"
_EXAMPLE_OPENBAO = "https://openbao-active.openbao:8200"
_ADD_INIT_SQL = """
helm upgrade database-hooks charts/database-hooks --namespace database-hooks --wait \\
  --reset-then-reuse-values --set initSql.enabled=true
"""


@dataclass(frozen=True)
class Deployed(Caller):
    """The deployed hooks, with Metacontroller and External Secrets running."""

    installation: Installation
    printed: dict[str, list[str]]
    """What the guide's commands for checks and results printed, keyed by section."""

    @property
    def administrator(self) -> Administrator:
        """The cluster administrator."""
        return self.installation.administrator

    def await_ready(self, *args: str) -> Manifest:
        """Wait until an object is Ready, and return it."""
        self.administrator.kubectl("wait", *args, "--for=condition=Ready", "--timeout=60s")
        return self.administrator.get(*args)

    def secret(self, namespace: str, name: str) -> dict[str, str]:
        """Return the decoded values of a Secret."""
        return prerequisites.secret(self.administrator, namespace, name)


@contextmanager
def deployed(
    directory: Path, node: Node, postgres: PostgresServer, openbao: OpenBaoServer
) -> Iterator[Deployed]:
    """Run the installation guide, then enable init SQL. The image and the plugin already exist."""
    admin = administrator(directory, node.control_plane, openbao, "helm", has_node=True)
    installation = Installation(directory, node.control_plane, admin, postgres, openbao, "")
    prepare_servers(installation)
    admin.apply(*_dns_objects(postgres))
    checked = install(node, admin, openbao, postgres.admin)
    printed = {PREREQUISITES: [checked]}
    instance = admin.checkout / "examples" / "instance.yaml"
    instance.write_text(_localize(postgres, instance.read_text()))
    store = third_party.reader(openbao, directory)
    with prerequisites.running(node, admin, store):
        registered, _, queried, checked = map(admin.run_shell, commands(PROVISION, INSTALL))
    registered = registered.replace(postgres.host, _EXAMPLE_HOST)
    printed[PROVISION] = [registered, queried, checked]
    admin.kubectl("delete", "deployment", "orders", "-n", "team-a")
    admin.kubectl(
        "create", "-f", "crds/init-sql/postgresclusters.postgres-operator.crunchydata.com.yaml"
    )
    admin.run_shell(_ADD_INIT_SQL)
    with prerequisites.running(node, admin, store) as caller:
        yield Deployed(caller.cluster, caller.connection, installation, printed)


@contextmanager
def reachable_openbao(node: Node, authority: Authority, directory: Path) -> Iterator[OpenBaoServer]:
    """Run a server on the host that Pods can reach."""
    directory.mkdir(exist_ok=True)
    certificate = authority.issue("openbao-node", dns=["localhost"], ips=["127.0.0.1", ADDRESS])
    with OpenBaoServer.start(directory, authority, certificate=certificate) as server:
        node.expose(server.port)
        server.address = f"https://{ADDRESS}:{server.port}"
        yield server


def install(
    node: Node,
    admin: Administrator,
    openbao: OpenBaoServer,
    role: Credentials,
    *,
    has_ca_file: bool = True,
) -> str:
    """Install the prerequisites and the controller, and return the output of the first `check`."""
    charts, check = commands(PREREQUISITES)
    for command in split_commands(charts):
        prerequisites.install(node, admin, command)
    checked = admin.run_shell(check)
    script = "".join(commands("Install the controller", INSTALL))
    script = script.replace(_EXAMPLE_OPENBAO, openbao.address).replace("hooks_admin", role.name)
    if not has_ca_file:
        script = script.replace("--set-file ca.postgresql=postgresql.crt", "")
    prompt = "read -rs password"
    admin.run_shell(script.replace(prompt, f"{prompt} <<<{shlex.quote(role.password)}"))
    return checked


def _localize(server: PostgresServer, text: str) -> str:
    """Replace the guide's example server with the local one."""
    replacements = {
        _EXAMPLE_HOST: server.host,
        "192.0.2.10": server.hostaddr,
        "port: 5432": f"port: {server.port}",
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

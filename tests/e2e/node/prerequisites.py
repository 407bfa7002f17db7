"""Metacontroller and External Secrets on the node, installed by the Helm commands of a page.

They are real if METACONTROLLER_BIN, METACONTROLLER_CHART, EXTERNAL_SECRETS_BIN and
EXTERNAL_SECRETS_CHART are set: a binary and the chart of its release. The commands then change only
in where the chart comes from. Otherwise simulators run on the host, and an idle Deployment with the
command's version and flags stands in for each chart.
"""

import base64
import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from hooks.shared.manifests import Manifest
from hooks_demo.external_secrets.controller import KvStore, Projector
from metalocal.metacontroller.config import find_kind
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.webhook import HookConnection
from metalocal.remote.cluster import KubeCluster
from tests.e2e.node.images import CONTROLLERS, PAUSE
from tests.e2e.node.node import Node
from tests.support.cluster import third_party
from tests.support.cluster.administrator import Administrator
from tests.support.cluster.installation import NAMESPACE
from tests.support.tools.programs import path_from_env

NAME = f"{NAMESPACE}.{NAMESPACE}"
"""The host name that Metacontroller uses for the Service."""

_RELEASES = ("metacontroller", "external-secrets")
_INSTALL = re.compile(rf"helm install ({'|'.join(_RELEASES)}) (.+) --version (\S+)")
_KINDS = [
    {"apiVersion": "metacontroller.k8s.io/v1alpha1", "resource": resource}
    for resource in ("compositecontrollers", "decoratorcontrollers")
]


def binaries() -> dict[str, Path]:
    """Return the real binaries by their names, or none if the controllers are simulated."""
    found = {
        name: binary
        for name in _RELEASES
        if (binary := _supplied(name, "BIN")) and _supplied(name, "CHART")
    }
    return found if len(found) == len(_RELEASES) else {}


def is_installation(command: str) -> bool:
    """Return whether a command installs one of the two."""
    return _INSTALL.match(command) is not None


def install(node: Node, admin: Administrator, command: str) -> None:
    """Run the command that installs one of the two."""
    if binaries():
        install_chart(node, admin, command, CONTROLLERS)
        return
    name, _, image = _parse(command)
    node.tag(PAUSE, image)
    admin.kubectl("apply", "--server-side", "-f", _crds(name))
    admin.await_crds()
    flags = re.findall(r"(?<=[{,])--[^,}]+", command)
    flags += ["--enable-vault-token-cache"] * ("vault.enableTokenCache=true" in command)
    idle = ["sh", "-c", "exec sleep infinity", name]
    deploy_as_cluster_admin(admin, {"name": name, "image": image, "command": idle, "args": flags})


def install_chart(node: Node, admin: Administrator, command: str, stand_in: str) -> None:
    """Run the command with the supplied chart, and an image that has the supplied binary."""
    name, source, image = _parse(command)
    node.tag(stand_in, image)
    admin.run_shell(command.replace(source, str(_supplied(name, "CHART")), 1))


def deploy_as_cluster_admin(admin: Administrator, container: Manifest) -> None:
    """Run a container in a Deployment and a new namespace, both named after it."""
    name = container["name"]
    admin.kubectl("create", "namespace", name)
    role = ("--clusterrole=cluster-admin", f"--serviceaccount={name}:default")
    admin.kubectl("create", "clusterrolebinding", name, *role)
    admin.apply(_deployment(name, container))
    admin.kubectl("rollout", "status", f"deployment/{name}", "-n", name, "--timeout=120s")


def remove_stand_in(admin: Administrator, name: str) -> None:
    """Delete what `helm uninstall` would. It keeps the CRDs of Metacontroller."""
    admin.kubectl("delete", f"deployment/{name}", "-n", name)
    admin.kubectl("delete", f"clusterrolebinding/{name}")
    if name != "metacontroller":
        admin.kubectl("delete", "-f", _crds(name))


@dataclass(frozen=True)
class Caller:
    """What Metacontroller needs to call the deployed hooks through their Service."""

    cluster: KubeCluster
    connection: HookConnection

    def runner(self) -> Runner:
        """Return a simulated Metacontroller that has not been started."""
        kinds = (find_kind(self.cluster.kinds, each) for each in _KINDS)
        controllers = [each for kind in kinds for each in self.cluster.list(kind)]
        return Runner(self.cluster, controllers, connect=self.connection)


@contextmanager
def running(node: Node, admin: Administrator, store: KvStore) -> Iterator[Caller]:
    """Run the simulators for the installed controller, unless the real ones run in their Pods."""
    ca_file = admin.checkout.parent / "hooks-ca.crt"
    ca_file.write_text(secret(admin, NAMESPACE, "database-hooks-tls")["ca.crt"])
    address = admin.get("service", NAMESPACE, "-n", NAMESPACE)["spec"]["clusterIP"]
    token = secret(admin, NAMESPACE, "database-hooks-token")["token"]
    connection = HookConnection(f"https://{address}:8080", token=token, ca_file=ca_file, name=NAME)
    with KubeCluster(node.kubeconfig, third_party.now) as cluster:
        caller = Caller(cluster, connection)
        if binaries():
            yield caller
            return
        _mark_store_ready(admin)
        projector = Projector(cluster, store, third_party.now)
        with third_party.in_background(caller.runner()), third_party.in_background(projector):
            yield caller


def _mark_store_ready(admin: Administrator) -> None:
    """Write the status that External Secrets gives a valid store. The simulator validates none."""
    patch = json.dumps({"status": {"conditions": [{"type": "Ready", "status": "True"}]}})
    store = ("clustersecretstore", NAMESPACE, "--subresource=status")
    admin.kubectl("patch", *store, "--type=merge", "-p", patch)


def secret(admin: Administrator, namespace: str, name: str) -> dict[str, str]:
    """Return the decoded values of a Secret."""
    found = admin.get("secret", name, "-n", namespace)
    return {key: base64.b64decode(text).decode() for key, text in found["data"].items()}


def _parse(command: str) -> tuple[str, str, str]:
    """Return the release that a command installs, the source of its chart, and its image."""
    match = _INSTALL.match(command)
    assert match, command
    name, source, version = match.groups()
    return name, source, f"ghcr.io/{name}/{name}:v{version}"


def _crds(name: str) -> str:
    return str(third_party.crds()[_RELEASES.index(name)])


def _supplied(name: str, part: str) -> Path | None:
    return path_from_env(f"{name.upper().replace('-', '_')}_{part}")


def _deployment(name: str, container: Manifest) -> Manifest:
    labels = {"app.kubernetes.io/name": name}
    pod = {"containers": [container], "terminationGracePeriodSeconds": 1}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": name, "labels": labels},
        "spec": {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    }

"""The real CloudNativePG operator, in a Pod of the node.

CNPG_BIN is its binary `manager`, and CNPG_MANIFEST the manifest of the same release.
"""

import json
import platform
import shutil
from pathlib import Path

import yaml

from hooks.shared.manifests import Manifest
from tests.e2e.node import images
from tests.e2e.node.node import Node
from tests.e2e.node.paths import HERE, ROOT
from tests.support.cluster import third_party
from tests.support.cluster.administrator import Administrator
from tests.support.images.buildah import temporary_store
from tests.support.server.process import until
from tests.support.tools.programs import path_from_env

VARIABLES = ("CNPG_BIN", "CNPG_MANIFEST")

_OPERATOR = "localhost/cloudnative-pg:1"
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
_SECONDS = 300


def is_supplied() -> bool:
    """Return whether all of the variables are set."""
    return all(map(path_from_env, VARIABLES))


def build_images(directory: Path) -> list[Path]:
    """Return the archives of the images for the operator and for its Pods."""
    context = directory / "operator"
    context.mkdir()
    binary = context / f"manager_{_ARCHITECTURES[platform.machine()]}"
    shutil.copy(str(path_from_env("CNPG_BIN")), binary)
    dockerfile = HERE / "cloudnativepg.Dockerfile"
    with temporary_store(directory) as buildah:
        return [
            images.built(buildah, _OPERATOR, dockerfile, context, directory / "operator.tar"),
            images.cached(buildah, images.OPERATED, "operated"),
        ]


def install(node: Node) -> None:
    """Apply the release's manifest, with the stand-in images."""
    example = yaml.safe_load((ROOT / "examples" / "cloudnativepg" / "cluster.yaml").read_text())
    node.tag(images.OPERATED, example["spec"]["imageName"])
    pooler = yaml.safe_load((ROOT / "examples" / "cloudnativepg" / "pooler.yaml").read_text())
    node.tag(images.OPERATED, pooler["spec"]["pgbouncer"]["image"])
    manifest = Path(str(path_from_env("CNPG_MANIFEST"))).read_text()
    objects = list(yaml.load_all(manifest, yaml.CSafeLoader))
    (deployment,) = (each for each in objects if each["kind"] == "Deployment")
    _localize(deployment["spec"]["template"]["spec"]["containers"][0])
    node.kubectl("apply", "--server-side", "-f", "-", stdin=yaml.safe_dump_all(objects))
    node.kubectl("rollout", "status", "deployment", "-n", deployment["metadata"]["namespace"])


def _localize(container: Manifest) -> None:
    """Also remove the CPU limit and the leader lease, which a busy machine would miss."""
    container |= {"image": _OPERATOR, "imagePullPolicy": "Never", "resources": {}}
    container["args"].remove("--leader-elect")
    variables = {each["name"]: each for each in container["env"]}
    variables["OPERATOR_IMAGE_NAME"]["value"] = _OPERATOR


class Cluster:
    """The Cluster `pg` of a namespace, and what `kubectl cnpg` does with it."""

    def __init__(self, admin: Administrator, namespace: str) -> None:
        self._admin = admin
        self._scope = ("-n", namespace)

    def switch_over(self) -> None:
        """Promote the replica, and wait until the old primary follows it."""
        status = self._status()
        (replica,) = set(status["instanceNames"]) - {status["currentPrimary"]}
        request = {
            "targetPrimary": replica,
            "targetPrimaryTimestamp": f"{third_party.now():%FT%T.%fZ}",
            "phase": "Switchover in progress",
        }
        patch = ("--subresource=status", "--type=merge", "-p", json.dumps({"status": request}))
        self._admin.kubectl("patch", "cluster/pg", *self._scope, *patch)
        until(lambda: self._status()["currentPrimary"] == replica, seconds=_SECONDS)
        self.await_health()

    def restart(self) -> None:
        """Replace the Pods one after another, and wait until the last one is ready."""
        old = self._pod_uids()
        restarted = f"kubectl.kubernetes.io/restartedAt={third_party.now():%FT%TZ}"
        self._admin.kubectl("annotate", "cluster/pg", *self._scope, restarted)
        until(lambda: old.isdisjoint(self._pod_uids()), seconds=2 * _SECONDS)
        self.await_health()

    def await_health(self) -> None:
        """Wait until the operator has nothing left to do."""
        until(lambda: self._status().get("phase") == "Cluster in healthy state", seconds=_SECONDS)

    def _status(self) -> Manifest:
        return self._admin.get("cluster/pg", *self._scope).get("status", {})

    def _pod_uids(self) -> set[str]:
        pods = self._admin.get("pods", *self._scope, "-l", "cnpg.io/podRole=instance")["items"]
        return {pod["metadata"]["uid"] for pod in pods}

"""Crunchy's operator (PGO), Metacontroller and init SQL, all real and in Pods of the node.

PGO_BIN and PGO_CRDS are the operator's binary and one file with its CRDs. Metacontroller comes from
METACONTROLLER_BIN and METACONTROLLER_CHART.
"""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from hooks.shared.manifests import Manifest
from tests.e2e.node import images, prerequisites
from tests.e2e.node.node import Node
from tests.e2e.node.paths import HERE
from tests.support.cluster.administrator import Administrator
from tests.support.docs.pages import OPERATIONS, PREREQUISITES, commands, split_commands
from tests.support.images import bases
from tests.support.images.buildah import temporary_store
from tests.support.tools.programs import path_from_env

VARIABLES = ("PGO_BIN", "PGO_CRDS", "METACONTROLLER_BIN", "METACONTROLLER_CHART")

_NAME = "postgres-operator"
_CONTROLLERS = "localhost/pgo-and-metacontroller:1"
_DEPLOYMENT = (f"deployment/{_NAME}", "-n", _NAME)
_SETTINGS = {
    "CHECK_FOR_UPGRADES": "false",
    "OTEL_SDK_DISABLED": "true",
    "RELATED_IMAGE_PGBACKREST": images.OPERATED,  # required even if backups are off
    "RELATED_IMAGE_PGBOUNCER": images.OPERATED,
    "RELATED_IMAGE_POSTGRES_17": images.OPERATED,
}


def is_supplied() -> bool:
    """Return whether all of the variables are set."""
    return all(map(path_from_env, VARIABLES))


def build_images(directory: Path) -> list[Path]:
    """Return the archives of the images for the two controllers and for the instances."""
    context = directory / "controllers"
    context.mkdir()
    shutil.copy(str(path_from_env("PGO_BIN")), context / _NAME)
    shutil.copy(str(path_from_env("METACONTROLLER_BIN")), context / "metacontroller")
    dockerfile, archive = HERE / "controller.Dockerfile", directory / "controllers.tar"
    with temporary_store(directory) as buildah:
        bases.add_debian(buildah)
        return [
            images.built(buildah, _CONTROLLERS, dockerfile, context, archive),
            images.cached(buildah, images.OPERATED, "operated"),
        ]


def install_operator(node: Node, admin: Administrator) -> None:
    """Install PGO and its CRDs."""
    node.kubectl("apply", "--server-side", "-f", str(path_from_env("PGO_CRDS")))
    admin.await_crds()
    prerequisites.deploy_as_cluster_admin(admin, _container())


def install(node: Node, admin: Administrator) -> None:
    """Install PGO, and then Metacontroller and only init SQL as the manual describes."""
    install_operator(node, admin)
    metacontroller, _ = split_commands(commands(PREREQUISITES)[0])
    prerequisites.install_chart(node, admin, metacontroller, _CONTROLLERS)
    (hooks,) = commands("Only init SQL", OPERATIONS)
    admin.run_shell(hooks)


@contextmanager
def stopped(admin: Administrator) -> Iterator[None]:
    """Stop PGO for the duration of the block, as if it were busy with other clusters."""
    admin.kubectl("scale", *_DEPLOYMENT, "--replicas=0")
    admin.kubectl("wait", "--for=delete", "pods", "--all", "-n", _NAME, "--timeout=120s")
    try:
        yield
    finally:
        admin.kubectl("scale", *_DEPLOYMENT, "--replicas=1")


def _container() -> Manifest:
    return {
        "name": _NAME,
        "image": _CONTROLLERS,
        "imagePullPolicy": "Never",
        "command": [_NAME],
        "env": [{"name": name, "value": value} for name, value in _SETTINGS.items()],
    }

"""Metacontroller and External Secrets: simulators, unless real binaries are configured.

Set METACONTROLLER_BIN with METACONTROLLER_CRDS, and EXTERNAL_SECRETS_BIN with
EXTERNAL_SECRETS_CRDS: a binary and the CRD manifest of the same release.
"""

import base64
import os
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Self

import yaml

from hooks.commands.onboard import reader_policy
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.external_secrets.controller import KvStore, Projector
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from metalocal.metacontroller.config import find_kind
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.webhook import HookConnection
from metalocal.processes import Process
from metalocal.remote.cluster import KubeCluster
from tests.support.tools.programs import path_from_env

if TYPE_CHECKING:
    from tests.support.cluster.installation import Installation

BASE_PATH = "postgresql"
METACONTROLLER_FLAGS = (
    *("--client-go-qps=100", "--client-go-burst=200", "--cache-flush-interval=10h"),
    *("--metrics-address=0", "--health-probe-bind-address=0"),
)
EXTERNAL_SECRETS_FLAGS = (
    *("--metrics-addr=0", "--live-addr=0", "--enable-leader-election=false"),
    "--experimental-enable-vault-token-cache",
)
_HERE = Path(__file__).parent
_CONTROLLERS = [
    {"apiVersion": "metacontroller.k8s.io/v1alpha1", "resource": resource}
    for resource in ("compositecontrollers", "decoratorcontrollers")
]


def crds() -> list[Path]:
    """Return the CRD files of Metacontroller and External Secrets."""
    return [
        path_from_env("METACONTROLLER_CRDS") or _HERE / "metacontroller-crds.yaml",
        path_from_env("EXTERNAL_SECRETS_CRDS") or _HERE / "external-secrets-crds.yaml",
    ]


def patches(checkout: Path, address: str) -> list[Manifest]:
    """Return patches that point a real Metacontroller to `address`; Services do not resolve."""
    if path_from_env("METACONTROLLER_BIN") is None:
        return []
    parts = (checkout / "metacontroller" / part for part in ("base", "components/druid"))
    paths = [path for part in parts for path in sorted(part.glob("compositecontroller-*.yaml"))]
    return [{"patch": yaml.safe_dump(redirected(path, address))} for path in paths]


def redirected(path: Path, address: str) -> Manifest:
    """Return the patch for the controller in one file."""
    found = yaml.safe_load(path.read_text())
    # The URL takes precedence. The Service stays, because the plugin finds the controller by it.
    hooks = {
        name: {"webhook": {"url": f"https://{address}{hook['webhook']['path']}"}}
        for name, hook in found["spec"]["hooks"].items()
    }
    named = {key: found[key] for key in ("apiVersion", "kind")}
    return {**named, "metadata": {"name": manifests.name(found)}, "spec": {"hooks": hooks}}


@contextmanager
def metacontroller(installation: Installation, directory: Path) -> Iterator[None]:
    """Run Metacontroller for the controllers that were applied, with the current token and CA."""
    program = path_from_env("METACONTROLLER_BIN")
    kubeconfig = installation.control_plane.kubeconfig
    if program is not None:
        with process(
            [program, *METACONTROLLER_FLAGS], kubeconfig, directory / "metacontroller.log"
        ):
            yield
        return
    with KubeCluster(kubeconfig, now) as cluster:
        kinds = (find_kind(cluster.kinds, each) for each in _CONTROLLERS)
        controllers = [each for kind in kinds for each in cluster.list(kind)]
        token = _hook_token(installation, controllers[0])
        ca_file = Path(shutil.copy(installation.ca_file, directory / "metacontroller-ca.crt"))
        connection = HookConnection(f"https://{installation.address}", token=token, ca_file=ca_file)
        with in_background(Runner(cluster, controllers, connect=connection)):
            yield


def _hook_token(installation: Installation, controller: Manifest) -> str:
    """Return the token in the Secret that a controller references."""
    webhook = controller["spec"]["hooks"]["sync"]["webhook"]
    reference = webhook["authorization"]["secretRef"]
    args = ("secret", reference["name"], "-n", reference["namespace"])
    found = installation.administrator.get(*args)
    return base64.b64decode(found["data"][reference["key"]]).decode()


@contextmanager
def external_secrets(
    installation: Installation, directory: Path, *, follows_store: bool = False
) -> Iterator[None]:
    """Run External Secrets, as docs/operate/openbao.md recommends.

    With `follows_store`, the simulator too connects to the address of the ClusterSecretStore.
    """
    program = path_from_env("EXTERNAL_SECRETS_BIN")
    kubeconfig = installation.control_plane.kubeconfig
    if program is not None:
        with process(
            [program, *EXTERNAL_SECRETS_FLAGS], kubeconfig, directory / "external-secrets.log"
        ):
            yield
        return
    store = reader(installation.openbao, directory)

    def at_its_address(reference: Manifest) -> KvStore:
        found = installation.administrator.get("clustersecretstore", reference["name"])
        return replace(store, address=found["spec"]["provider"]["vault"]["server"])

    with (
        KubeCluster(kubeconfig, now) as cluster,
        in_background(Projector(cluster, at_its_address if follows_store else store, now)),
    ):
        yield


def reader(openbao: OpenBaoServer, directory: Path) -> KvStore:
    """Return the access to OpenBao of the simulated External Secrets."""
    token = directory / "reader-token"
    token.touch(mode=0o600)
    token.write_text(openbao.token(reader_policy(MOUNT, BASE_PATH)))
    return KvStore(openbao.address, MOUNT, token, openbao.ca_file)


class Stoppable(ExitStack):
    """Runs a component for the duration of the block; a test can stop it and start it again."""

    def __init__(self, run: Callable[[], AbstractContextManager[None]]) -> None:
        super().__init__()
        self._run = run

    def __enter__(self) -> Self:
        self.start()
        return self

    def start(self) -> None:
        """Start the component, or restart it."""
        self.stop()
        self.enter_context(self._run())

    def stop(self) -> None:
        """Stop the component, if it runs."""
        self.close()


@contextmanager
def in_background(controller: Runner | Projector) -> Iterator[None]:
    """Run a simulated controller for the duration of the block."""
    controller.start()
    try:
        yield
    finally:
        controller.stop()


@contextmanager
def process(command: Sequence[str | Path], kubeconfig: Path, log: Path) -> Iterator[None]:
    """Run a real controller for the duration of the block."""
    running = Process(
        [str(each) for each in command],
        log=log,
        env={"PATH": os.defpath, "KUBECONFIG": str(kubeconfig)},
    )
    try:
        yield
    finally:
        running.stop(timeout=60)


def now() -> datetime:
    """Return the current time, for the simulators."""
    return datetime.now(UTC)  # noqa: TID251  the simulators' clock

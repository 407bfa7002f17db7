"""A complete local Kubernetes node: control plane, container runtime, kubelet and DNS.

It listens on loopback and on its own bridge. It requires root, and only one can run at a time.
"""

import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Self

import yaml

from hooks.shared.manifests import Manifest
from metalocal.processes import Process
from tests.e2e.node import containers, control_plane, host_state, identities, network, worker
from tests.e2e.node.paths import API, LOGS, NAME, RUN
from tests.e2e.node.programs import Failed, run
from tests.support.cluster.control_plane import ControlPlane
from tests.support.tools.programs import program


class Node:
    """A running node. Leaving the `with` block stops it and removes its state from the host."""

    def __init__(self) -> None:
        """Use `start`."""
        self._lock = host_state.NodeLock()
        self._processes: dict[str, Process] = {}
        self._containerd: Process | None = None

    @classmethod
    def start(cls, archives: Sequence[Path]) -> Self:
        """Start a node with these images, and wait until it is Ready.

        Raises:
            Occupied: A node is already running.
        """
        node = cls()
        host_state.clear()
        host_state.record()
        try:
            node._start(archives)
        except BaseException as error:
            error.add_note(f"the logs are in {LOGS}")
            node.stop()
            raise
        return node

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def kubectl(self, *args: str, stdin: str = "") -> str:
        """Run kubectl as an administrator, and return its output."""
        options = (f"--kubeconfig={self.kubeconfig}", f"--cache-dir={RUN / 'kubectl'}")
        return run(program("kubectl"), *options, *args, stdin=stdin)

    def apply(self, *objects: Manifest) -> None:
        """Apply objects, in this order."""
        self.kubectl("apply", "-f", "-", stdin=yaml.safe_dump_all(objects))

    @property
    def control_plane(self) -> ControlPlane:
        """The API server's address and an administrator's credentials."""
        return ControlPlane(API, self.ca_file, self.kubeconfig, LOGS / "audit.log")

    def tag(self, image: str, name: str) -> None:
        """Give an image another name, as if that had been pulled."""
        containers.tag(image, name)

    def expose(self, port: int) -> None:
        """Make a loopback port reachable at the node's address, for Pods and for the host."""
        network.expose(port)

    def stop(self) -> None:
        """Stop everything, and restore the host's previous state."""
        for process in reversed(self._processes.values()):
            process.stop()
        if self._containerd:
            containers.remove_all()
            self._containerd.stop()
        host_state.clear()
        self._lock.release()

    def _start(self, archives: Sequence[Path]) -> None:
        shutil.rmtree(LOGS, ignore_errors=True)
        LOGS.mkdir()
        network.up()
        credentials = identities.generate()
        self.ca_file = credentials.ca
        self.kubeconfig = credentials.kubeconfig("admin")
        self._processes = control_plane.start(credentials)
        self._containerd = containers.start(archives)
        self.apply(*worker.DNS_RBAC)
        workers = worker.start(credentials)
        self._processes |= workers
        workers["kubelet"].wait_until(self._ready, despite=(Failed,), timeout=60)

    def _ready(self) -> bool:
        """Return whether Pods can start: the node is Ready and the default account exists."""
        self.kubectl("get", "serviceaccount", "default")
        self.kubectl("wait", "--for=condition=Ready", "--timeout=10s", f"node/{NAME}")
        return True

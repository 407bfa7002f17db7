"""Completes the rollouts of the controller's Deployment, as a kubelet would.

The real Deployment controller creates the Pods. One local process stands in for all of them, so it
is restarted, with a short outage, when a new Pod has other variables.
"""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

from hooks.shared import manifests
from metalocal.cluster.kinds import POD, ApiError
from metalocal.remote.cluster import KubeCluster
from tests.support.cluster.installation import NAMESPACE, Installation
from tests.support.cluster.pod import Pod
from tests.support.cluster.third_party import now

_READY = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}


@contextmanager
def running(
    installation: Installation, process: Pod | None, namespace: str = NAMESPACE
) -> Iterator[None]:
    """Start a namespace's Pods until the block is left. Without a process, nothing runs."""
    stop = threading.Event()

    def run(cluster: KubeCluster) -> None:
        while not stop.wait(0.2):
            _start_pods(cluster, process, namespace)

    with KubeCluster(installation.control_plane.kubeconfig, now) as cluster:
        _start_pods(cluster, process, namespace)
        with ThreadPoolExecutor(1) as pool:
            task = pool.submit(run, cluster)
            try:
                yield
            finally:
                stop.set()
                task.result()


def _start_pods(cluster: KubeCluster, process: Pod | None, namespace: str) -> None:
    for pod in cluster.list(POD, namespace):
        if pod["status"]["phase"] == "Pending" and not manifests.deleting(pod):
            if process:
                process.update(pod["spec"]["containers"][0])
            with suppress(ApiError):  # it was changed or deleted meanwhile
                cluster.replace_status(pod | {"status": pod["status"] | _READY})

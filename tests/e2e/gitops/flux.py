"""Runs the real Flux controllers on loopback.

FLUX_BIN is a directory with source-controller, kustomize-controller and helm-controller, and
FLUX_CRDS is one file with their CRDs.
"""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from metalocal.processes import free_port
from tests.support.cluster import third_party
from tests.support.cluster.installation import Installation
from tests.support.tools.programs import path_from_env

NAMESPACE = "flux-system"
_BOOTSTRAP = """
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {url: URL, ref: {branch: main}, interval: 2s}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: flux-system, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: clusters/production
  interval: 10m
  prune: true
"""


@contextmanager
def bootstrapped(installation: Installation, url: str) -> Iterator[None]:
    """Run Flux, with the objects that `flux bootstrap` creates for a repository."""
    programs = path_from_env("FLUX_BIN")
    crds = path_from_env("FLUX_CRDS")
    assert programs, "set FLUX_BIN; see docs/develop/testing.md"
    assert crds, "set FLUX_CRDS; see docs/develop/testing.md"
    admin, directory = installation.administrator, installation.directory
    admin.kubectl("apply", "--server-side", "-f", str(crds))
    admin.await_crds()
    admin.kubectl("create", "namespace", NAMESPACE)
    storage = directory / "artifacts"
    address = f"127.0.0.1:{free_port()}"
    storage.mkdir()
    flags = {
        "source-controller": [
            f"--storage-path={storage}",
            f"--storage-addr={address}",
            f"--storage-adv-addr={address}",
        ],
        "kustomize-controller": [],
        "helm-controller": [],
    }
    common = ("--metrics-addr=0", "--health-addr=0", "--requeue-dependency=2s")
    kubeconfig = installation.control_plane.kubeconfig
    with ExitStack() as stack:
        for name, own in flags.items():
            command = [str(programs / name), *common, *own]
            stack.enter_context(third_party.process(command, kubeconfig, directory / f"{name}.log"))
        admin.kubectl("apply", "-f", "-", stdin=_BOOTSTRAP.replace("URL", url))
        yield

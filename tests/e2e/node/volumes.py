"""The node has no provisioner, so tests create the volumes that a StorageClass would."""

from hooks.shared.manifests import Manifest
from tests.e2e.node.paths import RUN

ACCESS = {"accessModes": ["ReadWriteOnce"]}
SIZE = {"storage": "1Gi"}


def create(name: str) -> Manifest:
    """Create a directory, and return its PersistentVolume."""
    directory = RUN / "volumes" / name
    directory.mkdir(parents=True)
    directory.chmod(0o777)  # as kind's provisioner does
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": name},
        "spec": ACCESS | {"capacity": SIZE, "hostPath": {"path": str(directory)}},
    }

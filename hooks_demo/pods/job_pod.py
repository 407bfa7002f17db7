"""Build the Pod of a Job, and run its container as a local process.

The command, arguments and environment come from the Job. The image is assumed to be database-hooks,
so `python` is the current interpreter. The ServiceAccount token and the termination log, which a
kubelet would mount, are local files: KUBECONFIG points to the first, and the path of the second is
replaced in the arguments and environment.

Limitations: one container, with full access to the API server; `valueFrom` supports only metadata
fields; volumes and resource limits are ignored.
"""

import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from hooks.shared import manifests
from hooks_demo.shipped import ROOT
from metalocal.cluster.kinds import POD
from metalocal.metacontroller.writes import controller_reference
from metalocal.processes import Process

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.cluster.server import ApiServer

_ENTRYPOINT = ("python", "-m", "hooks")
_TERMINATION_LOG = "/dev/termination-log"
_MESSAGE_BYTES = 4096


def pod_of(job: Manifest) -> Manifest:
    """Return the Pod to create for a Job."""
    template = job["spec"]["template"]
    metadata = template.get("metadata") or {}
    return {
        "apiVersion": POD.api_version,
        "kind": POD.kind,
        "metadata": {
            "generateName": f"{manifests.name(job)}-",
            "namespace": manifests.namespace(job),
            "labels": dict(metadata.get("labels") or {}),
            "annotations": dict(metadata.get("annotations") or {}),
            "ownerReferences": [controller_reference(job)],
        },
        "spec": dict(template["spec"]),
    }


def account_of(job: Manifest) -> str:
    """Return the name of the ServiceAccount that a Job's Pod runs under."""
    return str(job["spec"]["template"]["spec"].get("serviceAccountName") or "default")


@dataclass(frozen=True, slots=True)
class PodProcess:
    """The running container of a Pod."""

    process: Process
    files: Path

    @property
    def message(self) -> str:
        """The container's termination message."""
        path = self.files / "termination-log"
        return path.read_bytes()[:_MESSAGE_BYTES].decode(errors="replace")


def start(pod: Manifest, api: ApiServer, directory: Path) -> PodProcess:
    """Start the container of a Pod."""
    namespace = manifests.namespace(pod)
    name = manifests.name(pod)
    files = directory / f"{namespace}-{name}"
    files.mkdir(mode=0o700)
    (files / "termination-log").touch()
    kubeconfig = api.kubeconfig(files / "kubeconfig", namespace=namespace)
    container = pod["spec"]["containers"][0]
    local_paths = {
        container.get("terminationMessagePath") or _TERMINATION_LOG: f"{files}/termination-log"
    }
    environment = {
        "PATH": os.defpath,
        "PYTHONPATH": str(ROOT),
        "KUBECONFIG": str(kubeconfig),
        **{each["name"]: _value(each, pod) for each in container.get("env") or ()},
    }
    command = [*(container.get("command") or _ENTRYPOINT), *(container.get("args") or ())]
    command[0] = sys.executable if command[0] == "python" else command[0]
    process = Process(
        [_localize_paths(argument, local_paths) for argument in command],
        log=files / "log",
        env={key: _localize_paths(value, local_paths) for key, value in environment.items()},
    )
    return PodProcess(process, files)


def _value(variable: Manifest, pod: Manifest) -> str:
    if "value" in variable:
        return str(variable["value"])
    path = variable["valueFrom"]["fieldRef"]["fieldPath"]
    return str(pod["metadata"][path.removeprefix("metadata.")])


def _localize_paths(text: str, local_paths: dict[str, str]) -> str:
    """Replace the container's paths in a text with the local ones."""
    for path, local in local_paths.items():
        text = text.replace(path, local)
    return text

"""Runs a Deployment's container as a local process, configured as a kubelet would.

The environment, volumes, arguments and ServiceAccount come from the object in the API server.
Volumes become directories, so their paths are replaced in the variables.

Limitations: one container besides the init containers; variables are plain values or the namespace;
no probes or resource limits.
"""

import base64
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import requests

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority, CertificateFiles
from metalocal.processes import Process
from tests.support.cluster import plugin
from tests.support.cluster.administrator import Administrator
from tests.support.cluster.control_plane import ControlPlane, write_private
from tests.support.cluster.installation import Installation
from tests.support.docs.pages import ROOT


@dataclass(frozen=True)
class Pod:
    """The running controller."""

    url: str
    log: Path
    environment: Mapping[str, str]
    druid: CertificateFiles
    """A server certificate for Druid that the controller trusts."""
    update: Callable[[Manifest], None]
    """Restarts the process if this container has other variables."""

    def lines(self) -> str:
        """Return the controller's log."""
        return self.log.read_text()


@contextmanager
def running(
    deployment: Manifest, directory: Path, installation: Installation, source: Path = ROOT
) -> Iterator[Pod]:
    """Run the container of a Deployment, with the code in `source`, until the block is left."""
    admin = installation.administrator
    spec = deployment["spec"]["template"]["spec"]
    (container,) = spec["containers"]
    namespace = manifests.namespace(deployment)
    identity = {
        "PATH": os.defpath,
        "PYTHONPATH": str(source),
        **_identity(
            spec["serviceAccountName"], namespace, directory, installation.control_plane, admin
        ),
    }
    for init in spec["initContainers"]:
        # Add the local address, which replaces the Service, to the certificate's names.
        args = [*init["args"], installation.address.partition(":")[0]]
        subprocess.run([sys.executable, "-m", "hooks", *args], env=identity, check=True)
    mounts = _write_volumes(spec, container, directory, admin, namespace)
    shutil.copy(mounts["/etc/database-hooks/tls"] / "ca.crt", installation.ca_file)
    authority = Authority(directory / "druid")
    local = {
        "LISTEN_ADDRESS": installation.address,
        "DRUID_ROUTER_HOSTS": "localhost",
        "DRUID_CA_FILE": str(authority.ca_file),
        **identity,
    }
    log = directory / "app.log"
    url = f"https://{installation.address}"
    environment: dict[str, str] = {}
    with ExitStack() as stack:

        def update(container: Manifest) -> None:
            wanted = _variables(container, namespace, mounts) | local
            if wanted == environment:
                return
            stack.close()
            environment.clear()
            environment.update(wanted)
            write_private(installation.directory / plugin.POD_ENVIRONMENT, json.dumps(wanted))
            stack.enter_context(_serving(container["args"], wanted, log, installation))

        update(container)
        yield Pod(url, log, environment, authority.issue("druid", dns=["localhost"]), update)


@contextmanager
def _serving(
    args: list[str], environment: Mapping[str, str], log: Path, installation: Installation
) -> Iterator[None]:
    process = Process([sys.executable, "-m", "hooks", *args], log=log, env=environment)
    ready = f"https://{installation.address}/readyz"
    ca_file = str(installation.ca_file)
    try:
        process.wait_until(
            lambda: requests.get(ready, verify=ca_file, timeout=5).ok,
            despite=(requests.RequestException,),
        )
        yield
    finally:
        process.stop(timeout=60)


def _identity(
    account: str, namespace: str, directory: Path, control_plane: ControlPlane, admin: Administrator
) -> Mapping[str, str]:
    """Request a ServiceAccount token, and return the variables that point the controller to it."""
    token = directory / "token"
    token.touch(mode=0o600)
    token.write_text(admin.token(account, namespace))
    kubeconfig = control_plane.kubeconfig_of(directory / "kubeconfig", token)
    return {"KUBECONFIG": str(kubeconfig), "OPENBAO_JWT_FILE": str(token)}


def _variables(container: Manifest, namespace: str, mounts: Mapping[str, Path]) -> dict[str, str]:
    values = {entry["name"]: str(entry.get("value", namespace)) for entry in container["env"]}
    return {
        name: ",".join(_local_path(part, mounts) for part in value.split(","))
        for name, value in values.items()
    }


def _local_path(value: str, mounts: Mapping[str, Path]) -> str:
    """Translate a path in a volume to the local one; return other values unchanged."""
    for path, local in mounts.items():
        if value.startswith(f"{path}/"):
            return str(local) + value.removeprefix(path)
    return value


def _write_volumes(
    spec: Manifest, container: Manifest, directory: Path, admin: Administrator, namespace: str
) -> Mapping[str, Path]:
    """Write each volume to a directory, and return the directories by mount path."""
    volumes = {volume["name"]: volume for volume in spec["volumes"]}
    mounts = {}
    for mount in container["volumeMounts"]:
        local = directory / "volumes" / mount["name"]
        local.mkdir(mode=0o700, parents=True)
        mounts[mount["mountPath"]] = local
        for name, content in _files(volumes[mount["name"]], admin, namespace).items():
            (local / name).write_bytes(content)
    return mounts


def _files(volume: Manifest, admin: Administrator, namespace: str) -> Mapping[str, bytes]:
    if "secret" in volume:
        found = admin.get("secret", volume["secret"]["secretName"], "-n", namespace)
        return {name: base64.b64decode(text) for name, text in found["data"].items()}
    if "configMap" in volume:
        found = admin.get("configmap", volume["configMap"]["name"], "-n", namespace)
        return {name: text.encode() for name, text in found["data"].items()}
    return {}

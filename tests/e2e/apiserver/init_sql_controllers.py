"""Runs the databaseInitSQL controller against a control plane.

The controller runs under its own ServiceAccount. Metacontroller is real if METACONTROLLER_BIN is
set, and has only the documented permissions.
"""

import os
import secrets
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import requests

from hooks.shared.manifests import Manifest
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.webhook import HookConnection
from metalocal.processes import Process, free_port
from metalocal.remote.cluster import KubeCluster
from tests.e2e.apiserver.init_sql import InitSqlInstallation
from tests.e2e.apiserver.init_sql_objects import METACONTROLLER_RBAC, TEAM, kinds, manifest, team
from tests.support.cluster import third_party
from tests.support.cluster.administrator import Administrator
from tests.support.cluster.control_plane import ControlPlane
from tests.support.docs.pages import ROOT
from tests.support.tools.programs import path_from_env, program

HOOKS = "database-hooks"
_COMPONENT = ROOT / "metacontroller/components/init-sql"


@contextmanager
def running_init_sql(
    control_plane: ControlPlane, directory: Path, *, managed: bool
) -> Iterator[InitSqlInstallation]:
    """Install and run the controller, with PGO's CRD if `managed` and otherwise with ours."""
    environment = {
        "PATH": f"{program('kubectl').parent}:{os.defpath}",
        "HOME": str(directory),
        "KUBECONFIG": str(control_plane.kubeconfig),
    }
    installation = InitSqlInstallation(
        managed, Administrator(ROOT, environment), control_plane, directory
    )
    address = f"127.0.0.1:{free_port()}"
    token = secrets.token_urlsafe(16)
    controller = _install(installation, address, token)
    with (
        _hooks_server(installation, address, token),
        _metacontroller(installation, controller, address, token),
    ):
        yield installation


def _install(installation: InitSqlInstallation, address: str, token: str) -> Manifest:
    """Apply the component and its prerequisites, and return the DecoratorController."""
    admin = installation.admin
    admin.kubectl("apply", "--server-side", "-f", str(third_party.crds()[0]))
    admin.apply(kinds(managed=installation.managed))
    admin.await_crds()
    base = ROOT / "metacontroller/base"
    for path in (base / "namespace.yaml", base / "serviceaccount.yaml"):
        admin.kubectl("apply", "-f", str(path))
    admin.kubectl("apply", "-f", str(_COMPONENT / "rbac.yaml"))
    args = ("create", "secret", "generic", "database-hooks-token", "-n", HOOKS)
    admin.kubectl(*args, f"--from-literal=token={token}")
    admin.kubectl("create", "serviceaccount", "metacontroller", "-n", HOOKS)
    admin.apply(*METACONTROLLER_RBAC, team(TEAM))
    admin.await_service_account(TEAM)
    controller = manifest(_COMPONENT / "decoratorcontroller-init-sql.yaml", address)
    admin.apply(controller)
    return controller


@contextmanager
def _hooks_server(installation: InitSqlInstallation, address: str, token: str) -> Iterator[None]:
    file = installation.directory / "hook-token"
    file.write_text(token)
    environment = {
        "PATH": os.defpath,
        "PYTHONPATH": str(ROOT),
        "KUBECONFIG": str(_kubeconfig(installation, "database-hooks")),
        "SERVE_POSTGRESQL": "false",
        "SERVE_INIT_SQL": "true",
        "CONTROLLER_NAMESPACE": HOOKS,
        "HOOK_TOKEN_FILES": str(file),
        "LISTEN_ADDRESS": address,
    }
    process = Process(
        [sys.executable, "-m", "hooks", "serve"],
        log=installation.directory / "app.log",
        env=environment,
    )
    try:
        process.wait_until(
            lambda: requests.get(f"http://{address}/readyz", timeout=5).ok,
            despite=(requests.RequestException,),
        )
        yield
    finally:
        process.stop(timeout=60)


@contextmanager
def _metacontroller(
    installation: InitSqlInstallation, controller: Manifest, address: str, token: str
) -> Iterator[None]:
    kubeconfig = _kubeconfig(installation, "metacontroller")
    if binary := path_from_env("METACONTROLLER_BIN"):
        command = [binary, *third_party.METACONTROLLER_FLAGS]
        with third_party.process(
            command, kubeconfig, installation.directory / "metacontroller.log"
        ):
            yield
        return
    with KubeCluster(kubeconfig, third_party.now) as cluster:
        runner = Runner(cluster, [controller], connect=HookConnection(f"http://{address}", token))
        with third_party.in_background(runner):
            yield


def _kubeconfig(installation: InitSqlInstallation, account: str) -> Path:
    token = installation.admin.token(account, HOOKS)
    return installation.control_plane.kubeconfig_of(
        installation.directory / f"{account}.kubeconfig", token
    )

"""The demo environment: the controller and everything that it needs, on loopback.

The controller, PostgreSQL and OpenBao are real, and use TLS from a temporary CA. Simulated are the
Kubernetes API with its Jobs and Pods, Metacontroller, External Secrets, Druid and PGO, whose
PostgresCluster members are real servers. A real API server can replace the simulated one; no Pods
run then, so init SQL is unavailable.
"""

import os
import secrets
import shutil
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import requests

from hooks.commands.onboard import controller_policy, reader_policy
from hooks_demo import variables
from hooks_demo.druids import LocalDruids
from hooks_demo.external_secrets.controller import KvStore, Projector
from hooks_demo.pods.kubelet import Pods
from hooks_demo.pods.postgres import MemberServer
from hooks_demo.samples import LocalServer
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer, installed
from hooks_demo.shipped import ROOT, controllers, crds
from hooks_demo.wrappers import write_script
from metalocal.cluster.interface import Cluster
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.webhook import HookConnection
from metalocal.processes import Process, free_port
from metalocal.remote import control_plane
from metalocal.remote.cluster import KubeCluster

NAMESPACE = "database-hooks"
STORE = "openbao"
BASE_PATH = "postgresql"


@dataclass(frozen=True, slots=True)
class Sandbox:
    """The running components; `started` creates them."""

    directory: Path
    authority: Authority
    postgres: PostgresServer
    openbao: OpenBaoServer
    cluster: Cluster
    api: ApiServer | None
    kubeconfig: Path
    pods: Pods | None
    app: Process
    app_url: str
    app_log: Path
    connection: HookConnection
    runner: Runner
    projector: Projector
    druids: LocalDruids

    @property
    def hooks(self) -> Path:
        """The path of a script that runs the `hooks` CLI with the controller's settings."""
        return self.directory / "hooks"

    @property
    def memory(self) -> MemoryCluster:
        """The in-memory cluster; raises TypeError if a real API server is used."""
        if not isinstance(self.cluster, MemoryCluster):
            raise TypeError("the cluster is a real API server")
        return self.cluster

    @property
    def local_server(self) -> LocalServer:
        """The server that replaces the endpoints in manifests."""
        return LocalServer.of(self.postgres)


@dataclass(frozen=True, slots=True)
class Choices:
    """Alternatives to the default components.

    Attributes:
        installed: use this machine's PostgreSQL and OpenBao, if it has them.
        api_server: start a real API server.
        druid_url: the URL of a real Druid Router.
    """

    installed: bool = False
    api_server: bool = False
    druid_url: str = ""


@contextmanager
def started(
    directory: Path,
    choices: Choices = Choices(),
    *,
    live: bool = True,
    postgres: Mapping[str, str] | None = None,
    **settings: str,
) -> Iterator[Sandbox]:
    """Start all components; leaving the block stops them in reverse order.

    Args:
        directory: an existing directory for logs, certificates and token files.
        choices: alternatives to the default components.
        live: run the simulated controllers in the background. Otherwise, the caller drives them
            with `runner.settle`, `projector.reconcile_all`, `clusters.settle` and `jobs.settle`.
        postgres: settings of the PostgreSQL server.
        settings: environment variables that override the controller's default settings.
    """
    variables.isolate()
    with ExitStack() as stack:
        authority = Authority(directory / "tls")
        programs = installed() if choices.installed else None
        server = stack.enter_context(
            PostgresServer.start(
                directory / "postgres", authority, settings=postgres, programs=programs
            )
        )
        bao = shutil.which("bao") if choices.installed else None
        openbao = stack.enter_context(
            OpenBaoServer.start(directory / "openbao", authority, program=bao)
        )
        druids = LocalDruids.start(authority, choices.druid_url, stack)
        cluster, api, kubeconfig, pods = _start_cluster(
            directory, authority, choices, server.programs, stack
        )
        environment = {
            **_settings(directory, authority, openbao),
            **druids.settings,
            "KUBECONFIG": str(kubeconfig),
            "SERVE_INIT_SQL": str(pods is not None).lower(),
            **settings,
        }
        app_log = directory / "app.log"
        url = f"https://{environment['LISTEN_ADDRESS']}"
        app = _start_app(environment, app_log, stack)
        app.wait_until(
            lambda: _is_ready(url, authority.ca_file), despite=(requests.RequestException,)
        )
        token = Path(environment["HOOK_TOKEN_FILES"]).read_text()
        connection = HookConnection(url, token=token, ca_file=authority.ca_file)
        sandbox = Sandbox(
            directory=directory,
            authority=authority,
            postgres=server,
            openbao=openbao,
            cluster=cluster,
            api=api,
            kubeconfig=kubeconfig,
            pods=pods,
            app=app,
            app_url=url,
            app_log=app_log,
            connection=connection,
            runner=_runner(cluster, connection, pods),
            projector=_projector(directory, authority, openbao, cluster),
            druids=druids,
        )
        if live:
            for part in (sandbox.runner, sandbox.projector):
                part.start()
                stack.callback(part.stop)
            if pods:
                pods.start()
        yield sandbox


def _start_cluster(
    directory: Path, authority: Authority, choices: Choices, programs: Path, stack: ExitStack
) -> tuple[Cluster, ApiServer | None, Path, Pods | None]:
    """Start the cluster; return it with a kubeconfig, and its API and Pods if simulated."""
    if choices.api_server:
        (directory / "kubernetes").mkdir()
        kubeconfig = stack.enter_context(control_plane.started(directory / "kubernetes"))
        real = stack.enter_context(KubeCluster(kubeconfig, _now))
        namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}
        for manifest in (*crds(), namespace):
            real.apply(manifest)
        return real, None, kubeconfig, None
    cluster = MemoryCluster(crds(), clock=_now, namespaces=("default", NAMESPACE))
    certificate = authority.issue("kubernetes", dns=["localhost"], ips=["127.0.0.1"])
    server = ApiServer(cluster, tls=certificate.context(), ca_file=authority.ca_file)
    api = stack.enter_context(server)
    member = partial(MemberServer.start, authority=authority, programs=programs)
    pods = Pods.create(cluster, api, directory, member, _now, stack)
    return cluster, api, api.kubeconfig(directory / "kubeconfig"), pods


def _start_app(environment: Mapping[str, str], log: Path, stack: ExitStack) -> Process:
    environment = {"PYTHONPATH": str(ROOT), **environment, "PATH": os.defpath}
    write_script(log.with_name("hooks"), [sys.executable, "-m", "hooks"], environment)
    app = Process([sys.executable, "-m", "hooks", "serve"], log=log, env=environment)
    stack.callback(app.stop)
    return app


def _runner(cluster: Cluster, connection: HookConnection, pods: Pods | None) -> Runner:
    served = [each for each in controllers() if pods or "init-sql" not in each["metadata"]["name"]]
    return Runner(cluster, served, connect=connection)


def _projector(
    directory: Path, authority: Authority, openbao: OpenBaoServer, cluster: Cluster
) -> Projector:
    token = openbao.token(reader_policy(MOUNT, BASE_PATH))
    store = KvStore(
        address=openbao.address,
        mount=MOUNT,
        token_file=_secret_file(directory / "reader-token", token),
        ca_file=authority.ca_file,
    )
    return Projector(cluster, store, _now)


def _now() -> datetime:
    return datetime.now(UTC)  # noqa: TID251  the simulators' clock


def _is_ready(url: str, ca_file: Path) -> bool:
    return bool(requests.get(f"{url}/readyz", verify=str(ca_file), timeout=5).ok)


def _secret_file(path: Path, text: str) -> Path:
    path.touch(mode=0o600)
    path.write_text(text)
    return path


def _settings(directory: Path, authority: Authority, openbao: OpenBaoServer) -> dict[str, str]:
    certificate = authority.issue("app", dns=["localhost"], ips=["127.0.0.1"])
    token = openbao.token(controller_policy(MOUNT, BASE_PATH))
    return {
        "LISTEN_ADDRESS": f"127.0.0.1:{free_port()}",
        "TLS_CERT_FILE": str(certificate.cert),
        "TLS_KEY_FILE": str(certificate.key),
        "HOOK_TOKEN_FILES": str(_secret_file(directory / "hook-token", secrets.token_urlsafe(24))),
        "CONTROLLER_NAMESPACE": NAMESPACE,
        "POSTGRES_CA_FILE": str(authority.ca_file),
        "OPENBAO_ADDRESS": openbao.address,
        "OPENBAO_CA_FILE": str(authority.ca_file),
        "OPENBAO_MOUNT": MOUNT,
        "OPENBAO_BASE_PATH": BASE_PATH,
        "OPENBAO_AUTH": "token",
        "OPENBAO_TOKEN_FILE": str(_secret_file(directory / "openbao-token", token)),
        "SECRET_STORE_NAME": STORE,
        "SERVE_DRUID": "true",
    }

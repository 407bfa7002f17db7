"""The installations that the end-to-end benchmark compares, each in a process of its own.

They run side by side, so that their samples can alternate. With separate processes, neither the
processor time nor the simulators of one count towards another.
"""

import multiprocessing
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path
from secrets import token_hex

from bench import team_delays
from bench.cluster import create_ready, tenants
from bench.team_delays import Environment, Sample
from bench.usage import Figures
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.shipped import ROOT
from tests.support.cluster import control_plane, pod, third_party
from tests.support.cluster.installation import NAMESPACE, Installation, install, prepared
from tests.support.tools.programs import path_from_env

Measure = Callable[[Sample], Figures]
"""Takes a sample in one installation."""


@dataclass(frozen=True)
class Variant:
    """One column of the results: the controller's code, and further flags for Metacontroller."""

    name: str
    source: Path = ROOT
    flags: tuple[str, ...] = ()


@contextmanager
def side_by_side(variants: Sequence[Variant], tenant_count: int) -> Iterator[dict[str, Measure]]:
    """Install every variant, and yield a function for each, by its name."""
    with ExitStack() as stack:
        pipes = {each.name: stack.enter_context(_worker(each, tenant_count)) for each in variants}
        for pipe in pipes.values():
            pipe.recv()  # its installation is ready
        yield {name: partial(_measure, pipe) for name, pipe in pipes.items()}


def _measure(pipe: Connection, sample: Sample) -> Figures:
    pipe.send(sample)
    figures: Figures = pipe.recv()
    return figures


@contextmanager
def _worker(variant: Variant, tenant_count: int) -> Iterator[Connection]:
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe()
    process = context.Process(target=_serve, args=(theirs, variant, tenant_count))
    with theirs:  # closed here, so that a read fails if the worker has died
        process.start()
    try:
        yield ours
    finally:
        ours.close()
        process.join()


def _serve(pipe: Connection, variant: Variant, tenant_count: int) -> None:
    """Install a variant, and take each sample that is requested, until the pipe is closed."""
    with suppress(EOFError, KeyboardInterrupt), _environment(variant, tenant_count) as environment:
        pipe.send(None)
        while True:
            sample: Sample = pipe.recv()
            pipe.send(sample(environment))


@contextmanager
def _environment(variant: Variant, tenant_count: int) -> Iterator[Environment]:
    with tempfile.TemporaryDirectory(prefix="bench-") as name:
        directory = Path(name)
        authority = Authority(directory / "authority")
        with (
            installed(directory, authority) as cluster,
            PostgresServer.start(directory / "other-postgres", authority) as other_server,
            running_controllers(cluster, variant) as log,
        ):
            yield team_delays.prepare(cluster, log, other_server, tenant_count)


@contextmanager
def installed(directory: Path, authority: Authority) -> Iterator[Installation]:
    """Start the servers and a control plane, and install the manifests and an Instance."""
    with (
        PostgresServer.start(directory / "postgres", authority) as postgres,
        OpenBaoServer.start(directory / "openbao", authority) as openbao,
        control_plane.started(directory / "control-plane", authority) as started,
    ):
        installation = prepared(directory, started, postgres, openbao)
        install(installation)
        installation.administrator.apply(*installation.sample("postgresqlinstance-minimal"))
        yield installation


@contextmanager
def running_controllers(cluster: Installation, variant: Variant) -> Iterator[Path]:
    """Run the three controllers, and yield the path of our log."""
    admin, directory = cluster.administrator, cluster.directory / token_hex(4)
    directory.mkdir()
    deployment = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    # The tests shorten this interval, which would add requests that no installation makes.
    container["env"] = [each for each in container["env"] if each["name"] != "SWEEP_SECONDS"]
    with (
        pod.running(deployment, directory, cluster, variant.source) as running,
        third_party.external_secrets(cluster, directory),
        _metacontroller(cluster, directory, variant.flags),
    ):
        create_ready(cluster, tenants(1))  # opens the connections, and starts the watches
        yield running.log


def _metacontroller(
    cluster: Installation, directory: Path, flags: Sequence[str]
) -> AbstractContextManager[None]:
    program = path_from_env("METACONTROLLER_BIN")
    if program is None:
        return third_party.metacontroller(cluster, directory)
    command = [str(program), *third_party.METACONTROLLER_FLAGS, *flags]  # the last value counts
    kubeconfig = cluster.control_plane.kubeconfig
    return third_party.process(command, kubeconfig, directory / "metacontroller.log")

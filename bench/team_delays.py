"""A burst of new Tenants, and how long one takes while another team keeps the controller busy."""

import os
import signal
import statistics
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from bench.cluster import application, create, create_ready, tenants
from bench.usage import Figures, Usage, await_quiet
from hooks.shared.manifests import Manifest
from hooks_demo.samples import LocalServer, localized
from hooks_demo.servers.postgres import PostgresServer
from tests.support.cluster.installation import NAMESPACE, Installation
from tests.support.server.process import children_of

OTHER_TEAM, OTHER_INSTANCE = "team-b", "other"
_SECONDS = "seconds for a new Tenant"
_SAMPLES_ALONE, _SAMPLES_WITH_LOGINS = 15, 5
"""One sample varies by far more than the tenth that a comparison should show."""


def burst(cluster: Installation, log: Path, server: PostgresServer, count: int) -> Figures:
    """Create the other team's Tenants at once, on a server of its own."""
    create_instance(cluster, LocalServer.of(server))
    others = tenants(count, OTHER_TEAM, instanceRef=OTHER_INSTANCE)
    await_quiet(log)
    usage = Usage(cluster.control_plane.audit_file, log)
    seconds = create_ready(cluster, others)
    await_quiet(log)
    return {"seconds until all are Ready": seconds} | usage.cpu_seconds() | usage.per_tenant(count)


def alone(cluster: Installation, log: Path) -> Figures:
    """Create Tenants one at a time while nothing else happens, and take the median."""
    seconds = _median(cluster, log, [tenants(1) for _ in range(_SAMPLES_ALONE)])
    return {"milliseconds for a new Tenant": 1000 * seconds}


def with_logins(cluster: Installation, log: Path, count: int) -> Figures:
    """Create each Tenant together with its logins, which share a lock, and take the median."""
    applications = [application(count) for _ in range(_SAMPLES_WITH_LOGINS)]
    return {_SECONDS: _median(cluster, log, applications)}


def _median(cluster: Installation, log: Path, samples: list[list[Manifest]]) -> float:
    """Create one list of objects at a time, and return the median seconds until it is Ready."""
    seconds = []
    for objects in samples:
        await_quiet(log)
        seconds.append(create_ready(cluster, objects))
    return statistics.median(seconds)


def beside_hung_server(
    cluster: Installation, log: Path, server: PostgresServer, count: int
) -> Figures:
    """Create one Tenant right after those of the burst were annotated, while their server hangs."""
    with _hung(server):
        usage = Usage(cluster.control_plane.audit_file, log)
        cluster.administrator.kubectl(
            "annotate", "pgtenant", "-n", OTHER_TEAM, "--all", "sync-requested-at=now"
        )
        seconds = create_ready(cluster, tenants(1))
        # The others are retried for as long as the server hangs, so their work has no end.
        return {_SECONDS: seconds} | usage.controller_cpu_seconds() | usage.per_tenant(count + 1)


def behind_stuck_tenants(cluster: Installation, log: Path, count: int) -> Figures:
    """Create one Tenant right after many that ask for an extension that the server lacks."""
    stuck = tenants(count, OTHER_TEAM)
    for each in stuck:
        each["spec"]["extensions"] = ["unavailable"]
    await_quiet(log)
    usage = Usage(cluster.control_plane.audit_file, log)
    create(cluster, stuck)
    seconds = create_ready(cluster, tenants(1))
    await_quiet(log)
    return {_SECONDS: seconds} | usage.controller_cpu_seconds() | usage.per_tenant(count + 1)


def create_instance(cluster: Installation, server: LocalServer) -> None:
    """Create the Instance OTHER_INSTANCE for a server, and wait until it is Ready."""
    (instance,) = cluster.sample("postgresqlinstance-minimal")
    instance["metadata"]["name"] = instance["spec"]["adminCredentialRef"]["name"] = OTHER_INSTANCE
    admin = cluster.administrator
    admin.apply(*localized([instance], server, NAMESPACE))
    admin.kubectl("wait", "--for=condition=Ready", f"pginstance/{OTHER_INSTANCE}", "--timeout=2m")


@contextmanager
def _hung(server: PostgresServer) -> Iterator[None]:
    """Suspend the server's processes. The kernel still accepts connections, and none responds."""
    assert server.pid is not None
    os.kill(server.pid, signal.SIGSTOP)  # first, so that it starts no more backends
    pids = [*children_of(server.pid), server.pid]
    try:
        _send(pids, signal.SIGSTOP)
        yield
    finally:
        _send(pids, signal.SIGCONT)


def _send(pids: list[int], number: signal.Signals) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)

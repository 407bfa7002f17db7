"""A burst of new Tenants, and how long one takes while another team keeps the controller busy.

Each sample leaves the installation as it found it, and idle, so that it does not affect the next.
"""

import os
import signal
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from secrets import token_hex

from bench.cluster import application, await_ready, create, create_ready, delete, tenants
from bench.usage import Figures, Usage, await_quiet
from hooks.shared.manifests import Manifest
from hooks_demo.samples import LocalServer, localized
from hooks_demo.servers.postgres import PostgresServer
from tests.support.cluster.installation import NAMESPACE, Installation
from tests.support.server.process import children_of

OTHER_TEAM, OTHER_INSTANCE = "team-b", "other"
LOGINS = 5
STUCK_PER_TENANT = 3
_SECONDS = "seconds for a new Tenant"


@dataclass(frozen=True)
class Environment:
    """An installation whose controllers run.

    Attributes:
        log: the controller's log.
        other_server: the server of OTHER_INSTANCE.
        others: the other team's Ready Tenants on that server. A burst creates as many.
    """

    cluster: Installation
    log: Path
    other_server: PostgresServer
    others: Sequence[Manifest]

    def usage(self) -> Usage:
        """Start to measure the work that is done."""
        return Usage(self.cluster.control_plane.audit_file, self.log)

    def remove(self, objects: Sequence[Manifest]) -> None:
        """Delete objects, and wait until the controller is idle."""
        delete(self.cluster, objects)
        await_quiet(self.log)


Sample = Callable[[Environment], Figures]


def prepare(cluster: Installation, log: Path, server: PostgresServer, count: int) -> Environment:
    """Create the other team's Instance and Tenants, on a server of its own."""
    create_instance(cluster, LocalServer.of(server))
    others = tenants(count, OTHER_TEAM, instanceRef=OTHER_INSTANCE)
    create_ready(cluster, others)
    await_quiet(log)
    return Environment(cluster, log, server, others)


def burst(env: Environment) -> Figures:
    """Create many Tenants at once."""
    new = tenants(len(env.others), OTHER_TEAM, instanceRef=OTHER_INSTANCE)
    usage = env.usage()
    seconds = create_ready(env.cluster, new)
    await_quiet(env.log)
    work = usage.cpu_seconds() | usage.per_tenant(len(new))
    env.remove(new)
    return {"seconds until all are Ready": seconds} | work


def alone(env: Environment) -> Figures:
    """Create a Tenant while nothing else happens."""
    new = tenants(1)
    seconds = create_ready(env.cluster, new)
    env.remove(new)
    return {_SECONDS: seconds}


def with_logins(env: Environment) -> Figures:
    """Create a Tenant together with its logins, which share a lock."""
    owner, *logins = application(LOGINS)
    seconds = create_ready(env.cluster, [owner, *logins])
    delete(env.cluster, logins)
    env.remove([owner])
    return {_SECONDS: seconds}


def behind_stuck_tenants(env: Environment) -> Figures:
    """Create one Tenant right after many that ask for an extension that the server lacks."""
    stuck = tenants(len(env.others) * STUCK_PER_TENANT, OTHER_TEAM)
    for each in stuck:
        each["spec"]["extensions"] = ["unavailable"]
    new = tenants(1)
    usage = env.usage()
    create(env.cluster, stuck)
    seconds = create_ready(env.cluster, new)
    await_quiet(env.log)
    work = usage.controller_cpu_seconds() | usage.per_tenant(len(stuck) + 1)
    env.remove([*stuck, *new])
    return {_SECONDS: seconds} | work


def beside_hung_server(env: Environment) -> Figures:
    """Create one Tenant right after the other team's were annotated, while their server hangs."""
    new = tenants(1)
    with _hung(env.other_server):
        usage = env.usage()
        _request_syncs(env.cluster)
        seconds = create_ready(env.cluster, new)
        # The others are retried for as long as the server hangs, so their work has no end.
        work = usage.controller_cpu_seconds() | usage.per_tenant(len(env.others) + 1)
    _request_syncs(env.cluster)  # or they would wait for their next retry
    await_ready(env.cluster, env.others)
    env.remove(new)
    return {_SECONDS: seconds} | work


def _request_syncs(cluster: Installation) -> None:
    """Trigger a sync of each of the other team's Tenants."""
    annotation = f"sync-requested-at={token_hex(4)}"
    selection = ("pgtenant", "-n", OTHER_TEAM, "--all")
    cluster.administrator.kubectl("annotate", *selection, "--overwrite", annotation)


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

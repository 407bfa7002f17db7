"""The controller's logins through PgBouncer leave room for direct clients on a small server.

It waits for the recipe's server_idle_timeout many times, so CI does not run it.
"""

import base64
import time
from contextlib import contextmanager
from typing import NamedTuple

import psycopg
import pytest

from bench.cluster import create_ready, tenants
from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials, PostgresServer
from metalocal.cluster.kinds import SECRET
from metalocal.remote.cluster import KubeCluster
from tests.support.accounts.controller import TENANTS
from tests.support.cluster import third_party
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.operation import run_installation
from tests.support.postgres.pooler_recipe import Pooler, prepare_server
from tests.support.server.process import records, repeating, until

COUNT = 200
DIRECT = Credentials("direct", "a direct client")


class DirectLogins(NamedTuple):
    """The number of connections that each login saw, and the errors of those that failed."""

    seen: list[int]
    failures: list[str]


@pytest.fixture(scope="session")
def postgres(authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("small")
    settings = {"max_connections": "50"}
    with PostgresServer.start(directory, authority, settings=settings) as server:
        server.sql(f"CREATE ROLE {DIRECT.name} LOGIN PASSWORD '{DIRECT.password}'")
        yield server


@contextmanager
def direct_client(postgres):
    """Log in continuously; yield the connections that each login saw, and the failures."""
    seen, failures = [], []

    def log_in():
        try:
            seen.extend(
                postgres.sql("SELECT sum(numbackends) FROM pg_stat_database", login=DIRECT)[0]
            )
        except psycopg.OperationalError as error:
            failures.append(str(error))

    with repeating(log_in):
        yield DirectLogins(seen, failures)


def await_resync(operation, *, after=0):
    """Wait until every Tenant was synced, ignoring this many earlier hook requests."""

    def synced():
        return {
            each["name"]
            for each in records(operation.pod.log, '"hook"')[after:]
            if each.items() >= {"resource": "tenant", "hook": "sync", "result": "OK"}.items()
        }

    until(lambda: len(synced()) == COUNT, seconds=300)


def ready_status(found):
    return manifests.condition(found, "Ready").get("status")


def test_every_secret_moves_and_no_direct_login_is_refused(installation, postgres, authority):
    admin = installation.administrator
    keepers = ",".join(prepare_server(postgres))
    admin.kubectl(
        "set", "env", "deployment", NAMESPACE, "-n", NAMESPACE, f"CONNECT_KEEPERS={keepers}"
    )
    admin.apply(*installation.sample("postgresqlinstance-minimal"))
    statuses = set()

    with (
        Pooler(postgres, authority) as pooler,
        KubeCluster(installation.control_plane.kubeconfig, third_party.now) as cluster,
        direct_client(postgres) as (seen, failures),
    ):

        def moved():
            time.sleep(2)  # noqa: TID251  polls
            ports = [each["data"].get("port", "") for each in cluster.list(SECRET, "team-a")]
            return ports.count(base64.b64encode(str(pooler.port).encode()).decode())

        def are_ready():
            return set(map(ready_status, cluster.list(TENANTS))) == {"True"}

        with run_installation(installation) as operation:
            create_ready(installation, tenants(COUNT))
            assert are_ready()
            cluster.subscribe(lambda _, found: statuses.add(ready_status(found)))
            admin.kubectl(
                "annotate", "pginstance", "shared", f"{PREFIX}client-endpoint={pooler.address}"
            )
            until(lambda: moved() == COUNT, seconds=1500)
            until(are_ready)
            handled = len(records(operation.pod.log, '"hook"'))
            admin.kubectl("annotate", "pginstance", "shared", f"{PREFIX}max-logins=3")
            await_resync(operation, after=handled)
        with run_installation(installation) as restarted:
            await_resync(restarted)
        assert moved() == COUNT
        assert are_ready()
        assert "False" not in statuses
    print(f"direct logins: {len(seen)}; most connections: {max(seen)}")  # noqa: T201
    assert failures == []

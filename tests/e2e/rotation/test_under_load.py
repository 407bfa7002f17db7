"""Rotate behind PgBouncer while clients reconnect and migrate, and replicas are killed.

It takes several minutes, so CI does not run it. It needs EXTERNAL_SECRETS_BIN; see
tests/support/cluster/third_party.py.
"""

import base64
import random
import time
from typing import NamedTuple

import psycopg
import pytest

from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET
from metalocal.remote.cluster import KubeCluster
from tests.support.cluster import replicas, third_party
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import create_ready_tenant, login
from tests.support.postgres.pooler_recipe import Pooler, prepare_server
from tests.support.server.process import repeating, until
from tests.support.tools.programs import path_from_env

ROTATIONS = 20
RELOAD_SECONDS = 2


class System(NamedTuple):
    """An installation with a pooler and several replicas of the controller."""

    operation: Operation
    cluster: KubeCluster
    pooler: Pooler
    running: list[replicas.Replica]


@pytest.fixture(autouse=True, scope="session")
def _require_external_secrets():
    assert path_from_env("EXTERNAL_SECRETS_BIN"), (
        "set EXTERNAL_SECRETS_BIN; see docs/develop/testing.md"
    )


class Client:
    """An application that reconnects for each statement, and reloads its Secret with a delay."""

    def __init__(self, cluster, parent, ca_file):
        self._cluster = cluster
        self._ca_file = str(ca_file)
        self._name = parent["status"]["credential"]["secretRef"]["name"]
        self.history, self.failures, self.successes = [], [], 0
        self.reload()

    def reload(self):
        data = self._cluster.get(SECRET, "team-a", self._name)["data"]
        self.secret = {key: base64.b64decode(text).decode() for key, text in data.items()}
        self._loaded = time.monotonic()
        current = Credentials(self.secret["username"], self.secret["password"])
        if [current] != self.history[-1:]:
            self.history.append(current)

    def run(self, statement):
        if time.monotonic() - self._loaded > RELOAD_SECONDS:
            self.reload()
        try:
            with psycopg.connect(self.secret["uri"], sslrootcert=self._ca_file) as connection:
                connection.execute(statement)
            self.successes += 1
        except psycopg.Error as error:
            self.failures.append(str(error))


@pytest.fixture
def system(installation, authority, tmp_path):
    installed = installation
    keep_connect = ",".join(prepare_server(installation.postgres))
    with (
        Pooler(installed.postgres, authority, server_idle_timeout=1) as pooler,
        replicas.running(installed, tmp_path, CONNECT_KEEPERS=keep_connect) as service,
        third_party.metacontroller(installed, tmp_path),
        third_party.external_secrets(installed, tmp_path),
        KubeCluster(installed.control_plane.kubeconfig, third_party.now) as cluster,
    ):
        installed.administrator.apply(*installed.sample("postgresqlinstance-minimal"))
        endpoint = f"{PREFIX}client-endpoint={pooler.address}"
        installed.administrator.kubectl("annotate", "pginstance", "shared", endpoint)
        yield System(Operation(installed, None), cluster, pooler, service.replicas)


def restart_one(running):
    """Kill a random replica at a random time, start it again, and return it."""
    rng = random.SystemRandom()
    time.sleep(rng.uniform(0, 3))  # noqa: TID251  the random time
    replica = rng.choice(running)
    replica.kill()
    replica.start()
    return replica


def assert_retired(client, postgres, pooler):
    name = client.secret["database"]
    assert client.secret["port"] == str(pooler.port)
    for retired in client.history[:-2]:
        with pytest.raises(psycopg.OperationalError, match="authentication failed"):
            postgres.sql("SELECT", database=name, login=retired)
        with pytest.raises(psycopg.OperationalError, match="FATAL"):
            pooler.connect(retired, name)


def test_rotation_under_load_causes_no_failed_logins(system, postgres):
    operation, cluster, pooler, running = system
    tenant = create_ready_tenant(operation)
    name = manifests.name(tenant)
    operation.administrator.apply(login(tenant))
    read_only = operation.await_ready("pglogin", f"{name}-reader", "team-a")
    clients = owner, reader = [
        Client(cluster, each, postgres.ca_file) for each in (tenant, read_only)
    ]
    owner.run("CREATE TABLE t0 AS SELECT 0")
    kills = []

    def migrate():
        n = owner.successes
        owner.run(f"CREATE TABLE t{n} AS SELECT {n}; ALTER TABLE t{n - 1} ADD COLUMN added int")

    both = ("annotate", "--overwrite", "-n", "team-a", f"pgtenant/{name}", f"pglogin/{name}-reader")
    with repeating(
        migrate,
        lambda: reader.run(f"TABLE t{owner.successes - 1}"),
        lambda: kills.append(restart_one(running)),
    ) as has_failed:
        operation.administrator.kubectl(*both, f"{PREFIX}rotate-every=5s")
        until(
            lambda: has_failed() or all(len(each.history) > ROTATIONS for each in clients),
            seconds=600,
        )
    operation.administrator.kubectl(*both, f"{PREFIX}rotate-every=30d")
    totals = [(len(each.history) - 1, each.successes, len(each.failures)) for each in clients]
    print(f"kills: {len(kills)}; rotations, logins, failures: {totals}")  # noqa: T201

    reader.run(";".join(f"TABLE t{n}" for n in range(owner.successes)))
    assert owner.failures == []
    assert reader.failures == []
    owners = "SELECT tableowner, count(*) FROM pg_tables WHERE schemaname = 'public' GROUP BY 1"
    assert postgres.sql(owners, database=name) == [(name, owner.successes)]
    for client in clients:
        assert_retired(client, postgres, pooler)

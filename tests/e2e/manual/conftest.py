"""Each module has its own cluster and servers, so that it can use the names of the manual."""

import pytest

from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.e2e.manual.reader import Reader
from tests.support.cluster import control_plane, plugin
from tests.support.cluster.installation import install, prepared
from tests.support.cluster.operation import run_installation


@pytest.fixture(scope="module")
def installation(tmp_path_factory, authority):
    with (
        PostgresServer.start(tmp_path_factory.mktemp("postgres"), authority) as postgres,
        OpenBaoServer.start(tmp_path_factory.mktemp("openbao"), authority) as openbao,
        control_plane.started(tmp_path_factory.mktemp("control-plane"), authority) as cluster,
    ):
        result = prepared(tmp_path_factory.mktemp("installation"), cluster, postgres, openbao)
        install(result)
        plugin.use_local_processes(result.directory, postgres.ca_file)
        yield result


@pytest.fixture(scope="module")
def reader(installation):
    """A reader whose cluster has the Ready Instance `shared`, and no Tenant."""
    with run_installation(installation) as operation:
        operation.administrator.apply(*installation.sample("postgresqlinstance-minimal"))
        operation.await_ready("pginstance", "shared")
        yield Reader(operation)

"""Each module has its own cluster and servers, so that it can use the names of the manual."""

import shlex
import sys

import pytest

from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.e2e.manual.reader import Reader
from tests.support.cluster import control_plane
from tests.support.cluster.installation import install, prepared
from tests.support.cluster.operation import run_installation
from tests.support.docs.pages import ROOT


@pytest.fixture(scope="module")
def installation(tmp_path_factory, authority):
    with (
        PostgresServer.start(tmp_path_factory.mktemp("postgres"), authority) as postgres,
        OpenBaoServer.start(tmp_path_factory.mktemp("openbao"), authority) as openbao,
        control_plane.started(tmp_path_factory.mktemp("control-plane"), authority) as cluster,
    ):
        result = prepared(tmp_path_factory.mktemp("installation"), cluster, postgres, openbao)
        install(result)
        _use_local_plugin(result)
        yield result


def _use_local_plugin(installation):
    module = "tests.e2e.manual.local_plugin"
    command = ["env", f"PYTHONPATH={ROOT}", sys.executable, "-P", "-m", module]
    command.append(str(installation.postgres.ca_file))
    program = installation.directory / "bin" / "kubectl-hooks"
    shebang, rest = program.read_text().split("\n", 1)
    local = f'case $1 in psql | dump | restore) exec {shlex.join(command)} "$@" ;; esac'
    program.write_text("\n".join([shebang, local, rest]))


@pytest.fixture(scope="module")
def reader(installation):
    """A reader whose cluster has the Ready Instance `shared`, and no Tenant."""
    with run_installation(installation) as operation:
        operation.administrator.apply(*installation.sample("postgresqlinstance-minimal"))
        operation.await_ready("pginstance", "shared")
        yield Reader(operation)

"""One control plane and one installation, which the tests share."""

from collections.abc import Iterator

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from tests.support.cluster.installation import Installation
from tests.support.cluster.operation import Operation, run_installation


@pytest.fixture(scope="session")
def openbao(
    authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[OpenBaoServer]:
    """A server with Raft storage, which can be restored from a snapshot."""
    directory = tmp_path_factory.mktemp("openbao")
    with OpenBaoServer.start(directory, authority, clustered=True) as server:
        yield server


@pytest.fixture(scope="session")
def operation(installation: Installation) -> Iterator[Operation]:
    with run_installation(installation) as running:
        yield running


@pytest.fixture(scope="session")
def shared(operation: Operation) -> Operation:
    """A running installation with the Instance `shared`."""
    operation.administrator.apply(*operation.installation.sample("postgresqlinstance-minimal"))
    operation.await_ready("pginstance", "shared")
    return operation

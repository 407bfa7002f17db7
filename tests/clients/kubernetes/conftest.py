"""Fixtures: the API server simulator, and a stub server for abnormal responses."""

from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

from hooks.clients import Kubernetes
from hooks.clients.kubernetes import connect
from hooks.core.deadline import Deadline
from hooks_demo.servers.certificates import Authority
from metalocal.cluster.memory import MemoryCluster
from metalocal.http_server import HttpServer, Response
from tests.support.api_server import TOKEN, Server
from tests.support.manifests.files import crd
from tests.support.server.process import TEST_SECONDS, kubeconfig


@pytest.fixture
def cluster() -> MemoryCluster:
    crds = [crd("PostgreSQLInstance"), crd("PostgreSQLLogin"), crd("PostgreSQLTenant")]
    return MemoryCluster(
        crds, lambda: datetime(2026, 1, 1, tzinfo=UTC), namespaces=["shop", "hooks"]
    )


@pytest.fixture
def server(cluster: MemoryCluster, authority: Authority) -> Iterator[Server]:
    certificate = authority.issue("apiserver", dns=["localhost"], ips=["127.0.0.1"])
    with Server(
        cluster, tls=certificate.context(), ca_file=authority.ca_file, token=TOKEN
    ) as server:
        yield server


@pytest.fixture
def kubernetes(server: Server, tmp_path: Path) -> Kubernetes:
    return connect(server.kubeconfig(tmp_path / "kubeconfig")).bind(Deadline(TEST_SECONDS))


@pytest.fixture
def bare() -> Iterator[HttpServer]:
    """A stub server, whose responses the test sets."""
    with HttpServer(lambda _request: Response.of({})) as server:
        yield server


@pytest.fixture
def beside(bare: HttpServer, tmp_path: Path) -> Kubernetes:
    """A client of the stub server."""
    return connect(Path(kubeconfig(tmp_path, bare.url, token=TOKEN))).bind(Deadline(TEST_SECONDS))

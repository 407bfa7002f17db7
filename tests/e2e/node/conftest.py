"""Shared fixtures: one Kubernetes node with everything installed.

The hooks run on the node, from an image built from the Dockerfile. PostgreSQL and OpenBao run on
the host.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.e2e.node import host_state, images, prerequisites
from tests.e2e.node.deployment import Deployed, deployed, reachable_openbao
from tests.e2e.node.node import Node
from tests.e2e.node.paths import ADDRESS, HERE, PODS

_POSTGRES = "postgresql.databases.svc.cluster.local"
_HBA = ("host all all 127.0.0.1/32 scram-sha-256", f"host all all {PODS} scram-sha-256")


def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    """Run the tests that start their own node before the shared one exists."""
    items.sort(key=lambda item: item.path.parent == HERE and "node" in item.fixturenames)


@pytest.fixture(scope="session")
def archives(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    return images.build_all(tmp_path_factory.mktemp("images"), prerequisites.binaries())


@pytest.fixture(scope="session")
def node(archives: list[Path]) -> Iterator[Node]:
    before = host_state.snapshot()
    with Node.start(archives) as started:
        yield started
    assert host_state.snapshot() == before


@pytest.fixture(scope="session")
def postgres(
    node: Node, authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[PostgresServer]:
    """A server that Pods can reach."""
    certificate = authority.issue("postgres-node", dns=[_POSTGRES], ips=["127.0.0.1", ADDRESS])
    directory = tmp_path_factory.mktemp("postgres")
    with PostgresServer.start(directory, authority, certificate=certificate, hba=_HBA) as server:
        node.expose(server.port)
        server.host, server.hostaddr = _POSTGRES, ADDRESS
        yield server


@pytest.fixture(scope="session")
def openbao(
    node: Node, authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[OpenBaoServer]:
    """A server that Pods can reach."""
    with reachable_openbao(node, authority, tmp_path_factory.mktemp("openbao")) as server:
        yield server


@pytest.fixture(scope="session")
def hooks(
    node: Node,
    postgres: PostgresServer,
    openbao: OpenBaoServer,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[Deployed]:
    directory = tmp_path_factory.mktemp("installation")
    with deployed(directory, node, postgres, openbao) as installation:
        yield installation

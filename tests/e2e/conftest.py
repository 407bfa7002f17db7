"""Applies the `e2e` marker to these suites, which need more than Python packages."""

from collections.abc import Iterator

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster.control_plane import ControlPlane
from tests.support.cluster.installation import Installation, install, prepared
from tests.support.postgres.fixtures import start_logging_server


def pytest_itemcollected(item: pytest.Item) -> None:
    item.add_marker(pytest.mark.e2e)


@pytest.fixture(scope="session")
def postgres(version, authority, tmp_path_factory):
    """A server that is never replaced, because the installation outlives a module."""
    with start_logging_server(version, authority, tmp_path_factory) as server:
        yield server


@pytest.fixture(scope="session")
def control_plane(
    tmp_path_factory: pytest.TempPathFactory, authority: Authority
) -> Iterator[ControlPlane]:
    with control_planes.started(tmp_path_factory.mktemp("control-plane"), authority) as started:
        yield started


@pytest.fixture(scope="session")
def installation(
    tmp_path_factory: pytest.TempPathFactory,
    control_plane: ControlPlane,
    postgres: PostgresServer,
    openbao: OpenBaoServer,
) -> Installation:
    directory = tmp_path_factory.mktemp("installation")
    result = prepared(directory, control_plane, postgres, openbao)
    install(result)
    return result

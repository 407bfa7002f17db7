"""Real Druid servers, for tests that run with --matrix."""

from collections.abc import Callable

import pytest

from hooks.clients.druid import DruidClusters
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import BasicAuth, Router
from hooks.core.deadline import Deadline
from tests.support.druid.contract import ADMIN, USERS, ContractServer
from tests.support.druid.real import users
from tests.support.druid.real.releases import RELEASES
from tests.support.druid.real.server import DruidServer
from tests.support.server.process import until

_PERMISSIONS = {"reader": users.READS, "writer": users.WRITES, "external": users.READS_EXTERNAL}


class RealDruid(ContractServer):
    """A real server in the contract tests."""

    def __init__(self, server: DruidServer) -> None:
        self._url = server.url

    def cluster(self, login: BasicAuth | None = ADMIN) -> Cluster:
        return DruidClusters().bind(Deadline(600)).cluster(Router(self._url), login)

    def until(self, condition: Callable[[], bool]) -> None:
        until(condition)

    def simulate_parse_failure(self, task_id: str, error: str, row: str) -> None:
        """Do nothing: a real task fails by itself."""


@pytest.fixture(scope="session")
def druid_release(request):
    """The version of the real Druid, or None for the simulator."""
    return getattr(request, "param", None)


@pytest.fixture(scope="session")
def shared_druid(druid_release, tmp_path_factory):
    """A server with the users of the contract tests, or None without --matrix."""
    if druid_release is None:
        yield None
        return
    with DruidServer.start(RELEASES[druid_release], tmp_path_factory.mktemp("druid")) as server:
        if server.release.authenticated:
            for login, kinds in USERS.items():
                users.add(server, login, *(_PERMISSIONS[k] for k in kinds & _PERMISSIONS.keys()))
        yield server


@pytest.fixture
def real_druid(shared_druid):
    """Leave the next test an idle Druid, also after a failure."""
    yield shared_druid
    if shared_druid is not None:
        shared_druid.end_ingestions()

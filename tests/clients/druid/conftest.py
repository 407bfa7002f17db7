"""Fixtures that run the contract tests against the Druid simulator."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hooks.clients.druid import DruidClusters
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import BasicAuth, Router
from hooks.core.deadline import Deadline
from hooks_demo.druid.server import DruidServer, User
from hooks_demo.servers.certificates import Authority
from tests.support.druid.contract import ADMIN, USERS, ContractServer
from tests.support.druid.real.fixtures import RealDruid
from tests.support.server.process import TEST_SECONDS

NO_DATASOURCE = "(?!)"
"""A pattern that matches no name, not even an empty one."""


class SimulatedDruid(ContractServer):
    """The simulator in the contract tests: tasks and supervisors advance when a test waits."""

    def __init__(self, server: DruidServer) -> None:
        self._server = server

    def cluster(self, login: BasicAuth | None = ADMIN) -> Cluster:
        return DruidClusters().bind(Deadline(TEST_SECONDS)).cluster(Router(self._server.url), login)

    def until(self, condition: Callable[[], bool]) -> None:
        if condition():
            return
        for task in list(self._server.tasks.values()):
            if task.state == "RUNNING":
                self._server.tasks.succeed(task.id)
        self._server.supervisors.settle()
        assert condition()

    def simulate_parse_failure(self, task_id: str, error: str, row: str) -> None:
        self._server.tasks.fail(task_id, error, parse_errors=[row], processed=1)


@pytest.fixture
def server() -> Iterator[DruidServer]:
    with DruidServer() as server:
        yield server


@pytest.fixture
def cluster(server: DruidServer) -> Cluster:
    """A client of the default simulator, without credentials."""
    return DruidClusters().bind(Deadline(TEST_SECONDS)).cluster(Router(server.url), None)


@pytest.fixture
def druid(server: DruidServer, real_druid) -> ContractServer:
    """The simulator, or with --matrix a real Druid, with the users of the contract tests."""
    if real_druid is not None:
        return RealDruid(real_druid)
    server.behaviour.users = {
        login.username: User(
            login.password,
            read=".*" if "reader" in kinds else NO_DATASOURCE,
            write=".*" if "writer" in kinds else NO_DATASOURCE,
            external="external" in kinds,
            config="admin" in kinds,
            state="admin" in kinds,
        )
        for login, kinds in USERS.items()
    }
    return SimulatedDruid(server)


@pytest.fixture
def untrusted_ca(tmp_path: Path) -> Authority:
    """A CA that the client does not trust."""
    return Authority(tmp_path / "untrusted_ca")

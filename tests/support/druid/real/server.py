"""A temporary Druid cluster on loopback: ZooKeeper and one process per service."""

import base64
import secrets
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Self
from urllib.parse import quote

import requests

from hooks.clients.druid.values import BasicAuth
from metalocal.processes import Process, ServerFailed, free_port
from tests.support.druid.real import configuration, jvm, kafka
from tests.support.druid.real.configuration import ADMIN, INTERNAL, Site
from tests.support.druid.real.releases import COORDINATOR, SERVICES, Release
from tests.support.server.process import until

_START_TIMEOUT = 180.0
_OVERLORD = "/druid/indexer/v1"
_ZOOKEEPER = "org.apache.zookeeper.server.ZooKeeperServerMain"
_KAFKA_CLIENTS = (COORDINATOR, "indexer")
"""The services that get the credentials for Kafka: the Overlord, and the one that runs tasks."""


class DruidServer:
    """A running Druid; `with` stops it."""

    def __init__(self, release: Release, directory: Path) -> None:
        """Use `start`, which also waits until the cluster is ready."""
        parts = (*SERVICES, "zookeeper", "derby")
        self.release = release
        self._passwords = {user: secrets.token_hex(12) for user in (ADMIN, INTERNAL)}
        self._directory = directory
        self._site = Site(directory, {part: free_port() for part in parts})
        self._processes: dict[str, Process] = {}
        self._session = requests.Session()
        self._session.trust_env = False

    @classmethod
    def start(cls, release: Release, directory: Path) -> Self:
        """Start every service in a directory, and wait until tasks and queries are accepted."""
        server = cls(release, directory)
        try:
            server._start_zookeeper()
            for service in SERVICES:
                configuration.write(release, server._site, service, server._passwords)
                server._start(service)
            server._wait_until_ready()
            server._warm_up()
        except BaseException:
            server.stop()
            raise
        return server

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def url(self) -> str:
        """The URL of the Router."""
        return f"http://127.0.0.1:{self.port}"

    @property
    def port(self) -> int:
        """The port of the Router."""
        return self._site.ports["router"]

    @property
    def processes(self) -> list[Process]:
        """ZooKeeper and the services."""
        return list(self._processes.values())

    def call(self, method: str, path: str, body: object = None) -> Any:
        """Call the API with full permissions, waiting for a new leader, and return the JSON.

        Raises:
            requests.RequestException: there is no response, or its status is an error.
        """
        login = BasicAuth(INTERNAL, self._passwords[INTERNAL])
        responses = [self._send(method, path, body, login)]

        def is_available() -> bool:
            if responses[-1].status_code == requests.codes.unavailable:
                responses.append(self._send(method, path, body, login))
                return False
            return True

        until(is_available)
        responses[-1].raise_for_status()
        return responses[-1].json() if responses[-1].content else None

    def accepts(self, login: BasicAuth) -> bool:
        """Return whether the Router and the Broker accept these credentials."""
        response = self._send("POST", "/druid/v2/sql", {"query": "SELECT 1"}, login)
        return bool(response.status_code != requests.codes.unauthorized)

    def query(self, sql: str) -> list[dict[str, Any]]:
        """Run a query and return its rows."""
        rows = self.call("POST", "/druid/v2/sql", {"query": sql})
        assert isinstance(rows, list)
        return rows

    def rows(self, datasource: str) -> int:
        """Count the queryable rows; 0 if the datasource does not exist yet."""
        tables = self.query(
            f"SELECT * FROM INFORMATION_SCHEMA.TABLES WHERE TABLE_NAME = '{datasource}'"  # noqa: S608  a test's own name
        )
        if not tables:
            return 0
        [counted] = self.query(f'SELECT COUNT(*) AS n FROM "{datasource}"')  # noqa: S608  the same
        return int(counted["n"])

    def tasks(self, datasource: str) -> dict[str, str]:
        """Return the state of every task of a datasource, by ID."""
        query = f"datasource={datasource}&createdTimeInterval=2000-01-01_P1Y"
        found = self.call("GET", f"{_OVERLORD}/tasks?{query}")
        return {task["id"]: task["statusCode"] for task in found}

    @contextmanager
    def paused_overlord(self) -> Iterator[None]:
        """Pause the Overlord's process, so that requests to it time out."""
        process = self._processes[COORDINATOR]
        process.send(signal.SIGSTOP)
        try:
            yield
        finally:
            process.send(signal.SIGCONT)

    @contextmanager
    def without_slots(self, *, free: int = 0) -> Iterator[None]:
        """Fill the worker with tasks that do nothing, except for `free` slots."""
        (worker,) = self.call("GET", f"{_OVERLORD}/workers")
        slots = worker["worker"]["capacity"] - free
        task = {"type": "noop", "runTime": 600_000}
        ids = [self.call("POST", f"{_OVERLORD}/task", task)["task"] for _ in range(slots)]
        until(lambda: self.call("GET", f"{_OVERLORD}/workers")[0]["currCapacityUsed"] == slots)
        yield
        for id_ in ids:
            self.call("POST", f"{_OVERLORD}/task/{id_}/shutdown")

    def stop_overlord(self, *, how: signal.Signals = signal.SIGTERM) -> None:
        """Stop the only Coordinator and Overlord, gracefully or with SIGKILL."""
        self._processes.pop(COORDINATOR).stop(how=how, timeout=30)

    def start_overlord(self) -> None:
        """Start it again with the same metadata, and wait until it accepts tasks."""
        self._start(COORDINATOR)
        self._wait_until_ready()

    def end_ingestions(self) -> None:
        """End all supervisors and tasks, and wait until the Indexer's slots are free."""
        if COORDINATOR not in self._processes:
            self.start_overlord()

        def is_idle() -> bool:
            supervisors = self.call("GET", f"{_OVERLORD}/supervisor")
            if supervisors:
                self.call("POST", f"{_OVERLORD}/supervisor/terminateAll")
            tasks = self.call("GET", f"{_OVERLORD}/tasks?max=1")
            running = [task["id"] for task in tasks if task["statusCode"] == "RUNNING"]
            for id_ in running:
                self.call("POST", f"{_OVERLORD}/task/{quote(id_, safe='')}/shutdown")
            workers = self.call("GET", f"{_OVERLORD}/workers")
            return not (supervisors or running or any(one["runningTasks"] for one in workers))

        until(is_idle)

    def stop(self) -> None:
        """Stop all services, ZooKeeper last, and keep their files."""
        self._session.close()
        services = [self._processes.pop(name) for name in SERVICES if name in self._processes]
        for process in services:
            process.send(signal.SIGTERM)
        for process in services:
            jvm.stop_gracefully(process)
        while self._processes:
            jvm.stop_gracefully(self._processes.popitem()[1])

    def _send(self, method: str, path: str, body: object, login: BasicAuth) -> requests.Response:
        credentials = base64.b64encode(f"{login.username}:{login.password}".encode()).decode()
        return self._session.request(
            method,
            f"{self.url}{path}",
            json=body,
            headers={"Authorization": f"Basic {credentials}"},
            timeout=30,
        )

    def _start_zookeeper(self) -> None:
        config = self._directory / "zoo.cfg"  # only a file can set the address
        config.write_text(
            f"clientPort={self._site.ports['zookeeper']}\nclientPortAddress=127.0.0.1\n"
            f"dataDir={self._directory / 'zookeeper'}\n"
        )
        self._processes["zookeeper"] = jvm.start(
            [_ZOOKEEPER, str(config)],
            classpath=[f"{self.release.jars}/*"],
            heap="96m",
            log=self._directory / "zookeeper.log",
            flags=["-Dzookeeper.admin.enableServer=false"],
        )

    def _start(self, service: str) -> None:
        temporary = self._directory / "tmp" / service
        temporary.mkdir(parents=True, exist_ok=True)
        self._processes[service] = jvm.start(
            ["org.apache.druid.cli.Main", "server", service],
            classpath=[self._directory / "conf" / service, f"{self.release.jars}/*"],
            heap=self.release.heap(service),
            log=self._directory / f"{service}.log",
            flags=[*configuration.FLAGS, f"-Djava.io.tmpdir={temporary}"],
            variables=kafka.CLIENT_VARIABLES if service in _KAFKA_CLIENTS else None,
        )

    def _wait_until_ready(self) -> None:
        try:
            until(self._ready, seconds=_START_TIMEOUT)
        except TimeoutError as error:
            message = f"Druid {self.release.version} is not ready; see {self._directory}/*.log"
            raise ServerFailed(message) from error

    def _warm_up(self) -> None:
        """Run a task, because the first submission takes longer than the hooks' timeout."""
        task = {"type": "noop", "id": "warming-up", "runTime": 0}
        self.call("POST", "/druid/indexer/v1/task", task)
        status = "/druid/indexer/v1/task/warming-up/status"
        until(lambda: self.call("GET", status)["status"]["statusCode"] == "SUCCESS")

    def _ready(self) -> bool:
        """Return whether Druid accepts work; its health endpoints succeed much earlier."""
        for name, process in self._processes.items():
            if not process.running:
                raise ServerFailed(f"{name} ended\n{process.tail()}")
        try:
            workers = self.call("GET", "/druid/indexer/v1/workers")
            return bool(workers) and bool(self.query("SELECT 1"))
        except requests.RequestException:
            return False

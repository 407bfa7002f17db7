"""The server interface that the Druid contract tests need, and the specs that they submit.

The tests run on the simulator, and with --matrix on real servers. Each uses unique names, so that
they can share a server.
"""

import json
import secrets
from collections.abc import Callable
from typing import Any, Protocol

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import BasicAuth, Task

ADMIN = BasicAuth("admin", 'an admin\'s pässword "one"')
READER = BasicAuth("reader", "a reader's password")
WRITER = BasicAuth("writer", "a writer's password")
NO_EXTERN = BasicAuth("inside", "a password without EXTERN")
UNPRIVILEGED = BasicAuth("nobody", "a password without permissions")

USERS: dict[BasicAuth, set[str]] = {
    ADMIN: {"admin", "reader", "writer", "external"},
    READER: {"reader"},
    WRITER: {"writer", "external"},
    NO_EXTERN: {"reader", "writer"},
    UNPRIVILEGED: set(),
}
"""The permissions of the contract tests' users: reader and writer are READ and WRITE on every
DATASOURCE, external is READ on EXTERNAL, and admin is everything."""


class ContractServer(Protocol):
    """A running Druid, simulated or real."""

    def cluster(self, login: BasicAuth | None = ADMIN) -> Cluster:
        """Return a client for this user; a server without authentication ignores it."""
        ...

    def until(self, condition: Callable[[], bool]) -> None:
        """Wait until a condition holds, or fail."""
        ...

    def simulate_parse_failure(self, task_id: str, error: str, row: str) -> None:
        """Make a simulated task fail on a bad row, as a real one does by itself."""
        ...


def name() -> str:
    """Return a unique name."""
    return f"contract_{secrets.token_hex(6)}"


def native(datasource: str, *rows: str, task_id: str = "", **tuning: object) -> bytes:
    """Return a batch of CSV rows "time,dock"."""
    schema = {
        "dataSource": datasource,
        "timestampSpec": {"column": "time", "format": "iso"},
        "dimensionsSpec": {"dimensions": ["dock"]},
        "granularitySpec": {"segmentGranularity": "DAY", "rollup": False},
    }
    source = {"type": "inline", "data": "\n".join(["time,dock", *rows])}
    io = {
        "type": "index_parallel",
        "inputSource": source,
        "inputFormat": {"type": "csv", "findColumnsFromHeader": True},
    }
    return _json(
        {
            "type": "index_parallel",
            **({"id": task_id} if task_id else {}),
            "spec": {
                "dataSchema": schema,
                "ioConfig": io,
                "tuningConfig": {"type": "index_parallel", **tuning},
            },
        }
    )


def noop(task_id: str) -> bytes:
    """Return a task that runs for a minute and does nothing."""
    return _json({"type": "noop", "id": task_id, "runTime": 60000})


def sql(datasource: str, query_id: str, *, partitioned: str = "PARTITIONED BY DAY") -> bytes:
    """Return a statement that replaces a datasource by two rows."""
    data = json.dumps(
        {"type": "inline", "data": "time,dock\n2026-03-01T00:00:00Z,A\n2026-03-01T01:00:00Z,B"}
    )
    input_format = json.dumps({"type": "csv", "findColumnsFromHeader": True})
    query = (
        f'REPLACE INTO "{datasource}" OVERWRITE ALL '  # noqa: S608  our own names
        f'SELECT TIME_PARSE("time") AS __time, "dock" '
        f"FROM TABLE(EXTERN('{data}', '{input_format}')) "
        f'EXTEND ("time" VARCHAR, "dock" VARCHAR) {partitioned}'
    )
    return _json({"query": query, "context": {"maxNumTasks": 2, "sqlQueryId": query_id}})


def kafka(datasource: str, *, task_count: int = 1, **more: Any) -> bytes:
    """Return a supervisor whose brokers are unreachable."""
    io = {
        "topic": "contract",
        "inputFormat": {"type": "json"},
        "consumerProperties": {"bootstrap.servers": "127.0.0.1:1"},
        "taskCount": task_count,
        "taskDuration": "PT30M",
        "startDelay": "PT1S",
        "period": "PT5S",
    }
    schema = {
        "dataSource": datasource,
        "timestampSpec": {"column": "time", "format": "iso"},
        "dimensionsSpec": {"dimensions": ["dock"]},
        "granularitySpec": {"segmentGranularity": "DAY", "rollup": False},
    }
    tuning = {"type": "kafka", "shutdownTimeout": "PT1S"}
    spec = {"dataSchema": schema, "ioConfig": io, "tuningConfig": tuning}
    return _json({"type": "kafka", "spec": spec, **more})


def _json(value: object) -> bytes:
    return json.dumps(value).encode()


ROWS = ("2026-03-01T00:00:00Z,A", "2026-03-01T01:00:00Z,B")


def ended(druid: ContractServer, task_id: str) -> Task:
    """Wait for a task to end."""
    cluster = druid.cluster()

    def has_ended() -> bool:
        task = cluster.task(task_id)
        return task is not None and task.state != "RUNNING"

    druid.until(has_ended)
    task = cluster.task(task_id)
    assert task is not None
    return task

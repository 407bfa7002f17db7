"""The operations on one Druid cluster.

A 404 means "not found" only if its body is Druid's. Any other 404 comes from a Router that does not
forward the request, and treating it as absence would resubmit a running ingestion.
"""

from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from itertools import chain, islice
from typing import Any

import simplejson

from hooks.clients.druid import reports, statuses
from hooks.clients.druid.parsing import document, items, string, value
from hooks.clients.druid.results import (
    PATHS,
    PERMISSIONS,
    config_result,
    is_success,
    submission_result,
)
from hooks.clients.druid.router import (
    LARGE_RESPONSE,
    SMALL_RESPONSE,
    DruidRequest,
    RouterClient,
    path_segment,
    proxy_disabled,
)
from hooks.clients.druid.tls import SYSTEM
from hooks.clients.druid.transport import Transport
from hooks.clients.druid.values import (
    BasicAuth,
    Document,
    DruidUnavailable,
    Endpoint,
    ProtocolError,
    Report,
    Router,
    Rows,
    Supervisor,
    Task,
    TaskState,
    WriteResult,
)
from hooks.clients.http import HttpResponse
from hooks.clients.recent import Recent
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError

STATS_PAUSE_SECONDS = 300.0
"""How long a Router is not asked for row counts after it left such a request unanswered."""

_NO_ANSWER = (None, "408", "504")
"""The codes of a request that this client, or a proxy, has abandoned."""
_TASK, _SUPERVISOR = "/druid/indexer/v1/task/", "/druid/indexer/v1/supervisor/"
_COMPACTIONS = "/druid/indexer/v1/compaction/config/datasources"
_COMPACTION = "/druid/coordinator/v1/config/compaction"
_RULES = "/druid/coordinator/v1/rules/"
_DEFAULT_RULES = "_default"
_READ, _WRITE = "DATASOURCE READ", "DATASOURCE WRITE"
_BAD_REQUEST, _NOT_FOUND, _SERVER_ERROR = 400, 404, 500
_NOT_FOUND_MESSAGES = (
    b"Cannot find any task with id",
    b"Cannot find any supervisor with id",
    b"No task reports were found",
    b"No history for [",
)
_MAX_RUNNING_TASKS = 100
_MAX_FINISHED_TASKS = 1000
"""With their error messages, that many stay within LARGE_RESPONSE."""
_MAX_VERSIONS = 100
_ALL_TIME = "2000-01-01_2100-01-01"
_SUPERVISOR_RESPONSE = 4 * LARGE_RESPONSE
"""The size limit for Druid's copy of a supervisor, which contains the spec twice."""
_TOMBSTONES = frozenset({"noop", "NoopSupervisorSpec"})


class Cluster:
    """One Druid cluster. Its methods raise the errors in `values`.

    None always means that Druid itself reported that the resource does not exist.
    """

    def __init__(self, router: RouterClient, stats_paused: Recent) -> None:
        self._router = router
        self._stats_paused = stats_paused

    def submit(self, endpoint: Endpoint, body: bytes, *, id: str = "") -> WriteResult:  # noqa: A002
        """Submit an ingestion spec, once.

        Supervisors are submitted with skipRestartIfUnmodified. After a timeout (Unavailable) the
        outcome is unknown, so read the state before submitting again.

        Args:
            endpoint: the API to submit to.
            body: JSON, sent unchanged.
            id: the task ID in the body, to recognize "already exists"; empty for none.
        """
        request = DruidRequest("POST", PATHS[endpoint], PERMISSIONS[endpoint], body, SMALL_RESPONSE)
        return submission_result(endpoint, self._router.send(request), id)

    def task(self, id: str) -> Task | None:  # noqa: A002
        """Read a task's state."""
        parsed = self._read(f"{_TASK}{path_segment(id)}/status", _READ, SMALL_RESPONSE)
        return statuses.task(parsed) if parsed is not None else None

    def payload(self, id: str) -> Document | None:  # noqa: A002
        """Read a task's spec as Druid stores it."""
        parsed = self._read(f"{_TASK}{path_segment(id)}", _READ)
        if parsed is None or ("payload" in parsed and parsed["payload"] is None):
            return None
        if not isinstance(parsed.get("payload"), dict):
            raise ProtocolError(SYSTEM, "the response contains no task")
        return _object(parsed["payload"])

    def report(self, id: str) -> Report | None:  # noqa: A002
        """Read a finished task's report; one that exceeds the size limit is returned empty."""
        response = self._router.send(
            DruidRequest("GET", f"{_TASK}{path_segment(id)}/reports", _READ)
        )
        if is_success(response) and not response.whole:
            return Report()
        parsed = _object_or_none(response)
        return reports.report(parsed) if parsed is not None else None

    def shut_down(self, id: str) -> None:  # noqa: A002
        """Ask a task to stop, which takes a while. An unknown or finished task is no error."""
        self._command(f"{_TASK}{path_segment(id)}/shutdown")

    def supervisor(self, id: str) -> Supervisor | None:  # noqa: A002
        """Read a supervisor's state."""
        parsed = self._read(f"{_SUPERVISOR}{path_segment(id)}/status", _READ)
        return statuses.supervisor(parsed) if parsed is not None else None

    def supervisor_ids(self) -> list[str]:
        """List the IDs of the supervisors that the user may see, including suspended ones."""
        response = self._router.send(DruidRequest("GET", _SUPERVISOR.rstrip("/"), _WRITE))
        if response.status == _NOT_FOUND:
            raise proxy_disabled(response)
        return [string(one) for one in _list(response)]

    def supervisor_rows(self, id: str) -> dict[str, Rows]:  # noqa: A002
        """Read the row counts of a supervisor's tasks, by task ID.

        Druid asks each task, and waits for minutes if a worker hangs, even after the client has
        left. Each such request holds one of the Router's 20 connections to the Overlord, which all
        of Druid's clients share. One unanswered request therefore pauses those of all objects.
        """
        if self._router.url in self._stats_paused:
            raise DruidUnavailable(SYSTEM, "a recent request for row counts was not answered")
        try:
            parsed = self._read(f"{_SUPERVISOR}{path_segment(id)}/stats", _READ)
        except DruidUnavailable as error:
            if error.code in _NO_ANSWER:
                self._stats_paused.add(self._router.url)
            raise
        if parsed is None:
            raise DruidUnavailable(SYSTEM, "the supervisor no longer exists", code="404")
        return reports.live_rows(parsed)

    def supervisor_spec(self, id: str) -> Document | None:  # noqa: A002
        """Read a supervisor's spec as Druid stores it."""
        parsed = self._read(f"{_SUPERVISOR}{path_segment(id)}", _READ, _SUPERVISOR_RESPONSE)
        if parsed is not None and not string(parsed.get("type")):
            raise ProtocolError(SYSTEM, "the response contains no supervisor")
        return parsed

    def last_spec(self, id: str) -> Document | None:  # noqa: A002
        """Read the latest spec in a supervisor's history; None if it was terminated."""
        spec = next(self._versions(id, 1), {}).get("spec")
        return spec if isinstance(spec, dict) and spec.get("type") not in _TOMBSTONES else None

    def last_suspension(self, id: str) -> str:  # noqa: A002
        """Return when a supervisor was last suspended; empty if its recent history has none."""
        for version in self._versions(id, _MAX_VERSIONS):
            spec = version.get("spec")
            if isinstance(spec, dict) and spec.get("suspended") is True:
                return string(version.get("version"))
        return ""

    def supervisor_tasks(
        self, supervisor: Supervisor, type_: str, max_age: timedelta | None
    ) -> list[Task]:
        """List the tasks of a supervisor of this type, such as kafka, oldest first.

        `max_age` limits the finished tasks by when they were created, not by when they ended.
        """
        task_type = f"index_{type_}"
        # Druid uses only the length of the interval.
        interval = f"2000-01-01_PT{int(max_age.total_seconds())}S" if max_age else _ALL_TIME
        path = (
            f"/druid/indexer/v1/tasks?createdTimeInterval={interval}&max={_MAX_FINISHED_TASKS}"
            f"&type={path_segment(task_type)}&datasource={path_segment(supervisor.datasource)}"
        )
        group = f"{task_type}_{supervisor.id}"  # since Druid 34, a datasource can have several
        return self._read_group(path, group)

    def subtasks(self, parent: Task, state: TaskState) -> list[Task]:
        """List a batch's subtasks or SQL workers that are in this state, oldest first."""
        path = f"/druid/indexer/v1/tasks?datasource={path_segment(parent.datasource)}"
        if state == "RUNNING":
            path += "&max=1"
        else:
            path += f"&state=complete&createdTimeInterval={_ALL_TIME}&max={_MAX_FINISHED_TASKS}"
        group = self._read_group(path, parent.id)
        return [task for task in group if task.id != parent.id and task.state == state]

    def running_tasks(self, datasource: str) -> tuple[str, ...]:
        """Return the IDs of up to 100 running or pending tasks of a datasource.

        A running parent stands for its subtasks, which have its context and end with it.
        `max` limits only the finished tasks in the response, and cannot be 0.
        """
        path = f"/druid/indexer/v1/tasks?max=1&datasource={path_segment(datasource)}"
        listed = self._read_list(path)
        running = [one for one in listed if one.get("statusCode") == "RUNNING"]
        groups = {string(one.get("id")): string(one.get("groupId")) for one in running}
        parents = (id_ for id_, group in groups.items() if group == id_ or group not in groups)
        return tuple(islice(parents, _MAX_RUNNING_TASKS))

    def tasks(self, type_: str, datasource: str = "") -> list[Task]:
        """List the tasks of a type that Druid remembers, of one datasource or of all readable."""
        # The default window is 24 hours. `max` is of no use: Druid applies it before `type`.
        # Without a datasource, the Overlord loads every task from the metadata store.
        path = f"/druid/indexer/v1/tasks?createdTimeInterval={_ALL_TIME}&type={path_segment(type_)}"
        if datasource:
            path += f"&datasource={path_segment(datasource)}"
        tasks = (statuses.task({"status": one}) for one in self._read_list(path))
        return [task for task in tasks if task is not None]

    def suspend(self, id: str) -> None:  # noqa: A002
        """Suspend a supervisor, unless it is suspended."""
        self._command(f"{_SUPERVISOR}{path_segment(id)}/suspend", done="already suspended")

    def resume(self, id: str) -> None:  # noqa: A002
        """Resume a supervisor, unless it is running."""
        self._command(f"{_SUPERVISOR}{path_segment(id)}/resume", done="already running")

    def terminate(self, id: str) -> None:  # noqa: A002
        """Terminate a supervisor if it exists. This can take longer than the deadline."""
        self._command(f"{_SUPERVISOR}{path_segment(id)}/terminate")

    def compaction(self, datasource: str) -> Document | None:
        """Read the compaction config of a datasource, or None if it has none."""
        name = path_segment(datasource)
        response = self._router.send(DruidRequest("GET", f"{_COMPACTIONS}/{name}", _READ))
        if _is_unknown_path(response):  # before Druid 33
            request = DruidRequest("GET", f"{_COMPACTION}/{name}", "CONFIG READ")
            response = self._router.send(request)
        if _is_unknown_path(response):
            # An older Coordinator's 404 for one datasource looks like a disabled management proxy.
            listing = self._read(_COMPACTION, "CONFIG READ", _SUPERVISOR_RESPONSE) or {}
            configs = listing.get("compactionConfigs")
            if not isinstance(configs, list):
                raise ProtocolError(SYSTEM, "the response contains no compaction configs")
            matching = (one for one in map(_object, configs) if one.get("dataSource") == datasource)
            return next(matching, None)
        config = _object_or_none(response)
        if config is not None and config.get("dataSource") != datasource:
            raise ProtocolError(SYSTEM, "the response contains no compaction config")
        return config

    def set_compaction(self, datasource: str, config: Mapping[str, object]) -> WriteResult:
        """Write the automatic compaction config of a datasource.

        Since Druid 33, the Overlord passes it to whatever runs compaction. Older versions lack that
        path, and compact on the Coordinator.
        """
        if config.get("dataSource", datasource) != datasource:  # only Druid 33 and later check it
            return WriteResult(_BAD_REQUEST, None, f"dataSource must be {datasource!r} or omitted")
        body = _json({"dataSource": datasource, **config})
        path = f"{_COMPACTIONS}/{path_segment(datasource)}"
        response = self._router.send(DruidRequest("POST", path, _WRITE, body, SMALL_RESPONSE))
        if _is_unknown_path(response):
            response = self._router.send(
                DruidRequest("POST", _COMPACTION, "CONFIG WRITE", body, SMALL_RESPONSE)
            )
        return config_result(response, datasource)

    def delete_compaction(self, datasource: str) -> None:
        """Remove the compaction config of a datasource; any 404 counts as success."""
        path = f"{_COMPACTIONS}/{path_segment(datasource)}"
        response = self._router.send(DruidRequest("DELETE", path, _WRITE, limit=SMALL_RESPONSE))
        if _is_unknown_path(response):
            path = f"{_COMPACTION}/{path_segment(datasource)}"
            response = self._router.send(
                DruidRequest("DELETE", path, "CONFIG WRITE", limit=SMALL_RESPONSE)
            )
        if not is_success(response) and response.status != _NOT_FOUND:
            raise _unexpected(response)

    def rules(self, datasource: str) -> list[Document]:
        """Read the retention rules of a datasource, without the cluster's default rules."""
        path = f"{_RULES}{path_segment(datasource)}"
        if rules := self._read_list(path):
            return rules
        # Until a new leader has polled the metadata store, even the default rules are empty.
        if not self._read_list(f"{path}?full=true"):
            raise DruidUnavailable(SYSTEM, "the Coordinator has not loaded the retention rules yet")
        return self._read_list(path)

    def set_rules(self, datasource: str, rules: Sequence[Mapping[str, object]]) -> WriteResult:
        """Write the retention rules of a datasource; an empty list removes them."""
        if datasource == _DEFAULT_RULES:  # neither written nor removed
            text = (
                f"Druid applies the rules of {datasource!r} to every datasource: remove the field,"
                " or use another dataSource"
            )
            return (
                WriteResult(_BAD_REQUEST, None, text) if rules else WriteResult(200, datasource, "")
            )
        path = f"{_RULES}{path_segment(datasource)}"
        request = DruidRequest("POST", path, _WRITE, _json(list(rules)), SMALL_RESPONSE)
        return config_result(self._router.send(request), datasource)

    def _versions(self, id: str, count: int) -> Iterator[Document]:  # noqa: A002
        """Read the latest entries of a supervisor's history, newest first."""
        path = f"{_SUPERVISOR}{path_segment(id)}/history?count={count}"
        response = self._router.send(DruidRequest("GET", path, _READ, limit=_SUPERVISOR_RESPONSE))
        if not is_success(response) and _object_or_none(response) is None:
            return iter(())
        versions = islice(items(response), count)
        return map(_object, chain([next(versions, None)], versions))  # a history is never empty

    def _read(self, path: str, permission: str, limit: int = LARGE_RESPONSE) -> Document | None:
        return _object_or_none(
            self._router.send(DruidRequest("GET", path, permission, limit=limit))
        )

    def _read_list(self, path: str) -> list[Document]:
        response = self._router.send(DruidRequest("GET", path, _READ))
        if response.status == _NOT_FOUND:
            raise proxy_disabled(response)
        return [_object(one) for one in _list(response)]

    def _read_group(self, path: str, group: str) -> list[Task]:
        """Read a list of tasks, and return those with this groupId, oldest first."""
        own = (one for one in self._read_list(path) if one.get("groupId") == group)
        tasks = filter(None, (statuses.task({"status": one}) for one in own))
        return sorted(tasks, key=lambda task: (task.created, task.id))

    def _command(self, path: str, *, done: str = "") -> None:
        """Send a command; `done` is the end of Druid's error if the command is redundant.

        Without `done` the command stops something, so a missing task or supervisor is a success.
        """
        response = self._router.send(DruidRequest("POST", path, _WRITE, b"", SMALL_RESPONSE))
        if is_success(response):
            return
        if response.status == _NOT_FOUND and _object_or_none(response) is None:
            if done:
                raise DruidUnavailable(SYSTEM, "the supervisor no longer exists", code="404")
            return
        error = string((document(response) or {}).get("error"))
        if not (done and response.status == _BAD_REQUEST and error.endswith(done)):
            raise _unexpected(response)


class Druid:
    """The Druid client of one hook request."""

    def __init__(self, transport: Transport, stats_paused: Recent, deadline: Deadline) -> None:
        self._transport = transport
        self._stats_paused = stats_paused
        self._deadline = deadline

    def cluster(self, router: Router, credentials: BasicAuth | None) -> Cluster:
        """Return the client for a cluster, without connecting."""
        client = RouterClient(self._transport, self._deadline, router, credentials)
        return Cluster(client, self._stats_paused)


def _is_unknown_path(response: HttpResponse) -> bool:
    """Return whether the path is unknown; a 404 for a missing resource has a body."""
    return response.status == _NOT_FOUND and not response.content


def _object_or_none(response: HttpResponse) -> Document | None:
    """Return the JSON object of a successful response; None if Druid reports "not found"."""
    parsed = document(response)
    if is_success(response) and parsed is not None:
        return parsed
    if response.status == _NOT_FOUND:
        if _is_not_found(response, parsed):
            return None
        raise proxy_disabled(response)
    raise _unexpected(response)


def _is_not_found(response: HttpResponse, parsed: Document | None) -> bool:
    if any(text in response.content for text in _NOT_FOUND_MESSAGES):
        return True
    if parsed is None:
        return False
    is_null_task = (
        "task" in parsed and parsed.get("status") is None and parsed.get("payload") is None
    )
    return (
        is_null_task
        or parsed.get("category") == "NOT_FOUND"
        or "does not exist" in string(parsed.get("error"))
    )


def _unexpected(response: HttpResponse) -> EffectError:
    code = str(response.status)
    if response.status == _SERVER_ERROR:
        return DruidUnavailable(SYSTEM, "internal server error", code=code)
    if is_success(response) and not response.whole:
        return ProtocolError(SYSTEM, f"the response is longer than {len(response.content)} bytes")
    return ProtocolError(SYSTEM, "unexpected response", fix="check the Router's Service", code=code)


def _list(response: HttpResponse) -> list[Any]:
    parsed = value(response)
    if not is_success(response) or not isinstance(parsed, list):
        raise _unexpected(response)
    return parsed


def _object(item: object) -> Document:
    if not isinstance(item, dict):
        raise ProtocolError(SYSTEM, "the response is not a list of objects")
    return item


def _json(content: object) -> bytes:
    return simplejson.dumps(content, use_decimal=True, ensure_ascii=False).encode()

"""The simulator's routing and authorization, without any sockets.

Requests are checked in the order of a real Router and Overlord: credentials, leader, media type,
JSON, type, permission.
"""

import json
import re
from collections.abc import Mapping
from datetime import date
from typing import Literal

from hooks_demo.druid import bodies, specs
from hooks_demo.druid import sql as druid_sql
from hooks_demo.druid.authentication import authenticate
from hooks_demo.druid.behaviour import Behaviour, Submission, User
from hooks_demo.druid.coordinator import NO_COMPACTION, Coordinator
from hooks_demo.druid.responses import (
    Document,
    ErrorResponse,
    error,
    json_response,
    page,
    plain,
    uncaught,
)
from hooks_demo.druid.supervisors import Supervisors, datasource_of, unknown_type
from hooks_demo.druid.tasks import SimulatedTask, Tasks, unknown
from metalocal.http_server import Request, Response

_TASK = "org.apache.druid.indexing.common.task.Task"
_TYPES = ("compact", "index", "index_hadoop", "index_parallel", "kill", "noop")
_RESOURCE = re.compile(r"/druid/indexer/v1/(task|supervisor)/([^/]+)(?:/([a-z]+))?")
_COMPACTION = re.compile(r"/druid/indexer/v1/compaction/config/datasources/([^/]+)")
_RESERVED_PATHS = frozenset(
    {
        *(f"/druid/indexer/v1/supervisor/{verb}All" for verb in ("resume", "suspend", "terminate")),
        "/druid/indexer/v1/supervisor/history",
        "/druid/coordinator/v1/rules/history",
        "/druid/coordinator/v1/config/compaction/taskslots",
    }
)
"""Routes that hide a supervisor or datasource of that name; they are not simulated."""
_LISTING_SECONDS = 24 * 3600
"""How far back finished tasks are listed by default."""
_PUBLIC_PATHS = frozenset({"/status/health", "/status/ready"})


class Api:
    """The state of a simulated Druid, behind its REST API."""

    def __init__(self, behaviour: Behaviour) -> None:
        self.behaviour = behaviour
        self.tasks = Tasks(behaviour)
        self.supervisors = Supervisors(behaviour)
        self.coordinator = Coordinator(behaviour)
        self.submissions: list[Submission] = []

    def handle(self, request: Request) -> Response:
        """Return the response that a Router would give."""
        self.tasks.advance()
        self.supervisors.advance()
        try:
            if request.path in _PUBLIC_PATHS:
                return json_response(True)  # noqa: FBT003  the whole body
            header = request.headers.get("Authorization", "")
            user = authenticate(
                {} if self.behaviour.anonymous and not header else self.behaviour.users, header
            )
            return self._route(request, user)
        except ErrorResponse as aborted:
            return aborted.response

    def _route(self, request: Request, user: User | None) -> Response:
        match (request.method, request.path):
            case ("GET", "/status"):
                return json_response(
                    {"version": self.behaviour.version, "modules": [], "memory": {}}
                )
            case ("GET", "/proxy/enabled"):
                return json_response({"enabled": self.behaviour.management_proxy})
            case ("POST", "/druid/v2/sql/task"):
                _check_media_type(request)
                response = druid_sql.submit(self.behaviour, self.tasks, user, request.body)
                return self._record("sql", request, response, "taskId")
            case _:
                return self._forward(request, user)

    def _forward(self, request: Request, user: User | None) -> Response:
        """Handle a request that the Router forwards to the Coordinator or Overlord."""
        if request.path.startswith(("/druid/indexer/", "/druid/coordinator/")):
            self._check_leader(request.path)
            if request.path == "/druid/indexer/v1/tasks":
                return self._list_tasks(request.query, user)
            match = _COMPACTION.fullmatch(request.path)
            if match and self.behaviour.compacts_by_overlord:
                return self._compact(request, user, specs.decoded(match[1]))
            return self._manage(request, user)
        return Response(404)

    def _list_tasks(self, query: Mapping[str, str], user: User | None) -> Response:
        """List the tasks that match and that the user may read, running ones last.

        Druid loads up to `max` finished tasks of any type, and only then applies `type`.
        """
        if user and "datasource" in query and not user.may("read", query["datasource"]):
            return _forbidden()
        since = self.behaviour.now() - _max_age(query.get("createdTimeInterval"))

        def is_loaded(task: SimulatedTask) -> bool:
            if query.get("datasource", task.datasource) != task.datasource:
                return False
            if task.state == "RUNNING":
                return query.get("state") != "complete"
            return task.since >= since

        def is_shown(task: SimulatedTask) -> bool:
            is_readable = user is None or user.may("read", task.datasource)
            return is_readable and query.get("type", task.type) == task.type

        loaded = [task for task in reversed(list(self.tasks.values())) if is_loaded(task)]
        finished = [task for task in loaded if task.state != "RUNNING"]
        running = [task for task in loaded if task.state == "RUNNING"]
        limit = int(query.get("max", len(finished)))
        return json_response([task.status for task in finished[:limit] + running if is_shown(task)])

    def _list_supervisors(self, user: User | None) -> Response:
        """List the IDs of the supervisors whose datasource the user may write."""
        datasources = {id_: self.supervisors.datasource(id_) for id_ in self.supervisors}
        ids = [id_ for id_, name in datasources.items() if not user or user.may("write", name)]
        return json_response(ids)

    def _manage(self, request: Request, user: User | None) -> Response:
        match (request.method, request.path):
            case ("GET", "/druid/indexer/v1/leader" | "/druid/coordinator/v1/leader"):
                if user and not user.state:
                    return _forbidden()
                return plain(200, "http://127.0.0.1:8081")
            case ("POST", "/druid/indexer/v1/task"):
                response = self._submit_task(request, user)
                return self._record("task", request, response, "task")
            case ("POST", "/druid/indexer/v1/supervisor"):
                response = self._submit_supervisor(request, user)
                return self._record("supervisor", request, response, "id")
            case ("GET", "/druid/indexer/v1/supervisor"):
                return self._list_supervisors(user)
            case (_, path) if path in _RESERVED_PATHS:
                raise ErrorResponse(Response(405))
            case _:
                pass
        if match := _RESOURCE.fullmatch(request.path):
            return self._handle_resource(request, user, match)
        return self.coordinator.handle(request, user)

    def _compact(self, request: Request, user: User | None, datasource: str) -> Response:
        """Pass a compaction request to whatever runs compaction."""
        if user and not user.may("read" if request.method == "GET" else "write", datasource):
            return _forbidden()
        if self.behaviour.compacts == "Coordinator":
            return self.coordinator.compact(request.method, datasource, request.body)
        if request.method == "GET":
            found = self.supervisors.get(f"autocompact__{datasource}")
            return json_response(found.spec["spec"]) if found else NO_COMPACTION
        if request.method == "DELETE":
            return self.supervisors.handle("POST", f"autocompact__{datasource}", "terminate")
        document = {"type": "autocompact", "spec": bodies.parse(request.body, bodies.COMPACTION)}
        self.supervisors.submit(document, skip_unmodified=False)
        return json_response({"success": True})

    def _handle_resource(
        self, request: Request, user: User | None, match: re.Match[str]
    ) -> Response:
        id_ = specs.decoded(match[2])
        operation = match[3] or ""
        action: Literal["read", "write"] = "read" if request.method == "GET" else "write"
        if match[1] == "task":
            if id_ not in self.tasks:
                return unknown(id_)
            if user and not user.may(action, self.tasks[id_].datasource):
                return _forbidden()
            return self.tasks.handle(request.method, id_, operation)
        known = self.supervisors.history if operation == "history" else self.supervisors
        if user and id_ in known and not user.may(action, self.supervisors.datasource(id_)):
            return _forbidden()
        return self.supervisors.handle(request.method, id_, operation)

    def _submit_task(self, request: Request, user: User | None) -> Response:
        document = _document(request, _TASK)
        kind = str(document["type"])
        datasource = specs.datasource(document)
        types = [known for known in _TYPES if known != "index_hadoop" or self._knows_hadoop]
        if kind not in types:
            return unknown_type(kind, _TASK, types)
        if kind == "noop":
            datasource = datasource or "none"
        specs.check_id("dataSource", datasource, java_class="org.apache.druid.segment.DataSchema")
        stamp = self.behaviour.time()
        id_ = document.get("id") or f"{kind}_{datasource}_{len(self.tasks):08d}_{stamp}"
        specs.check_id(
            "task ID", id_, java_class="org.apache.druid.indexing.common.task.AbstractTask"
        )
        _check_input(kind, document)
        if user and not user.may("write", datasource):
            return _forbidden()
        payload = {"groupId": id_, **document, "id": id_, "dataSource": datasource}
        self.tasks.add(id_, kind, datasource, payload)
        return json_response({"task": id_})

    def _submit_supervisor(self, request: Request, user: User | None) -> Response:
        document = _document(
            request, "org.apache.druid.indexing.overlord.supervisor.SupervisorSpec"
        )
        if user and not user.may("write", datasource_of(document)):
            return _forbidden()
        skips = request.query.get("skipRestartIfUnmodified") == "true"
        return self.supervisors.submit(document, skip_unmodified=skips)

    @property
    def _knows_hadoop(self) -> bool:
        return self.behaviour.hadoop_tasks != "unknown"

    def _record(
        self,
        endpoint: Literal["task", "sql", "supervisor"],
        request: Request,
        response: Response,
        key: str,
    ) -> Response:
        """Record a submission if it was accepted, and return the response."""
        if response.status in (200, 202):
            body = json.loads(response.body)
            document = json.loads(request.body)
            if isinstance(body, dict):
                self.submissions.append(Submission(endpoint, body[key], document))
        return response

    def _check_leader(self, path: str) -> None:
        if not self.behaviour.management_proxy:
            raise ErrorResponse(Response(404))
        match self.behaviour.overlord:
            case "starting":
                raise ErrorResponse(Response(503))
            case "down":
                text = f"Unable to determine destination[{path}]; "
                body = json.dumps({"error": f"{text}is your coordinator/overlord running?"})
                raise ErrorResponse(Response(503, body.encode()))
            case "killed":
                raise ErrorResponse(page(502, "Bad Gateway"))
            case "up":
                pass


def _document(request: Request, java_class: str) -> Document:
    """Return the task or supervisor in a request."""
    _check_media_type(request)
    found: Document = bodies.parse(request.body, bodies.SPEC)
    if "type" not in found:
        text = f"Could not resolve subtype of [simple type, class {java_class}]"
        raise ErrorResponse(error(400, f"{text}: missing type id property 'type'"))
    return found


def _check_media_type(request: Request) -> None:
    if not request.headers.get("Content-Type", "").startswith("application/json"):
        raise ErrorResponse(Response(415))


def _check_input(kind: str, document: Document) -> None:
    if kind == "index_parallel" and not specs.has_input(document):
        name = "org.apache.druid.indexing.common.task.batch.parallel.ParallelIndexSupervisorTask"
        raise ErrorResponse(
            error(400, f"Cannot construct instance of `{name}`, problem: inputSource")
        )


def _forbidden() -> Response:
    return json_response({"Access-Check-Result": "Unauthorized"}, status=403)


def _max_age(interval: str | None) -> float:
    """Return an interval's length in seconds, which is all that Druid uses.

    It begins with a date, and ends with a date or with a period in seconds.

    Raises:
        ErrorResponse: it has another form, or ends before it begins.
    """
    if interval is None:
        return _LISTING_SECONDS
    start, _, end = interval.partition("_")
    period = re.fullmatch(r"PT(-?\d{1,12})S", end)
    try:
        first = date.fromisoformat(start)
        seconds = int(period[1]) if period else (date.fromisoformat(end) - first).total_seconds()
    except ValueError:
        raise _invalid_interval(interval, "Invalid format") from None
    if seconds < 0:
        raise _invalid_interval(interval, "The end instant must be greater than the start instant")
    return seconds


def _invalid_interval(interval: str, cause: str) -> ErrorResponse:
    text = f"Invalid interval[{interval.replace('_', '/')}]: [{cause}]"
    return ErrorResponse(uncaught(f"org.apache.druid.error.DruidException: {text}"))

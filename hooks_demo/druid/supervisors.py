"""The simulator's supervisors and their history.

No stream is read. A supervisor is PENDING until `settle` is called (by a timer in the demo), and
healthy until `lose_stream` is.
"""

import uuid
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from hooks.core.conditions import format_time
from hooks_demo.druid import specs, sql
from hooks_demo.druid.behaviour import Behaviour
from hooks_demo.druid.responses import (
    Document,
    ErrorResponse,
    error,
    json_response,
    plain,
    uncaught,
)
from metalocal.http_server import Response

_SPEC = "org.apache.druid.indexing.overlord.supervisor.SupervisorSpec"
_STREAMS = ("kafka", "kinesis", "rabbit")
_RECORDS = 3
"""How many records each partition has."""
_TYPES = (*_STREAMS, "autocompact", "scheduled_batch")


@dataclass(slots=True)
class Reading:
    """The progress of a supervisor's task.

    Attributes:
        counts: its row counts, by Druid's names; None while it waits for a worker.
        offset: where it started in each partition.
    """

    counts: dict[str, int] | None
    offset: int = 0

    @property
    def stats(self) -> Document:
        """Its entry in GET /stats."""
        zeros = dict.fromkeys(("processed", "processedWithError", "thrownAway", "unparseable"), 0)
        return {} if self.counts is None else {"totals": {"buildSegments": zeros | self.counts}}


@dataclass(slots=True)
class SimulatedSupervisor:
    """A running supervisor, with Druid's copy of its spec.

    Attributes:
        restarts: how often its tasks were restarted since it was created.
        compacts: whether compaction supervisors are enabled; if not, they are only stored.
        partitions: those that it has found, such as `0`, or `topic:0` with a topic pattern.
        committed: those that have no lag, because their latest offset is stored.
        active: its reading tasks, by ID.
        next_run, last_run: when a schedule will submit a task, and has; a test sets them.
        recent_tasks: those of a schedule, which outlast an update.
    """

    id: str
    spec: Document = field(repr=False)
    since: float
    state: str = "PENDING"
    detailed_state: str = "PENDING"
    healthy: bool = True
    errors: list[str] = field(default_factory=list, repr=False)
    restarts: int = 0
    compacts: bool = True
    partitions: Sequence[str] = ()
    committed: Sequence[str] = ()
    active: dict[str, Reading] = field(default_factory=dict)
    next_run: str | None = None
    last_run: str | None = None
    recent_tasks: list[Document] = field(default_factory=list, repr=False)

    @property
    def suspended(self) -> bool:
        """Whether it is suspended."""
        return bool(self.spec["suspended"])

    @property
    def status(self) -> Document | None:
        """The `payload` of GET /status."""
        if self.spec["type"] == "autocompact":
            return self._compaction_status()
        if self.spec["type"] == "scheduled_batch":
            if self.suspended and not self.restarts:
                return None  # it never ran
            state = "SUSPENDED" if self.suspended else "RUNNING"
            tasks = self.recent_tasks
            return {
                "supervisorId": self.id,
                "state": state,
                "lastTaskSubmittedTime": self.last_run,
                "nextTaskSubmissionTime": self.next_run,
                "taskReport": {"totalSubmittedTasks": len(tasks), "recentTasks": tasks},
            }
        io = self.spec["ioConfig"]
        exceptions = [
            {"timestamp": None, "exceptionClass": "", "message": text, "streamException": True}
            for text in self.errors
        ]
        return {
            "dataSource": self.spec["dataSchema"]["dataSource"],
            "stream": io["stream"],
            "replicas": io["replicas"],
            "activeTasks": [self._task_status(*each) for each in self.active.items()],
            "publishingTasks": [],
            **self._lag(),
            "suspended": self.suspended,
            "healthy": self.healthy,
            "state": self.state,
            "detailedState": self.detailed_state,
            "recentErrors": exceptions,
        }

    def _lag(self) -> Document:
        if self.spec["type"] == "kinesis":
            return {"minimumLagMillis": dict.fromkeys(self.partitions, 0), "aggregateLagMillis": 0}
        latest = dict.fromkeys(self.partitions, _RECORDS)
        lag = {key: 0 if key in self.committed else _RECORDS for key in latest}
        offsets = {"latestOffsets": latest} if latest else {}
        return {**offsets, "minimumLag": lag, "aggregateLag": sum(lag.values())}

    def _task_status(self, id_: str, reading: Reading) -> Document:
        is_kinesis = self.spec["type"] == "kinesis"
        has_started = reading.counts is not None
        offset = f"49{reading.offset:054}" if is_kinesis else reading.offset
        read = self.partitions if has_started else ()
        return {
            "id": id_,
            "type": "ACTIVE",
            "startTime": format_time(datetime.fromtimestamp(self.since, UTC))
            if has_started
            else None,
            "startingOffsets": dict.fromkeys(self.partitions, offset),
            "currentOffsets": dict.fromkeys(read, offset),
            "lagMillis" if is_kinesis else "lag": dict.fromkeys(read, 0),
        }

    def _compaction_status(self) -> Document:
        config = self.spec["spec"]
        state = "AWAITING_FIRST_RUN" if self.compacts else "NOT_ENABLED"
        message = None
        if not self.suspended and (problem := specs.compaction_problem(config)):
            state = "RUNNING"
            message = f"Compaction supervisor spec is invalid. Reason[{problem}]."
        return {"dataSource": config["dataSource"], "scheduleStatus": state, "message": message}

    def restart(self, now: float) -> None:
        """Return to PENDING, as after every change."""
        self.since, self.state, self.detailed_state = now, "PENDING", "PENDING"
        self.healthy, self.errors = True, []


class Supervisors(Mapping[str, SimulatedSupervisor]):
    """The running supervisors by ID, and the history of all that ever ran."""

    def __init__(self, behaviour: Behaviour) -> None:
        self._behaviour = behaviour
        self._supervisors: dict[str, SimulatedSupervisor] = {}
        self.history: dict[str, list[Document]] = {}

    def __getitem__(self, id_: str) -> SimulatedSupervisor:
        return self._supervisors[id_]

    def __iter__(self) -> Iterator[str]:
        return iter(self._supervisors)

    def __len__(self) -> int:
        return len(self._supervisors)

    def datasource(self, id_: str) -> str:
        """Return the datasource of a running or terminated supervisor; empty if it is unknown."""
        versions = self.history.get(id_)
        if not versions:
            return ""
        spec = versions[0]["spec"]
        return str(spec["dataSources"][0] if "dataSources" in spec else specs.datasource(spec))

    def settle(self) -> None:
        """Start every supervisor that was just changed, unless it has an error."""
        for supervisor in self.values():
            if supervisor.state == "PENDING" and not supervisor.errors:
                supervisor.state = supervisor.detailed_state = (
                    "SUSPENDED" if supervisor.suspended else "RUNNING"
                )

    def lose_stream(self, id_: str, error: str) -> None:
        """Make a supervisor unhealthy until its next change, as if its brokers were down."""
        supervisor = self[id_]
        supervisor.state, supervisor.detailed_state = (
            "UNHEALTHY_SUPERVISOR",
            "UNABLE_TO_CONNECT_TO_STREAM",
        )
        supervisor.healthy = False
        supervisor.errors.append(error)

    def run_schedule(self, id_: str, error: str = "") -> None:
        """Let a schedule submit a task that ends at once; without an error, it succeeds."""
        supervisor = self[id_]
        supervisor.last_run = self._behaviour.time()
        state = "FAILED" if error else "SUCCESS"
        status = {"status": state, "duration": 0, "errorMsg": error or None}
        supervisor.recent_tasks.append({"taskStatus": status, "updatedTime": supervisor.last_run})

    def restart_overlord(self) -> None:
        """Start every supervisor whose history does not end with its termination."""
        for id_, versions in self.history.items():
            spec = versions[0]["spec"]
            if spec["type"] != "NoopSupervisorSpec":
                self._supervisors[id_] = SimulatedSupervisor(id_, spec, self._behaviour.now())

    def advance(self) -> None:
        """Start the supervisors once the demo's timer has expired."""
        if any(self._behaviour.is_due(supervisor.since) for supervisor in self.values()):
            self.settle()

    def submit(self, document: Document, *, skip_unmodified: bool) -> Response:
        """Create or replace a supervisor."""
        id_, spec = self._normalize(document)
        old = self.get(id_)
        if old and skip_unmodified and self._behaviour.skips_restarts and old.spec == spec:
            return json_response({"id": id_})
        if old and self._behaviour.honours_ids:
            _check_stream(old.spec, spec)
        if exception := self._creation_exception(spec):
            # Druid has stopped the old supervisor by now, which remains only in the history.
            self._supervisors.pop(id_, None)
            return uncaught(f"java.lang.RuntimeException: {exception}")
        now = self._behaviour.now()
        restarts = old.restarts + 1 if old else 0
        compacts = self._behaviour.compacts == "Supervisor"
        self._supervisors[id_] = SimulatedSupervisor(
            id_,
            spec,
            now,
            restarts=restarts,
            compacts=compacts,
            recent_tasks=old.recent_tasks if old else [],
        )
        self._add_to_history(id_, spec)
        return json_response({"id": id_})

    def handle(self, method: str, id_: str, operation: str) -> Response:
        """Handle a request for one supervisor."""
        if (method, operation) == ("GET", "history"):
            versions = self.history.get(id_)
            return json_response(versions) if versions else error(404, f"No history for [{id_}].")
        supervisor = self.get(id_)
        if supervisor is None:
            return plain(404, f"Cannot find any supervisor with id: [{id_}]")
        return (
            self._get(supervisor, operation)
            if method == "GET"
            else self._post(supervisor, operation)
        )

    def _creation_exception(self, spec: Document) -> str:
        scaler = spec.get("ioConfig", {}).get("autoScalerConfig") or {}
        if scaler.get("lagCollectionIntervalMillis") == 0:
            return "java.lang.ArithmeticException: / by zero"
        text = self._behaviour.creation_error
        return text and f"java.lang.IllegalArgumentException: {text}"

    def _get(self, supervisor: SimulatedSupervisor, operation: str) -> Response:
        match operation:
            case "":
                return json_response(supervisor.spec)
            case "status":
                time = self._behaviour.time()
                return json_response(
                    {"id": supervisor.id, "generationTime": time, "payload": supervisor.status}
                )
            case "stats":
                tasks = {id_: each.stats for id_, each in supervisor.active.items()}
                return json_response({"0": tasks} if tasks else {})
            case "health":
                return json_response(
                    {"healthy": supervisor.healthy}, status=200 if supervisor.healthy else 503
                )
            case _:
                return Response(405)

    def _post(self, supervisor: SimulatedSupervisor, operation: str) -> Response:
        match operation:
            case "suspend" | "resume":
                return self._suspend(supervisor, suspended=operation == "suspend")
            case "terminate" | "shutdown":
                return self._terminate(supervisor)
            case _:
                return Response(405)

    def _normalize(self, document: Document) -> tuple[str, Document]:
        kind = str(document["type"])
        datasource = datasource_of(document)
        if kind not in _TYPES:
            raise ErrorResponse(unknown_type(kind, _SPEC, _TYPES))
        if kind == "scheduled_batch" and not datasource:
            problem = "problem: the query is not an INSERT or REPLACE"
            raise ErrorResponse(error(400, f"Cannot construct instance of `{_SPEC}`, {problem}"))
        specs.check_id("dataSource", datasource, java_class="DataSchema")
        if kind == "autocompact":
            return f"autocompact__{datasource}", specs.compaction(document)
        if kind == "scheduled_batch":
            id_ = document.get("id") or f"scheduled_batch__{datasource}__{uuid.uuid4()}"
            return id_, specs.schedule(document, id_, datasource)
        _check_io(kind, document)
        id_ = datasource
        if self._behaviour.honours_ids:
            id_ = document.get("id") or datasource
            specs.check_id("spec id", id_, java_class="SupervisorSpec")
        return id_, specs.supervisor(document, own_id=id_ if self._behaviour.honours_ids else "")

    def _suspend(self, supervisor: SimulatedSupervisor, *, suspended: bool) -> Response:
        if supervisor.suspended == suspended:
            return error(
                400, f"[{supervisor.id}] is already {'suspended' if suspended else 'running'}"
            )
        supervisor.spec = {**supervisor.spec, "suspended": suspended}
        supervisor.restart(self._behaviour.now())
        supervisor.restarts += 1
        self._add_to_history(supervisor.id, supervisor.spec)
        return json_response(supervisor.spec)

    def _terminate(self, supervisor: SimulatedSupervisor) -> Response:
        del self._supervisors[supervisor.id]
        datasource = specs.datasource(supervisor.spec)
        tombstone = {"type": "NoopSupervisorSpec", "id": None, "dataSources": [datasource]}
        self._add_to_history(supervisor.id, {**tombstone, "suspended": False, "source": "noop"})
        return json_response({"id": supervisor.id})

    def _add_to_history(self, id_: str, spec: Document) -> None:
        version = {"spec": spec, "version": self._behaviour.time()}
        self.history[id_] = [version, *self.history.get(id_, [])]


def datasource_of(document: Document) -> str:
    """Return a supervisor's datasource, which for a scheduled batch defaults to its query's."""
    inner = document.get("spec")
    query = inner.get("query") if isinstance(inner, dict) else None
    if document.get("type") == "scheduled_batch" and isinstance(query, str):
        return specs.datasource(document) or sql.ingestion_target(query)
    return specs.datasource(document)


def unknown_type(name: str, java_class: str, types: Sequence[str]) -> Response:
    """Return the error for a type that no loaded extension provides."""
    text = (
        "Please make sure to load all the necessary extensions and jars with type "
        f"'{name}' on 'druid/coordinator' service. Could not resolve type id '{name}' as a "
        f"subtype of `{java_class}` known type ids = [{', '.join(types)}]"
    )
    return error(400, text)


def _check_io(kind: str, document: Document) -> None:
    inner = document.get("spec")
    io = (inner if isinstance(inner, dict) else document).get("ioConfig") or {}
    cause = ""
    if kind == "kinesis" and not io.get("stream"):
        cause = "stream"
    elif kind == "kafka" and not (io.get("topic") or io.get("topicPattern")):
        cause = "Either topic or topicPattern must be specified"
    elif kind == "kafka" and "consumerProperties" not in io:
        cause = "consumerProperties"
    elif kind == "kafka" and "bootstrap.servers" not in io["consumerProperties"]:
        cause = "consumerProperties must contain entry for [bootstrap.servers]"
    if cause:
        name = f"org.apache.druid.indexing.{kind}.supervisor.{kind.title()}SupervisorIOConfig"
        raise ErrorResponse(error(400, f"Cannot construct instance of `{name}`, problem: {cause}"))


def _check_stream(old: Document, new: Document) -> None:
    """Reject a change of stream or type; supervisors without a stream accept every update."""
    if old["type"] not in _STREAMS:
        return
    exception = "org.apache.druid.error.DruidException"
    if old["type"] != new["type"]:
        text = f"Cannot update supervisor spec from type[{old['type']}] to type[{new['type']}]"
        raise ErrorResponse(uncaught(f"{exception}: {text}"))
    before, after = old["ioConfig"]["stream"], new["ioConfig"]["stream"]
    if before != after:
        text = f"Update of the input source stream from [{before}] to [{after}]"
        raise ErrorResponse(
            uncaught(f"{exception}: {text} is not supported for a running supervisor.")
        )

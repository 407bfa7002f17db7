"""The simulator's tasks. Each ID is accepted once, unless its task was purged.

Nothing is ingested. A test decides how a task ends; in the demo, tasks end after a delay and
report the rows of their inline data.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from hooks_demo.druid import specs
from hooks_demo.druid.behaviour import Behaviour
from hooks_demo.druid.responses import (
    Document,
    ErrorResponse,
    druid_exception,
    exception,
    json_response,
    mislabelled,
    plain,
)
from metalocal.http_server import Response

_MAX_ID, _MAX_ERROR = 255, 1024
_TRACE = (
    "\n\tat org.apache.druid.Simulator.run(Simulator.java:1)\n\tat java.base/java.lang.Thread.run\n"
)
_OPT_IN = "druid.indexer.task.allowHadoopTaskExecution"
_HADOOP = {
    "removed": "The Apache Hadoop ingestion task was removed in Druid 37.0",
    "disabled": f"Hadoop tasks are not allowed to run on this cluster: set [{_OPT_IN}] to true",
}
_NO_VALID_ROWS = (
    "No valid rows for range partitioning. All rows may have invalid timestamps or multiple"
    " dimension values."
)
SQL = "query_controller"


@dataclass(slots=True)
class SimulatedTask:
    """A task as in Druid's metadata store, and its report."""

    id: str
    type: str
    datasource: str
    payload: Document = field(repr=False)
    created: str
    since: float
    state: Literal["RUNNING", "SUCCESS", "FAILED"] = "RUNNING"
    error: str = ""
    duration: int = -1
    report: Document | None = field(default=None, repr=False)
    runner_state: Literal["RUNNING", "PENDING", "WAITING"] = "RUNNING"

    @property
    def status(self) -> Document:
        """The `status` of GET /status."""
        return {
            "id": self.id,
            "groupId": self.payload.get("groupId", self.id),
            "type": self.type,
            "createdTime": self.created,
            "queueInsertionTime": "1970-01-01T00:00:00.000Z",
            "statusCode": self.state,
            "status": self.state,
            "runnerStatusCode": self.runner_state if self.state == "RUNNING" else "WAITING",
            "duration": self.duration,
            "location": {"host": None, "port": -1, "tlsPort": -1},
            "dataSource": self.datasource,
            "errorMsg": _shortened(self.error) or None,
        }


class Tasks(Mapping[str, SimulatedTask]):
    """All tasks that Druid has not purged, by ID."""

    def __init__(self, behaviour: Behaviour) -> None:
        self._behaviour = behaviour
        self._tasks: dict[str, SimulatedTask] = {}

    def __getitem__(self, task_id: str) -> SimulatedTask:
        return self._tasks[task_id]

    def __iter__(self) -> Iterator[str]:
        return iter(self._tasks)

    def __len__(self) -> int:
        return len(self._tasks)

    def add(self, task_id: str, kind: str, datasource: str, payload: Document) -> SimulatedTask:
        """Start a task.

        Raises:
            ErrorResponse: the ID exists or is too long, or the queue is full.
        """
        if task_id in self._tasks:
            raise ErrorResponse(
                druid_exception(400, f"Task[{task_id}] already exists", code="entryAlreadyExists")
            )
        if len(task_id) > _MAX_ID:
            text = f"Encountered metadata exception for task [{task_id}]"
            raise ErrorResponse(druid_exception(500, text, category="RUNTIME_FAILURE"))
        if sum(task.state == "RUNNING" for task in self.values()) >= self._behaviour.queue:
            text = f"Task queue already contains [{self._behaviour.queue}] tasks."
            raise ErrorResponse(
                json_response(exception(text, category="CAPACITY_EXCEEDED"), status=429)
            )
        now = self._behaviour.now()
        task = SimulatedTask(task_id, kind, datasource, payload, self._behaviour.time(), now)
        self._tasks[task_id] = task
        if kind == "index_hadoop" and (error := _HADOOP.get(self._behaviour.hadoop_tasks)):
            task.state, task.error = "FAILED", error
        if kind == "index" and not specs.has_input(payload):
            # This type still accepts a firehose, which Druid 26 removed, and then fails.
            self.fail(task_id, "java.lang.NullPointerException: inputSource")
        return task

    def succeed(self, task_id: str, *, processed: int | None = None, unparseable: int = 0) -> None:
        """Complete a task; by default it has read the rows of its inline data."""
        task = self._ended(task_id)
        task.state = "SUCCESS"
        if processed is None:
            without_timestamp = specs.rows_without_timestamp(task.payload)
            processed = specs.rows(task.payload) - without_timestamp
            unparseable += without_timestamp
        if unparseable and not processed and specs.has_range_partitions(task.payload):
            task.error = _NO_VALID_ROWS  # it ends before it writes a report
        else:
            task.report = _report(task, processed, unparseable, (), failed=False)

    def select_nothing(self, task_id: str) -> None:
        """Complete an SQL task whose query has no rows."""
        if self[task_id].payload["sqlQueryContext"].get("failOnEmptyInsert") is True:
            self.fail(task_id, "InsertCannotBeEmpty: No rows to insert")
        else:
            self.succeed(task_id, processed=0)

    def fail(
        self,
        task_id: str,
        error: str,
        *,
        parse_errors: Sequence[str] = (),
        processed: int = 0,
        reported: bool = True,
    ) -> None:
        """Fail a task.

        Args:
            task_id: the task.
            error: its error; for SQL, "Code: message".
            parse_errors: the messages for rows that could not be parsed.
            processed: the number of rows that could.
            reported: whether it has a report; a task that never started has none.
        """
        task = self._ended(task_id)
        task.state = "FAILED"
        task.error = error if task.type == SQL else error + _TRACE
        if task.type == "index_hadoop" and parse_errors:
            task.error = "{}"
        if reported:
            task.report = _report(task, processed, len(parse_errors), parse_errors, failed=True)

    def end(self, task_id: str) -> None:
        """Complete the shutdown of a task."""
        task = self._ended(task_id)
        task.state, task.error, task.duration = "FAILED", "Shutdown request from user", -1

    def forget(self, task_id: str) -> None:
        """Purge a task, as Druid's cleanup does."""
        del self._tasks[task_id]

    def advance(self) -> None:
        """Complete the tasks for which the demo's timer has expired."""
        for task in self.values():
            if task.state != "RUNNING" or not self._behaviour.is_due(task.since):
                continue
            if specs.exceeds_parse_limit(task.payload):
                self.fail(task.id, "java.lang.RuntimeException: Max parse exceptions exceeded")
            else:
                self.succeed(task.id)

    def handle(self, method: str, task_id: str, operation: str) -> Response:
        """Handle a request for an existing task."""
        task = self[task_id]
        match (method, operation):
            case ("GET", "status"):
                return json_response({"task": task_id, "status": task.status})
            case ("GET", ""):
                return json_response({"task": task_id, "payload": task.payload})
            case ("GET", "reports"):
                return self._reported(task)
            case ("POST", "shutdown"):
                if task.state == "RUNNING" and not self._behaviour.lingering:
                    self.end(task_id)
                return json_response({"task": task_id})
            case _:
                return Response(405)

    def _reported(self, task: SimulatedTask) -> Response:
        if task.report is not None:
            return json_response(task.report)
        if task.state == "RUNNING":
            return json_response({"error": f"Can't find chatHandler for handler[{task.id}]"})
        text = "No task reports were found for this task. "
        return mislabelled(404, f"{text}The task may not exist, or it may not have completed yet.")

    def _ended(self, task_id: str) -> SimulatedTask:
        task = self[task_id]
        task.duration = max(1, int((self._behaviour.now() - task.since) * 1000))
        return task


def unknown(task_id: str) -> Response:
    """Return the error for an unknown task."""
    return plain(404, f"Cannot find any task with id: [{task_id}]")


def _report(
    task: SimulatedTask, processed: int, unparseable: int, errors: Sequence[str], *, failed: bool
) -> Document:
    if task.type == SQL:
        return {"multiStageQuery": _entry(task, "multiStageQuery", _stages(task, processed))}
    counts = {
        "processed": processed,
        "processedBytes": 0,
        "processedWithError": 0,
        "thrownAway": 0,
        "unparseable": unparseable,
    }
    events = [{"input": "", "errorType": "unparseable", "details": [text]} for text in errors]
    payload = {
        "ingestionState": "BUILD_SEGMENTS" if failed else "COMPLETED",
        "unparseableEvents": {"determinePartitions": [], "buildSegments": events},
        "rowStats": {"determinePartitions": dict.fromkeys(counts, 0), "buildSegments": counts},
        "errorMsg": task.error or None,
    }
    if task.type == "index_hadoop":
        rows = {
            "rowsProcessed": processed,
            "rowsProcessedWithErrors": 0,
            "rowsUnparseable": unparseable,
            "rowsThrownAway": 0,
        }
        phases = dict.fromkeys(("determinePartitions", "buildSegments"), rows)
        payload |= {"unparseableEvents": None, "rowStats": phases}
    return {"ingestionStatsAndErrors": _entry(task, "ingestionStatsAndErrors", payload)}


def _entry(task: SimulatedTask, kind: str, payload: Document) -> Document:
    return {"type": kind, "taskId": task.id, "payload": payload}


def _stages(task: SimulatedTask, processed: int) -> Document:
    status: Document = {"status": task.state, "durationMs": task.duration}
    if task.error:
        code, _, text = task.error.partition(": ")
        status["errorReport"] = {
            "taskId": task.id,
            "error": {"errorCode": code, **({"errorMessage": text} if text else {})},
            "exceptionStackTrace": f"java.lang.RuntimeException: {task.error}{_TRACE}",
        }
    progress = {
        "type": "segmentGenerationProgress",
        "rowsProcessed": processed,
        "rowsPersisted": processed,
        "rowsMerged": processed,
        "rowsPushed": processed,
    }
    counters = {"1": {"0": {"segmentGenerationProgress": progress}}}
    return {"status": status, "stages": [], "counters": {} if task.error else counters}


def _shortened(text: str) -> str:
    """Omit the middle of a long error, as Druid does in a task's status."""
    if len(text) <= _MAX_ERROR:
        return text
    half = _MAX_ERROR // 2 - 20
    return f"{text[:half]}...{len(text) - 2 * half} characters omitted...{text[-half:]}"

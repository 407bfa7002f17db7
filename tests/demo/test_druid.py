"""The Druid simulator matches recorded response formats and advances tasks over time."""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
import requests

from hooks_demo.druid.server import Behaviour, DruidServer, User
from hooks_demo.druids import USER, LocalDruids
from hooks_demo.samples import opaque_secret
from hooks_demo.servers.certificates import Authority
from tests.support.druid.contract import kafka, native, noop, sql
from tests.support.druid.recordings import recording
from tests.support.server.forged_requests import ingestion

TASK, SUPERVISOR, SQL = (
    "/druid/indexer/v1/task",
    "/druid/indexer/v1/supervisor",
    "/druid/v2/sql/task",
)
ROW = "2026-03-01T00:00:00Z,A"
UNPRIVILEGED = User("a-password", read="", write="", external=False, config=False, state=False)


@pytest.fixture
def druid() -> Iterator[DruidServer]:
    with DruidServer() as druid:
        yield druid


def send(
    druid: DruidServer,
    method: str,
    path: str,
    body: bytes = b"",
    *,
    media: str = "application/json",
    auth: tuple[str, str] | None = None,
) -> requests.Response:
    headers = {"Content-Type": media}
    return requests.request(
        method, druid.url + path, data=body, headers=headers, auth=auth, timeout=5
    )


def result_of(druid: DruidServer, path: str) -> object:
    return send(druid, "GET", path).json()


def shape(found: object) -> object:
    """Reduce a JSON value to the keys of its objects."""
    return sorted(found) if isinstance(found, dict) else type(found).__name__


def form(status: int, content_type: str | None, body: str) -> tuple[object, ...]:
    """Return what a client depends on: the status, the content type and the body's shape."""
    if body.lstrip().startswith("<"):
        title = re.search(r"<title>(Error \d+ [\w.]*)", body)
        return status, content_type, title and title[1]
    try:
        return status, content_type, shape(json.loads(body))
    except ValueError:
        return status, content_type, re.sub(r"\[.*\]", "[ID]", body)


@dataclass(frozen=True)
class Case:
    """How to make the simulator produce a recorded kind of response."""

    like: str
    method: str
    path: str
    body: bytes = b""
    media: str = "application/json"
    auth: tuple[str, str] | None = None
    before: Callable[[DruidServer], object] = lambda _: None


def submitted(path: str, body: bytes) -> Callable[[DruidServer], object]:
    return lambda druid: send(druid, "POST", path, body)


def with_users(druid: DruidServer) -> None:
    druid.behaviour.users = {"nobody": UNPRIVILEGED}


def with_users_and_task(druid: DruidServer) -> None:
    submitted(TASK, noop("t"))(druid)
    with_users(druid)


def terminated(druid: DruidServer) -> None:
    submitted(SUPERVISOR, kafka("ds"))(druid)
    send(druid, "POST", f"{SUPERVISOR}/ds/terminate")


def led_by(overlord: str) -> Callable[[DruidServer], object]:
    return lambda druid: setattr(druid.behaviour, "overlord", overlord)


CASES = (
    Case("33/n33", "POST", TASK, native("ds", ROW, task_id="t")),
    Case("33/n33-dup", "POST", TASK, noop("t"), before=submitted(TASK, noop("t"))),
    Case("33/mal33", "POST", TASK, b'{"t'),
    Case("37/empty-object", "POST", TASK, b"{}"),
    Case("37/unknown-type", "POST", TASK, b'{"type": "no_such_type"}'),
    Case("33/unk33", "GET", f"{TASK}/nope/status"),
    Case("37/noop-running-status", "GET", f"{TASK}/t/status", before=submitted(TASK, noop("t"))),
    Case("37/noop-shutdown", "POST", f"{TASK}/t/shutdown", before=submitted(TASK, noop("t"))),
    Case("37/down-post", "POST", TASK, noop("t"), before=led_by("down")),
    Case("37auth/post-nohdr", "POST", TASK, noop("t"), before=with_users),
    Case("37auth/post-wrongpw", "POST", TASK, noop("t"), auth=("nobody", "x"), before=with_users),
    Case(
        "37auth/status-nobody",
        "GET",
        f"{TASK}/t/status",
        auth=("nobody", "a-password"),
        before=with_users_and_task,
    ),
    Case("33/k-create", "POST", SUPERVISOR, kafka("ds")),
    Case(
        "33/k2-suspend-again",
        "POST",
        f"{SUPERVISOR}/ds/suspend",
        before=submitted(SUPERVISOR, kafka("ds", suspended=True)),
    ),
    Case("33/k2-get-after", "GET", f"{SUPERVISOR}/ds", before=terminated),
    Case("37/unknown-sup-suspend", "POST", f"{SUPERVISOR}/nope/suspend"),
    Case("27/sql-own-id", "POST", SQL, sql("ds", "q")),
    Case("27/sql-own-id-dup", "POST", SQL, sql("ds", "q"), before=submitted(SQL, sql("ds", "q"))),
    Case("27/sql-bad-syntax", "POST", SQL, b'{"query": "SELEC"}'),
    Case(
        "33/sql33-task",
        "POST",
        SQL,
        sql("ds", "q"),
        before=lambda druid: setattr(druid.behaviour, "sql", False),
    ),
    Case("37/rules-unknown-ds", "GET", "/druid/coordinator/v1/rules/nope"),
    Case("37/unknown-path", "GET", "/druid/indexer/v1/nothing"),
)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.like)
def test_simulator_response_format_matches_recording(druid: DruidServer, case: Case) -> None:
    case.before(druid)
    response = send(druid, case.method, case.path, case.body, media=case.media, auth=case.auth)
    real = recording(case.like)
    found = form(response.status_code, response.headers.get("Content-Type"), response.text)
    assert found == form(real.status, real.headers.get("Content-Type"), real.body)
    assert response.headers.get("WWW-Authenticate") == real.headers.get("WWW-Authenticate")


@pytest.mark.parametrize(
    ("query", "datasource"),
    [
        # Druid 34 and later: DruidSqlParser adds SET statements to the context.
        ("SET maxNumTasks = 3;\nINSERT INTO ds SELECT 1 PARTITIONED BY ALL", "ds"),
        # An export writes files: IngestHandler.validateExport rejects PARTITIONED BY, and
        # MSQControllerTask.getDataSourceForTaskMetadata gives it the datasource of a SELECT.
        ("INSERT INTO EXTERN(local(exportPath => '/x')) AS CSV SELECT 1", "__query_select"),
    ],
)
def test_simulator_accepts_set_and_export_statements(
    druid: DruidServer, query: str, datasource: str
) -> None:
    response = send(druid, "POST", SQL, json.dumps({"query": query}).encode())
    assert response.status_code == 202
    assert druid.tasks[response.json()["taskId"]].datasource == datasource


def test_simulator_completes_tasks_after_configured_time() -> None:
    now = 1_000_000.0
    with DruidServer(Behaviour(seconds=3, now=lambda: now)) as druid:
        for path, body in {
            TASK: native("ds", ROW, ROW, task_id="t"),
            SQL: sql("ds", "q"),
            SUPERVISOR: kafka("ds"),
        }.items():
            send(druid, "POST", path, body)
        result_of(druid, "/status")
        assert [task.state for task in druid.tasks.values()] == ["RUNNING", "RUNNING"]
        now += 3
        result_of(druid, "/status")
        assert [task.state for task in druid.tasks.values()] == ["SUCCESS", "SUCCESS"]
        assert druid.supervisors["ds"].state == "RUNNING"
        native_report = result_of(druid, f"{TASK}/t/reports")
        sql_report = result_of(druid, f"{TASK}/query-q/reports")
    assert isinstance(native_report, dict)
    assert isinstance(sql_report, dict)
    native_rows = native_report["ingestionStatsAndErrors"]["payload"]["rowStats"]["buildSegments"]
    assert native_rows["processed"] == 2
    progress = sql_report["multiStageQuery"]["payload"]["counters"]["1"]["0"]
    assert progress["segmentGenerationProgress"]["rowsProcessed"] == 2


def test_external_druid_url_replaces_simulator(tmp_path: Path) -> None:
    with ExitStack() as stack:
        druids = LocalDruids.start(Authority(tmp_path), "https://druid.example.org", stack)
        (service,) = druids.needed([ingestion("druid")])
    assert druids.simulator is None
    assert service["spec"] == {
        "type": "ExternalName",
        "externalName": "druid.example.org",
        "ports": [{"name": "https", "port": 443}],
    }


def test_ingestions_with_and_without_auth_share_router(tmp_path: Path) -> None:
    with ExitStack() as stack:
        druids = LocalDruids.start(Authority(tmp_path), "", stack)
        plain = ingestion("druid")
        login = ingestion("druid")
        login["spec"]["auth"] = {"secretRef": {"name": "login"}}
        created = druids.needed([plain, login, plain])
        (service,) = (each for each in created if each["kind"] == "Service")
        (port,) = service["spec"]["ports"]
        ca_file = str(druids.ca_file)
        logins = (None, (USER, "not it"))
        url = f"https://localhost:{port['port']}/status"
        responses = [requests.get(url, auth=login, verify=ca_file, timeout=9) for login in logins]
    assert [response.status_code for response in responses] == [200, 401]


def test_simulator_accepts_the_password_of_each_secret_for_one_username(tmp_path):
    objects = []
    for name in ("first", "second"):
        user = ingestion("druid")
        user["spec"]["auth"] = {"secretRef": {"name": name, "namespace": "secrets"}}
        values = {"OperatorUserName": "admin", "OperatorPassword": f"{name}\n"}
        objects += [user, opaque_secret("secrets", name, values)]
    with ExitStack() as stack:
        druids = LocalDruids.start(Authority(tmp_path), "", stack)
        druids.adopt_secrets(objects)
        url = f"{druids.secured.url}/status"
        responses = [
            requests.get(url, auth=("admin", password), verify=str(druids.ca_file), timeout=9)
            for password in ("first", "second", "third")
        ]
    assert [response.status_code for response in responses] == [200, 200, 401]

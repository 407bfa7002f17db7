"""Contract tests for batch tasks, valid for any Druid with native ingestion."""

import json
from collections.abc import Callable
from datetime import timedelta

import pytest

from hooks.clients.druid import cluster as client
from hooks.clients.druid.values import Report, Rows, Supervisor, WriteResult
from hooks.core.errors import Unavailable
from tests.support.druid.contract import ROWS, ContractServer, ended, name, native, noop

pytestmark = pytest.mark.matrix


def is_accepted(write: Callable[[], WriteResult]) -> bool:
    """Return whether a write was accepted; older Coordinators reject with an empty 500."""
    try:
        return write().accepted
    except Unavailable:
        return False


def test_batch_task_runs_under_requested_id(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    datasource = name()
    response = cluster.submit("task", native(datasource, *ROWS, task_id=task_id), id=task_id)
    assert response.accepted is True
    assert response.id == task_id
    assert response.exists is False
    task = ended(druid, task_id)
    assert task.id == task_id
    assert task.state == "SUCCESS"
    assert task.type == "index_parallel"
    assert task.datasource == datasource
    assert task.error == ""
    assert task.created.endswith("Z")
    druid.until(lambda: cluster.report(task_id) is not None)
    assert cluster.report(task_id) == Report(rows=Rows(2))
    payload = cluster.payload(task_id)
    assert payload is not None
    assert payload["id"] == task_id
    assert payload["type"] == "index_parallel"


def test_duplicate_task_id_is_rejected(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    body = native(name(), *ROWS, task_id=task_id)
    first = cluster.submit("task", body, id=task_id)
    assert first.accepted
    while_it_runs = cluster.submit("task", body, id=task_id)
    ended(druid, task_id)
    afterwards = cluster.submit("task", body, id=task_id)
    for response in (while_it_runs, afterwards):
        assert response.code == 400
        assert response.id is None
        assert response.exists is True


def test_unparseable_row_is_reported(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    rows = (ROWS[0], "not a time,B")
    body = native(name(), *rows, task_id=task_id, maxParseExceptions=0, maxSavedParseExceptions=5)
    response = cluster.submit("task", body, id=task_id)
    assert response.accepted
    error = "org.apache.druid.java.util.common.RE: Max parse exceptions[0] exceeded"
    druid.simulate_parse_failure(task_id, error, "Timestamp[not a time] is unparseable!")
    task = ended(druid, task_id)
    assert task.state == "FAILED"
    assert task.error.splitlines()[0] == error
    druid.until(lambda: cluster.report(task_id) is not None)
    report = cluster.report(task_id)
    assert report is not None
    assert report.error.splitlines()[0] == error
    assert report.rows == Rows(1, unparseable=1)
    assert [one.startswith("Timestamp[not a time]") for one in report.parse_errors] == [True]


def test_shut_down_fails_running_task(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    response = cluster.submit("task", noop(task_id), id=task_id)
    assert response.accepted
    running = cluster.task(task_id)
    assert running is not None
    assert running.state == "RUNNING"
    assert running.duration_ms is None
    cluster.shut_down(task_id)
    stopped = ended(druid, task_id)
    assert stopped.state == "FAILED"
    assert stopped.error == "Shutdown request from user"
    cluster.shut_down(task_id)
    assert cluster.report(task_id) is None


def test_unknown_task_has_no_status_payload_or_report(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    assert cluster.task(task_id) is None
    assert cluster.payload(task_id) is None
    assert cluster.report(task_id) is None
    cluster.shut_down(task_id)


def test_task_id_may_contain_url_reserved_characters(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = f"lot 100% été 東京:1?x=#~+&{name()}"
    response = cluster.submit("task", noop(task_id), id=task_id)
    assert response.id == task_id
    found = cluster.task(task_id)
    assert found is not None
    assert found.id == task_id
    duplicate = cluster.submit("task", noop(task_id), id=task_id)
    assert duplicate.exists
    cluster.shut_down(task_id)
    assert ended(druid, task_id).state == "FAILED"


def test_invalid_task_spec_is_rejected(druid: ContractServer) -> None:
    cluster = druid.cluster()
    unknown = cluster.submit("task", b'{"type": "no_such_type"}')
    assert unknown.code == 400
    assert unknown.accepted is False
    assert "Could not resolve type id 'no_such_type'" in unknown.text
    broken = cluster.submit("task", b'{"type": ')
    assert broken.code == 500
    assert broken.accepted is False
    assert "com.fasterxml.jackson" in broken.text
    assert not broken.transient
    misnamed = cluster.submit("task", native("a/b", *ROWS))
    assert misnamed.code == 400


def test_firehose_input_is_unsupported(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    document = json.loads(native(name(), *ROWS))
    io = document["spec"]["ioConfig"]
    io["firehose"] = io.pop("inputSource")
    refused = cluster.submit("task", json.dumps(document).encode())
    assert refused.code == 400
    assert refused.transient is False
    # Newer versions accept a task of type index, and check its input source when it runs.
    spec = {
        **document["spec"],
        "ioConfig": {**io, "type": "index"},
        "tuningConfig": {"type": "index"},
    }
    simple = json.dumps({"type": "index", "id": task_id, "spec": spec}).encode()
    response = cluster.submit("task", simple, id=task_id)
    assert not response.accepted or ended(druid, task_id).state == "FAILED"


def test_compaction_is_written_and_removed(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    response = cluster.set_compaction(datasource, {"skipOffsetFromLatest": "P2D"})
    assert response.code == 200
    assert response.id == datasource
    assert response.accepted is True
    assert cluster.supervisor_spec(f"autocompact__{datasource}") is None
    cluster.delete_compaction(datasource)
    cluster.delete_compaction(datasource)
    assert not is_accepted(
        lambda: cluster.set_compaction(datasource, {"skipOffsetFromLatest": 1.5})
    )


def test_rules_are_written_and_removed(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    for rules in ([{"type": "loadForever"}, {"type": "dropForever"}], []):
        response = cluster.set_rules(datasource, rules)
        assert response == WriteResult(200, datasource, "")
    assert not is_accepted(lambda: cluster.set_rules(datasource, [{"type": "no_such_rule"}]))


@pytest.mark.parametrize("datasource", ["history", "taskslots"])
def test_datasource_may_share_name_with_api_route(druid: ContractServer, datasource: str) -> None:
    cluster = druid.cluster()
    rules_response = cluster.set_rules(datasource, [{"type": "dropForever"}])
    assert rules_response.accepted
    assert cluster.rules(datasource) == [{"type": "dropForever"}]
    compaction_response = cluster.set_compaction(datasource, {"skipOffsetFromLatest": "P2D"})
    assert compaction_response.accepted
    cluster.delete_compaction(datasource)
    assert cluster.compaction(datasource) is None
    assert cluster.supervisor_spec(datasource) is None


def test_running_tasks_lists_task_until_it_ends(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    response = cluster.submit("task", noop(task_id), id=task_id)
    assert response.accepted
    assert task_id in cluster.running_tasks("none")
    cluster.shut_down(task_id)
    ended(druid, task_id)
    assert task_id not in cluster.running_tasks("none")


def test_tasks_are_listed_by_type_and_datasource(druid: ContractServer) -> None:
    cluster = druid.cluster()
    task_id = name()
    datasource = name()
    response = cluster.submit("task", native(datasource, *ROWS, task_id=task_id), id=task_id)
    assert response.accepted
    assert [task.id for task in cluster.tasks("index_parallel", datasource)] == [task_id]
    created = ended(druid, task_id).created
    (listed,) = cluster.tasks("index_parallel", datasource)
    assert listed.id == task_id
    assert listed.state == "SUCCESS"
    assert listed.created == created
    assert listed in cluster.tasks("index_parallel")
    assert cluster.tasks("compact", datasource) + cluster.tasks("index_parallel", name()) == []


def test_negative_age_of_tasks_is_an_error(druid: ContractServer) -> None:
    supervisor = Supervisor("any", "RUNNING", datasource=name())
    with pytest.raises(Unavailable, match="internal server error"):
        druid.cluster().supervisor_tasks(supervisor, "kafka", timedelta(seconds=-1))


def test_finished_tasks_are_limited_before_they_are_filtered_by_type(druid, monkeypatch):
    cluster = druid.cluster()
    datasource = name()
    supervisor = Supervisor(datasource, "RUNNING", datasource=datasource)
    older = json.loads(native(datasource, *ROWS, task_id=name()))
    newer = json.loads(noop(name())) | {"dataSource": datasource, "runTime": 1}
    for task in (older | {"groupId": f"index_parallel_{datasource}"}, newer):
        cluster.submit("task", json.dumps(task).encode())
        ended(druid, task["id"])
    counts = []
    for limit in (1, 2):
        monkeypatch.setattr(client, "_MAX_FINISHED_TASKS", limit)
        counts.append(len(cluster.supervisor_tasks(supervisor, "parallel", None)))
    assert counts == [0, 1]

"""Contract tests for supervisors, valid for Druid 33 and later with Kafka ingestion.

No broker is needed: Druid accepts a supervisor whose brokers it cannot reach.
"""

import contextlib
import json
from collections.abc import Callable

import pytest

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Supervisor
from hooks.core.errors import Unavailable
from tests.support.druid.contract import ContractServer, kafka, name
from tests.support.druid.real.releases import STREAMING

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])


def ignoring_timeout(change: Callable[[], None]) -> None:
    """Send a stop request, and ignore a timeout: stopping can take longer than one call."""
    with contextlib.suppress(Unavailable):
        change()


def seen(cluster: Cluster, supervisor_id: str) -> Supervisor:
    found = cluster.supervisor(supervisor_id)
    assert found is not None
    return found


def terminate(druid: ContractServer, supervisor_id: str) -> None:
    """Terminate a supervisor, and wait until Druid no longer lists it."""
    cluster = druid.cluster()
    ignoring_timeout(lambda: cluster.terminate(supervisor_id))
    druid.until(lambda: cluster.supervisor(supervisor_id) is None)


def test_supervisor_id_defaults_to_datasource(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    response = cluster.submit("supervisor", kafka(datasource))
    assert response.id == datasource
    found = seen(cluster, datasource)
    assert found.id == datasource
    assert found.datasource == datasource
    assert found.stream == "contract"
    assert found.suspended is False
    assert found.healthy is True
    terminate(druid, datasource)


def test_supervisor_is_listed_until_it_is_terminated(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    cluster.submit("supervisor", kafka(datasource, suspended=True))
    assert datasource in cluster.supervisor_ids()
    terminate(druid, datasource)
    assert datasource not in cluster.supervisor_ids()


def test_stored_spec_has_submitted_fields_and_defaults(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    marker = {"owner": "a-uid"}
    response = cluster.submit("supervisor", kafka(datasource, context=marker, suspended=True))
    assert response.accepted
    spec = cluster.supervisor_spec(datasource)
    assert spec is not None
    assert spec["type"] == "kafka"
    assert spec["context"] == marker
    assert spec["suspended"] is True
    io = spec["spec"]["ioConfig"]
    assert io["topic"] == "contract"
    assert io["taskCount"] == 1
    assert io["replicas"] == 1
    assert io["taskDuration"] == "PT1800S"
    assert spec["dataSchema"] == spec["spec"]["dataSchema"]
    assert spec["dataSchema"]["dimensionsSpec"]["dimensions"][0]["name"] == "dock"
    terminate(druid, datasource)


def test_suspend_and_resume_are_idempotent(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    response = cluster.submit("supervisor", kafka(datasource, suspended=True))
    assert response.accepted
    assert seen(cluster, datasource).suspended
    cluster.suspend(datasource)
    cluster.resume(datasource)
    assert not seen(cluster, datasource).suspended
    cluster.resume(datasource)
    ignoring_timeout(lambda: cluster.suspend(datasource))
    druid.until(lambda: seen(cluster, datasource).suspended is True)
    terminate(druid, datasource)


def test_resubmitting_without_suspended_resumes_supervisor(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    first = cluster.submit("supervisor", kafka(datasource, suspended=True))
    assert first.accepted
    second = cluster.submit("supervisor", kafka(datasource))
    assert second.accepted
    assert not seen(cluster, datasource).suspended
    terminate(druid, datasource)


def test_last_spec_is_available_until_termination(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    first, second = (kafka(datasource, task_count=n, suspended=True) for n in (1, 2))
    for body in (first, first, second):
        response = cluster.submit("supervisor", body)
        assert response.id == datasource
    last = cluster.last_spec(datasource)
    assert last is not None
    assert last["spec"]["ioConfig"]["taskCount"] == 2
    terminate(druid, datasource)
    assert cluster.last_spec(datasource) is None


def test_terminate_removes_spec_and_is_idempotent(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    response = cluster.submit("supervisor", kafka(datasource, suspended=True))
    assert response.accepted
    terminate(druid, datasource)
    cluster.terminate(datasource)
    assert cluster.supervisor_spec(datasource) is None


def test_unknown_supervisor_has_no_status_spec_or_history(druid: ContractServer) -> None:
    cluster = druid.cluster()
    datasource = name()
    assert cluster.supervisor(datasource) is None
    assert cluster.supervisor_spec(datasource) is None
    assert cluster.last_spec(datasource) is None
    cluster.terminate(datasource)


def test_scheduled_and_compaction_supervisors_keep_only_inner_context(
    druid: ContractServer,
) -> None:
    """Druid drops their top-level context, and returns the one inside `spec`."""
    cluster = druid.cluster()
    datasource = name()
    query = f"REPLACE INTO {datasource} OVERWRITE ALL SELECT 1 AS x PARTITIONED BY ALL"
    schedule = {
        "type": "scheduled_batch",
        "id": datasource,
        "dataSource": datasource,
        "schedulerConfig": {"type": "unix", "schedule": "0 3 * * *"},
        "spec": {"query": query, "context": {"owner": "a-uid"}},
        "context": {"owner": "lost"},
        "suspended": True,
    }
    compaction = {
        "type": "autocompact",
        "spec": {"dataSource": datasource, "taskContext": {"owner": "a-uid"}},
    }
    for document, key in ((schedule, "context"), (compaction, "taskContext")):
        supervisor_id = cluster.submit("supervisor", json.dumps(document).encode()).id
        assert supervisor_id is not None
        copy = cluster.supervisor_spec(supervisor_id)
        assert copy is not None
        assert "context" not in copy
        assert copy["spec"][key] == {"owner": "a-uid"}
        assert copy["suspended"] is bool(document.get("suspended"))
        assert seen(cluster, supervisor_id).suspended is None
        terminate(druid, supervisor_id)


def test_invalid_supervisor_spec_is_rejected(druid: ContractServer) -> None:
    cluster = druid.cluster()
    unknown = cluster.submit("supervisor", b'{"type": "no_such_type"}')
    assert unknown.code == 400
    assert unknown.accepted is False
    broken = cluster.submit("supervisor", b'{"type": ')
    assert broken.code == 500
    assert broken.accepted is False
    homeless = kafka(name()).replace(b'"bootstrap.servers"', b'"client.id"')
    response = cluster.submit("supervisor", homeless)
    assert response.code == 400
    assert response.accepted is False
    assert "bootstrap.servers" in response.text

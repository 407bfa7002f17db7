"""Lifecycle of each ingestion type on a real API server, with a Druid simulator."""

from collections.abc import Iterator

import pytest

from hooks.shared import manifests
from hooks_demo.druid.server import DruidServer, Fault
from tests.e2e.apiserver.ingestions import druid, sample, sql_from_config_map, submitted
from tests.e2e.apiserver.refusals import refusals, rules
from tests.support.cluster.operation import Operation
from tests.support.docs.pages import ROOT

NAMESPACE = "druid"
BATCHES = ["native-batch", "sql", "index-hadoop"]
STREAMS = ["kafka", "kinesis", "supervisor"]
SAMPLES = sorted(
    path.stem.removeprefix("druidingestion-")
    for path in (ROOT / "samples").glob("druidingestion-*.yaml")
)
IMMUTABLE = {
    "druidCluster": (
        "spec.druidCluster is immutable once something was submitted: restore the previous value,"
        " or create another DruidIngestion"
    ),
    "ingestion.type": (
        "spec.ingestion.type is immutable once something was submitted: restore the previous value,"
        " or create another DruidIngestion"
    ),
}


@pytest.fixture(scope="module")
def server(operation: Operation) -> Iterator[DruidServer]:
    with druid(operation, NAMESPACE, seconds=0.2) as server:
        yield server


@pytest.mark.usefixtures("server")
@pytest.mark.parametrize("name", SAMPLES)
def test_sample_passes_server_dry_run(operation: Operation, name: str) -> None:
    path = str(ROOT / "samples" / f"druidingestion-{name}.yaml")
    output = operation.administrator.kubectl("apply", "--dry-run=server", "-f", path)
    assert output.endswith(" created (server dry run)\n")


@pytest.mark.variants("release", keep="sql|kafka")
@pytest.mark.parametrize("kind", BATCHES + STREAMS)
def test_sample_becomes_ready_and_is_deleted(
    operation: Operation, server: DruidServer, kind: str
) -> None:
    admin = operation.administrator
    wanted = sample(kind)
    name = manifests.name(wanted)
    before = len(server.submissions)
    admin.apply(wanted)
    found = operation.await_ready("druidin", name, NAMESPACE)
    task = found["status"]["taskId"]
    state = "Running" if kind in STREAMS else "Succeeded"
    line = admin.kubectl("get", "druidin", name, "-n", NAMESPACE, "--no-headers").split()
    assert line[:-1] == [name, kind, task, state, "True"]
    assert len(server.submissions) == before + 1
    assert (task in server.supervisors) == (kind in STREAMS)
    admin.kubectl("delete", "druidin", name, "-n", NAMESPACE, "--timeout=60s")
    assert task not in server.supervisors


@pytest.mark.usefixtures("server")
def test_idle_ingestion_causes_no_status_writes(operation: Operation) -> None:
    """A status that the API server prunes or defaults would be rewritten on every sync."""
    wanted = sample("native-batch")
    named = ("druidin", manifests.name(wanted), NAMESPACE)
    operation.administrator.apply(wanted)
    operation.await_ready(*named)

    def resync() -> object:
        for _ in range(2):
            operation.trigger_sync(*named)
        return operation.get(*named)["status"]

    before = resync()
    writes = operation.status_writes()
    after = resync()
    assert after == before
    assert operation.status_writes() == writes


@pytest.mark.usefixtures("server")
@pytest.mark.parametrize(
    ("field", "change"),
    [
        ("druidCluster", {"druidCluster": "another"}),
        ("ingestion.type", {"ingestion": sample("kafka")["spec"]["ingestion"]}),
    ],
    ids=IMMUTABLE,
)
def test_cluster_and_type_are_immutable_after_submission(
    operation: Operation, field: str, change: dict[str, object]
) -> None:
    wanted = sql_from_config_map(NAMESPACE)
    submitted(operation, wanted)
    wanted["spec"] |= change
    assert refusals(operation, wanted) == [f"spec.{field}: Invalid value: {IMMUTABLE[field]}"]


def test_every_validation_rule_is_covered() -> None:
    assert set(rules("druidingestions")) == set(IMMUTABLE.values())


def test_namespace_deletion_completes_with_running_task(operation: Operation) -> None:
    with druid(operation, "draining", seconds=None) as server:
        found = submitted(operation, sql_from_config_map("draining"))
        assert server.tasks[found["status"]["taskId"]].state == "RUNNING"
        operation.administrator.kubectl("delete", "namespace", "draining", "--timeout=120s")


def test_shared_compaction_is_removed_with_last_ingestion(operation: Operation) -> None:
    """Needs the CRD's selectable field, and permission to list."""
    with druid(operation, "sharing", seconds=0.2) as server:
        for name in ("april", "may"):
            wanted = sample("native-batch") | {"metadata": {"name": name, "namespace": "sharing"}}
            schema = wanted["spec"]["ingestion"]["nativeSpec"]["spec"]["dataSchema"]
            schema["dataSource"] = "a,b!=c\\ d"  # has the operators of a field selector
            wanted["spec"]["ingestion"]["compaction"] = {"skipOffsetFromLatest": "P1D"}
            operation.administrator.apply(wanted)
            operation.await_ready("druidin", name, "sharing")
        for name, configs in (("april", 1), ("may", 0)):
            operation.administrator.kubectl(
                "delete", "druidin", name, "-n", "sharing", "--timeout=60s"
            )
            assert len(server.coordinator.compaction) == configs


def test_status_stores_the_unconfirmed_writes_of_rules_and_compaction(operation):
    rules = [{"type": "loadByPeriod", "period": "P1M", "tieredReplicants": {"hot": 1}}]
    compaction = {"tuningConfig": {"partitionsSpec": {"type": "dynamic"}}}
    with druid(operation, "unconfirmed", seconds=0.2) as server:
        server.faults.append(Fault("POST", "/rules/", status=504, times=99))
        server.faults.append(Fault("POST", "/compaction", status=504, times=99, processed=True))
        wanted = sample("native-batch") | {"metadata": {"name": "load", "namespace": "unconfirmed"}}
        wanted["spec"]["ingestion"] |= {"rules": rules, "compaction": compaction}
        applied = submitted(operation, wanted)["status"]["applied"]
        assert applied["unconfirmed"] == [{"rules": rules}]
        assert applied["unconfirmedCompaction"] == [{"compaction": compaction}]
        assert len(server.coordinator.compaction) == 1

        operation.administrator.kubectl(
            "delete", "druidin/load", "-n", "unconfirmed", "--timeout=60s"
        )
        assert server.coordinator.compaction == {}

"""docs/guides/druid.md, with a simulated Druid."""

import pytest

from tests.e2e.apiserver.ingestions import LOGIN, druid, sample
from tests.support.docs.output import own_blocks
from tests.support.docs.pages import INGESTION
from tests.support.server.process import until

NAMESPACE = "druid"
BATCH = "Load a batch with SQL"
KAFKA = "Ingest from Kafka"


@pytest.fixture(scope="module")
def server(reader):
    with druid(reader.operation, NAMESPACE, seconds=0.2) as started:
        yield started


@pytest.fixture(autouse=True)
def admin(reader, server):  # noqa: ARG001  the cleanup needs Druid
    """The administrator, who deletes the ingestions after each test."""
    administrator = reader.operation.administrator
    yield administrator
    administrator.kubectl("delete", "druidin", "--all", "-n", NAMESPACE, "--timeout=60s")


def test_router_service_is_listed(reader):
    reader.follow(INGESTION, "Connect to Druid")


@pytest.mark.parametrize("title", ["Load a native batch", BATCH])
def test_batch_succeeds(reader, title):
    reader.follow(INGESTION, title)


def test_statement_in_a_config_map_is_run(reader, admin):
    query = sample("sql")["spec"]["ingestion"]["nativeSpec"]["query"]
    (admin.checkout / "tide-levels.sql").write_text(query)
    reader.follow(INGESTION, "Keep it in a ConfigMap")


def test_supervisor_runs_and_is_paused(reader, server):
    reader.follow(INGESTION, KAFKA)
    reader.follow(INGESTION, "Pause a stream")
    assert server.supervisors["gate_events"].suspended


def test_rules_and_compaction_reach_druid(reader, server):
    reader.follow(INGESTION, KAFKA)
    reader.follow(INGESTION, "Retention rules and compaction")
    until(lambda: "gate_events" in server.coordinator.compaction)
    assert "gate_events" in server.coordinator.rules


def test_why_names_the_missing_secret_and_creating_it_helps(reader, admin):
    secret = admin.get("secret", LOGIN, "-n", NAMESPACE)
    admin.kubectl("delete", "secret", LOGIN, "-n", NAMESPACE)
    manifest, *_ = own_blocks(INGESTION, BATCH)
    reader.apply(manifest.text)
    admin.kubectl("wait", "druidin/ferry-delays", "-n", NAMESPACE, "--for=condition=Ready=False")
    reader.follow(INGESTION, "When it fails", exit_codes=(1,))

    admin.apply(secret | {"metadata": {"name": LOGIN, "namespace": NAMESPACE}})
    reader.operation.trigger_sync("druidin", "ferry-delays", NAMESPACE)
    reader.operation.await_ready("druidin", "ferry-delays", NAMESPACE)

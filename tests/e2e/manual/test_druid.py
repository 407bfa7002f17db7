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


def columns(admin, name):
    """Return what `kubectl get` shows for an ingestion, without its name and age."""
    header, row = admin.kubectl("get", "druidin", name, "-n", NAMESPACE).splitlines()
    return dict(zip(header.split()[1:-1], row.split()[1:-1], strict=True))


def test_router_service_is_listed(reader):
    (command,) = own_blocks(INGESTION, "Connect to Druid")
    printed = reader.run(command.text)
    assert printed.split() == ["service/druid-routers"]


def test_native_batch_succeeds(reader):
    reader.follow(INGESTION, "Load a native batch")


def test_sql_batch_succeeds(reader):
    reader.follow(INGESTION, BATCH)
    ingestion = reader.operation.await_ready("druidin", "ferry-delays", NAMESPACE)
    assert ingestion["status"]["state"] == "Succeeded"


def test_statement_in_a_config_map_is_run(reader, admin):
    query = sample("sql")["spec"]["ingestion"]["nativeSpec"]["query"]
    (admin.checkout / "tide-levels.sql").write_text(query)
    reader.follow(INGESTION, "Keep it in a ConfigMap")
    ingestion = reader.operation.await_ready("druidin", "tide-levels", NAMESPACE)
    assert ingestion["status"]["state"] == "Succeeded"


def test_supervisor_runs_and_is_paused(reader, admin, server):
    running = {
        "TYPE": "kafka",
        "TASK/SUPERVISOR": "gate_events",
        "STATE": "Running",
        "READY": "True",
    }
    reader.follow(INGESTION, KAFKA)
    reader.operation.await_ready("druidin", "gate-events", NAMESPACE)
    assert columns(admin, "gate-events") == running

    reader.follow(INGESTION, "Pause a stream")
    admin.kubectl("wait", "druidin/gate-events", "-n", NAMESPACE, "--for=condition=Suspended")
    assert columns(admin, "gate-events") == running | {"STATE": "Suspended"}
    assert server.supervisors["gate_events"].suspended


def test_rules_and_compaction_reach_druid(reader, admin, server):
    reader.follow(INGESTION, KAFKA)
    reader.operation.await_ready("druidin", "gate-events", NAMESPACE)
    reader.follow(INGESTION, "Retention rules and compaction")
    applied = "--for=jsonpath={.status.applied.datasource}=gate_events"
    admin.kubectl("wait", "druidin/gate-events", "-n", NAMESPACE, applied)
    until(lambda: "gate_events" in server.coordinator.compaction)
    assert "gate_events" in server.coordinator.rules


def test_why_names_the_missing_secret_and_creating_it_helps(reader, admin):
    secret = admin.get("secret", LOGIN, "-n", NAMESPACE)
    admin.kubectl("delete", "secret", LOGIN, "-n", NAMESPACE)
    manifest, *_ = own_blocks(INGESTION, BATCH)
    reader.apply(manifest.text)
    admin.kubectl("wait", "druidin/ferry-delays", "-n", NAMESPACE, "--for=condition=Ready=False")
    (why,) = own_blocks(INGESTION, "When it fails")
    printed = " ".join(reader.run(why.text, exit_codes=(1,)).split())
    assert "ok NoOtherController ok Unchanged -> RouterFound" in printed
    assert "SecretNotFound: spec.auth.secretRef: there is no Secret druid/druid-login" in printed
    assert "add druid/ferry-delays to its druid.apache.org/allowed-ingestions" in printed
    assert printed.endswith(
        "Next: kubectl -n druid describe secrets docs/reference/druid-reasons.md#secretnotfound"
    )

    admin.apply(secret | {"metadata": {"name": LOGIN, "namespace": NAMESPACE}})
    reader.operation.trigger_sync("druidin", "ferry-delays", NAMESPACE)
    reader.operation.await_ready("druidin", "ferry-delays", NAMESPACE)

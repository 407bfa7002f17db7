"""Behaviour of the DruidIngestion CRD on a real API server."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from tests.e2e.chart.admin import Admin
from tests.support.manifests.files import CRDS, Manifest

NAMESPACE = "ingestions"
TIME = "2026-01-02T03:04:05Z"
ROWS = {"processed": 9_007_199_254_740_993, "withError": 0, "unparseable": 1, "thrownAway": 2}
STATUS = {
    "observedGeneration": 1,
    "state": "Running",
    "taskId": "clicks",
    "currentIngestionSpec.json": '{"type":"kafka"}',
    "type": "DruidIngestionControllerCreateSuccess",
    "message": "DruidIngestionControllerCreateSuccess",
    "status": "True",
    "reason": '{"id":"clicks"}',
    "lastUpdateTime": TIME,
    "compaction": {"any": {"thing": [1]}},
    "rules": [{"type": "loadForever"}],
    "applied": {"datasource": "clicks", "rules": "hash", "refused": "compaction/x", "error": "no"},
    "task": {
        "id": "clicks",
        "state": "RUNNING",
        "startTime": TIME,
        "durationSeconds": 2.5,
        "rows": ROWS,
        "error": "none",
    },
    "supervisor": {
        "id": "clicks",
        "state": "RUNNING",
        "detailedState": "CREATING_TASKS",
        "healthy": True,
        "suspended": False,
        "errors": ["one"],
    },
    "history": [
        {
            "id": "clicks",
            "attempt": 1,
            "specHash": "hash",
            "state": "Running",
            "type": "kafka",
            "druidCluster": "tiny",
            "datasource": "clicks",
            "submittedAt": TIME,
            "endedAt": TIME,
            "stoppingAt": TIME,
            "requestedId": "other",
            "rejectedWith": "hash",
            "copyHash": "hash",
            "adopted": True,
            "suspended": False,
            "rows": ROWS,
            "error": "none",
        }
    ],
    "conditions": [
        {
            "type": "Ready",
            "status": "True",
            "observedGeneration": 1,
            "lastTransitionTime": TIME,
            "reason": "SupervisorRunning",
            "message": "",
        }
    ],
}


def ingestion(name: str, **spec: Any) -> str:
    manifest: Manifest = {
        "apiVersion": "druid.apache.org/v1alpha1",
        "kind": "DruidIngestion",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"druidCluster": "tiny", "ingestion": {"type": "kafka", "spec": "{}"}, **spec},
    }
    return json.dumps(manifest)


@pytest.fixture(scope="module")
def served(admin: Admin) -> Iterator[Admin]:
    """Install the CRD, with one object that has been submitted to Druid."""
    admin.run("kubectl", "apply", "--server-side", "--force-conflicts", "-k", CRDS)
    admin.established()
    admin.run("kubectl", "create", "namespace", NAMESPACE)
    admin.run("kubectl", "create", "--validate=strict", "-f", "-", stdin=ingestion("clicks"))
    patch = json.dumps({"status": STATUS})
    target = ("druidingestion", "clicks", "-n", NAMESPACE, "--subresource=status")
    admin.run("kubectl", "patch", *target, "--type=merge", "-p", patch)
    yield admin
    admin.run("kubectl", "delete", "namespace", NAMESPACE)


def test_status_round_trips_unchanged(served: Admin) -> None:
    assert served.get("druidingestion", "clicks", "-n", NAMESPACE)["status"] == STATUS


@pytest.mark.parametrize(
    ("selector", "found"),
    [
        ("spec.druidCluster=tiny,spec.ingestion.type=kafka", ["clicks"]),
        ("status.state=Running", ["clicks"]),
        ("status.state=Failed", []),
    ],
)
def test_field_selectors_filter_ingestions(served: Admin, selector: str, found: list[str]) -> None:
    items = served.get("druidin", "-A", "--field-selector", selector)["items"]
    assert [item["metadata"]["name"] for item in items] == found


def test_kubectl_get_shows_printer_columns(served: Admin) -> None:
    shown = served.run("kubectl", "get", "druidin", "-n", NAMESPACE).splitlines()
    heads = ["NAME", "TYPE", "TASK/SUPERVISOR", "STATE", "READY", "AGE"]
    assert shown[0].split() == heads
    assert shown[1].split()[:-1] == ["clicks", "kafka", "clicks", "Running", "True"]


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"druidCluster": "other"}, "spec.druidCluster"),
        ({"ingestion": {"type": "sql"}}, "spec.ingestion.type"),
    ],
)
def test_cluster_and_type_are_immutable_after_submission(
    served: Admin, change: Manifest, field: str
) -> None:
    target = ("druidingestion", "clicks", "-n", NAMESPACE, "--type=merge")
    code, output = served.attempt("kubectl", "patch", *target, "-p", json.dumps({"spec": change}))
    assert code == 1
    assert (
        f"{field} is immutable once something was submitted: restore the previous value" in output
    )


def test_type_alias_passes_immutability_rule(served: Admin) -> None:
    change = json.dumps({"spec": {"ingestion": {"type": "Kafka"}}})
    target = ("druidingestion", "clicks", "-n", NAMESPACE, "--type=merge", "--dry-run=server")
    served.run("kubectl", "patch", *target, "-p", change)


def test_druid_operator_manifest_is_accepted(served: Admin) -> None:
    old = ingestion("old", suspend=False, auth={"type": "", "secretRef": {}})
    served.run("kubectl", "create", "--validate=strict", "-f", "-", stdin=old)


def test_new_object_defaults_observed_generation_to_zero(served: Admin) -> None:
    created = served.run("kubectl", "create", "-o", "json", "-f", "-", stdin=ingestion("bare"))
    assert json.loads(created)["status"] == {"observedGeneration": 0}


def test_kubectl_explain_includes_example(served: Admin) -> None:
    shown = served.run("kubectl", "explain", "druidingestions")
    assert (
        "    \n      apiVersion: druid.apache.org/v1alpha1\n      kind: DruidIngestion\n" in shown
    )

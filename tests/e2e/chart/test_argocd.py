"""The Argo CD health check of each kind."""

import pytest

from tests.e2e.chart.argocd import evaluate_health
from tests.support.manifests.contracts import CONTRACTS

GENERATION = 2


def status(ready, reason, *, evaluated=GENERATION, observed=GENERATION):
    condition = {"message": "details", "reason": reason, "observedGeneration": evaluated}
    return {
        "observedGeneration": observed,
        "conditions": [
            condition | {"type": "Ready", "status": ready},
            condition | {"type": "Suspended", "status": "False", "reason": "NotSuspended"},
        ],
    }


def health(kind, reported):
    api_version = f"{CONTRACTS[kind].group}/{CONTRACTS[kind].version}"
    metadata = {"generation": GENERATION}
    return evaluate_health(
        {"apiVersion": api_version, "kind": kind, "metadata": metadata, "status": reported}
    )


CASES = {
    "no status": (None, "Progressing"),
    "default status": ({"observedGeneration": 0}, "Progressing"),
    "no conditions": ({"observedGeneration": GENERATION}, "Progressing"),
    "provisioning": (status("Unknown", "Reconciling", evaluated=None), "Progressing"),
    "ready": (status("True", "Ready"), "Healthy"),
    "failed": (status("False", "Conflict"), "Degraded"),
    "ready before an edit": (status("True", "Ready", evaluated=1), "Progressing"),
    "failed before an edit": (status("False", "Conflict", evaluated=1), "Progressing"),
    "suspended supervisor": (status("True", "Suspended"), "Suspended"),
    "suspended batch": (status("Unknown", "Suspended", evaluated=None), "Suspended"),
    "resumed supervisor": (status("True", "Suspended", evaluated=1), "Progressing"),
    "resumed batch": (status("Unknown", "Suspended", evaluated=None, observed=1), "Progressing"),
}


@pytest.mark.parametrize("kind", sorted(CONTRACTS.keys() - {"PostgresCluster"}))
def test_health_follows_the_ready_condition_of_the_current_generation(kind):
    found = {name: health(kind, reported).status for name, (reported, _) in CASES.items()}
    assert found == {name: expected for name, (_, expected) in CASES.items()}


def test_failure_message_is_shown_until_spec_changes():
    current = health("PostgreSQLTenant", status("False", "Conflict"))
    assert current.message == "Conflict: details"
    edited = health("PostgreSQLTenant", status("False", "Conflict", evaluated=1))
    assert "Conflict" not in edited.message

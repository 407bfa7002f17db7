"""`kubectl hooks why` quotes the Events of other controllers for an object that is not Ready."""

import base64
import json
import random
from copy import deepcopy
from datetime import UTC, datetime, timedelta

import pytest

from hooks.account.credential.gates import PASSWORD_ALPHABET, PASSWORD_LENGTH
from hooks.initsql.job import UID
from hooks.plugin import events
from hooks.shared import manifests
from metalocal.cluster.kinds import warning_event
from tests.support.simulated_kubectl import installed
from tests.support.tables import rows

WHY = "why pgtenant/orders -n team-a"
DIAGNOSIS = "the diagnosis"
NO_PODS = "Used by: no current Pod references Secret shared-orders-postgresql"
TENANT = {
    "apiVersion": "database.ddupan.top/v1alpha1",
    "kind": "PostgreSQLTenant",
    "metadata": {"name": "orders", "namespace": "team-a", "uid": "tenant-uid"},
    "spec": {"instanceRef": "shared"},
}
CLUSTER = {
    "apiVersion": "postgres-operator.crunchydata.com/v1beta1",
    "kind": "PostgresCluster",
    "metadata": {"name": "hippo", "namespace": "team-a", "uid": "cluster-uid"},
}


@pytest.fixture
def kubectl():
    simulated = installed("database-hooks")
    simulated.cluster.load(deepcopy(TENANT))
    diagnose(simulated, code=1)
    return simulated


def diagnose(kubectl, code):
    kubectl.hooks = lambda words: (code, "{}" if "--output=json" in words else f"{DIAGNOSIS}\n")


def record(kubectl, subject, reason, message, minutes_ago=0):
    seen = datetime.now(UTC) - timedelta(minutes=minutes_ago)  # noqa: TID251  the plugin's clock
    event = warning_event(subject, reason, message)
    kubectl.cluster.load(event | {"lastTimestamp": f"{seen:%Y-%m-%dT%H:%M:%SZ}"})


def add_child(kubectl, ready, owner=TENANT):
    reference = {key: owner[key] for key in ("apiVersion", "kind")}
    reference |= {"name": manifests.name(owner), "uid": manifests.uid(owner), "controller": True}
    metadata = {"name": "child", "namespace": "team-a", "uid": "child-uid"}
    child = {
        "apiVersion": "external-secrets.io/v1",
        "kind": "ExternalSecret",
        "metadata": metadata | {"ownerReferences": [reference]},
        "status": {"conditions": [{"type": "Ready", "status": ready}]},
    }
    kubectl.cluster.load(child)
    record(kubectl, child, "UpdateFailed", "exceeded quota")


def document(kubectl, line=WHY):
    return json.loads("".join(kubectl.plugin(f"{line} -o json").stdout))


def messages(kubectl, line=WHY):
    return [each["message"] for each in document(kubectl, line)["events"]]


def test_newest_sync_error_precedes_the_diagnosis_with_its_age(kubectl):
    record(kubectl, TENANT, "SyncError", "an earlier cause", minutes_ago=200)
    record(kubectl, TENANT, "SyncError", "failed calling\nwebhook", minutes_ago=125)
    record(kubectl, TENANT, "NotReady", "the controller's own")
    outcome = kubectl.plugin(WHY)
    assert outcome.code == 1
    assert outcome.stdout == [
        "Event of PostgreSQLTenant orders, 2h5m ago:",
        "  | SyncError: failed calling webhook",
        "",
        DIAGNOSIS,
        "",
        NO_PODS,
    ]


def test_diagnosis_of_a_lock_out_precedes_the_events(kubectl):
    overdue = {"type": "CredentialRotated", "status": "False", "reason": "RotationOverdue"}
    overdue |= {"message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}
    kubectl.cluster.load(deepcopy(TENANT) | {"status": {"conditions": [overdue]}})
    add_child(kubectl, "False")
    outcome = kubectl.plugin(WHY)
    assert outcome.stdout[0] == DIAGNOSIS
    assert "  | UpdateFailed: exceeded quota" in outcome.stdout


def test_ready_object_has_no_events(kubectl):
    record(kubectl, TENANT, "SyncError", "repaired since")
    diagnose(kubectl, code=0)
    assert document(kubectl) == {"events": [], "usedBy": []}


def test_event_of_a_predecessor_is_not_shown(kubectl):
    predecessor = TENANT | {"metadata": TENANT["metadata"] | {"uid": "another"}}
    record(kubectl, predecessor, "SyncError", "long ago")
    assert messages(kubectl) == []


@rows(
    ("ready", "owner", "expected"),
    {
        "failing": ("False", TENANT, ["exceeded quota"]),
        "repaired": ("True", TENANT, []),
        "of another object": ("False", CLUSTER, []),
    },
)
def test_warning_is_shown_only_for_its_own_failing_external_secret(kubectl, ready, owner, expected):
    add_child(kubectl, ready, owner)
    assert messages(kubectl) == expected


@rows(
    ("status", "expected"),
    {
        "no Pod": ({}, ["must specify limits.cpu"]),
        "running": ({"active": 1}, []),
        "complete": ({"conditions": [{"type": "Complete", "status": "True"}]}, []),
    },
)
def test_warning_is_shown_only_for_a_failing_job(kubectl, status, expected):
    kubectl.cluster.load(deepcopy(CLUSTER))
    metadata = {"name": "job", "namespace": "team-a", "uid": "job-uid"}
    metadata |= {"labels": {UID: "cluster-uid"}, "creationTimestamp": "2026-01-01T00:00:00Z"}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "status": status}
    kubectl.cluster.load(job)
    record(kubectl, job, "FailedCreate", "must specify limits.cpu")
    assert messages(kubectl, "why postgrescluster/hippo -n team-a") == expected


def test_forbidden_events_take_one_line(kubectl):
    kubectl.forbidden.add("events")
    outcome = kubectl.plugin(WHY)
    assert outcome.code == 1
    assert outcome.stdout == [DIAGNOSIS, "", "Events: not checked: events is forbidden", NO_PODS]


def test_forbidden_child_keeps_the_sync_error(kubectl):
    record(kubectl, TENANT, "SyncError", "denied request")
    kubectl.forbidden.add("externalsecrets")
    assert messages(kubectl) == ["denied request"]
    assert document(kubectl)["eventsNotChecked"] == "externalsecrets is forbidden"


@rows(
    ("text", "expected"),
    {
        "control characters": ("a\x1b[2J\r\n\tb\u202e", "a [2J b"),
        "long": ("ab " * 10**5, "ab " * 200 + " ..."),
        "token": ("X-Vault-Token: hvs.CAESIJ", "X-Vault-Token: ***"),
        "URL": ("postgresql://orders:p4ss@db/orders", "postgresql://orders:***@db/orders"),
        "long kind": ("ValidatingAdmissionPolicyBinding 'a'",) * 2,
        "path": ("GET /v1/secret/data/postgresql/shop/wishlist",) * 2,
        "field": ("at path /spec/template/spec/containers/0/securityContext/runAsUser/",) * 2,
        "capitalized": ("Deployment/shop/wishlist/containers/12",) * 2,
        "API version": ("GET /v1/secret/data/Production/shop/wishlist",) * 2,
        "secret in a path": ("at /spec/template/spec/containers/x7Kq2ZpL", "at ***"),
    },
)
def test_text_is_bounded_and_masked(text, expected):
    assert events.sanitized(text) == expected


def test_generated_password_is_masked_also_in_base64():
    chance = random.Random(0)  # noqa: S311  test data
    for _ in range(500):
        password = "".join(chance.choices(PASSWORD_ALPHABET, k=PASSWORD_LENGTH))
        encoded = base64.b64encode(password.encode()).decode()
        assert events.sanitized(f"has {password} or {encoded}.") == "has *** or ***."


@pytest.mark.parametrize("size", [24, 32, 48])
def test_random_base64_is_not_taken_for_a_path(size):
    chance = random.Random(0)  # noqa: S311  test data
    secrets = (base64.b64encode(chance.randbytes(size)).decode() for _ in range(3000))
    assert {events.sanitized(each) for each in secrets if "/" in each} == {"***"}

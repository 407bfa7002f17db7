"""`kubectl hooks why` without a name."""

import json

import pytest

from hooks.initsql import gates, spec, status
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import TROUBLESHOOTING
from tests.support.docs.quotes import assert_quoted
from tests.support.simulated_kubectl import DEPLOYMENT, installed, with_variable

DOWN = "InstanceNotReady", "PostgreSQLInstance shared is not Ready: see its status"


def add(kubectl, path, failure=None, *, warning=None, **fields):
    """Add KIND/NAMESPACE/NAME, which is Ready unless it has a reason and a message."""
    kind, namespace, name = path.split("/")
    reason, message = failure or ("Ready", "")
    conditions = [
        {"type": "Ready", "status": str(not failure), "reason": reason, "message": message}
    ]
    if warning:
        conditions.append({"type": "Warning", "status": "True", "message": warning})
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    found = {
        "apiVersion": "database.ddupan.top/v1alpha1",
        "kind": f"PostgreSQL{kind}",
        "metadata": metadata | fields.pop("metadata", {}),
        "spec": {"Tenant": {"instanceRef": "shared"}, "Login": {"tenantRef": "orders"}}.get(
            kind, {}
        ),
        "status": {"observedGeneration": 1, "conditions": conditions},
    }
    kubectl.cluster.load(found | fields)


@pytest.fixture
def kubectl():
    return installed("hooks")


@pytest.fixture
def outage(kubectl):
    add(kubectl, "Instance//shared", ("DependencyUnavailable", "PostgreSQL: no connection"))
    add(kubectl, "Tenant/a/orders", DOWN)
    add(kubectl, "Login/a/reader", DOWN)
    add(kubectl, "Tenant/a/typo", ("InvalidSpec", "no \x1b[2J\nname"))
    add(kubectl, "Tenant/a/warned", warning="an annotation is invalid")
    add(kubectl, "Tenant/a/fine")
    add(kubectl, "Tenant/b/orders", ("Conflict", "the name is taken"))
    add(kubectl, "Login/b/reader", ("TenantNotReady", "see its status"))
    return kubectl


def test_deletion_that_another_finalizer_holds_is_listed(kubectl):
    held = {"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": ["example.com/backup"]}
    add(kubectl, "Tenant/a/orders", metadata=held)
    outcome = kubectl.plugin("why -n a")
    assert outcome.code == 1
    line = outcome.stdout[0].removeprefix("pgtenant/orders: ")
    assert_shown(TROUBLESHOOTING, "Another controller's finalizer", line)


def test_objects_are_grouped_under_their_cause(outage):
    outcome = outage.plugin("why -A")
    assert outcome.code == 1
    assert outcome.stdout == [
        "pginstance/shared: DependencyUnavailable: PostgreSQL: no connection",
        "  pgtenant/orders -n a: InstanceNotReady",
        "  pglogin/reader -n a: InstanceNotReady",
        "pgtenant/orders -n b: Conflict: the name is taken",
        "  pglogin/reader -n b: TenantNotReady",
        "pgtenant/typo -n a: InvalidSpec: no  [2J name",
        "pgtenant/warned -n a: Warning: an annotation is invalid",
        "2 of 8 objects are Ready, 1 of them with a warning.",
    ]
    assert outcome.stderr == []
    document = json.loads("".join(outage.plugin("why pgtenant -n a -o json").stdout))
    causes = {each["name"]: each["cause"] and each["cause"]["name"] for each in document["objects"]}
    assert causes == {"orders": "shared", "typo": None, "warned": None}


def test_team_sees_the_group_without_the_instance(outage):
    outage.forbidden |= {"postgresqlinstances", "compositecontrollers", "druidingestions"}
    code, printed, errors = outage.plugin("why -n a")
    assert code == 1
    assert printed[:3] == [": ".join(DOWN), "  pgtenant/orders", "  pglogin/reader"]
    assert errors == ["hooks: DruidIngestion is left out: druidingestions is forbidden"]


def test_failed_read_is_not_taken_for_health(kubectl):
    add(kubectl, "Login/a/reader", warning="it has too many privileges")
    outcome = kubectl.plugin("why -n a")
    assert outcome.code == 0
    kubectl.forbidden.add("postgresqltenants")
    outcome = kubectl.plugin("why -n a")
    assert outcome.code == 1
    outcome = kubectl.plugin("why -n b")
    assert outcome.code == 1
    assert outcome.stdout == []
    assert outcome.stderr == ["hooks: postgresqltenants is forbidden"]


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"status": {}}, "NotCalled"),
        ({"metadata": {"generation": 2}}, "Outdated"),
        ({"metadata": {"annotations": {"sync-requested-at": "1"}}}, "Outdated"),
    ],
)
def test_missing_or_outdated_status_points_at_the_controller(kubectl, fields, reason):
    add(kubectl, "Tenant/a/orders", **fields)
    code, (note, line, _), _ = kubectl.plugin("why -n a")
    assert code == 1
    assert "may be paused or stopped" in note
    _, shown_reason, *_ = line.split(": ")
    assert shown_reason == reason


def test_pending_sync_request_keeps_the_warning_and_names_the_vault(kubectl):
    requested = {"annotations": {"sync-requested-at": "1"}}
    add(kubectl, "Tenant/a/orders", warning="the token has expired", metadata=requested)
    note, line, _ = kubectl.plugin("why -n a").stdout
    assert_quoted(TROUBLESHOOTING, "A sync request stays pending", note)
    assert line.endswith("the token has expired")


def test_outdated_status_without_a_sync_request_does_not_name_the_vault(kubectl):
    add(kubectl, "Tenant/team-a/orders", metadata={"generation": 2})
    printed = "\n".join(kubectl.plugin("why -n team-a").stdout)
    assert "vault" not in printed
    assert_shown(TROUBLESHOOTING, "No status, or an old one", printed)


def test_administrator_is_told_of_a_pause(kubectl):
    add(kubectl, "Tenant/a/orders")
    (deployment,) = kubectl.cluster.list(DEPLOYMENT)
    kubectl.cluster.load(with_variable(deployment, "PAUSED", "true", "helm"))
    code, (note, _), _ = kubectl.plugin("why -n a")
    assert code == 1
    assert note.startswith("Controller: the controller is paused")


def test_only_clusters_that_request_init_sql_are_listed(kubectl):
    failed = {spec.FROM: "sql/init.sql", status.STATE: f"{gates.SQL_FAILED}: line 1"}
    applied = failed | {status.STATE: f"{gates.APPLIED}: done"}
    enabled = {spec.LABEL: "enabled"}
    for name, labels, annotations in (
        ("failed", enabled, failed),
        ("applied", enabled, applied),
        ("unlabelled", {}, failed),
        ("without-sql", enabled, {}),
    ):
        metadata = {"name": name, "namespace": "a", "labels": labels, "annotations": annotations}
        version = "postgres-operator.crunchydata.com/v1beta1"
        kubectl.cluster.load(
            {"apiVersion": version, "kind": "PostgresCluster", "metadata": metadata}
        )
    outcome = kubectl.plugin("why -n a")
    assert outcome.stdout == [
        f"postgrescluster/failed: {gates.SQL_FAILED}: line 1",
        "1 of 2 objects are Ready.",
    ]


@pytest.mark.parametrize(
    ("message", "shown"),
    [
        ("abcdef " * 100, "abcdef " * 85 + "..."),
        ("a" * 601, "a" * 600 + " ..."),
        (
            "a" * 560 + " run kubectl delete externalsecret a --cascade=orphan",
            "a" * 560 + " run ...",
        ),
    ],
    ids=["words", "one word", "command"],
)
def test_long_message_is_cut_between_words(kubectl, message, shown):
    add(kubectl, "Tenant/a/orders", ("Conflict", message))
    assert kubectl.plugin("why -n a").stdout[0] == f"pgtenant/orders: Conflict: {shown}"

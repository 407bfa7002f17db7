"""The next command that `hooks why` suggests for each reason."""

from collections.abc import Iterator

import pytest

from hooks.commands import why
from hooks.core.conditions import READY, Condition
from hooks.core.errors import Remedy
from hooks.diagnosis import Diagnosis, ExplainedKind, Step, of_decision
from hooks.ingestion import reasons
from hooks.initsql import gates
from hooks.initsql.explain import ENABLED as LABELS
from hooks.initsql.job import UID
from hooks.shared.manifests import Manifest
from hooks.tenant.gates import PROVISIONING_GATES
from tests.support.builders import EARLIER, NOW, evaluate, facts, instance, login, merged, tenant
from tests.support.docs.reasons import constants, reasons_in_code
from tests.support.druid.builders import parent as ingestion
from tests.support.initsql.builders import cluster

DESCRIBE_CHILD = "-n team-a describe externalsecret"
HOME = "database-hooks"
ENABLED = cluster(metadata={"labels": LABELS})
LOGIN = ingestion(auth={"secretRef": {"name": "login"}})
RESTORE = """patch druidin load --type=merge -p '{"spec":{"drift":"Restore"}}'"""


def steps(kind: ExplainedKind, found: Manifest, reason: str, held: str | Remedy) -> Iterator[str]:
    """Return the commands for a reason, given the unmet gate or the remedy of its verdict."""
    ready = Condition(READY, "False", reason, "")
    if isinstance(held, Remedy):
        return kind.next_steps(found, Diagnosis(ready, remedy=held), HOME)
    return kind.next_steps(found, Diagnosis(ready, (Step(held, "", "holds"),)), HOME)


@pytest.mark.parametrize(
    ("kind", "found", "reason", "held", "command"),
    [
        (why.TENANT, tenant(), "ImmutableField", "", "-n team-a edit pgtenant orders"),
        (
            why.TENANT,
            tenant(),
            "InstanceNotReady",
            "",
            "get pginstance -o wide  # for an administrator",
        ),
        (
            why.TENANT,
            tenant(),
            "CredentialProjectionFailed",
            "",
            f"{DESCRIBE_CHILD} shared-orders-postgresql",
        ),
        (
            why.TENANT,
            tenant(),
            "Reconciling",
            Remedy.INSPECT_STORE,
            f"{DESCRIBE_CHILD} shared-orders-postgresql",
        ),
        (
            why.TENANT,
            tenant(),
            "Conflict",
            "",
            "hooks adopt pgtenant/orders -n team-a",
        ),
        (why.TENANT, tenant(), "Reconciling", "", "-n team-a get pgtenant orders --watch"),
        (why.LOGIN, login(), "TenantNotReady", "TenantFound", "-n team-a get pgtenant -o wide"),
        (why.LOGIN, login(), "Conflict", "Registered", "-n team-a edit pglogin reader"),
        (why.LOGIN, login(), "Reconciling", "", "-n team-a get pglogin reader --watch"),
        (why.LOGIN, login(), "CredentialProjectionFailed", "", f"{DESCRIBE_CHILD} reader-login"),
        (why.INSTANCE, instance(), "InvalidSpec", "", "edit pginstance shared"),
        (
            why.INSTANCE,
            instance(),
            "AuthenticationFailed",
            Remedy.REPLACE_CREDENTIALS,
            "-n database-hooks create secret generic shared-admin \\",
        ),
        (why.INGESTION, LOGIN, "Unauthorized", "", "-n team-a create secret generic login \\"),
        (why.INGESTION, ingestion(), "Unauthorized", "", "-n team-a edit druidin load"),
        (why.INGESTION, ingestion(), "TaskRunning", "", "-n team-a get druidin load --watch"),
        (why.INGESTION, ingestion(), "SubmissionRejected", "", "-n team-a edit druidin load"),
        (
            why.INGESTION,
            ingestion(),
            "NoLeader",
            "",
            "-n team-a get pods,endpointslices -l druid_cr=tiny",
        ),
        (why.INGESTION, ingestion(), "SpecNotFound", "", "-n team-a describe configmaps"),
        (why.INGESTION, ingestion(), "RouterNotFound", "", "-n team-a get services --show-labels"),
        (why.INGESTION, ingestion(), "RouterNotAllowed", "", "-n team-a get services -o wide"),
        (why.INGESTION, ingestion(), "SecretNotFound", "", "-n team-a describe secrets"),
        (why.INGESTION, ingestion(), "SupervisorLost", "", f"-n team-a {RESTORE}"),
        (
            why.INGESTION,
            ingestion(),
            "Suspended",
            "",
            """-n team-a patch druidin load --type=merge -p '{"spec":{"suspend":false}}'""",
        ),
        (why.INGESTION, ingestion(), "Drifted", Remedy.EDIT, "-n team-a edit druidin load"),
        (why.INGESTION, ingestion(), "Forbidden", "", "-n team-a describe druidin load"),
        (
            why.CLUSTER,
            ENABLED,
            "Reconciling",
            "PrimaryRunning",
            "-n team-a get pods -l postgres-operator.crunchydata.com/cluster=hippo",
        ),
        (
            why.CLUSTER,
            ENABLED,
            "ConfigMapMissing",
            "SQLReadable",
            "-n team-a create configmap seed --from-file=init.sql=init.sql",
        ),
        (why.CLUSTER, ENABLED, "KeyMissing", "SQLReadable", "-n team-a edit configmap seed"),
        (
            why.CLUSTER,
            ENABLED,
            "Reconciling",
            "ClusterActive",
            "-n team-a describe postgrescluster hippo",
        ),
        (
            why.CLUSTER,
            ENABLED,
            "JobPending",
            "",
            f"-n team-a describe jobs,pods -l {UID}={ENABLED['metadata']['uid']} --show-events",
        ),
    ],
)
def test_reason_suggests_expected_command(
    kind: ExplainedKind, found: Manifest, reason: str, held: str, command: str
) -> None:
    assert next(steps(kind, found, reason, held)) == f"kubectl {command}"


def test_fixed_failure_shows_pending_action_and_resync_command() -> None:
    reason = "CredentialProjectionFailed"
    failed = {"type": READY, "status": "False", "reason": reason, "message": "it took too long"}
    found = tenant(status={"conditions": [failed]})
    seen = facts(external_secret=None, secret=None)
    shown = why.text(
        why.TENANT,
        found,
        of_decision(PROVISIONING_GATES, evaluate(seen), found, NOW),
        controller_namespace=HOME,
    )
    assert (
        f"{reason}: it took too long\n   The next sync tries again: creating ExternalSecret"
        in shown
    )
    assert "  kubectl hooks sync pgtenant/orders -n team-a\n" in shown


@pytest.mark.parametrize(
    ("kind", "found", "status", "reason", "needs_check"),
    [
        (why.LOGIN, login(), "Unknown", "NotCalled", True),
        (why.INSTANCE, instance(), "True", "Ready", True),
        (why.INGESTION, ingestion(), "False", "InvalidSpec", True),
        (why.CLUSTER, cluster(), "Unknown", "NotCalled", False),
        (why.CLUSTER, ENABLED, "Unknown", gates.DEFERRED_TO_OPERATOR, False),
    ],
)
def test_missing_status_suggests_check_first(kind, found, status, reason, needs_check):
    diagnosis = Diagnosis(Condition(READY, status, reason, ""))
    shown = why.text(kind, found | {"status": {}}, diagnosis, HOME)
    assert ("Next:\n  kubectl hooks check " in shown) == needs_check


def test_deleting_instance_suggests_listing_tenants_and_logins() -> None:
    going = instance(metadata={"deletionTimestamp": EARLIER})
    assert list(steps(why.INSTANCE, going, "Reconciling", "")) == [
        "kubectl get pgtenant -A --field-selector spec.instanceRef=shared",
        "kubectl get pglogin -A --field-selector status.instance=shared",
    ]


def test_untrusted_server_suggests_openssl_s_client() -> None:
    commands = steps(why.INSTANCE, instance(), "AuthenticationFailed", Remedy.INSPECT_CERTIFICATE)
    where = "192.0.2.10:5432"
    assert list(commands) == [f"openssl s_client -starttls postgres -connect {where} -showcerts"]


def test_openssl_command_uses_host_when_hostaddr_is_unspecified() -> None:
    found = instance(spec={"endpoint": {"host": "db.example.com", "hostaddr": "::"}})
    commands = steps(why.INSTANCE, found, "AuthenticationFailed", Remedy.INSPECT_CERTIFICATE)
    where = "db.example.com:5432"
    assert list(commands) == [f"openssl s_client -starttls postgres -connect {where} -showcerts"]


def test_druid_secret_command_uses_configured_keys() -> None:
    auth = {"secretRef": {"name": "a b", "namespace": "shared"}, "usernameKey": "user"}
    found = merged(ingestion(), {"spec": {"auth": auth}})
    first, second, *_ = steps(why.INGESTION, found, "Unauthorized", "")
    assert first == "kubectl -n shared create secret generic 'a b' \\"
    assert second == (
        "  --from-file=user=username.txt --from-file=OperatorPassword=password.txt \\"
    )


def test_admin_secret_command_uses_configured_keys() -> None:
    login = {"name": "dba", "usernameKey": "user"}
    found = merged(instance(), {"spec": {"adminCredentialRef": login}})
    _, second, *_ = steps(why.INSTANCE, found, "AuthenticationFailed", Remedy.REPLACE_CREDENTIALS)
    assert second == "  --from-file=user=username.txt --from-file=password=password.txt \\"


@pytest.mark.parametrize(
    ("kind", "found", "reasons"),
    [
        (why.TENANT, tenant(), reasons_in_code()),
        (why.INSTANCE, instance(), reasons_in_code()),
        (why.INGESTION, ingestion(), constants(reasons)),
        (why.CLUSTER, ENABLED, constants(gates)),
    ],
)
def test_every_reason_has_a_next_step(
    kind: ExplainedKind, found: Manifest, reasons: set[str]
) -> None:
    assert {reason for reason in reasons if not list(steps(kind, found, reason, ""))} == set()

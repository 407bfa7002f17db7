"""An adoption is refused if it would take what is not the Tenant's, or lock out its clients."""

from dataclasses import replace

from hooks.clients import Credentials
from hooks.clients.postgres.connecting.challenge import Challenge
from hooks.clients.postgres.connecting.scram import ITERATIONS
from hooks.clients.postgres.errors import LimitReached
from hooks.core.errors import Refused, Unavailable
from hooks.core.instance_options import InstanceOptions
from hooks.tenant.adopt import plan
from hooks.tenant.adopt.model import Choices, Findings
from tests.support.builders import (
    CREDENTIAL,
    FRESH,
    NOTHING,
    OBSERVED_INSTANCE,
    OBSERVED_SERVER,
    OWNER,
    PASSWORD,
    READY,
    ROW,
    SECRET,
    facts,
)
from tests.support.tables import rows

INSTANCE_UIDS = frozenset({OBSERVED_INSTANCE.uid})
CLOSED_INSTANCE = replace(OBSERVED_INSTANCE, options=InstanceOptions(allowed_namespaces=()))
UNREGISTERED = replace(OBSERVED_SERVER, row=None)
TO_IMPORT = facts(FRESH, server=UNREGISTERED)
RETAINED = replace(
    ROW, uid="tenant-0", state="unmanaged", namespace="team-b", kv_path="postgresql/team-b/orders"
)
TO_MOVE = facts(FRESH, server=replace(UNREGISTERED, conflicts=(RETAINED,)))
PREVIOUS_CREDENTIAL = replace(CREDENTIAL, owner=OWNER | {"tenant-uid": "tenant-0"})
LEFT_OVER_SECRET = replace(
    SECRET, controller_uid=None, annotations={"reconcile.external-secrets.io/data-hash": "1"}
)

MD5 = Challenge("md5")
SUPPLIED = Findings(Choices(PASSWORD), challenge=Challenge("scram", b"salt", ITERATIONS))
VERIFIED = replace(SUPPLIED, verified=Credentials(ROW.role, PASSWORD, b"salt"))
SEALED = Findings(previous_credential=Unavailable("OpenBao", "sealed"))


@rows(
    ("tenant", "problem"),
    {
        "a move to a namespace that is not allowed": (
            facts(TO_MOVE, instance=CLOSED_INSTANCE),
            "namespace",
        ),
        "a new database in a namespace that is not allowed": (
            facts(FRESH, secret=LEFT_OVER_SECRET, instance=CLOSED_INSTANCE),
            "namespace",
        ),
        "an import over another Secret": (facts(TO_IMPORT, secret=SECRET), f"Secret {SECRET.name}"),
        "an import over a previous credential": (
            facts(TO_IMPORT, credential=PREVIOUS_CREDENTIAL),
            "has another owner",
        ),
        "a new database over another credential": (
            facts(server=NOTHING, credential=replace(CREDENTIAL, owner={"tenant-uid": "other"})),
            "has another owner",
        ),
    },
)
def test_adoption_takes_nothing_that_the_tenant_may_not_have(tenant, problem):
    refused = plan(tenant, INSTANCE_UIDS)
    assert refused.steps == ()
    assert problem in refused.problems[0]


@rows(
    ("tenant", "findings", "problem"),
    {
        "wrong password": (
            TO_IMPORT,
            replace(SUPPLIED, probe=Refused("PostgreSQL", "refused")),
            "was not verified",
        ),
        "no connection": (
            TO_IMPORT,
            replace(SUPPLIED, challenge=Unavailable("PostgreSQL", "timed out")),
            "timed out",
        ),
        "md5": (TO_IMPORT, replace(SUPPLIED, challenge=MD5), "has an md5 password"),
        "md5 after a restore": (
            facts(server=UNREGISTERED),
            Findings(challenge=MD5),
            "has an md5 password",
        ),
        "other iterations": (
            TO_IMPORT,
            replace(SUPPLIED, challenge=Challenge("scram", b"salt", 1)),
            "has 1 iterations",
        ),
        "no column for the salt": (
            TO_IMPORT,
            replace(VERIFIED, can_record_salt=False),
            "must be migrated",
        ),
        "a password for a registered database": (
            facts(credential=None),
            SUPPLIED,
            "only applies to an import",
        ),
        "previous credential unread": (TO_MOVE, SEALED, "was not read"),
        "previous credential out of reach": (
            facts(
                FRESH,
                server=replace(
                    UNREGISTERED, conflicts=(replace(RETAINED, kv_path="old/team-b/orders"),)
                ),
            ),
            SEALED,
            "OPENBAO_BASE_PATH to 'old'",
        ),
    },
)
def test_adoption_is_refused_while_the_password_cannot_be_verified_or_kept(
    tenant, findings, problem
):
    refused = plan(tenant, INSTANCE_UIDS, findings)
    assert refused.steps == ()
    assert problem in refused.problems[0]


@rows(
    ("tenant", "findings"),
    {
        "verified": (TO_IMPORT, VERIFIED),
        "verified at the connection limit": (
            TO_IMPORT,
            replace(VERIFIED, probe=LimitReached("PostgreSQL", "too many connections")),
        ),
        "md5 that is replaced": (TO_IMPORT, Findings(challenge=MD5)),
        "replaced without a column for the salt": (TO_IMPORT, Findings(can_record_salt=False)),
        "a repeated import": (READY, SUPPLIED),
    },
)
def test_verified_or_replaced_password_is_no_obstacle(tenant, findings):
    assert plan(tenant, INSTANCE_UIDS, findings).problems == ()


def test_secret_without_its_database_needs_approval_to_start_empty():
    assert plan(facts(FRESH, secret=LEFT_OVER_SECRET), INSTANCE_UIDS).required == {"lost"}


def test_admin_role_is_not_advised_to_give_up_its_attributes():
    admin = replace(UNREGISTERED.role, attributes=frozenset({"CREATEROLE"}))
    tenant = facts(FRESH, server=replace(UNREGISTERED, role=admin, admin_role=ROW.role))
    (problem,) = plan(tenant, INSTANCE_UIDS).problems
    assert "ALTER ROLE" not in problem

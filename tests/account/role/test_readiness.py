"""Whether a role counts as ready under its Instance's policy and rotation, as decision tables."""

from dataclasses import replace

from hooks.account.role.limits import SetConnectionLimit
from hooks.account.server import Instance, Previous
from hooks.clients import Credentials
from hooks.core.instance_options import ALLOWED_ATTRIBUTES, CONNECTION_LIMIT
from tests.support.accounts.members import MEMBER, members, with_row
from tests.support.builders import CREDENTIAL, OBSERVED_SERVER, ROLE, evaluate, facts, instance
from tests.support.tables import outcome, rows


def annotated(annotations):
    return Instance.of(instance(metadata={"annotations": annotations}))


def with_role(**changes):
    return replace(OBSERVED_SERVER, role=replace(ROLE, **changes))


@rows(
    ("status", "attribute", "expected"),
    {
        "was Ready": ("True", "BYPASSRLS", "Ready"),
        "was reported": ("False", "BYPASSRLS", "ProvisioningFailed"),
        "is never allowed": ("True", "SUPERUSER", "ProvisioningFailed"),
    },
)
def test_invalid_list_of_allowed_attributes_makes_no_role_ready(status, attribute, expected):
    seen = facts(
        instance=annotated({ALLOWED_ATTRIBUTES: "orders"}),
        previous=Previous("Ready", has_data=True, ready={"status": status}),
        server=with_role(attributes=frozenset({attribute})),
    )
    assert outcome(evaluate(seen)).result == expected


def test_unmanaged_role_with_the_name_of_the_slot_in_use_is_a_conflict():
    seen = facts(
        credential=replace(CREDENTIAL, credentials=Credentials("orders_a", "chosen")),
        members=members(orders_a=replace(MEMBER, is_recorded=False)),
    )
    assert outcome(evaluate(seen)) == ("RoleReady", "CredentialCreated", "Conflict")


def test_existing_tenant_stays_ready_if_another_rotation_needs_its_role_name():
    seen = facts(server=replace(OBSERVED_SERVER, is_slot_name=True))
    assert outcome(evaluate(seen)).result == "Ready"


@rows(
    ("annotations", "current", "advised"),
    {
        "of the Instance": ({CONNECTION_LIMIT: "20"}, 0, 20),
        "of the original role": ({}, 5, 5),
        "none": ({}, 0, -1),
    },
)
def test_advice_to_unlock_a_role_keeps_its_connection_limit(annotations, current, advised):
    locked = replace(MEMBER, role=replace(ROLE, connection_limit=0))
    seen = facts(
        instance=annotated(annotations),
        server=with_role(connection_limit=current),
        members=members(orders_a=locked),
    )
    assert evaluate(seen).verdict.message.endswith(f'"orders_a" CONNECTION LIMIT {advised}')


@rows(
    ("limit", "expected"),
    {"valid": ("20", SetConnectionLimit("orders", 20)), "invalid": ("many", "InstanceNotReady")},
)
def test_new_role_is_not_enabled_without_its_connection_limit(limit, expected):
    seen = facts(instance=annotated({CONNECTION_LIMIT: limit}), server=with_row(was_enabled=False))
    assert outcome(evaluate(seen)) == ("RoleReady", "CredentialCreated", expected)


def test_renamed_role_is_not_advised_to_be_replaced_and_may_be_another_teams():
    seen = facts(server=replace(OBSERVED_SERVER, role=None, renamed_role="aside"))
    message = evaluate(seen).verdict.message
    assert "first check whose it is. To rename it back, run ALTER ROLE" in message
    assert "--apply" not in message

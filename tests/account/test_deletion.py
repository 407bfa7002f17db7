"""A deleted account leaves no role that logs in, and no credential."""

from dataclasses import replace

import pytest

from hooks.account.deletion import CloseRoles, DeletionFacts, DropRole, ForbidLogin
from hooks.account.server import Previous
from hooks.clients import AccountRoles, Snapshot
from hooks.core.errors import Unavailable
from hooks.core.reads import ABSENT, Found
from hooks.shared import manifests
from hooks.tenant.deletion import evaluate_removal
from tests.support.accounts.members import MEMBER
from tests.support.accounts.rotation import Account
from tests.support.builders import ACCOUNT, CREDENTIAL, ROLE, ROW, external_secret
from tests.support.tables import outcome, rows

DOWN = Unavailable("the network", "timed out")
DELETING = replace(ROW, state="deleting")
WITH_ROLE = DeletionFacts(
    identity=ACCOUNT.spec.identity,
    previous=Previous("Deleting", has_data=True, ready={}),
    recovery=ACCOUNT.spec.recovery,
    kv_path=ROW.kv_path,
    instance_name="shared",
    credential=CREDENTIAL,
    instance=ACCOUNT.instance,
    server=Snapshot(DELETING, role=ROLE),
    external_secret=ABSENT,
)
SLOT = replace(MEMBER, role=replace(ROLE, oid=1))
CLOSED_SLOT = replace(MEMBER, role=replace(ROLE, oid=1, can_login=False))
DISABLED = Snapshot(DELETING, role=replace(ROLE, can_login=False))


def only(slot):
    roles = AccountRoles(ROW.role)
    roles["orders_a"] = slot
    return roles


@rows(
    ("changes", "expected"),
    {
        "only a closed slot is left": (
            {"server": Snapshot(DELETING), "members": only(CLOSED_SLOT)},
            DropRole("orders", ROLE.oid),
        ),
        "a slot has outlived the record of its original role": (
            {"server": Snapshot(replace(DELETING, role_oid=None)), "members": only(CLOSED_SLOT)},
            DropRole("orders", None),
        ),
        "a disabled slot has a client": (
            {"server": DISABLED, "members": only(replace(CLOSED_SLOT, has_sessions=True))},
            CloseRoles("orders", (1,)),
        ),
        "an unverified slot can log in": (
            {
                "server": DISABLED,
                "members": only(replace(SLOT, is_recorded=False, is_unverified_slot=True)),
            },
            DropRole("orders", ROLE.oid, ("orders_a",)),
        ),
        "only a slot is left": (
            {"server": Snapshot(DELETING), "members": only(SLOT)},
            CloseRoles("orders", (1,)),
        ),
        "only a slot can log in": (
            {
                "server": DISABLED,
                "members": only(SLOT),
            },
            ForbidLogin("orders"),
        ),
        "the ExternalSecret has another owner": (
            {"external_secret": Found(external_secret(metadata={"ownerReferences": None}))},
            ForbidLogin("orders"),
        ),
        "nothing can be read, and the status may be outdated": (
            {
                "previous": Previous("Pending", has_data=False, ready={}),
                "server": DOWN,
                "credential": DOWN,
            },
            "InstanceNotReady",
        ),
    },
)
def test_deletion_leaves_no_role_behind(changes, expected):
    assert outcome(evaluate_removal(replace(WITH_ROLE, **changes))).result == expected


@rows(
    "change",
    {
        "base path": lambda env: env.set_base_path(f"{env.base_path}/moved"),
        "instanceRef": lambda env: env.force_spec(instanceRef="other"),
        "ownership metadata": lambda env: env.set_ownership(
            **{"tenant-uid": manifests.uid(env.tenant())}
        ),
        "membership of the admin role": lambda env: env.postgres.sql(
            f"REVOKE {env.name} FROM CURRENT_USER", login=env.postgres.admin
        ),
    },
)
def test_everything_is_deleted_despite_a_change_since_provisioning(env, change):
    env.create_ready_tenant()
    change(env)
    env.delete()
    try:
        env.settle()
    finally:
        env.set_base_path(env.base_path)
    assert env.resources() == set()


@pytest.mark.exhaustive
def test_slot_is_dropped_after_its_original_role_was_dropped_manually(env):
    env.create_ready_tenant()
    account = Account(env)
    slot = account.start()
    env.as_superuser("DROP DATABASE {me} (FORCE)", "DROP ROLE {me}")
    assert account.roles() == [slot.name]
    env.delete()
    env.settle()
    assert account.roles() == []

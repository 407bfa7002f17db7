"""Adoption: an administrator approves each step whose ownership cannot be verified."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any

import pytest

from hooks.clients import Snapshot
from hooks.core.errors import Unavailable
from hooks.tenant.adopt import STEP_NAMES, StepName, adopt, plan
from hooks.tenant.facts import TenantFacts
from tests.support import builders
from tests.support.accounts.adoption import (
    recreate_database_and_role,
    recreate_instance,
    swap_database,
)
from tests.support.accounts.controller import NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.restore import run_adoption
from tests.support.builders import CREDENTIAL, DATABASE, FRESH, OBSERVED_INSTANCE, OWNER, ROLE, ROW
from tests.support.faults import FaultInjector, Killed
from tests.support.tables import rows

pytestmark = pytest.mark.rotated

# Planning

RETAINED = replace(ROW, uid="tenant-0", state="unmanaged")
PREVIOUS_CREDENTIAL = replace(CREDENTIAL, owner=OWNER | {"tenant-uid": "tenant-0"})
LOST = replace(CREDENTIAL, credentials=None, lost=True)


def observed(row: object = ROW, **changes: Any) -> TenantFacts:
    server = {"row": row, "conflicts": (), "role": ROLE, "database": DATABASE}
    server |= {key: changes.pop(key) for key in list(changes) if hasattr(Snapshot, key)}
    return builders.facts(server=Snapshot(admin_role="admin", **server), **changes)


def step_names(facts: TenantFacts) -> list[StepName]:
    decided = plan(facts, frozenset({"instance-1"}))
    assert decided.problems == ()
    return [step.name for step in decided.steps]


@rows(
    ("facts", "expected"),
    {
        "as-recorded": (observed(), []),
        "nothing-yet": (FRESH, []),
        "retained": (
            observed(None, conflicts=(RETAINED,), credential=PREVIOUS_CREDENTIAL),
            ["retained"],
        ),
        "restored": (
            observed(role=replace(ROLE, oid=7), database=replace(DATABASE, oid=8, owner_oid=7)),
            ["restored"],
        ),
        "only-the-role-replaced": (
            observed(role=replace(ROLE, oid=7), database=replace(DATABASE, owner_oid=7)),
            ["restored"],
        ),
        "replaced-by-a-copy": (
            observed(database=replace(DATABASE, oid=8), renamed_database="aside"),
            ["restored"],
        ),
        "restored-without-the-registry": (observed(None), ["restored"]),
        "instance-recreated": (observed(replace(ROW, instance_uid="instance-0")), ["instance"]),
        "credential-gone": (observed(credential=None), ["credential"]),
        "credential-destroyed": (observed(credential=LOST), ["credential"]),
        "dropped": (observed(role=None, database=None), ["lost"]),
        "dropped-by-its-owner": (observed(database=None), ["lost"]),
        "dropped-after-it-was-retained": (
            observed(None, conflicts=(RETAINED,), database=None),
            ["lost"],
        ),
        "dropped-and-the-status-is-lost": (
            observed(database=None, previous=FRESH.previous),
            ["lost"],
        ),
        "never-registered": (
            builders.facts(FRESH, server=Snapshot(None, role=ROLE, database=DATABASE)),
            ["imported", "credential"],
        ),
        "retained-in-another-namespace": (
            observed(None, conflicts=(replace(RETAINED, namespace="team-b"),), credential=None),
            ["moved"],
        ),
        "metadata-of-another-instance": (
            observed(credential=replace(CREDENTIAL, owner=OWNER | {"instance-uid": "x"})),
            ["instance"],
        ),
        "an-empty-server": (observed(None, role=None, database=None), ["lost"]),
        "all-at-once": (
            observed(
                None,
                conflicts=(replace(RETAINED, instance_uid="instance-0"),),
                role=replace(ROLE, oid=7),
                database=replace(DATABASE, oid=8, owner_oid=7),
                credential=None,
            ),
            ["retained", "instance", "restored", "credential"],
        ),
    },
)
def test_plan_lists_required_adoption_steps(facts: TenantFacts, expected: list[StepName]) -> None:
    assert step_names(facts) == expected


@rows(
    ("facts", "problem"),
    {
        "other-name": (observed(replace(ROW, database="x")), "spec.database was 'x'"),
        "deleting": (observed(replace(ROW, state="deleting")), "deletion has begun"),
        "half-restored": (observed(role=None), "the role does not exist"),
        "half-dropped": (observed(role=replace(ROLE, oid=1), database=None), "does not exist"),
        "renamed": (
            observed(role=None, renamed_role="x"),
            (
                "was renamed to 'x'. If the server was restored from a dump, first check whose it"
                ' is. To rename it back, run ALTER ROLE "x" RENAME TO "orders"'
            ),
        ),
        "elevated": (
            observed(role=replace(ROLE, attributes=frozenset({"CREATEDB"}))),
            "attribute CREATEDB",
        ),
        "other-owner": (observed(database=replace(DATABASE, owner_oid=1)), "not owned"),
        "foreign-credential": (
            observed(credential=replace(CREDENTIAL, owner={"tenant-uid": "x"})),
            "has another owner",
        ),
        "foreign-database": (
            observed(None, conflicts=(replace(ROW, uid="x", name="other"),), credential=None),
            "registered for another Tenant",
        ),
        "retained-with-another-role": (
            observed(None, conflicts=(replace(RETAINED, name="x", role="x"),), credential=None),
            "registered for another Tenant",
        ),
        "role-of-another-retained-database": (
            observed(None, conflicts=(replace(RETAINED, name="x", database="x"),), credential=None),
            "registered for another Tenant",
        ),
        "previous-instance-exists": (
            observed(
                replace(ROW, instance_uid="instance-1"),
                instance=replace(OBSERVED_INSTANCE, uid="instance-2"),
            ),
            "still exists",
        ),
        "instance-deleting": (
            observed(RETAINED, instance=replace(OBSERVED_INSTANCE, deleting=True)),
            "PostgreSQLInstance shared is not Ready",
        ),
        "secret-unverified": (
            observed(credential=None, refill=Unavailable("PostgreSQL", "no connection")),
            "the password in the Secret was not verified",
        ),
    },
)
def test_failed_check_blocks_adoption(facts: TenantFacts, problem: str) -> None:
    decided = plan(facts, frozenset({"instance-1"}))
    (message,) = decided.problems
    assert problem in message
    assert decided.steps == ()


def test_database_of_another_tenant_gets_no_repair_advice():
    taken = observed(
        None, conflicts=(replace(ROW, uid="x", name="other"),), role=None, credential=None
    )
    assert plan(taken, frozenset({"instance-1"})).problems == (
        "database 'orders' or its role is registered for another Tenant: choose another name",
    )


# On real servers


@pytest.fixture
def ready(env: TenantEnvironment) -> TenantEnvironment:
    """An environment with a Ready Tenant."""
    env.create_ready_tenant(deletionPolicy="Retain", extensions=["pg_trgm"])
    return env


def retain(env: TenantEnvironment) -> None:
    """Delete the Tenant with policy Retain, and create it again."""
    env.delete()
    env.settle()
    env.project()
    env.make_tenant(extensions=["pg_trgm"])


def empty_the_vault(env: TenantEnvironment) -> None:
    env.services().credentials.destroy(env.path)


def lose_the_credential(env: TenantEnvironment) -> None:
    empty_the_vault(env)
    env.change_secret(password="another")


def drop_the_database(env: TenantEnvironment) -> None:
    """Drop the database as its owner can, from another one."""
    env.as_owner("DROP DATABASE {me}", database="postgres")


def lose_the_server(env: TenantEnvironment) -> None:
    """Remove the database, the role and the row, as if the server were replaced by an empty one."""
    env.as_superuser("DROP DATABASE {me}", "DROP ROLE {me}")
    env.query_column("DELETE FROM tenant_registry.tenant WHERE name = %s RETURNING 1", env.name)


CASES: dict[str, tuple[StepName, Callable[[TenantEnvironment], None]]] = {
    "retained": ("retained", retain),
    "restored": ("restored", recreate_database_and_role),
    "swapped": ("restored", swap_database),
    "instance": ("instance", recreate_instance),
    "credential": ("credential", lose_the_credential),
    "refill": ("refill", empty_the_vault),
    "server-lost": ("lost", lose_the_server),
    "database-dropped": ("lost", drop_the_database),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", CASES)
def test_conflict_names_adopt_command_that_resolves_it(ready: TenantEnvironment, case: str) -> None:
    step_name, cause = CASES[case]
    password = ready.owner_credentials()
    cause(ready)
    ready.annotate(rotate_every="30d" if ready.is_rotated else None)
    ready.settle()
    reason, message = ready.status()
    assert reason == "Conflict"
    assert f"kubectl hooks adopt pgtenant/NAME -n team-a --apply {step_name}" in message
    before = ready.snapshot()
    dry_run = run_adoption(ready)
    assert [step.name for step in dry_run.steps] == [step_name]
    assert ready.snapshot() == before  # without approval, nothing is written
    applied = run_adoption(ready, step_name)
    assert applied.problems == ()
    ready.settle()
    assert ready.status().reason == "Ready"
    # `lost` drops the slots too, and the new role cannot reuse a slot's credential.
    is_replaced = step_name == "credential" or (step_name == "lost" and ready.is_rotated)
    assert (ready.owner_credentials() != password) == is_replaced
    dry_run = run_adoption(ready)
    assert dry_run.steps == ()


def test_restored_step_reports_renamed_previous_database(ready: TenantEnvironment) -> None:
    swap_database(ready)
    (step,) = run_adoption(ready).steps
    assert step.description.replace(ready.name, "NAME") == (
        "adopt the current database 'NAME'; the previous database remains as 'aside_NAME'"
    )


@pytest.mark.exhaustive
def test_differently_named_tenant_adopts_retained_database(ready: TenantEnvironment) -> None:
    ready.as_owner("CREATE TABLE kept ()")
    ready.delete()
    ready.settle()
    names = {"database": ready.name, "loginRole": ready.name, "extensions": ["pg_trgm"]}
    heir = f"{ready.name}heir"
    ready.make_tenant(heir, **names)
    ready.settle(heir)
    assert f"adopt pgtenant/{heir} -n team-a --apply moved" in ready.ready(heir)["message"]
    decided = adopt(ready.services(), ready.config, (NAMESPACE, heir), frozenset({"moved"}))
    assert decided.problems == ()
    ready.settle(heir)
    assert ready.reason(heir) == "Ready"
    assert ready.credential() is None
    assert ready.query_column(
        "SELECT relname FROM pg_class WHERE relname = 'kept'", database=ready.name
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", ["retained", "refill", "credential", "database-dropped"])
def test_interrupted_adoption_can_be_rerun(ready: TenantEnvironment, case: str) -> None:
    _, cause = CASES[case]
    cause(ready)
    for _ in range(3):
        with suppress(Killed):
            run_adoption(ready, *STEP_NAMES, injector=FaultInjector("killed after"))
    run_adoption(ready, *STEP_NAMES)
    ready.settle()
    assert ready.status().reason == "Ready"

"""A Tenant's lifecycle ends in the same state when writes are interrupted, lost or repeated."""

from collections.abc import Iterator
from contextlib import suppress

import pytest

from hooks.clients import recent
from hooks.shared.manifests import deleting
from tests.support.accounts.environment import TenantEnvironment
from tests.support.faults import Fault, FaultInjector, Killed

PROVISIONING = [
    "insert_row",
    "reserve",
    "store",
    "create_role",
    "create_database",
    "secure_database",
]
BY_ADMIN = ["prepare", "open"]
BY_OWNER = ["open", "create_extension", "record_extensions"]
REMOVING = ["mark", "forbid_login", "drop_database", "drop_role", "destroy", "delete_row"]


def is_settled(env: TenantEnvironment) -> bool:
    return env.is_deleted() or (not deleting(env.tenant()) and env.ready().get("status") == "True")


def run_lifecycle(
    env: TenantEnvironment, preparing: list[str], fault: Fault | None = None
) -> list[str]:
    """Create and delete a Tenant, failing each write once; return its state after both phases."""
    env.reset()
    env.make_tenant(extensions=["pg_trgm", "hstore"], deletionPolicy="Delete")
    ends = []
    for writes in (PROVISIONING + preparing, REMOVING):
        begun: list[str] = []
        for _ in range(20):
            if is_settled(env):
                break
            injector = FaultInjector(fault, spared=frozenset(begun))
            with suppress(Killed):
                env.sync(wrap=injector.services)
            env.project()
            begun += injector.writes
        assert list(dict.fromkeys(begun)) == writes
        ends.append(env.comparable_state())
        if not env.is_deleted():
            env.delete()
    return ends


@pytest.fixture(
    scope="module",
    params=[pytest.param(BY_ADMIN, id="first database"), pytest.param(BY_OWNER, id="later one")],
)
def preparing(shared_env: TenantEnvironment, request: pytest.FixtureRequest) -> Iterator[list[str]]:
    """The writes that prepare a database, with the cache that skips preparation off or on."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(recent, "TTL_SECONDS", 0 if request.param == BY_ADMIN else 3600)
        shared_env.reset()
        shared_env.create_ready_tenant()
        yield request.param


@pytest.fixture(scope="module")
def undisturbed(shared_env: TenantEnvironment, preparing: list[str]) -> list[str]:
    ready, gone = run_lifecycle(shared_env, preparing)
    assert "'Ready'" in ready
    assert gone == repr((([], [], []), [], None, (None, [], 0)))
    return [ready, gone]


@pytest.mark.exhaustive
@pytest.mark.parametrize("fault", ["killed after", "reply lost", "done twice"])
def test_lifecycle_converges_with_fault_at_every_write(
    shared_env: TenantEnvironment, preparing: list[str], undisturbed: list[str], fault: Fault
) -> None:
    states = run_lifecycle(shared_env, preparing, fault)
    assert states == undisturbed


def test_tenant_deleted_before_role_creation_releases_its_names(env: TenantEnvironment) -> None:
    env.make_tenant()
    env.sync(wrap=FaultInjector("refused", PROVISIONING.index("create_role")).services)
    env.delete()
    env.settle()
    env.make_tenant(loginRole=f"{env.name}_again")
    env.settle()
    assert env.reason() == "Ready"

"""A login's lifecycle ends in the same state when writes are interrupted, lost or repeated."""

import re
from contextlib import suppress

import pytest

from hooks.shared import manifests
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.faults import Fault, FaultInjector, Killed
from tests.support.postgres.sqlstates import SUCCEEDED

PROVISIONING = [
    "insert_row",
    "reserve",
    "store",
    "create_role",
    "set_access",
    "record_access",
    "open",
]
REMOVING = [
    "mark",
    "forbid_login",
    "revoke_all",
    "drop_role",
    "destroy",
    "delete_row",
]


def comparable_state(env: TenantEnvironment) -> str:
    """Return the login's state, without what differs between runs."""
    found = env.cluster.get(LOGINS, NAMESPACE, "reader") or {}
    privileges = env.query_column(
        "SELECT defaclacl::text FROM pg_default_acl ORDER BY 1", database=env.name
    )
    columns = "(state, access, opened, rights_in IS NOT NULL)"
    rows = env.query_column(
        f"SELECT {columns}::text FROM tenant_registry.login WHERE database_name = %s",  # noqa: S608  a constant
        env.name,
    )
    seen = (rows, privileges, (found.get("status") or {}).get("phase"), env.login_resources())
    return re.sub(r"t[0-9a-f]{10}", "NAME", repr(seen))


def run_lifecycle(env: TenantEnvironment, fault: Fault | None) -> list[str]:
    """Create and delete a login, failing each write once; return its state after both phases."""
    env.reset()
    env.create_ready_tenant()
    env.as_owner("CREATE TABLE rows (a int)")
    env.make_login()
    ends = []
    for writes in (PROVISIONING, REMOVING):
        begun: list[str] = []
        for _ in range(25):
            found = env.cluster.get(LOGINS, NAMESPACE, "reader")
            ready = manifests.condition(found or {}, "Ready").get("status") == "True"
            if found is None or (ready and not manifests.deleting(found)):
                break
            injector = FaultInjector(fault, spared=frozenset(begun))
            with suppress(Killed):
                env.sync("reader", wrap=injector.services, kind=LOGINS)
            env.project()
            begun += injector.writes
        assert list(dict.fromkeys(begun)) == writes
        ends.append(comparable_state(env))
        if writes is PROVISIONING:
            with env.session(env.credentials_of("reader")) as session:
                assert try_sql(session, "TABLE rows") == SUCCEEDED
            env.request_deletion()
    return ends


@pytest.fixture(scope="module")
def undisturbed(shared_env: TenantEnvironment) -> list[str]:
    ready, gone = run_lifecycle(shared_env, None)
    assert "'Ready'" in ready
    assert gone == repr(([], [], None, set()))
    return [ready, gone]


@pytest.mark.exhaustive
@pytest.mark.parametrize("fault", ["killed after", "reply lost", "done twice"])
def test_lifecycle_converges_with_fault_at_every_write(
    shared_env: TenantEnvironment, undisturbed: list[str], fault: Fault
) -> None:
    states = run_lifecycle(shared_env, fault)
    assert states == undisturbed

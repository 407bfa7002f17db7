"""A Tenant's owner attempts to escalate privileges or disrupt other Tenants."""

import threading
from contextlib import suppress

import psycopg
import pytest

from hooks.core.instance_options import ALLOWED_NAMESPACES
from metalocal.cluster.kinds import ApiError
from tests.support.accounts.controller import TENANTS
from tests.support.demo import TEAM, DemoEnvironment, run, session, shared, tenant

pytestmark = pytest.mark.servers

READY = ("True", "Ready")


def sync(shared_env: DemoEnvironment, name: str) -> None:
    """Resync a Tenant."""
    shared_env.sandbox.runner.sync(TENANTS, TEAM, name)
    shared_env.settle()


@pytest.mark.postgresql(since=16)  # scram_iterations
def test_excessive_scram_iterations_trigger_password_reset(
    shared_env: DemoEnvironment,
) -> None:
    """A client that computed that many iterations would log in, and find nothing to repair."""
    shared_env.apply(tenant("slowpoke"))
    password = shared_env.secret("slowpoke")["password"]
    run(
        shared_env,
        "slowpoke",
        "SET scram_iterations = 200000",
        f"ALTER ROLE CURRENT_USER PASSWORD '{password}'",
    )
    sync(shared_env, "slowpoke")
    verifier = "SELECT split_part(rolpassword, ':', 1) FROM pg_authid WHERE rolname = 'slowpoke'"
    assert "200000" not in str(shared_env.sandbox.postgres.sql(verifier))
    assert shared_env.log_in("slowpoke") == ("slowpoke", "slowpoke")


def test_untrusted_extension_is_not_installed_in_opened_database(
    shared_env: DemoEnvironment,
) -> None:
    shared_env.apply(tenant("planter"))
    run(
        shared_env,
        "planter",
        "CREATE TYPE public.earth AS (trap int)",
        "CREATE FUNCTION public.cube(float8[]) RETURNS int LANGUAGE sql AS 'SELECT 1'",
    )
    shared_env.apply(tenant("planter", extensions=["earthdistance"]))
    assert shared_env.ready("planter") == ("False", "ProvisioningFailed")
    installed = "SELECT count(*) FROM pg_extension WHERE extname IN ('cube', 'earthdistance')"
    assert shared_env.sandbox.postgres.sql(installed, database="planter") == [(0,)]


@pytest.mark.exhaustive
def test_other_tenant_cannot_connect_to_database_during_provisioning(
    shared_env: DemoEnvironment,
) -> None:
    shared_env.apply(tenant("burglar"))
    names = [f"fresh{number}" for number in range(3)]
    inside: list[str] = []
    stop = threading.Event()

    def connect_repeatedly() -> None:
        while not stop.is_set():
            for name in names:
                with suppress(psycopg.Error), session(shared_env, "burglar", name):
                    inside.append(name)

    knocking = threading.Thread(target=connect_repeatedly)
    knocking.start()
    try:
        shared_env.apply(*(tenant(name) for name in names))
    finally:
        stop.set()
        knocking.join()
    assert [shared_env.ready(name) for name in names] == [READY] * 3
    assert inside == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("reached", ["pg_execute_server_program", "neighbour", "a_dba"])
def test_privileged_role_membership_is_reported(shared_env: DemoEnvironment, reached: str) -> None:
    shared_env.apply(tenant("climber"), tenant("neighbour"))
    with suppress(psycopg.errors.DuplicateObject):
        shared_env.sandbox.postgres.sql("CREATE ROLE a_dba CREATEROLE")
    shared_env.sandbox.postgres.sql(f"GRANT {reached} TO climber")
    sync(shared_env, "climber")
    first_ready = shared_env.ready("climber")
    shared_env.sandbox.postgres.sql(f"REVOKE {reached} FROM climber")
    sync(shared_env, "climber")
    assert first_ready == ("False", "ProvisioningFailed")
    assert shared_env.ready("climber") == READY


def test_unprivileged_role_membership_is_allowed(shared_env: DemoEnvironment) -> None:
    shared_env.sandbox.postgres.sql("CREATE ROLE cloud_iam")
    shared_env.apply(tenant("ordinary"))
    shared_env.sandbox.postgres.sql("GRANT cloud_iam TO ordinary")
    sync(shared_env, "ordinary")
    assert shared_env.ready("ordinary") == READY


def test_reserved_administrative_role_is_rejected_before_it_exists(
    shared_env: DemoEnvironment,
) -> None:
    shared_env.apply(tenant("pretender", loginRole="exporter"))
    assert shared_env.ready("pretender") == ("False", "InvalidSpec")


@pytest.mark.exhaustive
def test_grants_from_other_tenants_do_not_block_deletion(
    shared_env: DemoEnvironment,
) -> None:
    """One grant is committed, and the other is in a transaction that stays open."""
    shared_env.apply(tenant("victim", deletionPolicy="Delete"), tenant("giver"), tenant("holder"))
    run(shared_env, "giver", "GRANT CONNECT ON DATABASE giver TO victim")
    with session(shared_env, "holder") as connection, connection.transaction():
        connection.execute("GRANT CONNECT ON DATABASE holder TO victim")
        shared_env.sandbox.cluster.delete(TENANTS, TEAM, "victim")
        shared_env.settle(seconds=5)
        found = shared_env.catalog("victim")
        connection.close()
    assert found == {"databases": 0, "roles": 0, "rows": 0}


def test_database_name_stays_immutable_after_invalid_edit(shared_env: DemoEnvironment) -> None:
    shared_env.apply(tenant("steadfast"))
    shared_env.apply(tenant("steadfast", extensions=["nonesuch"]))
    assert shared_env.ready("steadfast") == ("False", "InvalidSpec")
    with pytest.raises(ApiError, match=r"spec\.database"):
        shared_env.sandbox.cluster.apply(tenant("steadfast", database="elsewhere"))


def test_conflict_does_not_name_tenant_in_another_namespace(shared_env: DemoEnvironment) -> None:
    shared_env.apply(tenant("coveted", database="wanted", loginRole="wanted"))
    shared_env.sandbox.cluster.apply(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team-c"}}
    )
    nosy = tenant("nosy", database="wanted")
    nosy["metadata"]["namespace"] = "team-c"
    shared_env.apply(nosy)
    found = shared_env.get(TENANTS, "team-c", "nosy")["status"]["conditions"][0]
    assert found["reason"] == "Conflict"
    assert found["message"] == (
        "database 'wanted' is registered for another Tenant. Choose another name for spec.database"
    )


def test_instance_rejects_tenant_from_disallowed_namespace(
    shared_env: DemoEnvironment,
) -> None:
    closed = shared()
    annotations = {ALLOWED_NAMESPACES: "team-b, platform-*"}
    closed["metadata"] = {"name": "closed", "annotations": annotations}
    shared_env.apply(closed, tenant("intruder", instanceRef="closed"))
    assert shared_env.ready("intruder") == ("False", "InvalidSpec")
    assert shared_env.catalog("intruder") == {"databases": 0, "roles": 0, "rows": 0}

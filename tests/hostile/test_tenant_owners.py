"""Whoever owns one Tenant's database tries to get more than that, or to stop the others."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import psycopg
import pytest
from psycopg import sql
from psycopg.conninfo import make_conninfo

from hooks.account.policy import ALLOWED_NAMESPACES
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import ApiError
from tests.demo.test_life import TEAM, TENANTS, Live, shared, tenant

READY = ("True", "Ready")


@contextmanager
def session(
    shared_env: Live, name: str, database: str | None = None
) -> Iterator[psycopg.Connection]:
    """Log in as the owner of a Tenant's database, to that one or another."""
    secret = shared_env.secret(name)
    login = Credentials(secret["username"], secret["password"])
    parameters = shared_env.world.postgres.parameters(login, database=database or name)
    with psycopg.connect(make_conninfo(**parameters), autocommit=True) as connection:
        yield connection


def run(shared_env: Live, name: str, *statements: str) -> None:
    """Run statements as the owner of a Tenant's database, in it."""
    with session(shared_env, name) as connection:
        for statement in statements:
            connection.execute(sql.SQL(statement))


def sync(shared_env: Live, name: str) -> None:
    """Have Metacontroller look at a Tenant once more."""
    shared_env.world.runner.sync(TENANTS, TEAM, name)
    shared_env.settle()


def test_as_many_iterations_as_the_owner_likes_are_not_computed_here(shared_env: Live) -> None:
    """A client that computes them would log in, and find nothing to mend."""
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
    assert "200000" not in str(shared_env.world.postgres.sql(verifier))
    assert shared_env.log_in("slowpoke") == ("slowpoke", "slowpoke")


def test_an_extension_that_needs_the_admin_is_not_installed_in_an_owners_database(
    shared_env: Live,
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
    assert shared_env.world.postgres.sql(installed, database="planter") == [(0,)]


def test_nobody_gets_into_a_database_before_it_is_closed_to_the_public(shared_env: Live) -> None:
    shared_env.apply(tenant("burglar"))
    names = [f"fresh{number}" for number in range(3)]
    inside: list[str] = []
    stop = threading.Event()

    def knock() -> None:
        while not stop.is_set():
            for name in names:
                with suppress(psycopg.Error), session(shared_env, "burglar", name):
                    inside.append(name)

    knocking = threading.Thread(target=knock)
    knocking.start()
    try:
        shared_env.apply(*(tenant(name) for name in names))
    finally:
        stop.set()
        knocking.join()
    assert ([shared_env.ready(name) for name in names], inside) == ([READY] * 3, [])


@pytest.mark.parametrize("reached", ["pg_execute_server_program", "neighbour", "a_dba"])
def test_a_role_that_reaches_what_no_tenant_may_reach_is_reported(
    shared_env: Live, reached: str
) -> None:
    shared_env.apply(tenant("climber"), tenant("neighbour"))
    with suppress(psycopg.errors.DuplicateObject):
        shared_env.world.postgres.sql("CREATE ROLE a_dba CREATEROLE")
    shared_env.world.postgres.sql(f"GRANT {reached} TO climber")
    sync(shared_env, "climber")
    said = shared_env.ready("climber")
    shared_env.world.postgres.sql(f"REVOKE {reached} FROM climber")
    sync(shared_env, "climber")
    assert (said, shared_env.ready("climber")) == (("False", "ProvisioningFailed"), READY)


def test_a_membership_that_gives_no_way_to_others_is_allowed(shared_env: Live) -> None:
    shared_env.world.postgres.sql("CREATE ROLE cloud_iam")
    shared_env.apply(tenant("ordinary"))
    shared_env.world.postgres.sql("GRANT cloud_iam TO ordinary")
    sync(shared_env, "ordinary")
    assert shared_env.ready("ordinary") == READY


def test_a_role_of_the_administration_cannot_be_asked_for_before_it_exists(
    shared_env: Live,
) -> None:
    shared_env.apply(tenant("pretender", loginRole="exporter"))
    assert shared_env.ready("pretender") == ("False", "InvalidSpec")


def test_a_deletion_does_not_wait_for_what_another_tenant_grants(shared_env: Live) -> None:
    """One such right is there already, another is in a transaction that stays open."""
    shared_env.apply(tenant("victim", deletionPolicy="Delete"), tenant("giver"), tenant("holder"))
    run(shared_env, "giver", "GRANT CONNECT ON DATABASE giver TO victim")
    with session(shared_env, "holder") as connection, connection.transaction():
        connection.execute("GRANT CONNECT ON DATABASE holder TO victim")
        shared_env.world.cluster.delete(TENANTS, TEAM, "victim")
        shared_env.settle(seconds=5)
        found = shared_env.catalog("victim")
        connection.close()
    assert found == {"databases": 0, "roles": 0, "rows": 0}


def test_a_refused_edit_does_not_open_the_way_to_a_new_name(shared_env: Live) -> None:
    shared_env.apply(tenant("steadfast"))
    shared_env.apply(tenant("steadfast", extensions=["nonesuch"]))
    assert shared_env.ready("steadfast") == ("False", "InvalidSpec")
    with pytest.raises(ApiError, match=r"spec\.database"):
        shared_env.world.cluster.apply(tenant("steadfast", database="elsewhere"))


def test_a_conflict_does_not_name_another_teams_tenant(shared_env: Live) -> None:
    shared_env.apply(tenant("coveted", database="wanted", loginRole="wanted"))
    shared_env.world.cluster.apply(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team-c"}}
    )
    nosy = tenant("nosy", database="wanted")
    nosy["metadata"]["namespace"] = "team-c"
    shared_env.apply(nosy)
    found = shared_env.get(TENANTS, "team-c", "nosy")["status"]["conditions"][0]
    assert (found["reason"], found["message"]) == (
        "Conflict",
        "database 'wanted' is registered for another Tenant: choose another name",
    )


def test_no_team_gets_a_database_on_an_instance_that_takes_others_only(shared_env: Live) -> None:
    closed = shared()
    annotations = {ALLOWED_NAMESPACES: "team-b, platform-*"}
    closed["metadata"] = {"name": "closed", "annotations": annotations}
    shared_env.apply(closed, tenant("intruder", instanceRef="closed"))
    assert shared_env.ready("intruder") == ("False", "InvalidSpec")
    assert shared_env.catalog("intruder") == {"databases": 0, "roles": 0, "rows": 0}

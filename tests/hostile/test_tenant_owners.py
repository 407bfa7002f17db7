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
from hooks_demo.servers.postgres import Login
from metalocal.cluster.kinds import ApiError
from tests.demo.test_life import TEAM, TENANTS, Live, shared, tenant

READY = ("True", "Ready")


@contextmanager
def session(town: Live, name: str, database: str | None = None) -> Iterator[psycopg.Connection]:
    """Log in as the owner of a Tenant's database, to that one or another."""
    secret = town.secret(name)
    login = Login(secret["username"], secret["password"])
    parameters = town.world.postgres.parameters(login, database=database or name)
    with psycopg.connect(make_conninfo(**parameters), autocommit=True) as connection:
        yield connection


def run(town: Live, name: str, *statements: str) -> None:
    """Run statements as the owner of a Tenant's database, in it."""
    with session(town, name) as connection:
        for statement in statements:
            connection.execute(sql.SQL(statement))


def sync(town: Live, name: str) -> None:
    """Have Metacontroller look at a Tenant once more."""
    town.world.runner.sync(TENANTS, TEAM, name)
    town.settle()


def test_as_many_iterations_as_the_owner_likes_are_not_computed_here(town: Live) -> None:
    """A client that computes them would log in, and find nothing to mend."""
    town.apply(tenant("slowpoke"))
    password = town.secret("slowpoke")["password"]
    run(
        town,
        "slowpoke",
        "SET scram_iterations = 200000",
        f"ALTER ROLE CURRENT_USER PASSWORD '{password}'",
    )
    sync(town, "slowpoke")
    verifier = "SELECT split_part(rolpassword, ':', 1) FROM pg_authid WHERE rolname = 'slowpoke'"
    assert "200000" not in str(town.world.postgres.sql(verifier))
    assert town.log_in("slowpoke") == ("slowpoke", "slowpoke")


def test_an_extension_that_needs_the_admin_is_not_installed_in_an_owners_database(
    town: Live,
) -> None:
    town.apply(tenant("planter"))
    run(
        town,
        "planter",
        "CREATE TYPE public.earth AS (trap int)",
        "CREATE FUNCTION public.cube(float8[]) RETURNS int LANGUAGE sql AS 'SELECT 1'",
    )
    town.apply(tenant("planter", extensions=["earthdistance"]))
    assert town.ready("planter") == ("False", "ProvisioningFailed")
    installed = "SELECT count(*) FROM pg_extension WHERE extname IN ('cube', 'earthdistance')"
    assert town.world.postgres.sql(installed, database="planter") == [(0,)]


def test_nobody_gets_into_a_database_before_it_is_closed_to_the_public(town: Live) -> None:
    town.apply(tenant("burglar"))
    names = [f"fresh{number}" for number in range(3)]
    inside: list[str] = []
    stop = threading.Event()

    def knock() -> None:
        while not stop.is_set():
            for name in names:
                with suppress(psycopg.Error), session(town, "burglar", name):
                    inside.append(name)

    knocking = threading.Thread(target=knock)
    knocking.start()
    try:
        town.apply(*(tenant(name) for name in names))
    finally:
        stop.set()
        knocking.join()
    assert ([town.ready(name) for name in names], inside) == ([READY] * 3, [])


@pytest.mark.parametrize("reached", ["pg_execute_server_program", "neighbour", "a_dba"])
def test_a_role_that_reaches_what_no_tenant_may_reach_is_reported(town: Live, reached: str) -> None:
    town.apply(tenant("climber"), tenant("neighbour"))
    with suppress(psycopg.errors.DuplicateObject):
        town.world.postgres.sql("CREATE ROLE a_dba CREATEROLE")
    town.world.postgres.sql(f"GRANT {reached} TO climber")
    sync(town, "climber")
    said = town.ready("climber")
    town.world.postgres.sql(f"REVOKE {reached} FROM climber")
    sync(town, "climber")
    assert (said, town.ready("climber")) == (("False", "ProvisioningFailed"), READY)


def test_a_membership_that_gives_no_way_to_others_is_allowed(town: Live) -> None:
    town.world.postgres.sql("CREATE ROLE cloud_iam")
    town.apply(tenant("ordinary"))
    town.world.postgres.sql("GRANT cloud_iam TO ordinary")
    sync(town, "ordinary")
    assert town.ready("ordinary") == READY


def test_a_role_of_the_administration_cannot_be_asked_for_before_it_exists(town: Live) -> None:
    town.apply(tenant("pretender", loginRole="exporter"))
    assert town.ready("pretender") == ("False", "InvalidSpec")


def test_a_deletion_does_not_wait_for_what_another_tenant_grants(town: Live) -> None:
    """One such right is there already, another is in a transaction that stays open."""
    town.apply(tenant("victim", deletionPolicy="Delete"), tenant("giver"), tenant("holder"))
    run(town, "giver", "GRANT CONNECT ON DATABASE giver TO victim")
    with session(town, "holder") as connection, connection.transaction():
        connection.execute("GRANT CONNECT ON DATABASE holder TO victim")
        town.world.cluster.delete(TENANTS, TEAM, "victim")
        town.settle(seconds=5)
        found = town.catalog("victim")
        connection.close()
    assert found == {"databases": 0, "roles": 0, "rows": 0}


def test_a_refused_edit_does_not_open_the_way_to_a_new_name(town: Live) -> None:
    town.apply(tenant("steadfast"))
    town.apply(tenant("steadfast", extensions=["nonesuch"]))
    assert town.ready("steadfast") == ("False", "InvalidSpec")
    with pytest.raises(ApiError, match=r"spec\.database"):
        town.world.cluster.apply(tenant("steadfast", database="elsewhere"))


def test_a_conflict_does_not_name_another_teams_tenant(town: Live) -> None:
    town.apply(tenant("coveted", database="wanted", loginRole="wanted"))
    town.world.cluster.apply(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team-c"}}
    )
    nosy = tenant("nosy", database="wanted")
    nosy["metadata"]["namespace"] = "team-c"
    town.apply(nosy)
    found = town.get(TENANTS, "team-c", "nosy")["status"]["conditions"][0]
    assert (found["reason"], found["message"]) == (
        "Conflict",
        "database 'wanted' is registered for another Tenant: choose another name",
    )


def test_no_team_gets_a_database_on_an_instance_that_takes_others_only(town: Live) -> None:
    closed = shared()
    annotations = {ALLOWED_NAMESPACES: "team-b, platform-*"}
    closed["metadata"] = {"name": "closed", "annotations": annotations}
    town.apply(closed, tenant("intruder", instanceRef="closed"))
    assert town.ready("intruder") == ("False", "InvalidSpec")
    assert town.catalog("intruder") == {"databases": 0, "roles": 0, "rows": 0}

"""On Crunchy PGO, no database is created while its settings would reach the superuser."""

from dataclasses import replace

import pytest

from hooks.core.operators import PGO, Operation
from hooks.shared import manifests
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.builders import FRESH, NOTHING, OBSERVED_SERVER, READY, ROW, evaluate, facts
from tests.support.docs.advice import commands_in
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.operators import imitate_pgo
from tests.support.tables import rows

PLANNED = replace(ROW, state="planned", role_oid=None, database_oid=None, was_enabled=False)


@pytest.fixture(scope="module")
def postgres(version, authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("pgo")
    with PostgresServer.start(directory, authority, programs=programs_of(version)) as server:
        yield server


def warning(env):
    env.sync_instance()
    return manifests.condition(env.get(INSTANCES, "shared"), "Warning").get("message", "")


@pytest.mark.matrix
def test_new_tenant_waits_for_the_statements_and_an_existing_one_stays_ready(env):
    existing = env.name
    env.create_ready_tenant()
    imitate_pgo(env.postgres)
    env.restart()
    env.as_superuser("ALTER ROLE postgres IN DATABASE postgres SET search_path = public")
    env.name += "new"
    env.make_tenant()
    env.settle()
    env.sync(existing)
    message = env.ready()["message"]
    assert env.reason(existing) == "Ready"
    assert env.reason() == "InstanceNotReady"
    assert env.resources() == {"PostgreSQLTenant"}
    assert message.count('ALTER ROLE "postgres" SET') == 3
    assert commands_in(warning(env)) == commands_in(message)

    env.as_superuser(*commands_in(message))
    env.settle()
    assert env.reason() == "Ready"
    assert warning(env) == ""


@pytest.mark.exhaustive
def test_statements_name_the_superuser_of_a_fork(openbao, authority, tmp_path):
    with (
        PostgresServer.start(tmp_path / "fork", authority) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        server.sql("CREATE ROLE renamer SUPERUSER")
        server.sql('SET SESSION AUTHORIZATION renamer; ALTER ROLE postgres RENAME TO "Fork-Admin"')
        server.superuser = replace(server.superuser, name="Fork-Admin")
        imitate_pgo(server)
        env.make_instance()
        env.make_tenant()
        env.settle()
        waiting = env.status()

        server.sql(*commands_in(waiting.message))
        env.settle()

        assert waiting.reason == "InstanceNotReady"
        assert env.reason() == "Ready"
        assert warning(env) == ""


@rows(
    ("base", "server", "waits"),
    {
        "new": (FRESH, NOTHING, True),
        "registered without a database": (FRESH, replace(NOTHING, row=PLANNED), True),
        "approved replacement": (READY, replace(NOTHING, row=PLANNED), True),
        "to be imported": (FRESH, replace(OBSERVED_SERVER, row=None), False),
        "dropped database": (READY, replace(OBSERVED_SERVER, database=None), False),
        "lost server": (READY, NOTHING, False),
    },
)
def test_only_a_tenant_that_would_create_its_database_waits(base, server, waits):
    decision = evaluate(facts(base, server=replace(server, operation=Operation(PGO))))
    assert (decision.gate == "InstanceReady") is waits

"""Replication slots that have lost their consumer are listed and reported, and never dropped."""

import json
import re

import pytest

from hooks.shared import manifests
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.adoption import run_cli
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment, set_policy
from tests.support.accounts.rotation import Account
from tests.support.postgres.slots import CREATE, consuming


@pytest.fixture(autouse=True)
def _drop_slots(env):
    yield
    env.query_column(
        "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
        " WHERE starts_with(slot_name, %s)",
        env.name,
    )


@pytest.fixture
def _any_wal_is_too_much(monkeypatch):
    monkeypatch.setattr("hooks.instance.warnings._MAX_RETAINED_GIB", 0)


def listed(env):
    code, output = run_cli(env, "list", "shared", "-o", "json")
    assert code == 0, output
    slots = (each["inactiveReplicationSlots"] for each in json.loads(output)["databases"])
    return {one["name"]: one for each in slots for one in each if env.name in one["name"]}


def warning(env, instance="shared"):
    return manifests.condition(env.get(INSTANCES, instance), "Warning").get("message", "")


@pytest.mark.matrix
@pytest.mark.usefixtures("_any_wal_is_too_much")
def test_only_inactive_slots_of_tenants_are_reported(env):
    env.create_ready_tenant()
    env.query_column(CREATE, env.name, database=env.name)
    env.query_column(CREATE, f"{env.name}_elsewhere")
    with consuming(env):
        assert listed(env) == {}
        env.sync_instance()
        assert warning(env) == ""

    statement = f"SELECT pg_catalog.pg_drop_replication_slot('{env.name}')"
    row = rf"\n{env.name} +{env.name} +[\d.]+\w+ +{re.escape(statement)}\n"
    listing = run_cli(env, "list")
    assert re.search(row, listing.output)
    assert list(listed(env)) == [env.name]
    env.sync_instance()
    assert warning(env).endswith(f"have a superuser run {statement}")
    env.postgres.sql(statement)
    assert listed(env) == {}
    env.sync_instance()
    assert warning(env) == ""


@pytest.mark.exhaustive
@pytest.mark.usefixtures("_any_wal_is_too_much")
def test_warning_is_bounded_and_only_on_the_instance_of_a_retained_database(env):
    env.create_ready_tenant(deletionPolicy="Retain")
    for number in range(4):
        env.query_column(CREATE, f"{env.name}_{number}", database=env.name)
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert len(listed(env)) == 4
    env.sync_instance()
    message = warning(env)
    assert re.findall(rf"_slot\('{env.name}_(\d)'\)", message) == ["0", "1", "2"]
    assert message.endswith("Further replication slots retain as much: see kubectl hooks list")
    other = env.make_instance(name=env.name)
    env.sync_instance(env.name)
    assert warning(env, env.name) == ""
    env.remove(INSTANCES, other)


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_slot_outlives_its_login_but_not_its_database(env):
    env.create_ready_tenant()
    env.create_ready_login()
    reader = Account(env, "reader")
    set_policy(env, allowed_role_attributes=f"{reader.role}=REPLICATION")
    env.as_superuser(*(f"ALTER ROLE {role} REPLICATION" for role in reader.roles()))
    reader.sql(CREATE % f"'{env.name}'")
    env.delete_login()
    assert list(listed(env)) == [env.name]
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert listed(env) == {}


@pytest.mark.exhaustive
def test_instance_warns_above_one_gibibyte_until_the_slot_is_invalidated(
    openbao, authority, tmp_path
):
    def switch_segments(count):
        for _ in range(count):
            server.sql("SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()")

    # Sparse segments, so that the WAL takes almost no space.
    settings = {"wal_init_zero": "off", "max_wal_size": "4GB"}
    with (
        PostgresServer.start(tmp_path / "server", authority, settings=settings) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant()
        env.query_column(CREATE, env.name, database=env.name)
        switch_segments(63)
        env.sync_instance()
        assert warning(env) == ""
        assert listed(env)[env.name]["retainedBytes"] >> 29 == 1
        switch_segments(3)
        env.sync_instance()
        assert warning(env).replace(env.name, "NAME") == (
            "replication slot 'NAME' in database 'NAME' is inactive and retains over 1 GiB of"
            " WAL. If it is needed, start its consumer. If it is no longer needed, have a"
            " superuser run SELECT pg_catalog.pg_drop_replication_slot('NAME')"
        )
        before = env.sync_instance()
        switch_segments(1)
        response = env.sync_instance()
        assert response == before

        env.as_superuser("ALTER SYSTEM SET max_slot_wal_keep_size = '16MB'")
        server.restart()
        env.as_superuser("CHECKPOINT")
        env.sync_instance()
        assert warning(env) == ""
        assert listed(env)[env.name]["retainedBytes"] == 0

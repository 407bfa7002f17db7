"""Another server takes over the address: a lagging standby, or a logical subscriber."""

from typing import NamedTuple

import psycopg
import pytest
import yaml

from hooks.shared import manifests
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment, set_policy, try_sql
from tests.support.accounts.rotation import Account
from tests.support.docs.pages import fenced, page_with_heading, section, sql_blocks
from tests.support.postgres.relay import Relay
from tests.support.postgres.replication import REPLICATION_HBA, Copy, start_time
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.server.process import until

PROCEDURE = "Access that was withdrawn during the replication"


@pytest.fixture
def primary(authority, tmp_path):
    with PostgresServer.start(tmp_path, authority, hba=REPLICATION_HBA) as server:
        yield server


@pytest.fixture
def address(primary):
    with Relay(primary.port) as relay:
        yield relay


@pytest.fixture
def env(primary, address, openbao, authority, tmp_path):
    """A Ready Tenant with a table, and its login `reader`."""
    with TenantEnvironment(primary, openbao, authority, tmp_path) as env:
        env.make_instance(port=address.port)
        env.create_ready_tenant()
        env.as_owner("CREATE TABLE pay AS SELECT 1 AS amount")
        env.create_ready_login()
        yield env


def switch(env, address, server):
    """Move the address, and sync the Instance. The previous server keeps running."""
    address.switch_to(server.port)
    env.postgres = server
    env.sync_instance()
    env.events.take()


class StartTimes(NamedTuple):
    instance: str
    tenant: str


def start_times(env):
    found = env.get(INSTANCES, "shared"), env.tenant()
    return StartTimes(*(each["status"]["serverStartTime"] for each in found))


@pytest.mark.exhaustive
def test_failover_changes_both_statuses_and_their_syncs_repair_the_passwords(
    env, primary, address, tmp_path
):
    accounts = Account(env), Account(env, "reader")
    assert start_times(env).instance == start_time(primary)
    assert start_times(env).tenant == start_time(primary)
    with Copy(primary, tmp_path / "standby.log") as standby:
        standby.fall_behind()
        current = [accounts[0].start(), accounts[1].annotate(rotate_now="leak")]
        standby.promote()
        switch(env, address, standby)
        assert not any(map(Account.works, accounts, current, strict=True))
        assert start_times(env).instance == start_time(standby)
        assert start_times(env).tenant == start_time(primary)
        env.sync()
        assert start_times(env).instance == start_time(standby)
        assert start_times(env).tenant == start_time(standby)
        env.sync_login()
        assert all(map(Account.works, accounts, current, strict=True))


@pytest.mark.exhaustive
def test_documented_statement_ends_a_leaked_session_on_a_replica(env, primary, tmp_path):
    title = "Connect to a read replica"
    (recipe,) = fenced(section(page_with_heading(title), title))
    (keys,) = yaml.safe_load(recipe.text).values()
    terminate = sql_blocks("After a leak")[0].replace("orders", env.name)
    account = Account(env)
    account.start()
    with Copy(primary, tmp_path / "standby.log") as standby:
        address = f"{standby.host}:{standby.port}"
        account.annotate(secret_keys=keys.replace("replica.example.internal:5432", address))
        uri = env.secret()["reader-uri"]
        with psycopg.connect(uri, sslrootcert=standby.ca_file, autocommit=True) as leaked:
            account.annotate(rotate_now="leak")
            standby.catch_up()
            assert try_sql(leaked, "TABLE pay") == SUCCEEDED

            terminated = standby.sql(terminate.encode(), login=standby.admin)

            assert terminated == [(True,)]
            until(lambda: try_sql(leaked, "TABLE pay") != SUCCEEDED)


@pytest.mark.exhaustive
def test_start_time_stays_while_the_server_runs_or_cannot_be_read(env, primary):
    instance = env.get(INSTANCES, "shared")
    tenant = env.tenant()
    before = start_times(env)
    env.effects.clear()
    env.wait(3600)
    env.sync_instance()
    env.sync()
    assert env.get(INSTANCES, "shared") == instance
    assert env.tenant() == tenant
    assert env.effects == []

    primary.restart()
    env.sync_instance()
    seen = start_time(primary)
    primary.kill()
    env.sync()
    env.sync_instance()
    assert env.reason() == "InstanceNotReady"
    assert start_times(env).instance == seen
    assert start_times(env).tenant == before.tenant


@pytest.mark.exhaustive
def test_limits_are_enforced_on_the_new_server_while_the_old_one_runs(
    env, primary, address, tmp_path
):
    with Copy(primary, tmp_path / "standby.log") as standby:
        standby.promote()
        set_policy(env, connection_limit="7")
        switch(env, address, standby)
        assert Account(env).attribute("rolconnlimit") == 7


@pytest.mark.variants("release")
@pytest.mark.exhaustive
@pytest.mark.parametrize("login", ["", "reader"], ids=["tenant", "login"])
def test_revoked_password_is_refused_one_sync_after_a_switchover(
    env, primary, address, tmp_path, login
):
    account = Account(env, login)
    leaked = account.credentials(), account.start()
    with Copy(primary, tmp_path / "green.log") as green:
        green.subscribe("postgres")
        current = account.annotate(rotate_now="leak")
        green.unsubscribe("postgres")
        switch(env, address, green)
        assert [account.works(each) for each in (*leaked, current)] == [True, True, False]

        with env.session(leaked[0]) as session:
            env.sync(account.name, kind=account.kind)
            assert try_sql(session, "SELECT 1") != SUCCEEDED
        assert [account.works(each) for each in (*leaked, current)] == [False, False, True]
        assert account.condition("Ready").reason == "Ready"
        recorded_events = env.events.take_reasons()
        assert recorded_events == ["RoleRetiredAgain", "PasswordChanged"]

        env.effects.clear()
        env.sync(account.name, kind=account.kind)
        assert env.effects == []
        recorded_events = env.events.take()
        assert recorded_events == []


@pytest.mark.exhaustive
def test_documented_procedure_closes_what_the_registry_cannot_show(env, primary, address, tmp_path):
    owner = Account(env)
    reader = Account(env, "reader")
    leaked = owner.start()
    deleted = (reader.credentials(), reader.start())
    env.as_superuser("CREATE ROLE provider LOGIN", f"GRANT provider TO {primary.admin.name}")
    with Copy(primary, tmp_path / "green.log") as green:
        green.subscribe("postgres")
        env.delete_login()
        owner.annotate(rotate_now="leak")
        owner.next_interval()
        green.unsubscribe("postgres")
        switch(env, address, green)
        published = owner.reconcile()
        assert owner.works(published)
        assert env.reason() == "Ready"
        assert owner.works(leaked)
        assert [reader.sql("TABLE pay", each) for each in deleted] == [[(1,)]] * 2

        unrecorded, revocations = sql_blocks(PROCEDURE)
        unrecorded = unrecorded.replace("hooks_admin", primary.admin.name)
        new = set(green.sql(unrecorded, login=green.admin))
        old = set(primary.sql(unrecorded))
        assert {name for name, *_ in new - old} == {each.name for each in deleted}
        with env.session(deleted[1]) as session:
            for _, *statements in new - old:
                green.sql("; ".join(statements), login=green.admin)
            until(lambda: try_sql(session, "SELECT 1") != SUCCEEDED)
        assert not any(map(reader.works, deleted))

        ((*account, revoked),) = green.sql(revocations, login=green.admin)
        assert account == ["pgtenant", "team-a", env.name]
        revoked_at = revoked.split()[1]
        assert manifests.timestamp(revoked_at) is not None
        current = owner.annotate(rotate_now="switchover")
        assert not owner.works(leaked)
        assert owner.works(current)
        assert env.reason() == "Ready"


@pytest.mark.exhaustive
def test_privileges_that_were_reduced_after_the_copy_are_reported(env, primary, address, tmp_path):
    env.edit_login("reader", access="ReadWrite")
    env.settle_login()
    with Copy(primary, tmp_path / "green.log") as green:
        green.subscribe("postgres")
        env.edit_login("reader", access="ReadOnly")
        env.settle_login()
        green.unsubscribe("postgres")
        switch(env, address, green)
        env.settle_login()
        assert manifests.condition(env.login_manifest(), "PrivilegesMatch")["status"] == "False"


@pytest.mark.exhaustive
def test_slot_that_was_enabled_after_the_copy_is_reported_with_a_fix(
    env, primary, address, tmp_path
):
    owner = Account(env)
    owner.rotate_twice()
    owner.annotate(rotate_now="leak")
    with Copy(primary, tmp_path / "green.log") as green:
        green.subscribe("postgres")
        current = owner.next_interval()
        green.unsubscribe("postgres")
        switch(env, address, green)
        env.settle()
        reason, message = env.status()
        assert reason == "ProvisioningFailed"
        assert not owner.works(current)
        green.sql(message.partition(" run ")[2].replace("NAME", env.name), login=green.admin)
        env.settle()
        assert env.status().reason == "Ready"
        assert owner.works(current)

"""The lifecycle of a PostgreSQLLogin on real servers, from first sync to deletion."""

import psycopg
import pytest

from hooks.account.instance import APPLY_SECONDS
from hooks.shared import manifests
from hooks.tenant.adopt import adopt
from hooks_demo.external_secrets import EXTERNAL_SECRET
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.privileges import follow
from tests.support.builders import merged
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = [pytest.mark.rotated, pytest.mark.custom]


def test_login_becomes_ready_and_secret_grants_read_access(env: TenantEnvironment) -> None:
    env.as_owner("CREATE TABLE early (a int)", "INSERT INTO early VALUES (1)")
    created = env.create_ready_login()
    status = created["status"]
    assert status["phase"] == "Ready"
    assert status["access"] == env.reported_access("ReadOnly")
    assert status["database"] == env.name
    assert status["loginRole"] == f"{env.name}_reader"
    assert status["credential"]["secretRef"]["name"] == "reader-login"
    assert sorted(env.secret_of("reader")) == sorted(env.secret())
    env.as_owner("CREATE TABLE later (a int)")
    with env.session(env.credentials_of("reader")) as reader:
        assert try_sql(reader, "TABLE early", "TABLE later") == SUCCEEDED
        assert try_sql(reader, "INSERT INTO early VALUES (1)") == DENIED


@pytest.mark.exhaustive
def test_idle_sync_writes_nothing_and_repeats_response(env: TenantEnvironment) -> None:
    env.create_ready_login()
    before = env.login_rows()
    env.effects.clear()
    responses = {repr(env.sync_login()) for _ in range(3)}
    assert len(responses) == 1
    assert env.effects == []
    assert env.login_rows() == before


@pytest.mark.exhaustive
def test_unvalidated_instance_edit_does_not_change_status(env: TenantEnvironment) -> None:
    env.create_ready_login()
    tenant_before = env.tenant()
    login_before = env.login_manifest()
    checked = env.get(INSTANCES, "shared")
    env.cluster.replace(merged(checked, {"spec": {"endpoint": {"sslMode": "require"}}}))
    env.sync()
    env.sync_login()
    assert env.tenant() == tenant_before
    assert env.login_manifest() == login_before
    env.cluster.replace(merged(env.get(INSTANCES, "shared"), {"spec": checked["spec"]}))
    env.sync_instance()
    env.settle_login()
    assert env.login_manifest() == login_before


def test_access_change_applies_to_existing_credentials(env: TenantEnvironment) -> None:
    env.as_owner("CREATE TABLE rows (a int)")
    env.create_ready_login()
    login = env.credentials_of("reader")
    for access, written in (("ReadWrite", SUCCEEDED), ("ReadOnly", DENIED)):
        env.edit_login("reader", access=access)
        env.settle_login()
        assert env.login_manifest()["status"]["access"] == env.reported_access(access)
        with env.session(login) as session:
            assert try_sql(session, "INSERT INTO rows VALUES (1)") == written


def test_login_waits_for_missing_tenant_then_reports_it(env: TenantEnvironment) -> None:
    env.make_login("early", tenantRef="missing")
    env.settle_login("early")
    assert env.status_of("early").reason == "Reconciling"
    env.wait(APPLY_SECONDS)
    env.settle_login("early")
    reason, message = env.status_of("early")
    assert reason == "TenantNotReady"
    assert message.startswith(
        "PostgreSQLTenant missing does not exist in this namespace, or is being deleted: create"
        " it, or recreate this PostgreSQLLogin if spec.tenantRef is wrong"
    )
    assert env.login_rows() == []


@pytest.mark.exhaustive
def test_login_keeps_secret_after_tenant_deletion(env: TenantEnvironment) -> None:
    env.create_ready_login()
    secret = env.secret_of("reader")
    env.delete()
    env.settle()
    assert env.is_deleted()
    env.settle_login()
    assert env.status_of("reader").reason == "TenantNotReady"
    assert env.secret_of("reader") == secret


@pytest.mark.rotated
@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("connected", [True, False])
def test_login_deletion_removes_role_and_keeps_database(
    env: TenantEnvironment, *, connected: bool
) -> None:
    env.as_owner("CREATE TABLE rows (a int)")
    env.create_ready_login()
    before = env.snapshot()
    with env.session(env.credentials_of("reader")) as session:
        if not connected:
            session.close()
        env.delete_login()
        assert connected is False or try_sql(session, "SELECT 1") != SUCCEEDED
    assert env.login_resources() == set()
    env.as_owner("TABLE rows")
    assert env.snapshot()["row"] == before["row"]
    env.settle()
    assert env.tenant()["status"]["phase"] == "Ready"


@pytest.mark.exhaustive
@pytest.mark.parametrize("policy", ["Retain", "Delete"])
def test_login_can_be_deleted_after_its_tenant(env: TenantEnvironment, policy: str) -> None:
    env.edit(deletionPolicy=policy)
    env.create_ready_login()
    env.delete()
    env.settle()
    assert env.is_deleted()
    env.delete_login()
    assert env.login_resources() == set()


@pytest.mark.exhaustive
def test_recreated_login_finishes_deletion_of_predecessor(env: TenantEnvironment) -> None:
    first = env.create_ready_login()
    env.query_column(
        "UPDATE tenant_registry.login SET state = 'deleting' WHERE database_name = %s", env.name
    )
    login = env.credentials_of("reader")
    env.remove(LOGINS, first)
    env.remove(EXTERNAL_SECRET, env.get(EXTERNAL_SECRET, "reader-login", NAMESPACE))
    env.create_ready_login()
    assert len(env.login_rows()) == 1
    assert env.credentials_of("reader").password != login.password
    with pytest.raises(psycopg.OperationalError), env.session(login):
        pass


@pytest.mark.exhaustive
def test_adoption_by_another_namespace_locks_out_previous_logins(
    env: TenantEnvironment,
) -> None:
    env.edit(deletionPolicy="Retain")
    env.create_ready_login()
    login = env.credentials_of("reader")
    env.delete()
    env.settle()
    with env.session(login):
        pass
    env.as_superuser("UPDATE tenant_registry.login SET namespace = 'team-z'")
    heir = f"{env.name}heir"
    env.make_tenant(heir, database=env.name, loginRole=env.name)
    env.settle(heir)
    adopt(env.services(), env.config, (NAMESPACE, heir), frozenset({"moved"}))
    with pytest.raises(psycopg.OperationalError), env.session(login):
        pass


@pytest.mark.exhaustive
def test_deleting_one_login_does_not_affect_another(env: TenantEnvironment) -> None:
    env.as_owner("CREATE TABLE rows (a int)")
    env.create_ready_login("reader")
    env.create_ready_login("worker", access="ReadWrite")
    env.delete_login("reader")
    with env.session(env.credentials_of("worker")) as worker:
        assert try_sql(worker, "INSERT INTO rows VALUES (1)") == SUCCEEDED


@pytest.mark.exhaustive
def test_existing_login_can_read_recreated_tenant(env: TenantEnvironment) -> None:
    env.create_ready_login()
    login = env.credentials_of("reader")
    env.delete()
    env.settle()
    env.create_ready_tenant()
    env.as_owner("CREATE TABLE fresh (a int)")
    env.settle_login()
    assert env.login_manifest()["status"]["phase"] == "Ready"
    with env.session(login) as reader:
        assert try_sql(reader, "TABLE fresh") == SUCCEEDED


@pytest.mark.exhaustive
def test_objects_owned_by_login_are_reported_and_not_dropped(env: TenantEnvironment) -> None:
    env.as_owner("CREATE SCHEMA app")
    env.create_ready_login(access="ReadWrite")
    role = f"{env.name}_reader"
    env.as_owner(f'GRANT CREATE ON SCHEMA app TO "{role}"')
    with env.session(env.credentials_of("reader")) as session:
        session.execute("CREATE TABLE app.mine (a int)")
    env.request_deletion()
    env.settle_login()
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason == "ProvisioningFailed"
    assert "the login owns objects in database" in message
    follow(env, message)
    env.wait(60)
    env.settle_login()
    assert env.login_resources() == set()
    (owner,) = env.query_column(
        "SELECT tableowner FROM pg_tables WHERE tablename = 'mine'", database=env.name
    )
    assert owner.startswith("kept-")


def test_unmanaged_secret_causes_conflict(env: TenantEnvironment) -> None:
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "reader-login", "namespace": "team-a"},
        "data": {},
    }
    env.cluster.create(secret)
    env.make_login()
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason == "Conflict"
    assert "Secret reader-login exists" in message
    assert env.login_resources() == set()


@pytest.mark.parametrize("role", ["postgres", "billing"])
def test_existing_role_is_not_taken_over(env: TenantEnvironment, role: str) -> None:
    if role == "billing":
        role = f"{env.name}_other"
        env.as_superuser(f'CREATE ROLE "{role}"')
    env.cluster.load(env.make_login() | {"spec": {"tenantRef": env.name, "loginRole": role}})
    env.settle_login()
    assert env.status_of("reader").reason in ("Conflict", "InvalidSpec")
    assert env.login_resources() == set()


@pytest.mark.exhaustive
def test_its_children_stay_while_nothing_can_be_read(env: TenantEnvironment) -> None:
    env.create_ready_login()
    (before,) = env.sync_login().children
    env.remove_instance()
    response = env.sync_login()
    assert [manifests.name(child) for child in response.children] == [manifests.name(before)]
    assert env.cluster.get(SECRET, "team-a", "reader-login") is not None
    env.make_instance()

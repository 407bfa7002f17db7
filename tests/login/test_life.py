"""A login's life on real servers: from the first call to gone."""

from __future__ import annotations

import psycopg
import pytest

from hooks.account.gates import APPLY_SECONDS
from hooks.core import manifests
from hooks.tenant.adopt import adopt
from hooks_demo.external_secrets import EXTERNAL_SECRET
from metalocal.cluster.kinds import SECRET
from tests.builders import merged
from tests.login.house import House, may
from tests.login.privileges import follow
from tests.tenant.world import INSTANCES, LOGINS, NAMESPACE

DENIED = "42501"


def test_it_becomes_ready_and_reads_with_what_is_in_its_secret(house: House) -> None:
    house.owner("CREATE TABLE early (a int)", "INSERT INTO early VALUES (1)")
    made = house.hired()
    status = made["status"]
    assert (status["phase"], status["access"]) == ("Ready", "ReadOnly")
    assert (status["database"], status["loginRole"]) == (house.name, f"{house.name}_reader")
    assert status["credential"]["secretRef"]["name"] == "reader-login"
    assert sorted(house.secret_of("reader")) == sorted(house.secret())
    house.owner("CREATE TABLE later (a int)")
    with house.session(house.login_of("reader")) as reader:
        assert may(reader, "TABLE early", "TABLE later") == "yes"
        assert may(reader, "INSERT INTO early VALUES (1)") == DENIED


def test_an_idle_sync_writes_nothing_and_answers_the_same(house: House) -> None:
    house.hired()
    before = house.registered()
    house.effects.clear()
    answers = {repr(house.sync_login()) for _ in range(3)}
    assert (len(answers), house.effects, house.registered()) == (1, [], before)


def test_an_edit_of_the_instance_is_no_news_until_it_is_checked(house: House) -> None:
    house.hired()
    before = house.tenant(), house.get(LOGINS, "reader", NAMESPACE)
    checked = house.get(INSTANCES, "shared")
    house.cluster.replace(merged(checked, {"spec": {"endpoint": {"sslMode": "require"}}}))
    house.sync()
    house.sync_login()
    assert (house.tenant(), house.get(LOGINS, "reader", NAMESPACE)) == before
    house.cluster.replace(merged(house.get(INSTANCES, "shared"), {"spec": checked["spec"]}))
    house.sync_instance()
    assert house.settle_login() == before[1]


def test_another_access_is_given_to_the_same_login(house: House) -> None:
    house.owner("CREATE TABLE rows (a int)")
    house.hired()
    login = house.login_of("reader")
    for access, written in (("ReadWrite", "yes"), ("ReadOnly", DENIED)):
        house.change("reader", access=access)
        assert house.settle_login()["status"]["access"] == access
        with house.session(login) as session:
            assert may(session, "INSERT INTO rows VALUES (1)") == written


def test_without_a_tenant_it_waits_and_then_goes_on(house: House) -> None:
    house.make_login("early", tenantRef="missing")
    assert house.told("early")[0] == "Reconciling"
    house.wait(APPLY_SECONDS)
    reason, message = house.told("early")
    assert reason == "TenantNotReady"
    assert message.startswith(
        "PostgreSQLTenant missing does not exist in this namespace, or is being deleted: create"
        " it, or recreate this PostgreSQLLogin if spec.tenantRef is wrong"
    )
    assert house.registered() == []


def test_a_tenant_that_goes_leaves_the_login_its_secret(house: House) -> None:
    house.hired()
    house.delete()
    house.settle()
    assert house.gone()
    assert house.told("reader")[0] == "TenantNotReady"
    assert house.secret_of("reader")["username"] == f"{house.name}_reader"


@pytest.mark.parametrize("connected", [True, False])
def test_a_deleted_login_is_gone_and_the_database_is_as_it_was(
    house: House, *, connected: bool
) -> None:
    house.owner("CREATE TABLE rows (a int)")
    house.hired()
    before = house.holdings()
    with house.session(house.login_of("reader")) as session:
        if not connected:
            session.close()
        house.fire()
        assert connected is False or may(session, "SELECT 1") != "yes"
    assert house.left_of_logins() == set()
    house.owner("TABLE rows")
    assert house.holdings()["row"] == before["row"]
    assert house.settle()["status"]["phase"] == "Ready"


@pytest.mark.parametrize("policy", ["Retain", "Delete"])
def test_a_login_can_be_deleted_after_its_tenant(house: House, policy: str) -> None:
    house.edit(deletionPolicy=policy)
    house.hired()
    house.delete()
    house.settle()
    assert house.gone()
    house.fire()
    assert house.left_of_logins() == set()


def test_what_an_earlier_login_of_this_name_left_behind_is_removed(house: House) -> None:
    first = house.hired()
    login = house.login_of("reader")
    house.remove(LOGINS, first)
    house.remove(EXTERNAL_SECRET, house.get(EXTERNAL_SECRET, "reader-login", NAMESPACE))
    house.hired()
    assert len(house.registered()) == 1
    assert house.login_of("reader").password != login.password
    with pytest.raises(psycopg.OperationalError), house.session(login):
        pass


def test_who_had_a_login_before_the_database_went_to_another_namespace_is_shut_out(
    house: House,
) -> None:
    house.edit(deletionPolicy="Retain")
    house.hired()
    login = house.login_of("reader")
    house.delete()
    house.settle()
    with house.session(login):
        pass
    house.operator("UPDATE tenant_registry.login SET namespace = 'team-z'")
    house.make_tenant("heir", database=house.name, loginRole=house.name)
    house.settle("heir")
    adopt(house.services(), house.config, (NAMESPACE, "heir"), frozenset({"moved"}))
    with pytest.raises(psycopg.OperationalError), house.session(login):
        pass


def test_two_logins_of_a_tenant_know_nothing_of_each_other(house: House) -> None:
    house.owner("CREATE TABLE rows (a int)")
    house.hired("reader")
    house.hired("worker", access="ReadWrite")
    house.fire("reader")
    with house.session(house.login_of("worker")) as worker:
        assert may(worker, "INSERT INTO rows VALUES (1)") == "yes"


def test_a_tenant_that_is_made_anew_is_read_by_the_same_login(house: House) -> None:
    house.hired()
    login = house.login_of("reader")
    house.delete()
    house.settle()
    house.born()
    house.owner("CREATE TABLE fresh (a int)")
    assert house.settle_login()["status"]["phase"] == "Ready"
    with house.session(login) as reader:
        assert may(reader, "TABLE fresh") == "yes"


def test_what_it_owns_is_told_and_not_dropped(house: House) -> None:
    house.owner("CREATE SCHEMA app")
    house.hired(access="ReadWrite")
    role = f"{house.name}_reader"
    house.owner(f'GRANT CREATE ON SCHEMA app TO "{role}"')
    with house.session(house.login_of("reader")) as session:
        session.execute("CREATE TABLE app.mine (a int)")
    house.ask_to_leave()
    house.settle_login()
    reason, message = house.told("reader")
    assert (reason, "the login owns objects in database" in message) == ("ProvisioningFailed", True)
    follow(house, message)
    house.wait(60)
    house.settle_login()
    assert house.left_of_logins() == set()
    house.owner("TABLE app.mine")


def test_a_secret_of_somebody_else_is_left_alone(house: House) -> None:
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "reader-login", "namespace": "team-a"},
        "data": {},
    }
    house.cluster.create(secret)
    house.make_login()
    reason, message = house.told("reader")
    assert (reason, "Secret reader-login exists" in message) == ("Conflict", True)
    assert house.left_of_logins() == set()


@pytest.mark.parametrize("role", ["postgres", "billing"])
def test_a_role_that_is_there_is_not_taken(house: House, role: str) -> None:
    if role == "billing":
        role = f"{house.name}_other"
        house.operator(f'CREATE ROLE "{role}"')
    house.cluster.load(house.make_login() | {"spec": {"tenantRef": house.name, "loginRole": role}})
    reason, _ = house.told("reader")
    assert reason in ("Conflict", "InvalidSpec")
    assert house.left_of_logins() == set()


def test_its_children_stay_while_nothing_can_be_read(house: House) -> None:
    house.hired()
    (before,) = house.sync_login().children
    house.remove_instance()
    answer = house.sync_login()
    assert [manifests.name(child) for child in answer.children] == [manifests.name(before)]
    assert house.cluster.get(SECRET, "team-a", "reader-login") is not None
    house.make_instance()

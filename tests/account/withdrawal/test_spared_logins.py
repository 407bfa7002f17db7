"""Applications keep their access unless the deletion of their login is verified.

Moves, failovers and pauses are tested beside logins in tests/e2e/postgres/test_switching.py.
"""

import subprocess
import sys
from contextlib import ExitStack

import pytest

from hooks.clients.kubernetes.api import Kubernetes
from hooks.clients.postgres.roles import closings
from hooks.clients.postgres.roles.closings import Closings
from metalocal.cluster.kinds import SECRET
from metalocal.http_server import Fault
from tests.support import history
from tests.support.accounts.adoption import adopt, recreate_instance
from tests.support.accounts.closing import (
    delete_without_finalizer,
    detach,
    instance_condition,
    listed_as_closed,
    open_roles,
    reapply,
)
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.drill import rebuild
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.docs.access import can_log_in
from tests.support.docs.manual import Manual
from tests.support.postgres.sqlstates import SUCCEEDED

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def env(env):
    """The login's application must keep its password and its transaction in each test."""
    env.edit(deletionPolicy="Retain")
    env.settle()
    env.create_ready_login()
    password = env.credentials_of("reader")
    with env.session(password) as session:
        session.execute("BEGIN; SELECT")
        yield env
        env.api.faults.clear()
        assert try_sql(session, "COMMIT") == SUCCEEDED
    assert can_log_in(env, password, env.name)


@pytest.fixture
def other(env, authority, tmp_path):
    """Another cluster with an Instance of the same name, on the same server and vault."""
    with TenantEnvironment(env.postgres, env.openbao, authority, tmp_path) as other:
        other.name = env.name
        other.make_instance()
        yield other


def warning(env):
    return instance_condition(env, "Warning").get("message", "")


def test_detached_login_is_spared_for_good(env):
    detach(env)
    env.sync_instance()
    env.remove(TENANTS, env.tenant())
    env.sync_instance()

    env.cluster.delete(SECRET, NAMESPACE, "reader-login")
    env.restart()
    env.sync_instance()

    assert "team-a/reader does not exist, but its role can log in" in warning(env)


def test_reinstallation_spares_a_login_that_no_sync_saw_detached(env):
    detach(env)
    env.cluster.delete(SECRET, NAMESPACE, "reader-login")

    recreate_instance(env)

    assert open_roles(env) == ["reader"]


def test_second_cluster_and_second_instance_close_nothing(env, other):
    other.sync_instance()
    second = env.make_instance(name="second")
    env.remove(INSTANCES, second)

    assert open_roles(env) == ["reader"]


@pytest.mark.parametrize("is_adopted", [True, False], ids=["with the login", "without it"])
def test_move_to_another_cluster_and_back_closes_nothing(env, other, is_adopted):
    def take_over(cluster):
        cluster.make_tenant(deletionPolicy="Retain")
        if is_adopted:
            cluster.make_login()
        code, output = adopt(cluster, "--apply", "retained,instance")
        assert code == 0, output

    def leave(cluster):
        if cluster.cluster.get(LOGINS, NAMESPACE, "reader"):
            cluster.sync_login()
            delete_without_finalizer(cluster)
        cluster.remove(TENANTS, cluster.tenant())
        env.sync_instance()
        other.sync_instance()

    take_over(other)
    leave(env)
    take_over(env)
    leave(other)

    assert open_roles(env) == ["reader"]


def test_rebuilt_cluster_spares_a_login_that_it_has_not_applied_yet(env):
    rebuild(env, without=["reader"])
    adopt(env, "--apply", "retained,instance")

    env.sync_instance()

    assert "team-a/reader does not exist" in warning(env)


@pytest.mark.parametrize(
    ("path", "status"),
    [
        *(("/postgresqllogins", status) for status in (403, 404, 500)),
        *(("/postgresqllogins/reader", status) for status in (403, 404, 500)),
        *(("/secrets/reader-login", status) for status in (403, 500)),
    ],
)
def test_failed_read_closes_nothing_and_is_reported(env, path, status):
    delete_without_finalizer(env)
    env.api.faults.append(Fault(path=path, times=99, status=status))
    env.request_sync(f"{path} {status}", INSTANCES, "shared")

    response = env.sync_instance()

    is_handled = response.status.get("lastHandledSyncRequest") == f"{path} {status}"
    assert instance_condition(env, "Ready")["status"] == "True"
    is_list = path == "/postgresqllogins"
    assert ("the PostgreSQLLogins cannot be listed" in warning(env)) == is_list
    assert ("may have been deleted" in warning(env)) != is_list
    assert is_handled == (status != 500)


def test_stale_list_closes_nothing(env, monkeypatch):
    monkeypatch.setattr(Kubernetes, "list", lambda *_, **__: [])

    env.sync_instance()

    assert open_roles(env) == ["reader"]


def test_adoption_that_overtakes_the_sync_stops_the_closing(env, monkeypatch):
    close_login = Closings.close_login

    def adopt_first(closings, *arguments):
        reapply(env)
        close_login(closings, *arguments)

    delete_without_finalizer(env)
    monkeypatch.setattr(Closings, "close_login", adopt_first)

    env.sync_instance()

    assert env.status_of("reader").reason == "Ready"
    assert warning(env) == ""


def test_adoption_during_the_closing_loses_no_later_session(env, monkeypatch):
    end_sessions = closings.drain
    sessions = []

    def adopt_first(end_clients):
        account = reapply(env, name="worker")
        sessions.append(stack.enter_context(env.session(account.credentials())))
        end_sessions(end_clients)

    env.create_ready_login("worker")
    delete_without_finalizer(env, "worker")
    monkeypatch.setattr(closings, "drain", adopt_first)

    with ExitStack() as stack:
        env.sync_instance()
        outcomes = [try_sql(each, "SELECT") for each in sessions]

    assert outcomes == [SUCCEEDED]


def test_login_that_0_11_2_has_adopted_is_spared(env, tmp_path):
    history.export(history.V0_11_2, tmp_path, "hooks", "crds")
    delete_without_finalizer(env)
    env.make_login()
    command = [
        sys.executable,
        "-m",
        "hooks",
        "adopt",
        f"{NAMESPACE}/{env.name}",
        "--apply=retained",
    ]
    subprocess.run(command, env=Manual(env, env.directory).settings(), cwd=tmp_path, check=True)

    env.sync_instance()
    env.settle_login()

    assert env.status_of("reader").reason == "Ready"


def test_role_that_is_enabled_by_hand_stays_open_and_is_reported(env):
    env.create_ready_login("worker")
    delete_without_finalizer(env, "worker")
    env.sync_instance()

    env.as_superuser(f"ALTER ROLE {env.name}_worker LOGIN")
    env.sync_instance()

    assert open_roles(env, "worker") == ["worker"]
    assert "team-a/worker does not exist, but its role can log in" in warning(env)
    assert listed_as_closed(env) == []

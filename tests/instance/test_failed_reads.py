"""One failed read changes no Instance's status, because each change syncs all of its Tenants."""

import pytest

from hooks.clients.postgres.roles.closings import Closings
from hooks.shared import manifests
from metalocal.http_server import Fault
from tests.support.accounts.closing import delete_without_finalizer, detach, open_roles
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import set_policy
from tests.support.accounts.own_ca import ca_of, name_source, reported, use_own_ca

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def env(env, authority):
    """The Instance has its own CA, a login, and Warnings that depend on further reads."""
    env.create_ready_tenant()
    env.create_ready_login()
    env.create_ready_login("detached")
    detach(env, "detached")
    set_policy(env, connection_limit_exceptions="team-a/absent=5")
    use_own_ca(env, ca_of(authority))
    yield env
    env.api.faults.clear()
    name_source(env, None)


def status(env):
    return manifests.status(env.get(INSTANCES, "shared"))


@pytest.mark.variants("release")
@pytest.mark.parametrize("path", ["/postgresqllogins", "/secrets/pg-ca", "/absent"])
def test_one_failed_read_changes_no_status(env, path):
    before = status(env)
    after = []

    for code in (429, 503, 403, None):
        env.api.faults[:] = [Fault(path=path, status=code)]
        env.sync_instance()
        after.append(status(env))

    assert "team-a/detached does not exist" in reported(env, "Warning")
    assert "has no such Tenant" in reported(env, "Warning")
    assert after == [before] * 4


@pytest.mark.variants("release")
@pytest.mark.parametrize("path", ["/postgresqllogins/reader", "/secrets/reader-login"])
def test_one_failed_read_delays_no_closing(env, path):
    before = status(env)
    delete_without_finalizer(env)
    env.api.faults.append(Fault(path=path, status=429))

    env.sync_instance()

    assert open_roles(env) == []
    assert status(env) == before


def test_session_that_is_lost_once_changes_no_status(env, monkeypatch):
    before = status(env)

    def lose_session(closings, uid):
        monkeypatch.undo()
        closings._connection.close()  # noqa: SLF001
        return closings.seen_logins(uid)

    monkeypatch.setattr(Closings, "seen_logins", lose_session)

    env.sync_instance()

    assert status(env) == before


def test_list_that_fails_twice_is_reported_and_blames_no_login(env):
    env.api.faults.append(Fault(path="/postgresqllogins", times=2, status=503))

    env.sync_instance()

    assert "PostgreSQLLogins cannot be listed" in reported(env, "Warning")
    assert "may have been deleted" not in reported(env, "Warning")
    assert reported(env, field="status") == "True"

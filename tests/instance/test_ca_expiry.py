"""An Instance warns before the CA in its Secrets expires, and stays Ready."""

from datetime import timedelta

import pytest

from hooks.instance.hooks import InstanceHooks
from hooks.instance.spec import Config
from hooks.settings.ca_files import CaCertificates
from hooks.shared import manifests
from tests.support.accounts.instance import CONTROLLER, InstanceEnvironment
from tests.support.certificates import copy_of_ca
from tests.support.postgres.connections import Connections

DAY = timedelta(days=1)


@pytest.fixture
def ca_file(tmp_path):
    return tmp_path / "copied.crt"


@pytest.fixture
def env(postgres, openbao, authority, ca_file):
    """The controller's clock is at the start of a CA of 90 days."""
    found = InstanceEnvironment(postgres, openbao, authority, ca_file.parent)
    with found.shared_env as shared:
        ca_file.write_text(copy_of_ca(authority, shared.now, shared.now + 90 * DAY))
        config = Config(CONTROLLER, 3600, CaCertificates(ca_file))
        shared.instances = InstanceHooks(config, lambda *_: None)
        found.make_admin()
        yield found


def sync_after(env, days):
    env.shared_env.now += days * DAY
    return env.call()


def warning(env):
    return manifests.condition(env.get(), "Warning").get("message", "")


def test_warning_lasts_from_day_84_until_the_old_ca_is_removed(env, authority, ca_file):
    env.make()
    end = env.shared_env.now + 90 * DAY
    sync_after(env, 83.9)
    assert warning(env) == ""

    sync_after(env, 0.1)
    assert env.status().reason == "Ready"
    assert f"in POSTGRES_CA_FILE expires at {end:%FT%TZ}. Applications" in warning(env)
    why = env.shared_env.instances.explain(env.get(), env.shared_env.services())
    assert why.details["warning"] == warning(env)

    now = env.shared_env.now
    renewed = copy_of_ca(authority, now, now + 90 * DAY)
    ca_file.write_text(ca_file.read_text() + renewed)
    env.call()
    assert f"expires at {end:%FT%TZ}" in warning(env)

    ca_file.write_text(renewed)
    env.call()
    assert warning(env) == ""


@pytest.mark.exhaustive
def test_warning_changes_no_later_status_and_needs_no_connection(env, monkeypatch):
    env.make()
    env.call()
    connections = Connections(monkeypatch)
    env.call()
    without_warning = list(connections.users)
    first = sync_after(env, 85)
    connections.users.clear()
    second = sync_after(env, 3)
    assert warning(env) != ""
    assert second == first
    assert connections.users == without_warning


@pytest.mark.parametrize(("mode", "warns"), [("require", True), ("disable", False)])
def test_expired_ca_is_reported_unless_tls_is_off(env, mode, warns):
    env.make(sslMode=mode)
    sync_after(env, 91)
    assert env.status().reason == "Ready"
    assert ("expired at" in warning(env)) is warns

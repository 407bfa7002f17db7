"""A sync reports the failure of the observation that follows its last action."""

import pytest

from hooks.account import observation
from hooks.core.errors import Unavailable
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.rotation import Account

pytestmark = pytest.mark.exhaustive


@pytest.mark.parametrize("name", ["", "reader"], ids=["Tenant", "login"])
def test_failed_read_after_the_last_action_is_reported(env, monkeypatch, name):
    def time_out(*_):
        raise Unavailable("PostgreSQL", "timed out")

    env.create_ready_tenant(extensions=["citext"])
    env.create_ready_login()
    account = Account(env, name)
    account.annotate(role_settings="timezone: UTC")
    path = f"{env.path}/{name}" if name else env.path
    values = {"username": account.role, "password": "a-new-password"}
    env.kv.create_or_update_secret(path, values, mount_point=MOUNT)
    monkeypatch.setattr(observation, "refresh", time_out)
    env.sync(name, kind=account.kind)
    assert "timed out" in account.condition("Ready").message

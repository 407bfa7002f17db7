"""The check of an Instance reports the server as it is now, and the Instance's warnings."""

import pytest

from hooks.commands.check import instances
from hooks.core.deadline import Deadline
from tests.support.accounts.instance import CONTROLLER, InstanceEnvironment
from tests.support.builders import merged
from tests.support.postgres.relay import Relay


@pytest.fixture
def env(postgres, openbao, authority, tmp_path):
    found = InstanceEnvironment(postgres, openbao, authority, tmp_path)
    with found.shared_env:
        yield found


def check(env, seconds=60):
    hooks = env.shared_env.instances
    (found,) = instances.check(
        hooks.explain, lambda _: env.shared_env.services(20), Deadline(seconds), CONTROLLER
    )
    assert found.subject == "shared"
    return found


def test_instance_fails_until_it_is_synced_and_after_it_breaks(env):
    admin = env.make_admin()
    env.make()
    assert check(env).state == "failed"
    assert check(env).message[:13] == "not Ready yet"
    env.call()
    assert check(env).state == "passed"

    env.superuser("ALTER ROLE {} NOCREATEDB", admin)
    failure = check(env)
    assert failure.state == "failed"
    assert failure.message[:22] == "InsufficientPrivileges"
    env.superuser("ALTER ROLE {} CREATEDB", admin)
    assert check(env).state == "passed"

    misspelt = {"metadata": {"annotations": {"database.ddupan.top/max-login": "2"}}}
    env.cluster.replace(merged(env.get(), misspelt))
    warning = check(env)
    assert warning.state == "warning"
    assert warning.message.split()[-1] == "database.ddupan.top/max-logins"
    assert check(env, seconds=1).state == "not checked"


@pytest.mark.exhaustive
def test_server_that_hangs_fails(env):
    env.make_admin()
    with Relay(env.server.port) as relay:
        env.make(port=relay.port)
        env.call()
        assert env.status().reason == "Ready"
        relay.go_silent()
        assert check(env).message.startswith("DependencyUnavailable")

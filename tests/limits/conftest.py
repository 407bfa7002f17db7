import pytest

from tests.login.conftest import shared_env
from tests.tenant.world import INSTANCES

__all__ = ["shared_env"]


def set_policy(env, **options):
    env.annotate("shared", kind=INSTANCES, **options)


def instance_message(env):
    return env.sync_instance().status["conditions"][0]["message"]


def major_version(env):
    return int(env.asked("SHOW server_version_num")[0]) // 10000


@pytest.fixture
def env(shared_env):
    """An Instance without annotations, and an unused Tenant name."""
    shared_env.begin()
    instance = shared_env.get(INSTANCES, "shared")
    instance["metadata"]["annotations"] = {}
    shared_env.cluster.replace(instance)
    return shared_env

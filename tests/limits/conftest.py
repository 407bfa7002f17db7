import pytest

from tests.login.conftest import street
from tests.tenant.world import INSTANCES

__all__ = ["street"]


def set_policy(env, **options):
    env.annotate("shared", kind=INSTANCES, **options)


def instance_message(env):
    return env.sync_instance().status["conditions"][0]["message"]


def major_version(env):
    return int(env.asked("SHOW server_version_num")[0]) // 10000


@pytest.fixture
def env(street):
    """An Instance without annotations, and an unused Tenant name."""
    street.begin()
    instance = street.get(INSTANCES, "shared")
    instance["metadata"]["annotations"] = {}
    street.cluster.replace(instance)
    return street

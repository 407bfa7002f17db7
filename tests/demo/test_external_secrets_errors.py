"""The simulated External Secrets reports a failure as the current release does."""

import pytest

from hooks.shared import manifests
from metalocal.cluster.kinds import EVENT, SECRET
from metalocal.metacontroller.writes import controller_reference
from tests.support.accounts.controller import NAMESPACE


def read_a_forbidden_path(env):
    child = env.child()
    child["spec"]["data"][0]["remoteRef"]["key"] = "elsewhere/orders"
    env.cluster.replace(child)


def give_the_secret_away(env):
    other = env.child() | {"metadata": {"name": "other", "namespace": NAMESPACE}}
    other["spec"]["target"]["name"] = "other"
    created = env.cluster.create(other)
    secret = env.get(SECRET, env.target, NAMESPACE)
    secret["metadata"]["ownerReferences"] = [controller_reference(created)]
    env.cluster.replace(secret | {"data": {}})


def freeze_the_secret(env):
    secret = env.get(SECRET, env.target, NAMESPACE)
    env.cluster.replace(secret | {"data": {}, "immutable": True})


@pytest.mark.parametrize(
    ("fault", "reason", "message"),
    [
        (read_a_forbidden_path, "SecretSyncedError", "could not get secret data from provider"),
        (
            give_the_secret_away,
            "SecretOwnedByOther",
            "target is owned by another ExternalSecret: other",
        ),
        (freeze_the_secret, "SecretImmutable", "could not update secret, target is immutable"),
    ],
)
def test_event_and_condition_have_the_same_text(env, fault, reason, message):
    env.create_ready_tenant()
    fault(env)
    env.project()

    ready = manifests.condition(env.child(), "Ready")
    events = env.cluster.list(EVENT, NAMESPACE)
    own = [each for each in events if each["involvedObject"]["uid"] == manifests.uid(env.child())]
    assert ready["reason"] == reason
    assert ready["message"] == message
    assert [each["message"] for each in own] == [message]

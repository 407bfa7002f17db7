"""A child in a hook response is either written or fails the sync."""

from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from metalocal.child_status import simulate
from metalocal.cluster.builtin import plural
from metalocal.metacontroller.state import SyncError
from metalocal.tests.composite import controller
from metalocal.tests.helpers import NOW, THING, RunnerEnvironment


@pytest.fixture
def env():
    environment = RunnerEnvironment(controller)
    yield environment
    environment.close()


_JSON = st.recursive(
    st.none() | st.booleans() | st.integers(-9, 9) | st.sampled_from(["", "x", "web"]),
    lambda inner: (
        st.lists(inner, max_size=2)
        | st.dictionaries(st.sampled_from(["name", "image", "labels", "0"]), inner, max_size=2)
    ),
    max_leaves=4,
)
_PATHS = (
    *("data", "status", "spec", "spec.replicas", "spec.completions", "spec.containers"),
    *("spec.template", "spec.template.spec", "spec.template.spec.containers"),
    *("spec.template.metadata", "spec.template.metadata.labels"),
)


@pytest.mark.exhaustive
@given(
    kind=st.sampled_from(["v1 Pod", "apps/v1 Deployment", "batch/v1 Job", "v1 ConfigMap"]),
    place=st.sampled_from(_PATHS),
    metadata=st.dictionaries(
        st.sampled_from(["name", "namespace", "labels", "annotations", "ownerReferences", "uid"]),
        _JSON,
        max_size=3,
    )
    | _JSON,
    value=_JSON,
    strategy=st.sampled_from(["dynamic-apply", "server-side-apply"]),
)
@settings(max_examples=100, deadline=None, derandomize=True)
def test_arbitrary_child_raises_only_sync_error(kind, place, metadata, value, strategy):
    """Any other exception would terminate the sync thread."""
    version, _, name = kind.partition(" ")
    child = {"apiVersion": version, "kind": name, "metadata": metadata}
    if isinstance(metadata, dict):
        child["metadata"] = {"name": "c"} | metadata
    for key in reversed(place.split(".")):
        value = {key: value}
    spec = {"childResources": [{"apiVersion": version, "resource": plural(name)}]}
    env = RunnerEnvironment(controller)
    try:
        simulate(env.cluster, [], lambda: NOW)
        env.strategy = strategy
        env.set_response("sync", {"children": [value | child]})
        env.thing()
        runner = env.runner("sync", **spec)
        with suppress(SyncError):
            runner.sync(THING, "a", "t")
        with suppress(SyncError):
            runner.sync(THING, "a", "t")
    finally:
        env.close()


@pytest.mark.parametrize(
    ("child", "why"),
    [
        (
            {"metadata": {"name": "p"}, "spec": {"containers": {"name": "web"}}},
            "spec.containers in body must be of type array",
        ),
        ({"metadata": {"name": "p", "labels": ["web"]}}, "metadata.labels in body must be of type"),
        ({"metadata": None}, "metadata in body must be of type object"),
    ],
)
def test_child_with_wrong_field_type_fails_sync(env, child, why):
    env.set_response("sync", {"children": [{"apiVersion": "v1", "kind": "Pod"} | child]})
    env.thing()
    with pytest.raises(SyncError, match=why):
        env.runner("sync").sync(THING, "a", "t")

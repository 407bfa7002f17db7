"""Property test: any value in a manifest field is accepted or rejected without a crash."""

import copy

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from metalocal.check import check
from metalocal.child_status import simulate
from metalocal.cluster.memory import MemoryCluster
from metalocal.files import Files
from metalocal.run import now
from metalocal.session import Session
from metalocal.tests.composite import controller as composite
from metalocal.tests.decorator import controller as decorator
from metalocal.tests.helpers import PART, THING, crd

_VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-1, 2) | st.sampled_from(["", "x", "v1", "(", 0.5]),
    lambda inner: (
        st.lists(inner, max_size=2)
        | st.dictionaries(st.sampled_from(["type", "name", "rule", "x"]), inner, max_size=2)
    ),
    max_leaves=3,
)
_SELECTOR = {
    "matchLabels": {"a": "b"},
    "matchExpressions": [{"key": "a", "operator": "In", "values": ["b"]}],
}
_PARENT = {"apiVersion": "example.com/v1", "resource": "things", "labelSelector": _SELECTOR}
_RULES = {"x-kubernetes-validations": [{"rule": "self.size > 1", "message": "no"}]}
_POD = {"containers": [{"name": "web", "image": "web"}]}
_OWNER = {"apiVersion": "v1", "kind": "ConfigMap", "name": "o", "uid": "u"}
_META = {"name": "o", "labels": {"a": "b"}, "finalizers": ["a/b"], "ownerReferences": [_OWNER]}


def _definition():
    definition = crd(THING)
    schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    size = {"type": "integer", "minimum": 1, "anyOf": [{"maximum": 3}]}
    names = {"type": "array", "items": {"type": "string", "pattern": "a"}}
    schema["properties"]["spec"] = _RULES | {
        "type": "object",
        "required": ["size"],
        "properties": {"size": size, "names": names},
    }
    return definition


_DOCUMENTS = (
    _definition(),
    composite("sync", parentResource=_PARENT),
    decorator("sync", "finalize", resources=[_PARENT]),
    {"apiVersion": "example.com/v1", "kind": "Thing", "metadata": _META, "spec": {"size": 2}},
    {"apiVersion": "v1", "kind": "Pod", "metadata": _META, "spec": _POD},
    {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": _META,
        "spec": {"template": {"spec": _POD, "metadata": {"labels": {"a": "b"}}}},
    },
)


def _paths(value, path=()):
    """Yield the path of everything in a document."""
    pairs = value.items() if isinstance(value, dict) else enumerate(value)
    for key, each in pairs:
        yield (*path, key)
        if isinstance(each, dict | list):
            yield from _paths(each, (*path, key))


_EDITS = [(at, path) for at, document in enumerate(_DOCUMENTS) for path in _paths(document)]


@pytest.mark.exhaustive
@given(edit=st.sampled_from(_EDITS), value=_VALUES)
@settings(max_examples=100, deadline=None, derandomize=True)
def test_arbitrary_field_value_does_not_crash_check_or_apply(tmp_path_factory, edit, value):
    documents = [crd(PART), *copy.deepcopy(_DOCUMENTS)]
    at, (*path, last) = edit
    place = documents[at + 1]
    for key in path:
        place = place[key]
    place[last] = value
    file = tmp_path_factory.mktemp("files") / "a.yaml"
    file.write_text(yaml.safe_dump_all(documents))
    report = check(Files((file,)))
    assert str(report).startswith("checked: ")
    cluster = MemoryCluster([], now)
    simulate(cluster, [], now)
    Session(cluster, Files((file,))).apply()

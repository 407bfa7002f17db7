"""Children are merged as Metacontroller's dynamic apply merges them, its flaws included."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from hooks.shared.manifests import LAST_APPLIED
from metalocal.metacontroller import apply

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest

Json = Any


def child(spec: Json, **metadata: Json) -> Manifest:
    """Return a child as it appears in a hook response."""
    named = {"name": "c", "namespace": "team"}
    return {"apiVersion": "v1", "kind": "Child", "metadata": named | metadata, "spec": spec}


def stored(desired: Manifest, **fields: Json) -> Manifest:
    """Return a child as stored, with server metadata and the last-applied annotation."""
    notes = {LAST_APPLIED: json.dumps(desired, sort_keys=True, separators=(",", ":"))}
    server = {"uid": "u-1", "resourceVersion": "7", "generation": 1}
    own = desired["metadata"]
    notes = {**own.get("annotations", {}), **notes}
    return {**desired, "metadata": {**own, **server, "annotations": notes}, **fields}


@pytest.mark.parametrize(
    ("observed", "applied", "desired", "merged"),
    [
        pytest.param({"a": 1}, {"a": 1}, {"a": 2}, {"a": 2}, id="changed"),
        pytest.param({"a": 1, "b": 2}, {"a": 1, "b": 2}, {"a": 1}, {"a": 1}, id="dropped"),
        pytest.param({"a": 1, "x": 9}, {"a": 1}, {"a": 1}, {"a": 1, "x": 9}, id="foreign-stays"),
        pytest.param({"a": 1}, None, {}, {"a": 1}, id="nothing-was-applied"),
        pytest.param({"a": 1}, {"a": 1}, {"a": None}, {"a": None}, id="null-is-written"),
        pytest.param({"a": [1, 2]}, {"a": [1, 2]}, {"a": [3]}, {"a": [3]}, id="plain-list"),
        pytest.param(
            {"a": [{"key": "x", "default": 1}]},
            {"a": [{"key": "x"}]},
            {"a": [{"key": "x"}]},
            {"a": [{"key": "x"}]},
            id="list-without-merge-key-loses-defaults",
        ),
        pytest.param(
            {"a": [{"name": "x", "default": 1}, {"name": "foreign"}]},
            {"a": [{"name": "x", "v": 1}]},
            {"a": [{"name": "new"}, {"name": "x", "v": 2}]},
            {"a": [{"name": "x", "default": 1, "v": 2}, {"name": "foreign"}, {"name": "new"}]},
            id="list-by-name",
        ),
        pytest.param(
            {"a": [{"name": "x"}, {"name": "y"}]},
            {"a": [{"name": "x"}, {"name": "y"}]},
            {"a": [{"name": "y"}]},
            {"a": [{"name": "y"}]},
            id="list-item-dropped",
        ),
    ],
)
def test_merge_applies_diff_from_last_applied(
    observed: Json, applied: Json, desired: Json, merged: Json
) -> None:
    assert apply.merge(observed, applied, desired) == merged


@pytest.mark.parametrize(
    ("left", "right", "equal"),
    [
        pytest.param({"a": [1, "x", None]}, {"a": [1, "x", None]}, True, id="same"),
        pytest.param({"a": 1}, {"a": 1.0}, False, id="float"),
        pytest.param({"a": None}, {}, False, id="null-or-absent"),
        pytest.param({"a": []}, {}, False, id="empty-or-absent"),
        pytest.param({"a": {"b": "1000m"}}, {"a": {"b": "1"}}, False, id="quantity"),
    ],
)
def test_deep_equal_matches_go_semantics(left: Json, right: Json, equal: object) -> None:
    assert apply.deep_equal(left, right) is equal


@pytest.mark.parametrize(
    ("observed", "desired"),
    [
        pytest.param({}, {"env": []}, id="empty-list-that-the-server-omits"),
    ],
)
def test_server_normalized_field_is_rewritten_on_every_sync(observed: Json, desired: Json) -> None:
    seen = stored(child(desired), spec=observed)
    once = apply.updated(seen, child(desired))
    assert not apply.deep_equal(once, seen)
    assert not apply.deep_equal(apply.updated({**once, "spec": observed}, child(desired)), seen)


def test_unchanged_child_is_equal_despite_server_fields_and_status() -> None:
    desired = child({"size": 1}, labels={"app": "x"})
    observed = stored(desired, spec={"size": 1, "default": True}, status={"phase": "Ready"})
    assert apply.deep_equal(apply.updated(observed, desired), observed)


def test_last_applied_annotation_uses_go_json_escaping() -> None:
    """With other escaping, children exported from a real cluster would appear changed."""
    manifest: Manifest = {"metadata": {"name": "c"}}
    apply.record_last_applied(manifest, {"run": "a && b > c < \u2028é"})
    text = r'{"run":"a \u0026\u0026 b \u003e c \u003c \u2028é"}'
    assert manifest["metadata"]["annotations"] == {LAST_APPLIED: text}


def test_echoed_observed_child_is_rewritten_on_every_sync() -> None:
    observed = stored(child({"size": 1}))
    once = apply.updated(observed, observed)
    later = {**once, "metadata": {**once["metadata"], "resourceVersion": "8"}}
    assert not apply.deep_equal(apply.updated(later, later), later)


def test_hook_cannot_set_child_status_or_system_fields() -> None:
    observed = stored(child({"size": 1}), status={"phase": "Ready"})
    desired = child({"size": 1}, uid="mine", generation=9) | {"status": {"phase": "Mine"}}
    result = apply.updated(observed, desired)
    applied = json.loads(result["metadata"]["annotations"].pop(LAST_APPLIED))
    assert applied == desired
    del observed["metadata"]["annotations"]
    del result["metadata"]["annotations"]
    assert result == observed

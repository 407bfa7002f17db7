"""How `kubectl hooks check` reads the selectors of a Prometheus."""

import pytest

from hooks.plugin.check import monitoring

RULES = {"kind": "PrometheusRule", "metadata": {"namespace": "hooks", "labels": {"release": "a"}}}
RELEASE_A = {"matchLabels": {"release": "a"}}
RELEASE_B = {"matchLabels": {"release": "b"}}
TEAM = {"matchExpressions": [{"key": "team", "operator": "In", "values": ["data"]}]}
WITHOUT_VALUES = {"matchExpressions": [{"key": "release", "operator": "In"}]}


def prometheus(objects, namespaces, namespace="monitoring"):
    given = {"ruleSelector": objects, "ruleNamespaceSelector": namespaces}
    spec = {field: value for field, value in given.items() if value is not None}
    return {"metadata": {"namespace": namespace, "name": "main"}, "spec": spec}


@pytest.mark.parametrize(
    ("servers", "state", "text"),
    [
        ([prometheus({}, {})], "passed", "monitoring/main selects it"),
        ([prometheus(RELEASE_A, TEAM)], "passed", "monitoring/main selects it"),
        ([prometheus({}, None, "hooks")], "passed", "hooks/main selects it"),
        ([prometheus(RELEASE_B, {}), prometheus({}, {}, "second")], "passed", "second/main"),
        ([prometheus(None, {})], "warning", "has no ruleSelector"),
        ([prometheus(RELEASE_B, {})], "warning", 'ruleSelector {"matchLabels": {"release": "b"}}'),
        ([prometheus(WITHOUT_VALUES, {})], "warning", "has the ruleSelector"),
        ([prometheus({}, None)], "warning", "without a ruleNamespaceSelector"),
        ([prometheus({}, RELEASE_A, "hooks")], "warning", "has the ruleNamespaceSelector"),
        ([prometheus(RELEASE_B, {}), prometheus({}, None, "second")], "warning", "second/main"),
    ],
)
def test_one_prometheus_must_select_the_object_and_its_namespace(servers, state, text):
    result = monitoring.evaluate(servers, RULES, {"team": "data"})
    assert result.state == state
    assert text in result.message

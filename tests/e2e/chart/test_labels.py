"""The chart values that add labels."""

import pytest

from tests.e2e.chart.rendering import CHART, CRD_CHART, templated

EVERYTHING = {
    CHART: (
        *("druid.enabled=true", "initSql.enabled=true", "monitoring.enabled=true"),
        *("clusterSecretStore.enabled=true", "ca.openbao=-----BEGIN CERTIFICATE-----"),
    ),
    CRD_CHART: ("druid=true", "initSql=true"),
}
both_charts = pytest.mark.parametrize("chart", EVERYTHING, ids=lambda path: path.name)


def label_sets(manifests):
    """Return the labels of each object, and last those of the Pods."""
    pods = [each["spec"]["template"] for each in manifests if each["kind"] == "Deployment"]
    return [each["metadata"]["labels"] for each in (*manifests, *pods)]


@both_charts
def test_common_labels_are_added_everywhere_and_change_nothing_else(chart):
    expected = templated(chart, *EVERYTHING[chart])
    for labels in label_sets(expected):
        labels.update(team="data", budget="1000000", empty="")
    given = ("team=data", "budget=1000000", "empty=", "removed=null")
    rendered = templated(chart, *EVERYTHING[chart], *(f"commonLabels.{each}" for each in given))
    assert rendered == expected


@both_charts
def test_common_labels_override_none_of_the_charts(chart):
    own = label_sets(templated(chart, *EVERYTHING[chart]))
    keys = {key.replace(".", r"\.") for labels in own for key in labels}
    rendered = templated(chart, *EVERYTHING[chart], *(f"commonLabels.{key}=x" for key in keys))
    for before, after in zip(own, label_sets(rendered), strict=True):
        assert before.items() <= after.items()


def test_pod_labels_override_common_labels():
    rendered = templated(CHART, "commonLabels.team=data", "podLabels.team=")
    assert label_sets(rendered)[-1]["team"] == ""


def test_monitoring_labels_apply_to_what_prometheus_selects():
    values = ("monitoring.enabled=true", "commonLabels.release=platform")
    expected = templated(CHART, *values)
    for each in expected:
        if each["kind"] in ("ServiceMonitor", "PrometheusRule"):
            each["metadata"]["labels"]["release"] = "stack"
    given = ("release=stack", r"app\.kubernetes\.io/name=other")
    rendered = templated(CHART, *values, *(f"monitoring.labels.{each}" for each in given))
    assert rendered == expected

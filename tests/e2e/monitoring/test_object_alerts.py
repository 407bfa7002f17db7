"""The labels, text and number of the alerts about objects, evaluated with promtool."""

import pytest

from tests.e2e.monitoring.dashboard import COUNTS, TABLE, panel_query
from tests.e2e.monitoring.promtool import FIRING, assert_results, result
from tests.support.manifests.monitoring import RULES

NOT_READY = "DatabaseObjectNotReady"
READY = {"ready": "True", "reason": "Ready"}
CONFLICT = {"ready": "False", "reason": "Conflict"}
PROBLEMS = {
    NOT_READY: CONFLICT,
    "DatabaseObjectWarning": READY | {"warning": "True"},
    "DatabaseObjectStuck": {},
}
EVER_FIRED = f"group by (alertname, resource, name) (last_over_time({FIRING}[1d]))"


def labelled(**labels):
    return "{" + ",".join(f'{name}="{value}"' for name, value in labels.items()) + "}"


def during(start, end, sample="1"):
    """Return the samples of a series that exists from one minute until before another."""
    return "_ " * start + f"{sample}x{end - start - 1} stale"


def controller(start, end, pod="a"):
    """Return the series of a Pod that is called every minute."""
    target = {"namespace": "database-hooks", "pod": pod}
    calls = labelled(resource="instance", hook="sync", result="OK", **target)
    return {
        "hooks_build_info" + labelled(**target): during(start, end),
        "hooks_paused" + labelled(**target): during(start, end, "0"),
        "hooks_duration_seconds_count" + calls: during(start + 1, end, "1+1"),
    }


def info(resource, name, **labels):
    """Return an object's series, with the labels that the stack adds unless it has them."""
    target = {"job": "kube-state-metrics", "namespace": "monitoring", "pod": "a"}
    return "hooks_object_info" + labelled(resource=resource, name=name, **(target | labels))


def tenants(numbers, state, start, end):
    return {
        info("tenant", f"app{number}", namespace=f"team{number}", **state): during(start, end)
        for number in numbers
    }


def firing(name, labels, subject, arguments):
    """Return the expectation that this is the only alert of its name after 70 minutes."""
    (rule,) = (each for each in RULES if each["alert"] == name)
    _, advice = rule["annotations"]["description"].split("`. ")
    labels = labels | {"severity": "warning"}
    is_plural = subject.endswith("tenants")
    if name == NOT_READY:
        labels["reason"] = "Conflict"
        verb = "are" if is_plural else "is"
    else:
        verb = "have" if is_plural else "has"
    problem = {
        NOT_READY: "not Ready: Conflict",
        "DatabaseObjectWarning": "a warning",
        "DatabaseObjectStuck": "no status, or Ready is Unknown",
    }[name]
    annotations = {
        "summary": f"{subject} {verb} {problem}",
        "description": f"Run `kubectl hooks why {arguments}`. {advice}",
    }
    alert = {"exp_labels": labels, "exp_annotations": annotations}
    return {"alertname": name, "eval_time": "70m", "exp_alerts": [alert]}


@pytest.mark.parametrize("alert", PROBLEMS)
@pytest.mark.parametrize(
    ("resource", "label", "kind"),
    [
        ("tenant", "namespace", "pgtenant"),
        ("login", "exported_namespace", "pglogin"),
        ("ingestion", "namespace", "druidin"),
    ],
)
def test_object_that_two_replicas_report_has_one_alert(alert, resource, label, kind, tmp_path):
    state = PROBLEMS[alert] | {label: "team-a"}
    series = {info(resource, "orders", pod=pod, **state): "1x70" for pod in "ab"}
    labels = {"resource": resource, "namespace": "team-a", "name": "orders"}
    expected = firing(alert, labels, f"The {resource} team-a/orders", f"{kind}/orders -n team-a")
    assert_results(tmp_path, series, alerts=[expected])


@pytest.mark.parametrize("alert", PROBLEMS)
def test_alert_of_an_instance_has_no_namespace(alert, tmp_path):
    series = {info("instance", "shared", **PROBLEMS[alert]): "1x70"}
    labels = {"resource": "instance", "name": "shared"}
    expected = firing(alert, labels, "The instance shared", "pginstance/shared")
    assert_results(tmp_path, series, alerts=[expected])


@pytest.mark.parametrize("alert", PROBLEMS)
def test_eleven_objects_have_one_summary(alert, tmp_path):
    series = tenants(range(11), PROBLEMS[alert], 0, 80)
    expected = firing(alert, {"resource": "tenant"}, "11 tenants", "-A")
    assert_results(tmp_path, series, alerts=[expected])


def test_responses_are_not_counted_as_objects(tmp_path):
    labels = labelled(resource="tenant", reason="Conflict", namespace="database-hooks")
    series = {"hooks_unready_total" + labels: "0+5x70"}
    expected = firing(NOT_READY, {"resource": "tenant"}, "At least one tenant", "-A")
    panels = (*COUNTS, TABLE, "Objects that are not Ready")
    empty = [result(panel_query(title), 70, {}) for title in panels]
    assert_results(tmp_path, series, *empty, alerts=[expected])


@pytest.mark.parametrize("state", PROBLEMS.values(), ids=PROBLEMS)
def test_alerts_and_their_summary_replace_each_other_without_a_gap(state, tmp_path):
    series = controller(0, 130) | tenants(range(10), state, 0, 130) | tenants([10], state, 80, 90)
    count = f"count({FIRING})"
    assert_results(
        tmp_path,
        series,
        result(count, 75, {"{}": 10}),
        result(count, 85, {"{}": 1}),
        result(count, 110, {"{}": 10}),
        result(f"min_over_time(({count} or vector(0))[50m:1m])", 120, {"{}": 1}),
    )


def test_outage_under_1000_tenants_sends_three_alerts_and_hides_no_other(tmp_path):
    series = controller(0, 130) | tenants([1000], CONFLICT, 0, 130)
    instance = info("instance", "shared", ready="False", reason="DependencyUnavailable")
    series[instance] = during(5, 90)
    # A few objects notice the outage first, and a few recover last.
    delays = [0] * 5 + [3, 5, 7] * 330 + [10] * 5
    # With 1,000 logins too, a query would exceed promtool's fixed limit of 10,000 samples.
    for resource, count in (("tenant", 1000), ("login", 100)):
        for number, delay in enumerate(delays[:count]):
            state = {"namespace": f"team{number}", "ready": "False", "reason": "InstanceNotReady"}
            series[info(resource, "app", **state)] = during(5 + delay, 90 + delay)
    expected = {
        labelled(alertname=NOT_READY, resource="instance", name="shared"): 1,
        labelled(alertname=NOT_READY, resource="tenant"): 1,
        labelled(alertname=NOT_READY, resource="login"): 1,
        labelled(alertname=NOT_READY, resource="tenant", name="app1000"): 1,
    }
    assert_results(
        tmp_path,
        series,
        result(f"count({FIRING})", 80, {"{}": 4}),
        result(f"count({FIRING})", 102, {"{}": 1}),
        result(EVER_FIRED, 120, expected),
    )


def test_healthy_day_with_a_rolling_restart_sends_no_alert(tmp_path):
    end = 24 * 60 + 1
    batch = {"namespace": "druid", "ready": "Unknown"}
    series = {
        **controller(0, 601, "old-a"),
        **controller(0, 603, "old-b"),
        **controller(600, end, "new-a"),
        **controller(602, end, "new-b"),
        **tenants([1], {}, 600, 601),
        **tenants([1], {"ready": "Unknown", "reason": "Reconciling"}, 601, 603),
        **tenants([1], READY, 603, end),
        info("instance", "shared", **READY): during(0, end),
        info("ingestion", "nightly", reason="TaskRunning", **batch): during(60, 400),
        info("ingestion", "later", reason="Suspended", **batch): during(0, end),
    }
    assert_results(tmp_path, series, result(EVER_FIRED, end - 1, {}))

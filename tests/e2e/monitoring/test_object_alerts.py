"""The labels, text and number of the alerts about objects, evaluated with promtool."""

import pytest

from tests.e2e.monitoring.dashboard import COUNTS, TABLE, panel_query
from tests.e2e.monitoring.promtool import (
    FIRING,
    alert,
    assert_results,
    ever_fired,
    firing_at,
    firing_throughout,
    result,
)
from tests.e2e.monitoring.series import (
    CONFLICT,
    NO_STATUS,
    READY,
    RECONCILING,
    WARNING,
    controller,
    during,
    history,
    info,
    instance,
    labelled,
    login,
    requests,
    tenant,
)
from tests.support.manifests.monitoring import RULES

NOT_READY = "DatabaseObjectNotReady"
STUCK = "DatabaseObjectStuck"
PROBLEMS = {NOT_READY: CONFLICT, "DatabaseObjectWarning": WARNING, STUCK: NO_STATUS}


def firing(name, labels, subject, arguments):
    """Return the expectation that this is the only alert of its name after 70 minutes."""
    (rule,) = (each for each in RULES if each["alert"] == name)
    _, advice = rule["annotations"]["description"].split("`. ")
    labels = labels | {"severity": "warning"}
    if name == NOT_READY:
        labels["reason"] = "Conflict"
    problem = {
        NOT_READY: "is not Ready: Conflict",
        "DatabaseObjectWarning": "has a warning",
        STUCK: "has no status, or Ready is Unknown",
    }[name]
    annotations = {
        "summary": f"{subject} {problem}",
        "description": f"Run `kubectl hooks why {arguments}`. {advice}",
    }
    expected = {"exp_labels": labels, "exp_annotations": annotations}
    return {"alertname": name, "eval_time": "70m", "exp_alerts": [expected]}


@pytest.mark.parametrize("name", PROBLEMS)
@pytest.mark.parametrize(
    ("resource", "label", "kind"),
    [
        ("tenant", "namespace", "pgtenant"),
        ("login", "exported_namespace", "pglogin"),
        ("ingestion", "namespace", "druidin"),
    ],
)
def test_object_that_two_replicas_report_has_one_alert(name, resource, label, kind, tmp_path):
    state = PROBLEMS[name] | {label: "team-a"}
    series = {info(resource, "orders", pod=pod, **state): "1x70" for pod in "ab"}
    labels = {"resource": resource, "namespace": "team-a", "name": "orders"}
    expected = firing(name, labels, f"The {resource} team-a/orders", f"{kind}/orders -n team-a")
    assert_results(tmp_path, series, alerts=[expected])


@pytest.mark.parametrize("name", PROBLEMS)
def test_alert_of_an_instance_has_no_namespace(name, tmp_path):
    series = {info("instance", "shared", **PROBLEMS[name]): "1x70"}
    labels = {"resource": "instance", "name": "shared"}
    expected = firing(name, labels, "The instance shared", "pginstance/shared")
    assert_results(tmp_path, series, alerts=[expected])


def test_responses_are_not_counted_as_objects(tmp_path):
    labels = labelled(resource="tenant", reason="Conflict", namespace="database-hooks")
    series = {"hooks_unready_total" + labels: "0+5x70"}
    expected = firing(NOT_READY, {"resource": "tenant"}, "At least one tenant", "-A")
    panels = (*COUNTS, TABLE, "Objects that are not Ready")
    empty = [result(panel_query(title), 70, {}) for title in panels]
    assert_results(tmp_path, series, *empty, alerts=[expected])


def test_summary_has_a_delay_for_each_reason(tmp_path):
    counter = "hooks_unready_total"
    series = controller() | {
        counter + labelled(resource="initsql", reason="SQLFailed"): "0+1x120",
        counter + labelled(resource="initsql", reason="JobPending"): "0x60 1+1x5 6x60",
    }
    failed = alert(NOT_READY, resource="initsql", reason="SQLFailed")
    assert_results(tmp_path, series, ever_fired(120, failed))


def test_eleventh_warning_leaves_each_team_its_alert(tmp_path):
    series = controller() | tenant({0: READY, 70: WARNING}, namespace="team10")
    for number in range(10):
        series |= tenant({0: WARNING}, namespace=f"team{number}")
    teams = {labelled(namespace=f"team{number}"): 1 for number in range(11)}
    ten_teams = dict(list(teams.items())[:10])
    by_team = f"count by (namespace) ({FIRING})"
    assert_results(tmp_path, series, result(by_team, 80, ten_teams), result(by_team, 135, teams))


def test_old_failed_batches_do_not_hide_a_new_one(tmp_path):
    failed = {"ready": "False", "reason": "TaskFailed"}
    series = controller() | history("ingestion", "new", {60: failed}, namespace="team-b")
    for number in range(11):
        series |= history("ingestion", f"old{number}", {0: failed}, namespace="team-a")
    expected = {labelled(namespace="team-a"): 11, labelled(namespace="team-b"): 1}
    assert_results(tmp_path, series, result(f"count by (namespace) ({FIRING})", 95, expected))


def test_ten_new_logins_leave_a_stuck_one_its_alert(tmp_path):
    series = controller() | login({0: NO_STATUS})
    for number in range(10):
        series |= login({80: NO_STATUS, 81: READY}, name=f"new{number}")
    stuck = alert(STUCK, resource="login", name="reader")
    expected = [firing_throughout(61, 120, STUCK), firing_at(80, stuck), ever_fired(120, stuck)]
    assert_results(tmp_path, series, *expected)


def test_healthy_day_with_a_rolling_restart_sends_no_alert(tmp_path):
    end = 24 * 60 + 1
    batch = {"namespace": "druid", "ready": "Unknown"}
    often = ("instance", "ingestion")
    series = {
        **controller(0, 601, "old-a", often),
        **controller(0, 603, "old-b", often),
        **controller(600, end, "new-a", often),
        **controller(602, end, "new-b", often),
        **requests("tenant", range(300, 600, 12), pod="old-a", end=601),
        **requests("tenant", range(600, end, 24), pod="new-a", end=end),
        **requests("tenant", range(612, end, 24), pod="new-b", end=end),
        **tenant({300: NO_STATUS, 301: RECONCILING, 303: READY}, end=end),
        **instance({0: READY}, end=end),
        info("ingestion", "nightly", reason="TaskRunning", **batch): during(60, 400),
        info("ingestion", "later", reason="Suspended", **batch): during(0, end),
        # The only login and the only PostgresCluster are deleted.
        **requests("login", range(100, 201, 10), pod="old-a", end=601),
        info("login", "reader", namespace="team-a", **READY): during(100, 201),
        **requests("initsql", range(100, 200), pod="old-a", end=601),
    }
    assert_results(tmp_path, series, ever_fired(end - 1))

"""An object's alert survives interruptions of its problem, of scrapes and of Prometheus."""

import pytest

from tests.e2e.monitoring.promtool import alert, assert_results, ever_fired, firing_at
from tests.e2e.monitoring.series import (
    ABSENT,
    CONFLICT,
    END,
    NO_STATUS,
    READY,
    RECONCILING,
    UNAVAILABLE,
    WARNING,
    controller,
    labelled,
    requests,
    tenant,
)
from tests.support.tables import rows

ORDERS = {"resource": "tenant", "name": "orders"}
IN_CONFLICT = alert("DatabaseObjectNotReady", reason="Conflict", **ORDERS)
STUCK = alert("DatabaseObjectStuck", **ORDERS)
UNREPORTED = alert("DatabaseObjectsUnreported")
PROBLEMS = rows(
    ("state", "expected"),
    {
        "not Ready": (CONFLICT, IN_CONFLICT),
        "warning": (WARNING, alert("DatabaseObjectWarning", **ORDERS)),
        "no status": (NO_STATUS, STUCK),
    },
)


def every_20_minutes(first, second, *, after):
    """Return the changes of an object that has one state, and after some minutes another."""
    return dict.fromkeys(range(0, END, 20), first) | dict.fromkeys(range(after, END, 20), second)


@rows(
    "changes",
    {
        "the reason alternates": every_20_minutes(UNAVAILABLE, CONFLICT, after=10),
        "Ready for one scrape in 20": every_20_minutes(READY, CONFLICT, after=1),
    },
)
def test_changing_problem_alerts(changes, tmp_path):
    assert_results(tmp_path, controller() | tenant(changes), firing_at(35, IN_CONFLICT))


def test_object_that_is_unknown_for_one_scrape_in_20_has_no_alert(tmp_path):
    series = controller() | tenant(every_20_minutes(RECONCILING, READY, after=1))
    assert_results(tmp_path, series, ever_fired(END - 1))


@PROBLEMS
@pytest.mark.parametrize("minutes", [1, 15])
def test_alert_returns_at_once_after_missed_scrapes(state, expected, minutes, tmp_path):
    back = 70 + minutes
    series = controller() | tenant({0: state, 70: ABSENT, back: state})
    assert_results(tmp_path, series, firing_at(back, expected), ever_fired(END - 1, expected))


@pytest.mark.parametrize("minutes", [6, 15])
def test_alert_returns_at_once_after_prometheus_was_down(minutes, tmp_path):
    """The rules cannot be stopped in promtool, but without input they record nothing either."""
    back = 70 + minutes
    series = controller(0, 70, "a") | controller(back, END, "b")
    series |= tenant({0: CONFLICT, 70: ABSENT, back: CONFLICT})
    assert_results(tmp_path, series, firing_at(back, IN_CONFLICT))


def test_delay_starts_again_after_20_minutes_without_the_problem(tmp_path):
    series = controller() | tenant({0: CONFLICT, 40: READY, 60: CONFLICT})
    expected = [firing_at(40), firing_at(89), firing_at(90, IN_CONFLICT)]
    assert_results(tmp_path, series, *expected)


def test_repeatedly_missed_scrapes_cause_no_summary(tmp_path):
    changes = dict.fromkeys(range(0, END, 10), ABSENT) | dict.fromkeys(range(1, END, 10), CONFLICT)
    responses = "hooks_unready_total" + labelled(resource="tenant", reason="Conflict")
    series = controller() | tenant(changes) | {responses: f"0+1x{END}"}
    assert_results(tmp_path, series, ever_fired(END - 1, IN_CONFLICT))


@PROBLEMS
def test_object_alerts_if_rules_run_every_five_minutes(state, expected, tmp_path):
    """Prometheus 3 does not see a sample that is five minutes old; 2 needs one second more."""
    series = controller() | tenant({0: state, 70: ABSENT, 80: state})
    results = [firing_at(66, expected), firing_at(81, expected)]
    assert_results(tmp_path, series, *results, evaluation_interval="301s")


def test_one_alert_reports_that_kube_state_metrics_has_lost_the_objects(tmp_path):
    next_day = 26 * 60
    series = controller(0, next_day + 1, called=["tenant"]) | tenant({0: NO_STATUS, 70: ABSENT})
    expected = [firing_at(69, STUCK), firing_at(95, UNREPORTED), firing_at(next_day, UNREPORTED)]
    assert_results(tmp_path, series, *expected)


def test_deleting_the_last_object_of_a_kind_causes_no_alert(tmp_path):
    series = controller(called=["instance"]) | requests("tenant", range(71))
    series |= tenant({0: READY, 70: ABSENT})
    assert_results(tmp_path, series, ever_fired(END - 1))

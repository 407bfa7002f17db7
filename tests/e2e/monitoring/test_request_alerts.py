"""The alerts about requests that fail or stop, with Metacontroller's backoff."""

import pytest

from tests.e2e.monitoring.promtool import (
    alert,
    assert_results,
    ever_fired,
    firing_at,
    firing_throughout,
)
from tests.e2e.monitoring.series import (
    ABSENT,
    END,
    READY,
    controller,
    instance,
    labelled,
    requests,
    tenant,
)
from tests.support.tables import rows

ALERTS = {
    "InternalError": "DatabaseHooksFailing",
    "BadRequest": "DatabaseHooksFailing",
    "Unauthorized": "DatabaseHooksUnauthorized",
    "ParentUnread": "DatabaseHooksParentUnread",
}
NOT_CALLED = "DatabaseHooksNotCalled"
TENANTS_NOT_CALLED = alert(NOT_CALLED, resource="tenant")


def retries(start, end):
    """Return the minutes at which Metacontroller sends a request that keeps failing."""
    minutes = []
    seconds = start * 60
    delay = 0.005
    while seconds < end * 60:
        minutes.append(int(seconds / 60))
        seconds += delay
        delay = min(2 * delay, 1000)
    return minutes


@pytest.mark.parametrize("result", ALERTS)
def test_failing_requests_alert_until_the_repair(result, tmp_path):
    series = controller() | requests("tenant", retries(10, 150), result=result)
    assert_results(tmp_path, series, firing_throughout(40, 150, ALERTS[result]), firing_at(170))


def test_failing_requests_keep_their_alert_when_new_pods_receive_them(tmp_path):
    minutes = retries(10, END)
    before = [minute for minute in minutes if minute < 70]
    after = minutes[len(before) :]
    series = {
        **controller(),
        **requests("tenant", before, result="InternalError", pod="old", end=70),
        **requests("tenant", after[0::2], result="InternalError", pod="new-a"),
        **requests("tenant", after[1::2], result="InternalError", pod="new-b"),
    }
    assert_results(tmp_path, series, firing_throughout(40, END - 1, "DatabaseHooksFailing"))


@rows(
    "minutes",
    {
        "one": [10],
        "two": [10, 25],
        "two, long after another": [0, 130, 145],
        "retries for three minutes": retries(10, 13),
    },
)
def test_few_failed_requests_have_no_alert(minutes, tmp_path):
    series = controller()
    for result in ALERTS:
        series |= requests("tenant", minutes, result=result)
    assert_results(tmp_path, series, ever_fired(END - 1))


def test_failing_write_alerts_throughout_the_backoff(tmp_path):
    minutes = retries(10, END)
    counts = (sum(each <= minute for each in minutes) for minute in range(END))
    labels = labelled(resource="tenant", operation="create_role", outcome="Unavailable")
    series = controller() | {f"hooks_effects_total{labels}": " ".join(map(str, counts))}
    assert_results(tmp_path, series, firing_throughout(46, END - 1, "DatabaseHooksWritesFailing"))


@rows(
    "objects",
    {
        "with kube-state-metrics": instance({0: READY}) | tenant({0: READY}),
        "with a missed scrape": tenant({0: READY, 120: ABSENT, 121: READY}),
        "without it": {},
    },
)
def test_kind_that_is_no_longer_called_alerts(objects, tmp_path):
    series = controller(called=["instance"]) | requests("tenant", range(60)) | objects
    expected = [firing_throughout(101, 150, NOT_CALLED), ever_fired(150, TENANTS_NOT_CALLED)]
    assert_results(tmp_path, series, *expected)


def test_first_request_to_each_new_pod_counts_as_a_call(tmp_path):
    series = controller(called=["instance"]) | tenant({0: READY})
    series |= requests("tenant", range(0, 61, 12), pod="old", end=61)
    for number in range(3):
        series |= requests("tenant", range(72 + 12 * number, END, 36), pod=f"new{number}")
    assert_results(tmp_path, series, ever_fired(END - 1))


@rows(
    ("resource", "deletion"),
    {"login": ("login", requests("login", [60], hook="finalize")), "init SQL": ("initsql", {})},
)
def test_unreported_kind_that_may_be_deleted_alerts_only_if_all_calls_stop(
    resource, deletion, tmp_path
):
    series = controller(called=[]) | requests("tenant", range(120))
    series |= requests(resource, range(60)) | deletion
    stopped = firing_at(170, TENANTS_NOT_CALLED, alert(NOT_CALLED, resource=resource))
    assert_results(tmp_path, series, ever_fired(150), stopped)

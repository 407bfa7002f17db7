"""Objects that wait for their Instance or Tenant leave the alert to it."""

import pytest

from tests.e2e.monitoring.promtool import (
    FIRING,
    alert,
    assert_results,
    ever_fired,
    firing_at,
    result,
)
from tests.e2e.monitoring.series import (
    CONFLICT,
    INSTANCE_NOT_READY,
    READY,
    RECONCILING,
    TENANT_NOT_READY,
    UNAVAILABLE,
    controller,
    instance,
    login,
    tenant,
)
from tests.support.tables import rows


def not_ready(resource, name, state):
    return alert("DatabaseObjectNotReady", resource=resource, name=name, reason=state["reason"])


OUTAGE = controller() | instance({0: READY, 40: UNAVAILABLE, 90: READY})
SERVER_DOWN = not_ready("instance", "shared", UNAVAILABLE)
IN_CONFLICT = not_ready("tenant", "orders", CONFLICT)


def applications(numbers):
    """Return Tenants with a login each, which notice the outage and its end at different times."""
    series = {}
    for number in numbers:
        changes = {0: READY, 39 + number % 13: INSTANCE_NOT_READY, 90 + number % 11: READY}
        if number % 7 == 0:
            recovered = max(changes)
            changes |= {recovered: UNAVAILABLE, recovered + 1: READY}
        series |= tenant(changes, "app", f"team{number}")
        series |= login(changes, "app", f"team{number}")
    return series


def test_outage_under_nine_tenants_sends_only_the_alert_of_the_instance(tmp_path):
    assert_results(tmp_path, OUTAGE | applications(range(9)), ever_fired(130, SERVER_DOWN))


@pytest.mark.parametrize("first", range(0, 1000, 250))
def test_outage_under_1000_tenants_sends_one_alert_and_hides_no_conflict(first, tmp_path):
    """A quarter at a time, because promtool has a fixed limit of 10,000 samples for a query."""
    series = OUTAGE | applications(range(first, first + 250))
    series |= instance({0: READY}, "other") | tenant({0: CONFLICT}, "elsewhere")
    series |= tenant({0: CONFLICT, 42: INSTANCE_NOT_READY, 95: CONFLICT})
    elsewhere = not_ready("tenant", "elsewhere", CONFLICT)
    assert_results(
        tmp_path,
        series,
        firing_at(80, SERVER_DOWN, elsewhere),
        firing_at(100, IN_CONFLICT, elsewhere),
        ever_fired(130, SERVER_DOWN, IN_CONFLICT, elsewhere),
    )


@pytest.mark.parametrize("minutes", [2, 10])
def test_conflict_returns_and_stays_after_a_restart_of_its_server(minutes, tmp_path):
    back = 40 + minutes
    series = controller() | instance({0: READY, 40: UNAVAILABLE, back: READY})
    series |= tenant({0: CONFLICT, 40: INSTANCE_NOT_READY, back: CONFLICT})
    silent = [firing_at(minute) for minute in range(40, back + 3)]
    firing = [firing_at(minute, IN_CONFLICT) for minute in range(back + 3, back + 25)]
    assert_results(tmp_path, series, *silent, *firing)


@pytest.mark.parametrize("interval", ["1m", "301s"])
@rows(
    "recovery",
    {
        "at once": {95: UNAVAILABLE, 96: READY},
        "for two minutes": {94: UNAVAILABLE, 96: READY},
        "after Reconciling": {91: RECONCILING, 100: UNAVAILABLE, 101: READY},
        "after Ready": {91: READY, 100: UNAVAILABLE, 101: READY},
    },
)
def test_brief_failure_during_the_recovery_has_no_alert(recovery, interval, tmp_path):
    series = OUTAGE | tenant({0: READY, 40: INSTANCE_NOT_READY} | recovery)
    assert_results(tmp_path, series, ever_fired(130, SERVER_DOWN), evaluation_interval=interval)


def test_tenants_of_an_instance_that_stays_unknown_have_no_alert(tmp_path):
    series = controller() | instance({0: RECONCILING}) | tenant({0: INSTANCE_NOT_READY})
    stuck = alert("DatabaseObjectStuck", resource="instance", name="shared")
    assert_results(tmp_path, series, ever_fired(130, stuck))


def test_missing_instance_is_reported_unless_another_is_down(tmp_path):
    series = OUTAGE | tenant({0: INSTANCE_NOT_READY})
    mistyped = not_ready("tenant", "orders", INSTANCE_NOT_READY)
    expected = [firing_at(39, mistyped), firing_at(80, SERVER_DOWN), firing_at(110, mistyped)]
    assert_results(tmp_path, series, *expected)


def test_conflict_of_a_tenant_with_eight_logins_sends_one_alert(tmp_path):
    series = controller() | tenant({0: CONFLICT, 60: READY})
    for number in range(8):
        series |= login({0: TENANT_NOT_READY, 60 + number: READY}, f"reader{number}")
    assert_results(tmp_path, series, ever_fired(130, IN_CONFLICT))


def test_missing_tenant_is_reported_despite_a_conflict_in_another_namespace(tmp_path):
    series = controller() | tenant({0: CONFLICT}) | login({0: TENANT_NOT_READY}, namespace="team-b")
    expected = {
        '{namespace="team-a",resource="tenant"}': 1,
        '{namespace="team-b",resource="login"}': 1,
    }
    assert_results(
        tmp_path, series, result(f"count by (namespace, resource) ({FIRING})", 35, expected)
    )

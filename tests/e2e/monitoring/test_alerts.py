"""Evaluates the alert rules and parses the dashboard queries with promtool."""

import json
from pathlib import Path

import pytest

from tests.e2e.monitoring.promtool import FIRING, assert_results, promtool, result
from tests.support.manifests.monitoring import DASHBOARD, RULES

UP = {'hooks_build_info{version="1"}': "1x600"}
CALLS = "hooks_duration_seconds_count"
FINE = UP | {CALLS + '{resource="tenant",hook="sync",result="OK"}': "0+1x600"}
DRUID = FINE | {CALLS + '{resource="ingestion",hook="sync",result="OK"}': "0+1x600"}
CONFLICT = 'hooks_unready_total{resource="tenant",reason="Conflict"'
OBJECT = 'hooks_object_info{resource="tenant",namespace="team-a",name="orders"'
READY = OBJECT + ',ready="True",reason="Ready"}'
BATCH = 'hooks_object_info{resource="ingestion",namespace="druid",name="load",ready="Unknown"'
SYNCS = CALLS + '{resource="tenant",hook="sync",result="OK"}'


def failing(result: str) -> dict[str, str]:
    return FINE | {f'{CALLS}{{resource="tenant",hook="sync",result="{result}"}}': "0+1x600"}


# One sample per minute. The alerts are evaluated at the last one, after ten hours.
DAYS = {
    "nothing": (FINE, []),
    "an object was not Ready for ten minutes": (
        FINE | {CONFLICT + ',pod="a"}': "1x570 1+1x10 11x20"},
        [],
    ),
    "two pods are asked in turn about one that is not Ready, and one pod is new": (
        FINE
        | {
            # Each is synced every ten minutes.
            CONFLICT + ',pod="a"}': " ".join(f"{number}x9" for number in range(1, 61)),
            CONFLICT + ',pod="b"}': "_x575 1x9 2x9 3x9",
        },
        ["DatabaseObjectNotReady"],
    ),
    "kube-state-metrics knows an object that is not Ready": (
        FINE | {OBJECT + ',ready="False",reason="Conflict"}': "1x600"},
        ["DatabaseObjectNotReady"],
    ),
    "kube-state-metrics knows that all are Ready, though one was not a moment ago": (
        FINE
        | {
            READY: "1x600",
            CONFLICT + ',pod="a"}': "0+1x600",
        },
        [],
    ),
    "kube-state-metrics knows Tenants, and not the SQL that failed": (
        FINE
        | {
            READY: "1x600",
            'hooks_unready_total{resource="initsql",reason="SQLFailed"}': "0+1x600",
        },
        ["DatabaseObjectNotReady"],
    ),
    "a rotation is overdue": (
        FINE | {'hooks_rotation_overdue_total{resource="tenant"}': "0+1x600"},
        ["DatabaseRotationOverdue"],
    ),
    "a rotation was delayed for twenty minutes": (
        FINE | {'hooks_rotation_overdue_total{resource="tenant"}': "1x575 1+1x20 21x5"},
        [],
    ),
    "a pause was forgotten": (
        UP
        | {
            "hooks_paused": "0x400 1x199",
            SYNCS: "0+1x400",
            CALLS + '{resource="tenant",hook="sync",result="Paused"}': "_x400 0+4x200",
        },
        ["DatabaseHooksPaused"],
    ),
    "a pause of fifty minutes": (FINE | {"hooks_paused": "0x550 1x49"}, []),
    "no pod": ({}, ["DatabaseHooksDown"]),
    "no calls any more": (
        UP | {SYNCS: "0+1x500 500x100"},
        ["DatabaseHooksNotCalled"],
    ),
    "objects exist, and no pod was ever called": (
        UP | {READY: "1x600"},
        ["DatabaseHooksNotCalled"],
    ),
    "new pods are not called, without kube-state-metrics": (
        UP | {SYNCS: "0+1x500 stale"},
        ["DatabaseHooksNotCalled"],
    ),
    "objects exist, and no pod": ({READY: "1x600"}, ["DatabaseHooksDown"]),
    "an installation without objects": (UP, []),
    "the last object was deleted": (UP | {READY: "1x500 stale", SYNCS: "0+1x500 500x100"}, []),
    "kube-state-metrics no longer reports an object": (
        FINE | {READY: "1x500 stale"},
        ["DatabaseObjectsUnreported"],
    ),
    "an object has had no status for an hour": (
        FINE | {OBJECT + "}": "_x535 1x65"},
        ["DatabaseObjectStuck"],
    ),
    "an object has had no status for fifty minutes": (FINE | {OBJECT + "}": "_x550 1x50"}, []),
    "an object stays Unknown, with changing reasons": (
        DRUID
        | {
            BATCH + ',reason="Stopping"}': "_x530 1x39 stale",
            BATCH + ',reason="Submitting"}': "_x570 1x30",
        },
        ["DatabaseObjectStuck"],
    ),
    "an object is Unknown now, and was so an hour ago": (
        DRUID | {BATCH + ',reason="Submitting"}': "_x530 1x19 stale _x39 1x10"},
        [],
    ),
    "a batch is running": (DRUID | {BATCH + ',reason="TaskRunning"}': "1x600"}, []),
    "a batch is suspended": (DRUID | {BATCH + ',reason="Suspended"}': "1x600"}, []),
    "an object gets no status and no call during a pause": (
        UP | {"hooks_paused": "1x600", OBJECT + "}": "1x600"},
        ["DatabaseHooksPaused"],
    ),
    "an object has no status just after a long pause": (
        FINE | {"hooks_paused": "1x595 0x4", OBJECT + "}": "1x600"},
        [],
    ),
    "another token": (failing("Unauthorized"), ["DatabaseHooksUnauthorized"]),
    "a bug": (failing("InternalError"), ["DatabaseHooksFailing"]),
    "objects cannot be read": (failing("ParentUnread"), ["DatabaseHooksParentUnread"]),
    "objects could not be read for two minutes": (
        FINE | {CALLS + '{resource="tenant",hook="sync",result="ParentUnread"}': "1x578 5 9x20"},
        [],
    ),
    "a Ready object has a warning": (
        FINE | {'hooks_warnings_total{resource="tenant"}': "0+1x600"},
        ["DatabaseObjectWarning"],
    ),
    "a warning was fixed after ten minutes": (
        FINE | {'hooks_warnings_total{resource="tenant"}': "1x560 1+1x10 11x29"},
        [],
    ),
    "too many calls": (failing("TooManyRequests"), ["DatabaseHooksOverloaded"]),
    "writes that fail": (
        FINE
        | {
            "hooks_effects_total"
            '{resource="tenant",operation="create_role",outcome="Unavailable"}': "0+1x600"
        },
        ["DatabaseHooksWritesFailing"],
    ),
    "a slow server": (
        FINE
        | {
            f'hooks_duration_seconds_bucket{{resource="tenant",hook="sync",le="{le}"}}': values
            for le, values in (("10.0", "0x600"), ("20.0", "0+1x600"), ("+Inf", "0+1x600"))
        },
        ["DatabaseHooksSlow"],
    ),
}


def test_every_alert_has_a_scenario() -> None:
    assert {alert for _, alerts in DAYS.values() for alert in alerts} == {
        rule["alert"] for rule in RULES
    }


@pytest.mark.parametrize("day", DAYS)
def test_scenario_fires_expected_alerts(day: str, tmp_path: Path) -> None:
    series, alerts = DAYS[day]
    expected = {f'{{alertname="{alert}"}}': 1 for alert in alerts}
    assert_results(tmp_path, series, result(f"count by (alertname) ({FIRING})", 600, expected))


def test_every_dashboard_query_parses(tmp_path: Path) -> None:
    queries = [target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]]
    recorded = [
        {"record": f"query_{number}", "expr": query.replace("$__rate_interval", "5m")}
        for number, query in enumerate(queries)
    ]
    path = tmp_path / "queries.yaml"
    path.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": recorded}]}))
    promtool("check", "rules", path)

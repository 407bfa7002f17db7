"""Evaluates the shipped rules on made-up series, with one sample per minute."""

import json
import subprocess

from tests.e2e.monitoring.series import labelled
from tests.support.manifests.monitoring import GROUPS

FIRING = 'ALERTS{alertstate="firing"}'
_IDENTITY = "group by (alertname, resource, name, reason)"


def promtool(*arguments):
    ended = subprocess.run(
        ["promtool", *map(str, arguments)],  # noqa: S607  from PATH
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr


def result(query, minute, values):
    """Return the expectation that a query has these values, by their labels, at a minute."""
    samples = [{"labels": labels, "value": value} for labels, value in values.items()]
    return {"expr": query, "eval_time": f"{minute}m", "exp_samples": samples}


def alert(alertname, **labels):
    """Return the labels that identify an alert in `firing_at` and `ever_fired`."""
    return labelled(alertname=alertname, **labels)


def firing_at(minute, *alerts):
    """Return the expectation that exactly these alerts fire at a minute."""
    return result(f"{_IDENTITY} ({FIRING})", minute, dict.fromkeys(alerts, 1))


def ever_fired(minute, *alerts):
    """Return the expectation that exactly these alerts have fired until a minute."""
    return result(f"{_IDENTITY} (last_over_time({FIRING}[1d]))", minute, dict.fromkeys(alerts, 1))


def firing_throughout(start, end, name):
    """Return the expectation that an alert of this name fires at every minute of a period."""
    is_firing = f'group(ALERTS{{alertstate="firing", alertname="{name}"}}) or vector(0)'
    return result(f"min_over_time(({is_firing})[{end - start}m:1m])", end, {"{}": 1})


def assert_results(directory, series, *results, alerts=(), evaluation_interval="1m"):
    """Assert the results of queries, and the entries of promtool's `alert_rule_test`."""
    rules = directory / "rules.yaml"
    rules.write_text(json.dumps({"groups": GROUPS}))
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": results,
        "alert_rule_test": alerts,
    }
    suite = {
        "rule_files": [str(rules)],
        "evaluation_interval": evaluation_interval,
        "tests": [test],
    }
    path = directory / "test.yaml"
    path.write_text(json.dumps(suite))
    promtool("test", "rules", path)

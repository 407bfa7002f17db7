"""Evaluates the shipped rules on made-up series, with one sample per minute."""

import json
import subprocess

from tests.support.manifests.monitoring import GROUPS

FIRING = 'ALERTS{alertstate="firing"}'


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


def assert_results(directory, series, *results, alerts=()):
    """Assert the results of queries, and the entries of promtool's `alert_rule_test`."""
    rules = directory / "rules.yaml"
    rules.write_text(json.dumps({"groups": GROUPS}))
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": results,
        "alert_rule_test": alerts,
    }
    order = [group["name"] for group in GROUPS]
    path = directory / "test.yaml"
    path.write_text(
        json.dumps({"rule_files": [str(rules)], "group_eval_order": order, "tests": [test]})
    )
    promtool("test", "rules", path)

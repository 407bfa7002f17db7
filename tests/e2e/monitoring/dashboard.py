"""The dashboard's queries, as Grafana sends them."""

from tests.support.manifests.monitoring import DASHBOARD

COUNTS = ("Objects", "Ready", "Need attention")
TABLE = "Objects that need attention"


def expanded(target, namespace=".*"):
    """Return the query of a target, with values for its variables."""
    query = target["expr"].replace("$namespace", namespace)
    return query.replace("$resource", ".*").replace("$__rate_interval", "5m")


def panel_query(title, namespace=".*"):
    """Return the only query of a panel."""
    (panel,) = (each for each in DASHBOARD["panels"] if each["title"] == title)
    (target,) = panel["targets"]
    return expanded(target, namespace)

"""From a broken object to its alert and its repair, with a real Prometheus and controller."""

import re

import pytest

from tests.e2e.apiserver.ingestions import druid, sample
from tests.e2e.manual.reader import Reader
from tests.e2e.monitoring.dashboard import COUNTS, TABLE, expanded, panel_query
from tests.e2e.monitoring.kube_state import kube_state_metrics, needs_kube_state_metrics
from tests.e2e.monitoring.prometheus import running
from tests.support.cluster.operation import run_installation
from tests.support.cluster.tenants import API
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS, blocks
from tests.support.manifests.monitoring import DASHBOARD, RULES
from tests.support.server.process import until

pytestmark = needs_kube_state_metrics

PAGE = DOCS / "operate" / "monitoring.md"
ANNOTATE_ORDERS = ("annotate", "pgtenant/orders", "-n", "team-a")
ENCODING = "database.ddupan.top/encoding"


def tenant(name, database):
    return {
        "apiVersion": API,
        "kind": "PostgreSQLTenant",
        "metadata": {"name": name, "namespace": "team-a"},
        "spec": {"instanceRef": "shared", "database": database, "deletionPolicy": "Delete"},
    }


def batch(timestamp_column):
    manifest = sample("native-batch")
    schema = manifest["spec"]["ingestion"]["nativeSpec"]["spec"]["dataSchema"]
    schema["timestampSpec"]["column"] = timestamp_column
    return manifest


@pytest.fixture(scope="module")
def operation(installation):
    """An installation with a Ready Instance, the Ready Tenant `orders`, and Druid."""
    with (
        run_installation(installation) as started,
        started.rollouts(),
        druid(started, "druid", seconds=0.2),
    ):
        started.administrator.apply(*installation.sample("postgresqlinstance-minimal"))
        started.administrator.apply(tenant("orders", "orders"))
        started.await_ready("pgtenant", "orders", "team-a")
        yield started


@pytest.fixture(scope="module")
def prometheus(installation, operation, tmp_path_factory):
    directory = tmp_path_factory.mktemp("monitoring")
    with (
        kube_state_metrics(directory, installation.control_plane, operation.administrator) as url,
        running(directory, installation, url) as started,
    ):
        until(lambda: started.query("hooks_build_info and on () hooks:objects:count"))
        yield started


@pytest.fixture(scope="class")
def alerts(operation, prometheus):
    """The firing alerts of a Conflict, a batch that has rejected all rows, and a warning."""
    admin = operation.administrator
    admin.apply(tenant("billing", "orders"), batch("baorded"))
    admin.kubectl(*ANNOTATE_ORDERS, f"{ENCODING}=LATIN1")
    until(lambda: firing_by_name(prometheus).keys() >= {"billing", "ferry-boardings", "orders"})
    yield firing_by_name(prometheus)
    admin.kubectl(*ANNOTATE_ORDERS, f"{ENCODING}-")
    admin.kubectl("delete", "pgtenant/billing", "-n", "team-a")
    admin.kubectl("delete", "druidin", "--all", "-n", "druid")
    until(lambda: not prometheus.firing())


def firing_by_name(prometheus):
    return {alert["labels"].get("name"): alert for alert in prometheus.firing()}


def run_command_of(alert, operation):
    (command,) = re.findall("`(.*?)`", alert["annotations"]["description"])
    return Reader(operation).run(command, exit_codes=(0, 1))


def counts(prometheus, namespace=".*"):
    results = [prometheus.query(panel_query(title, namespace)) for title in COUNTS]
    return [int(series["value"][1]) for (series,) in results]


def legend(target, labels):
    return re.sub(r"\{\{(\w+)\}\}", lambda name: labels[name[1]], target["legendFormat"])


@pytest.mark.usefixtures("alerts")
class TestBrokenObjects:
    def test_each_has_one_alert_with_its_name(self, prometheus):
        labels = [alert["labels"] for alert in prometheus.firing()]
        assert sorted((each["alertname"], each["namespace"], each["name"]) for each in labels) == [
            ("DatabaseObjectNotReady", "druid", "ferry-boardings"),
            ("DatabaseObjectNotReady", "team-a", "billing"),
            ("DatabaseObjectWarning", "team-a", "orders"),
        ]

    def test_alert_names_the_object_and_its_reason(self, alerts):
        conflict = alerts["billing"]
        assert conflict["labels"] == {
            "alertname": "DatabaseObjectNotReady",
            "name": "billing",
            "namespace": "team-a",
            "reason": "Conflict",
            "resource": "tenant",
            "severity": "warning",
        }
        annotations = conflict["annotations"]
        assert annotations["summary"] == "The tenant team-a/billing is not Ready: Conflict"
        assert "`kubectl hooks why pgtenant/billing -n team-a`" in annotations["description"]

    def test_command_shows_the_conflict(self, alerts, operation):
        conflict = alerts["billing"]
        printed = " ".join(run_command_of(conflict, operation).split())
        assert "Conflict: database 'orders' is registered for Tenant orders." in printed

    def test_command_shows_why_the_rows_were_rejected(self, alerts, operation):
        printed = run_command_of(alerts["ferry-boardings"], operation)
        assert "timestampSpec" in printed

    def test_command_shows_the_warning(self, alerts, operation):
        printed = run_command_of(alerts["orders"], operation)
        assert "LATIN1" in printed

    @pytest.mark.parametrize(
        ("name", "shown"),
        [
            ("DatabaseHooksWritesFailing", "pgtenant/billing"),
            ("DatabaseRotationOverdue", "team-a/orders"),
            ("DatabaseHooksNotCalled", "HookRequests"),
        ],
    )
    def test_command_of_an_alert_without_an_object_runs(self, operation, name, shown):
        (rule,) = (each for each in RULES if each["alert"] == name)
        printed = run_command_of(rule, operation)
        assert shown in printed

    def test_query_of_the_manual_counts_the_objects(self, prometheus):
        (query,) = blocks(PAGE, "promql")
        lines = [
            f'{{resource="{series["metric"]["resource"]}"}} {series["value"][1]}'
            for series in prometheus.query(query.text)
        ]
        assert_shown(PAGE, "Verify monitoring", "\n".join(sorted(lines)))

    @pytest.mark.parametrize(
        ("namespace", "expected"),
        [(".*", [4, 2, 3]), ("team-a", [2, 1, 2]), ("monitoring", [0, 0, 0])],
    )
    def test_dashboard_has_the_true_counts(self, prometheus, namespace, expected):
        assert counts(prometheus, namespace) == expected

    @pytest.mark.parametrize(
        ("namespace", "names"),
        [(".*", ["billing", "ferry-boardings", "orders"]), ("team-a", ["billing", "orders"])],
    )
    def test_dashboard_lists_them(self, prometheus, namespace, names):
        rows = prometheus.query(panel_query(TABLE, namespace))
        assert sorted(row["metric"]["name"] for row in rows) == names

    def test_no_two_lines_of_a_panel_have_the_same_legend(self, prometheus):
        for panel in DASHBOARD["panels"]:
            legends = [
                legend(target, series["metric"])
                for target in panel["targets"]
                if "legendFormat" in target
                for series in prometheus.query(expanded(target))
            ]
            assert len(set(legends)) == len(legends), panel["title"]


@pytest.mark.usefixtures("alerts")
class TestRepair:
    def test_alerts_end(self, operation, prometheus):
        operation.administrator.apply(tenant("billing", "billing"), batch("boarded"))
        operation.administrator.kubectl(*ANNOTATE_ORDERS, f"{ENCODING}-")
        until(lambda: counts(prometheus) == [4, 4, 0])
        until(lambda: not prometheus.firing())

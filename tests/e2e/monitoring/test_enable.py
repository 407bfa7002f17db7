"""The manual's values and overlay add the label that kube-prometheus-stack selects."""

import yaml

from tests.e2e.chart.rendering import CHART, kustomized, objects, run
from tests.support.docs.output import own_blocks
from tests.support.docs.pages import DOCS, ROOT

PAGE = DOCS / "operate" / "monitoring.md"
OVERLAY = ROOT / "examples" / "kustomize" / "postgresql"


def selected_kinds(manifests):
    return sorted(
        manifest["kind"]
        for manifest in manifests
        if manifest["metadata"].get("labels", {}).get("release") == "kube-prometheus-stack"
    )


def test_values_label_the_monitor_and_the_rules(tmp_path):
    (block,) = own_blocks(PAGE, "Label with Helm")
    values = tmp_path / "values.yaml"
    values.write_text(block.text)
    rendered = run("helm", "template", "database-hooks", CHART, "--values", values)
    assert selected_kinds(objects(rendered)) == ["PrometheusRule", "ServiceMonitor"]


def test_overlay_labels_the_monitor_and_the_rules(tmp_path):
    (block,) = own_blocks(PAGE, "Label with Kustomize")
    entries = yaml.safe_load(block.text)
    (component,) = entries["components"]
    manifests = kustomized(tmp_path, str(OVERLAY / component), patches=entries["patches"])
    assert selected_kinds(manifests) == ["PrometheusRule", "ServiceMonitor"]

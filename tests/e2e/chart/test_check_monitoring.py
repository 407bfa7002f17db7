"""`kubectl hooks check` and the objects of the Prometheus operator, on a real API server."""

import pytest

from tests.e2e.chart.checking import RELEASE, check
from tests.support.cluster.administrator import administrator

GROUP = "monitoring.coreos.com"
SELECTOR = {"matchLabels": {"release": "stack"}}
PROMETHEUS = {
    "apiVersion": f"{GROUP}/v1",
    "kind": "Prometheus",
    "metadata": {"namespace": "default", "name": "stack"},
    "spec": {
        "serviceMonitorSelector": SELECTOR,
        "serviceMonitorNamespaceSelector": {},
        "ruleSelector": SELECTOR,
        "ruleNamespaceSelector": {},
    },
}


def crd(kind, plural):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{GROUP}"},
        "spec": {
            "group": GROUP,
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        },
    }


def results(shell, *options):
    checks = check(shell, *options).checks.values()
    return [each for each in checks if each["name"] == "Monitoring"]


@pytest.fixture(scope="module")
def seen(admin, control_plane, tmp_path_factory):
    """Set up monitoring step by step, and return the results after each step."""
    shell = administrator(tmp_path_factory.mktemp("monitoring"), control_plane, None, "helm")
    shell.apply(crd("ServiceMonitor", "servicemonitors"), crd("PrometheusRule", "prometheusrules"))
    admin.established()
    shell.run_shell(f"{RELEASE} --create-namespace --set monitoring.enabled=true")
    found = {"no CRD": results(shell)}
    shell.apply(crd("Prometheus", "prometheuses"))
    admin.established()
    found["no Prometheus"] = results(shell)
    shell.apply(PROMETHEUS)
    found["not selected"] = results(shell)
    readable = "--resource=deployments,crds,servicemonitors,prometheusrules"
    shell.kubectl("create", "clusterrole", "reader", "--verb=get,list", readable)
    shell.kubectl("create", "clusterrolebinding", "reader", "--clusterrole=reader", "--user=me")
    found["forbidden"] = results(shell, "--as=me", "--controller-namespace=database-hooks")
    shell.run_shell(f"{RELEASE} --reuse-values --set monitoring.labels.release=stack")
    found["labelled"] = results(shell)
    shell.run_shell(f"{RELEASE} --set monitoring.enabled=false")
    found["turned off"] = results(shell)
    return found


@pytest.mark.parametrize(
    ("step", "states"),
    [
        ("no CRD", []),
        ("no Prometheus", []),
        ("not selected", ["warning", "warning"]),
        ("forbidden", ["not checked"]),
        ("labelled", ["passed", "passed"]),
        ("turned off", []),
    ],
)
def test_only_objects_that_no_prometheus_selects_cause_a_warning(seen, step, states):
    assert [each["state"] for each in seen[step]] == states


def test_warning_names_the_selector(seen):
    monitor, rules = seen["not selected"]
    assert 'serviceMonitorSelector {"matchLabels": {"release": "stack"}}' in monitor["message"]
    assert 'ruleSelector {"matchLabels": {"release": "stack"}}' in rules["message"]

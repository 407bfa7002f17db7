"""Check that a Prometheus selects the ServiceMonitor and the rules, if they are installed."""

import json
from collections.abc import Iterator, Sequence

from hooks.commands.check.results import MONITORING, Result, not_checked
from hooks.core import messages
from hooks.plugin.check import cluster
from hooks.plugin.check.prerequisites import Advice
from hooks.plugin.check.selectors import Labels, labels_of, selects
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_SELECTORS = {
    "ServiceMonitor": ("serviceMonitorSelector", "serviceMonitorNamespaceSelector"),
    "PrometheusRule": ("ruleSelector", "ruleNamespaceSelector"),
}
"""The fields by which a Prometheus selects the objects of each kind, and their namespaces."""
_PAGE = "docs/operate/monitoring.md#enable-monitoring"


def check(kubectl: Kubectl, namespace: str) -> list[Result]:
    """Return a result for each of these objects; none if the cluster has no Prometheus."""
    ours = f"--namespace={namespace}", "--selector=app.kubernetes.io/name=database-hooks"
    try:
        monitors = _list(kubectl, "servicemonitors", *ours)
        rules = _list(kubectl, "prometheusrules", *ours)
        if not monitors and not rules:
            return []
        servers = _list(kubectl, "prometheuses", "--all-namespaces")
        if not servers:
            return []
        printed = kubectl.run("get", f"namespaces/{namespace}", "--output=json")
    except Failure as error:
        return not_checked(cluster.cause(error), MONITORING)
    labels = labels_of(json.loads(printed))
    return [evaluate(servers, each, labels) for each in (*monitors, *rules)]


def _list(kubectl: Kubectl, plural: str, *options: str) -> list[Manifest]:
    """List objects of the Prometheus operator, whose CRDs need not be installed."""
    resource = f"{plural}.monitoring.coreos.com"
    try:
        return kubectl.get(resource, *options)
    except Failure:
        if cluster.read_crd(kubectl, resource):
            raise
        return []


def evaluate(servers: Sequence[Manifest], target: Manifest, namespace: Labels) -> Result:
    """Evaluate the selectors of each Prometheus; `namespace` is the labels of the target's."""
    kind = target["kind"]
    advice: list[Advice] = []
    for server in servers:
        mismatches = list(_mismatches(server, target, namespace))
        if not mismatches:
            return Result(MONITORING, "passed", f"{_title(server)} selects it", subject=kind)
        advice += mismatches
    problems = messages.few([each.problem for each in advice])
    fixes = dict.fromkeys(each.fix for each in advice)
    message = f"no Prometheus selects it: {problems}"
    return Result(MONITORING, "warning", message, (*fixes, f"see {_PAGE}"), kind)


def _mismatches(server: Manifest, target: Manifest, namespace: Labels) -> Iterator[Advice]:
    title = _title(server)
    field, namespace_field = _SELECTORS[target["kind"]]

    # An empty selector matches every object, but a missing one matches none.
    selector = server["spec"].get(field)
    if selector is None:
        yield Advice(f"{title} has no {field}", f"set {field} in your Prometheus")
    elif not selects(selector, labels_of(target)):
        fix = "add the labels that your Prometheus selects (Helm value monitoring.labels)"
        yield Advice(f"{title} has the {field} {json.dumps(selector)}", fix)

    selector = server["spec"].get(namespace_field)
    name = manifests.namespace(target)
    fix = f"make the {namespace_field} of your Prometheus match the namespace {name}"
    if selector is None:
        if manifests.namespace(server) != name:
            yield Advice(f"{title} reads only its own namespace without a {namespace_field}", fix)
    elif not selects(selector, namespace):
        yield Advice(f"{title} has the {namespace_field} {json.dumps(selector)}", fix)


def _title(server: Manifest) -> str:
    return f"Prometheus {manifests.namespace(server)}/{manifests.name(server)}"

"""Check that NetworkPolicies let Metacontroller call the controller."""

from collections.abc import Iterator, Sequence

from hooks.commands.check.results import NETWORK_POLICY, Result, failed, not_checked, passed
from hooks.plugin.check import cluster
from hooks.plugin.check.cluster import Workload
from hooks.plugin.check.selectors import Labels, labels_of, selects
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


def check(kubectl: Kubectl, controller: Workload, callers: Sequence[Workload]) -> list[Result]:
    """Check the ingress of the controller's Pods, for each workload that runs Metacontroller."""
    if not callers:
        return not_checked("no Metacontroller was found for the controller", NETWORK_POLICY)
    try:
        policies = kubectl.get("networkpolicies", f"--namespace={controller.namespace}")
        names = sorted({f"namespaces/{each.namespace}" for each in callers})
        labels = {manifests.name(each): labels_of(each) for each in kubectl.get(*names)}
    except Failure as error:
        return not_checked(cluster.cause(error), NETWORK_POLICY)
    return [evaluate(policies, controller, one, labels.get(one.namespace, {})) for one in callers]


def evaluate(
    policies: Sequence[Manifest], controller: Workload, caller: Workload, namespace: Labels
) -> Result:
    """Evaluate the policies of the controller's namespace; `namespace` is the caller's labels."""
    isolating = [
        each
        for each in policies
        if "Ingress" in each["spec"]["policyTypes"]
        and selects(each["spec"]["podSelector"], labels_of(controller.template))
    ]
    if not isolating:
        return passed(NETWORK_POLICY, "no NetworkPolicy restricts ingress to the controller")
    peers = list(_peers(isolating, controller))
    if any(_admits(peer, controller, caller, namespace) for peer in peers):
        return passed(NETWORK_POLICY, f"it admits the namespace {caller.namespace}")
    if any("ipBlock" in each for each in peers):
        return Result(NETWORK_POLICY, "not checked", "only an ipBlock could admit Metacontroller")
    names = ", ".join(map(manifests.name, isolating))
    return failed(
        NETWORK_POLICY,
        f"NetworkPolicy {names} does not admit {caller}",
        f"set the Helm value networkPolicy.metacontrollerNamespace={caller.namespace}",
        "with Kustomize, patch that namespace into the NetworkPolicy",
    )


def _peers(policies: Sequence[Manifest], controller: Workload) -> Iterator[Manifest]:
    """Yield the sources from which the policies allow connections to the hooks' port."""
    anywhere: list[Manifest] = [{"namespaceSelector": {}}]
    for policy in policies:
        for rule in policy["spec"].get("ingress") or ():
            if _opens(rule, controller):
                yield from rule.get("from") or anywhere


def _admits(peer: Manifest, controller: Workload, caller: Workload, namespace: Labels) -> bool:
    """Return whether a source selects the caller's Pods, whose namespace has these labels."""
    selector = peer.get("namespaceSelector")
    if selector is None:
        in_namespace = caller.namespace == controller.namespace and "ipBlock" not in peer
    else:
        in_namespace = selects(selector, namespace)
    return in_namespace and selects(peer.get("podSelector") or {}, labels_of(caller.template))


def _opens(rule: Manifest, controller: Workload) -> bool:
    """Return whether a rule covers the port on which the controller serves the hooks."""
    port: Manifest = next(iter(controller.container.get("ports", ())), {})

    def covers(entry: Manifest) -> bool:
        first = entry.get("port")
        if isinstance(first, int):
            return bool(first <= port.get("containerPort", 0) <= entry.get("endPort", first))
        return first in (None, port.get("name"))

    entries = rule.get("ports") or [{}]
    return any(each.get("protocol", "TCP") == "TCP" and covers(each) for each in entries)

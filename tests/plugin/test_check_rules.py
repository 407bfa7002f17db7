"""How `kubectl hooks check` reads NetworkPolicies and flags."""

import random

import pytest

from hooks.plugin.check import network, prerequisites
from hooks.plugin.check.cluster import Workload


def workload(namespace, name, **container):
    template = {"metadata": {"labels": {"app": name}}, "spec": {}}
    metadata = {"namespace": namespace, "name": name}
    manifest = {"kind": "Deployment", "metadata": metadata, "spec": {"template": template}}
    return Workload(manifest, container)


def policy(*rules, selector=None, types=("Ingress",)):
    spec = {"podSelector": selector or {}, "policyTypes": types, "ingress": list(rules)}
    return {"metadata": {"name": "policy"}, "spec": spec}


def matching(operator, *values):
    return {"matchExpressions": [{"key": "team", "operator": operator, "values": list(values)}]}


def labelled(**labels):
    return {"matchLabels": labels}


def admitting(**peer):
    return policy({"from": [peer]})


@pytest.mark.parametrize(
    ("policies", "state"),
    [
        ([], "passed"),
        ([policy()], "failed"),
        ([policy(types=["Egress"])], "passed"),
        ([policy(selector=labelled(app="other"))], "passed"),
        ([policy(), policy({})], "passed"),
        ([admitting(namespaceSelector=labelled(team="ops"))], "passed"),
        ([admitting(namespaceSelector=labelled(team="web"))], "failed"),
        ([admitting(namespaceSelector=matching("In", "ops"))], "passed"),
        ([admitting(namespaceSelector=matching("NotIn", "ops"))], "failed"),
        ([admitting(namespaceSelector=matching("Exists"))], "passed"),
        ([admitting(namespaceSelector=matching("DoesNotExist"))], "failed"),
        ([admitting(podSelector={})], "failed"),
        ([admitting(namespaceSelector={}, podSelector=labelled(app="caller"))], "passed"),
        ([admitting(namespaceSelector={}, podSelector=labelled(app="other"))], "failed"),
        ([admitting(ipBlock={"cidr": "192.0.2.0/24"})], "not checked"),
        ([policy({"ports": [{"port": "http"}]})], "passed"),
        ([policy({"ports": [{"port": 8000, "endPort": 9000}]})], "passed"),
        ([policy({"ports": [{"port": 9090}, {"port": 8080, "protocol": "UDP"}]})], "failed"),
    ],
)
def test_network_policies_are_evaluated(policies, state):
    controller = workload("hooks", "hooks", ports=[{"name": "http", "containerPort": 8080}])
    found = network.evaluate(policies, controller, workload("ops", "caller"), {"team": "ops"})
    assert found.state == state


def test_every_spelling_of_flags_is_read():
    choose = random.Random(1).choice  # noqa: S311  seeded input
    for _ in range(200):
        values = {name: choose(["", "4", "-1", "0.5", "true"]) for name in ("a", "b-c", "d")}
        words = ["/usr/bin/program"]
        for name, value in values.items():
            flag = choose(["-", "--"]) + name
            words += choose([[f"{flag}={value}"], [flag, value]]) if value else [flag]
        assert prerequisites.flags(words) == values

"""How `kubectl hooks check` reads NetworkPolicies, flags, selectors and Events."""

import json
import random
import re
import shlex
from datetime import UTC, datetime, timedelta

import pytest
import yaml

from hooks.plugin.check import cluster, hook_requests, metacontroller, network, pod, selectors
from hooks.plugin.check.cluster import Workload
from hooks.plugin.check.external_secrets import EXTERNAL_SECRETS
from hooks.plugin.check.metacontroller import METACONTROLLER
from hooks.plugin.check.prerequisites import Needs
from hooks.plugin.kubectl import Kubectl
from tests.support.builders import merged
from tests.support.docs.pages import ROOT
from tests.support.tables import rows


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
        assert cluster.flags(words) == values


def test_every_spelling_of_a_selector_is_evaluated():
    choose = random.Random(2).choice  # noqa: S311  seeded input
    for _ in range(500):
        labels = {key: choose(["a", "A", ""]) for key in ("in", "x.io/y") if choose([True, False])}
        terms = {}
        for key in ("in", "x.io/y"):
            value = choose(["a", "A", ""])
            found = labels.get(key)
            gap = choose(["", " "])
            text, holds = choose(
                [
                    (key, found is not None),
                    (f"!{gap}{key}", found is None),
                    (f"{key}{gap}{choose(['=', '=='])}{gap}{value}", found == value),
                    (f"{key}{gap}!={gap}{value}", found != value),
                    (f"{key} in{gap}(b,{gap}{value})", found == value),
                    (f"{key} notin{gap}({value},{gap}b)", found != value),
                ]
            )
            terms[gap + text] = holds
        assert selectors.selects(selectors.parse(",".join(terms)), labels) == all(terms.values())
    assert selectors.selects(selectors.parse(""), {})
    assert {selectors.parse(each) for each in ("a>1", "$(X)", "a in (b", "!a=b", "a,")} == {None}


NOW = datetime(2026, 1, 1, tzinfo=UTC)


def rejection(*, seen=1, synced=500, loaded=900, written=30, restarted=30, **changes):
    """Return the verdict on an Event. The arguments are the minutes since each occurrence."""

    def ago(minutes):
        return NOW - timedelta(minutes=minutes)

    status = {"subresource": "status", "time": f"{ago(synced):%FT%TZ}"}
    metadata = {"uid": "1", "namespace": changes.get("team", ""), "managedFields": [status]}
    event = {
        "metadata": {"namespace": changes.get("namespace", "default")},
        "involvedObject": {"uid": changes.get("uid", "1")},
        "lastTimestamp": f"{ago(seen):%FT%TZ}",
        "message": changes.get("message", "sync hook failed: unsupported status code: 401 body:"),
    }
    first = {"lastTransitionTime": f"{ago(changes.get('ready', 500)):%FT%TZ}"}
    parent = {"kind": "PostgreSQLInstance", "metadata": metadata, "status": {"conditions": [first]}}
    times = map(ago, (loaded, written, restarted))
    found = hook_requests.rejection(hook_requests.Evidence([parent], [event], *times), NOW)
    return found and ("confirmed" if found.is_confirmed else "doubtful")


@pytest.mark.parametrize(
    ("given", "verdict"),
    [
        pytest.param({}, "confirmed", id="regenerated"),
        pytest.param({"message": "tls: x509: unknown authority"}, "confirmed", id="certificate"),
        pytest.param({"synced": 29}, "confirmed", id="synced before the Pods got the Secret"),
        pytest.param({"message": "unsupported status code: 503"}, None, id="other error"),
        pytest.param({"seen": 11}, None, id="old"),
        pytest.param({"seen": -60}, None, id="dated ahead"),
        pytest.param({"seen": 3, "loaded": 2}, None, id="Metacontroller restarted"),
        pytest.param({"seen": 3, "synced": 2}, None, id="synced since"),
        pytest.param({"seen": 3, "written": 2}, "doubtful", id="Secret restored"),
        pytest.param({"seen": 3, "restarted": 2}, "doubtful", id="controller restarted"),
        pytest.param({"synced": 20}, "doubtful", id="these Secrets have worked"),
        pytest.param({"synced": 29, "ready": 29}, "doubtful", id="new installation"),
        pytest.param({"uid": "2"}, None, id="other object"),
        pytest.param({"namespace": "team-a"}, None, id="outside the object's namespace"),
        pytest.param({"namespace": "team-a", "team": "team-a"}, "doubtful", id="object of a team"),
    ],
)
def test_event_counts_only_if_the_other_objects_agree(given, verdict):
    assert rejection(**given) == verdict


def test_metacontroller_must_watch_what_the_recorded_customize_calls_select():
    selected = {}
    for file in (ROOT / "tests" / "fixtures" / "calls").glob("*-customize-*.json"):
        call = json.loads(file.read_text())
        selected[call["request"]["parent"]["kind"].lower() + "s"] = {
            (rule["apiVersion"].rpartition("/")[0], rule["resource"])
            for rule in call["answer"]["relatedResources"]
        }
    assert selected.keys() == metacontroller.RELATED.keys()
    for parent, resources in selected.items():
        assert resources <= set(metacontroller.RELATED[parent])


@pytest.mark.parametrize(
    ("reference", "expected"),
    [
        ("@sha256:0123", r".*another's passwords\. Only if it is 0\.17\.0 or later, set --exp"),
        (":main", r".*Only if it is 0\.17\.0 or later, set --experimental"),
        (":v0.16.2", r"upgrade it to 0\.17\.0 or later first"),
        (":v0.17.0", "set --experimental"),
        (":v2.3.0@sha256:0123", "set --enable"),
    ],
)
def test_token_cache_is_advised_without_a_condition_only_for_a_safe_version(reference, expected):
    deployment = workload("platform", "external-secrets", image=f"external-secrets{reference}")
    (advice,) = EXTERNAL_SECRETS.advise(deployment)
    assert re.match(expected, advice.fix)


class TokenlessKubectl:
    """A cluster with one store, in which External Secrets may request no token."""

    def __init__(self, provider):
        self.store = {"metadata": {"name": "store"}, "spec": {"provider": provider}}

    def get(self, *_):
        return [self.store]

    def run(self, *_, stdin):
        return "false " * len(json.loads(stdin)["items"])


@pytest.mark.parametrize(
    ("provider", "auth", "state"),
    [
        ("vault", {"kubernetes": {"serviceAccountRef": {"name": "default"}}}, "failed"),
        ("openBao", {"appRole": {"roleId": "reader"}}, "passed"),
        ("vault", {"namespace": "team", "tokenSecretRef": {"name": "token"}}, "passed"),
        ("vault", {"kubernetes": {"secretRef": {"name": "token"}}}, "passed"),
        ("openBao", {"kubernetes": {"serviceAccountRef": {"name": "default"}}}, "not checked"),
        ("vault", {"jwt": {"kubernetesServiceAccountToken": {}}}, "not checked"),
        ("vault", {"iam": {"jwt": {"serviceAccountRef": {"name": "default"}}}}, "not checked"),
        ("aws", {"jwt": {"serviceAccountRef": {"name": "default"}}}, "not checked"),
    ],
)
def test_need_for_tokens_is_known_only_for_known_auth_methods(provider, auth, state):
    kubectl = TokenlessKubectl({provider: {"auth": auth}})
    needs = Needs([], "SecretStore", ["store"])
    result = EXTERNAL_SECRETS.check_permissions(kubectl, workload("platform", "eso"), needs)
    assert result.state == state


@pytest.mark.parametrize(
    ("reference", "expected"),
    [(":new", "install the plugin"), (":new@sha256:0123", "image.digest")],
)
def test_other_version_of_the_controller_points_to_a_pinned_digest(reference, expected):
    controller = workload("hooks", "hooks", image=f"database-hooks{reference}")
    assert expected in pod.compare_versions("0.1.0", controller).fix[0]


def described(path, leaf):
    """Return the schema of an object that has a nested field."""
    for name in reversed(path):
        leaf = {"type": "object", "properties": {name: leaf}}
    return leaf


WEBHOOK = ("spec", "hooks", "sync", "webhook")


@rows(
    ("schema", "states"),
    {
        "current": (described((*WEBHOOK, "authorization"), {"type": "object"}), []),
        "before 4.16": (described((*WEBHOOK, "url"), {"type": "string"}), ["failed"]),
        "open": (described(["spec"], {"x-kubernetes-preserve-unknown-fields": True}), []),
    },
)
def test_crd_of_metacontroller_must_keep_the_token(schema, states):
    crd = {"spec": {"versions": [{"name": "v1alpha1", "schema": {"openAPIV3Schema": schema}}]}}
    assert [each.state for each in METACONTROLLER.check_crd(crd)] == states


@rows(
    ("webhook", "others", "lacks_token"),
    {
        "as shipped": ({"authorization": {"type": "Bearer"}}, {}, False),
        "pruned": ({}, {}, True),
        "token for the whole host": ({}, {"endpointConfigs": [{"authorization": {}}]}, False),
    },
)
def test_controller_must_send_a_token(webhook, others, lacks_token):
    controller = {"spec": {"hooks": {"sync": {"webhook": webhook}}, **others}}
    assert hook_requests.lacks_token(controller) is lacks_token


@pytest.mark.parametrize(
    "path", sorted(ROOT.glob("metacontroller/**/*controller-*.yaml")), ids=lambda path: path.stem
)
def test_missing_token_is_repaired_by_a_patch_that_restores_the_shipped_controller(path):
    """A deletion would make Metacontroller release the objects that wait for their cleanup."""
    shipped = yaml.safe_load(path.read_text())
    pruned = yaml.safe_load(path.read_text())
    for hook in pruned["spec"]["hooks"].values():
        del hook["webhook"]["authorization"], hook["webhook"]["caBundle"]
    deployment = workload("database-hooks", "database-hooks")

    (result,) = hook_requests.check(Kubectl(), deployment, [deployment], [pruned])

    (advised,) = (shlex.split(each)[1:] for each in result.fix if each.startswith("run "))
    assert advised[:2] == ["kubectl", "patch"]
    assert merged(pruned, json.loads(advised[-1])) == shipped

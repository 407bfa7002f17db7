"""How the plugin finds the controller's Pod, and what it makes of the commands there."""

from copy import deepcopy

import pytest

from hooks.core import manifests
from hooks_demo.shipped import controllers
from metalocal import kubernetes_yaml
from tests.support.docs.pages import ROOT
from tests.support.kubernetes import SimulatedApi
from tests.support.simulated_kubectl import SimulatedKubectl

CRDS = kubernetes_yaml.read((ROOT / "tests/support/cluster/metacontroller-crds.yaml").read_bytes())


def installed(*namespaces):
    """Return a cluster in which the shipped controllers call Services in these namespaces."""
    kubectl = SimulatedKubectl(SimulatedApi(*deepcopy(CRDS)).cluster)
    kubectl.hooks = lambda arguments: (3, " ".join(arguments))
    names = ("postgresqltenants", "druidingestions", "init-sql")
    found = {manifests.name(each).partition(".")[0]: each for each in controllers()}
    for name, namespace in zip(names, namespaces, strict=False):
        found[name]["spec"]["hooks"]["sync"]["webhook"]["service"]["namespace"] = namespace
        kubectl.cluster.load(found[name])
    return kubectl


@pytest.mark.parametrize(
    ("line", "printed"),
    [
        ("list shared -o json", ["list shared --output=json"]),
        ("onboard -n team-a", ["onboard team-a"]),
        (
            "onboard --all-namespaces --context green",
            ['kubectl() { command kubectl --context=green "$@"; }', "onboard --all-namespaces"],
        ),
    ],
)
def test_arguments_output_and_exit_code_are_passed_through(line, printed):
    assert installed("hooks", "hooks", "hooks").plugin(line) == (3, printed, [])


@pytest.mark.parametrize(
    ("namespaces", "called"),
    [((), "no Service of database-hooks"), (("a", "b"), "a/database-hooks, b/database-hooks")],
)
def test_no_pod_is_chosen_unless_metacontroller_names_exactly_one_service(namespaces, called):
    advice = "check the context, or pass --controller-namespace"
    message = f"hooks: Metacontroller calls {called}: {advice}"
    assert installed(*namespaces).plugin("list") == (1, [], [message])


def test_user_who_cannot_read_the_controllers_can_name_the_namespace():
    kubectl = installed("hooks")
    kubectl.forbidden.add("compositecontrollers")
    assert "so pass --controller-namespace" in kubectl.plugin("list").stderr[0]
    assert kubectl.plugin("list --controller-namespace=hooks").code == 3


@pytest.mark.parametrize(
    ("result", "code", "message"),
    [
        pytest.param((2, ""), 1, "the controller is too old", id="older release"),
        pytest.param((137, '{"tenants": ['), 1, "is incomplete", id="killed while printing"),
        pytest.param((137, ""), 137, "", id="killed"),
        pytest.param((0, ""), 1, "", id="connection lost"),
    ],
)
def test_adoption_without_a_whole_document_fails(result, code, message):
    kubectl = installed("hooks")
    kubectl.hooks = lambda _: result
    outcome = kubectl.plugin("adopt team-a --apply retained")
    assert (outcome.code, outcome.stdout) == (code, [])
    assert message in "".join(outcome.stderr)

"""Every command, with every way of naming an object."""

import json

import pytest

from hooks.commands import kinds
from hooks.core.report import SYNC_REQUEST
from hooks.shared import manifests
from tests.support.docs.pages import commands as documented
from tests.support.manifests.contracts import CONTRACTS
from tests.support.simulated_kubectl import installed

GROUP = "database.ddupan.top"
OBJECTS = (
    ("Namespace", "", "team-a", {}),
    ("Namespace", "", "team-b", {}),
    ("PostgreSQLInstance", "", "shared", {}),
    ("PostgreSQLInstance", "", "other", {}),
    ("PostgreSQLTenant", "team-a", "orders", {"instanceRef": "shared"}),
    ("PostgreSQLTenant", "team-a", "stock", {"instanceRef": "shared"}),
    ("PostgreSQLTenant", "team-b", "mail", {"instanceRef": "shared"}),
    ("PostgreSQLLogin", "team-a", "reader", {"tenantRef": "orders"}),
)
LABELLED = ("team-a", "shared", "orders", "mail")
ADOPTED = json.dumps({"tenants": [], "complete": True, "toReview": [], "toApply": None})


def add(kubectl, kind, namespace, name, spec):
    metadata = {"name": name, "labels": {"app": "shop"} if name in LABELLED else {}}
    metadata |= {"namespace": namespace} if namespace else {}
    version = "v1" if kind == "Namespace" else f"{GROUP}/v1alpha1"
    kubectl.cluster.load({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})


@pytest.fixture
def kubectl():
    kubectl = installed("hooks")
    kubectl.namespace = "team-b"
    for each in OBJECTS:
        add(kubectl, *each)
    return kubectl


def run_for_targets(kubectl, line):
    """Run a command, and return the objects that it acted on, as NAMESPACE/NAME or NAME."""
    command = line.split()[0]
    reached = []

    def hooks(words):
        options = dict(each.split("=") for each in words if "=" in each)
        name = options.get("--instance") or [each for each in words if "=" not in each][-1]
        reached.append("/".join(filter(None, (options.get("--namespace"), name))))
        return 0, ADOPTED

    kubectl.hooks = hooks
    outcome = kubectl.plugin(line + {"sync": " --timeout=1s", "why": " -o json"}.get(command, ""))
    assert outcome.code != 2, outcome
    if command == "sync":
        found = (each for kind in kubectl.cluster.kinds for each in kubectl.cluster.list(kind))
        annotated = (each for each in found if SYNC_REQUEST in manifests.annotations(each))
        reached = [f"{manifests.namespace(each)}/{manifests.name(each)}" for each in annotated]
    elif command == "why" and not reached:
        entries = json.loads("".join(outcome.stdout))["objects"]
        reached = [f"{each['namespace']}/{each['name']}" for each in entries]
    return sorted(each.removeprefix("/") for each in reached)


def spellings(kind, group, *short):
    names = (*short, kind, kind.lower(), f"{kind.lower()}s")
    if not group:
        return names
    return (*names, f"{kind.lower()}.{group}", f"{kind.lower()}s.v1alpha1.{group}")


TENANT = spellings("PostgreSQLTenant", GROUP, "pgtenant", "tenants", "pgtenant.database")
LOGIN = spellings("PostgreSQLLogin", GROUP, "pglogin", "login")
INSTANCE = spellings("PostgreSQLInstance", GROUP, "pginstance", "instance")
NAMESPACE = spellings("Namespace", "", "ns")


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("separator", "/ ")
@pytest.mark.parametrize(
    ("commands", "types", "rest", "expected"),
    [
        ("why sync adopt", TENANT, "orders -n team-a", "team-a/orders"),
        ("why sync adopt", TENANT, "mail", "team-b/mail"),
        ("why sync", LOGIN, "reader --namespace=team-a", "team-a/reader"),
        ("adopt", LOGIN, "reader -nteam-a", "team-a/orders"),
        ("why sync adopt list", INSTANCE, "shared", "shared"),
        ("why sync list", INSTANCE, "shared -n team-a", "shared"),
        ("onboard", NAMESPACE, "team-a", "team-a"),
    ],
)
def test_every_spelling_names_the_object(kubectl, commands, types, separator, rest, expected):
    original = kubectl.cluster
    for line in (f"{c} {type_}{separator}{rest}" for c in commands.split() for type_ in types):
        kubectl.cluster = original.fork(lambda _: True)
        reached = run_for_targets(kubectl, line)
        assert reached == [expected], line


SEVERAL = [
    ("why sync adopt", "pgtenant orders stock -n team-a", "team-a/orders team-a/stock"),
    ("why sync adopt", "pgtenant/orders -n team-a pgtenant/stock", "team-a/orders team-a/stock"),
    ("why sync adopt", "-l app=shop -n team-a", "team-a/orders"),
    ("why sync adopt", "pgtenant -A -l app=shop", "team-a/orders team-b/mail"),
    ("why sync", "pgtenant/orders pglogin/reader -n team-a", "team-a/orders team-a/reader"),
    ("why sync", "pgtenant,pglogin -A", "team-a/orders team-a/reader team-a/stock team-b/mail"),
    ("why sync list", "pginstance -l app=shop", "shared"),
    ("why sync list", "pginstance shared other", "other shared"),
    ("why sync list", "pginstance -A", "other shared"),
    ("why", "", "team-b/mail"),
    ("why", "pglogin -n team-a", "team-a/reader"),
    ("why", "-A -l app=shop", "shared team-a/orders team-b/mail"),
    ("sync", "--all -n team-a", "team-a/orders team-a/reader team-a/stock"),
    ("adopt", "-A", "team-a team-b"),
    ("adopt", "pgtenant --all", "team-b"),
    ("adopt onboard", "-n team-a", "team-a"),
    ("onboard", "ns team-a team-b", "team-a team-b"),
    ("onboard", "-l app=shop", "team-a"),
    ("onboard", "-A", "--all-namespaces"),
]
NOT_KUBECTLS = [
    ("why", "pgtenant team-a/orders", "team-a/orders"),
    ("why", "pgtenant/team-a/orders -n team-b", "team-a/orders"),
    ("adopt", "team-a/orders", "team-a/orders"),
    ("adopt", "team-a/orders -n team-a", "team-a/orders"),
    ("adopt", "orders -n team-a", "team-a/orders"),
    ("adopt", "--instance shared", "shared"),
    ("adopt onboard", "team-a", "team-a"),
    ("list", "shared", "shared"),
]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (f"{command} {words}", expected)
        for commands, words, expected in (*SEVERAL, *NOT_KUBECTLS)
        for command in commands.split()
    ],
)
def test_selection(kubectl, line, expected):
    reached = run_for_targets(kubectl, line)
    assert reached == expected.split()


def test_examples_of_the_manual(kubectl):
    lines = documented("Name objects")[0].replace("kubectl hooks ", "").splitlines()
    reached = [run_for_targets(kubectl, line) for line in lines]
    assert reached == [
        ["team-a/orders"],
        ["team-a/orders", "team-a/stock"],
        ["team-a/orders", "team-a/stock", "team-b/mail"],  # the previous request is still there
    ]


def test_namespace_that_is_named_like_a_type_keeps_its_meaning(kubectl):
    add(kubectl, "PostgreSQLTenant", "tenants", "orders", {})
    reached = run_for_targets(kubectl, "adopt tenants")
    assert reached == ["tenants"]
    reached = run_for_targets(kubectl, "adopt tenants/orders")
    assert reached == ["tenants/orders"]
    reached = run_for_targets(kubectl, "adopt tenants/orders -n team-a")
    assert reached == ["team-a/orders"]
    kubectl.namespace = "team-a"
    outcome = kubectl.plugin("adopt tenants/orders")
    advice = "use pgtenant orders, or pgtenant orders -n tenants"
    assert outcome.code == 2
    assert outcome.stdout == []
    assert outcome.stderr == [f"hooks: tenants/orders is ambiguous: {advice}"]
    kubectl.forbidden.add("postgresqltenants")
    reached = run_for_targets(kubectl, "adopt tenants/orders")
    assert reached == ["tenants/orders"]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("sync pgtenant mail typo", "there is no pgtenant/typo"),
        ("adopt pgtenant mail typo", "there is no pgtenant/typo"),
        ("adopt pglogin/typo", "there is no pglogin/typo"),
        ("onboard typo", "there is no namespace/typo"),
        ("why -n typo", "this namespace has no PostgreSQLTenant or"),
        *(
            (f"{c} -l app=typo", "labels app=typo")
            for c in ("why", "sync", "adopt", "list", "onboard")
        ),
    ],
)
def test_selection_that_matches_nothing_is_an_error(kubectl, line, message):
    kubectl.hooks = pytest.fail
    outcome = kubectl.plugin(line)
    assert outcome.code != 0
    assert outcome.stdout == []
    assert message in outcome.stderr[0]


@pytest.mark.parametrize("kind", kinds.MANAGED, ids=lambda kind: kind.short)
def test_kinds_match_their_crds(kind):
    contract = CONTRACTS[kind.name]
    assert kind.resource == f"{contract.plural}.{contract.group}"
    for name in (contract.plural, kind.name, *contract.short_names):
        assert kinds.spelled(name) == kinds.spelled(f"{name}.{contract.group}") == kind
        assert kinds.spelled(f"{name}.example.com") is None

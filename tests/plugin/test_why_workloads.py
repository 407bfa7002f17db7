"""`kubectl hooks why` leads from a Tenant or login to its workloads, and from a workload back."""

import json
from dataclasses import replace

import pytest

from hooks.account.secret.external_secret import render
from hooks.commands import secret_facts
from hooks.login import spec as login_spec
from hooks.tenant import spec as tenant_spec
from tests.support.builders import CONFIG, CREDENTIAL, ENDPOINT, ROW, login, merged, tenant
from tests.support.simulated_kubectl import GATEWAY, installed
from tests.support.tables import rows
from tests.support.workloads import SECRET, container, taking, variables, workload

WHY = "why pgtenant/orders -n team-a"
BEFORE = "2026-03-01T09:59:59Z"
STORED = "2026-03-01T10:00:00Z"
EARLY = f"; 1 started before the credential was last stored ({STORED})"
NO_USERNAME = "; container app takes the password without the username"
EVERYTHING = [{"secretRef": {"name": SECRET}}]
VOLUME = {"secret": {"secretName": SECRET}}
ITEMS = [{"key": "ca.crt", "path": "ca"}, {"key": "pgpass", "path": "home/.pgpass"}]
SELECTED = {"secret": {"secretName": SECRET, "items": ITEMS}}
PROJECTED = {"projected": {"sources": [{"configMap": {"name": "a"}}, {"secret": {"name": SECRET}}]}}


def child(*, rotating=False, created="2026-03-01T10:00:00.987654321Z"):
    """Return the ExternalSecret that the controller renders for the Tenant."""
    keys = {"database.ddupan.top/secret-keys": "{PGUSER: $(username), PGPASS: $(password:raw)}"}
    spec = tenant_spec.parse(tenant(metadata={"annotations": keys}), CONFIG)
    credential = replace(CREDENTIAL, created=created)
    rendered = render(spec.account, (ENDPOINT, ENDPOINT), credential, "store", rotating=rotating)
    owner = {"apiVersion": tenant()["apiVersion"], "kind": "PostgreSQLTenant", "name": "orders"}
    owner |= {"uid": "tenant-1", "controller": True}
    return merged(rendered, {"metadata": {"ownerReferences": [owner]}})


def diagnose(words):
    """Stand in for the Pod, for which only the Tenant is Ready."""
    _, kind, name, _, output = words
    printed = json.dumps({"name": name}) if output == "--output=json" else f"About {name}.\n"
    return 0 if kind == "pgtenant" else 1, printed


@pytest.fixture
def kubectl():
    simulated = installed("database-hooks")
    for each in (tenant(), login(), child()):
        simulated.cluster.load(each)
    simulated.hooks = diagnose
    simulated.forbidden.add("secrets")
    return simulated


def pod(spec, name="a", started=STORED):
    state = {"running": {"startedAt": started}} if started else {"waiting": {}}
    status = {"phase": "Running", "startTime": BEFORE}
    for field in ("container", "initContainer"):
        containers = spec.get(f"{field}s", ())
        status[f"{field}Statuses"] = [{"name": each["name"], "state": state} for each in containers]
    return workload("pod", name, spec) | {"status": status}


def having(**fields):
    return {"containers": [container(**fields)]}


def mounting(volume, **mount):
    return having(volumeMounts=[{"name": "v", **mount}]) | {"volumes": [{"name": "v", **volume}]}


def with_volume(volume, *keys):
    spec = mounting(volume)
    spec["containers"][0]["env"] = variables(*keys)
    return spec


def controlled(manifest, kind, name, labels=None):
    owner = {"apiVersion": "v1", "kind": kind, "name": name, "uid": name, "controller": True}
    return merged(manifest, {"metadata": {"ownerReferences": [owner], "labels": labels}})


def text(kubectl, line=WHY):
    return " ".join(" ".join(kubectl.plugin(line).stdout).split())


def document(kubectl, line=WHY):
    return json.loads("".join(kubectl.plugin(f"{line} -o json").stdout))


@rows(
    ("spec", "expected"),
    {
        "variables": (taking("uri", "host"), f"host, uri as variables{EARLY}"),
        "custom key": (taking("PGPASS"), f"PGPASS as variables{EARLY}"),
        "no password": (taking("host", "username"), "host, username as variables"),
        "envFrom": (having(envFrom=EVERYTHING), f"all keys as variables{EARLY}"),
        "sidecar": ({"initContainers": taking("uri")["containers"]}, f"uri as variables{EARLY}"),
        "volume": (mounting(VOLUME), "all keys as files"),
        "items": (mounting(SELECTED), "ca.crt, pgpass as files"),
        "subPath": (mounting(VOLUME, subPath="pgpass"), f"pgpass with subPath{EARLY}"),
        "subPath of an item": (mounting(SELECTED, subPath="ca"), "ca.crt with subPath"),
        "subPath of a folder": (mounting(SELECTED, subPath="home"), f"pgpass with subPath{EARLY}"),
        "projected": (mounting(PROJECTED, subPath="uri"), f"uri with subPath{EARLY}"),
        "subPath of a ConfigMap": (mounting(PROJECTED, subPath="app.ini"), "no known key"),
    },
)
def test_earlier_pod_counts_if_it_reads_the_password_once(kubectl, spec, expected):
    kubectl.cluster.load(pod(spec, started=BEFORE))
    assert text(kubectl) == f"About orders. Used by: pod/a, 1 Pod: {expected}"


@rows(
    ("started", "external"),
    {
        "restarted in that second": (STORED, child()),
        "not running": (None, child()),
        "stamp without a time": (BEFORE, child(created="")),
    },
)
def test_count_is_omitted_instead_of_zero(kubectl, started, external):
    kubectl.cluster.load(external)
    kubectl.cluster.load(pod(taking("uri"), started=started))
    assert document(kubectl)["usedBy"] == [
        {"kind": "Pod", "name": "a", "pods": 1, "keys": {"variables": ["uri"]}}
    ]


@rows(
    ("spec", "expected"),
    {
        "password": (taking("password"), f"password as variables{NO_USERNAME}"),
        "both": (taking("password", "PGUSER"), "PGUSER, password as variables"),
        "uri": (taking("uri"), "uri as variables"),
        "envFrom": (having(envFrom=EVERYTHING), "all keys as variables"),
        "volume": (with_volume(VOLUME, "host"), "host as variables; all keys as files"),
        "volume for ca.crt": (
            with_volume(VOLUME, "password"),
            f"password as variables; all keys as files{NO_USERNAME}",
        ),
        "both, and a volume": (
            with_volume(VOLUME, "password", "username"),
            "password, username as variables; all keys as files",
        ),
        "selected file": (
            with_volume(SELECTED, "password"),
            "password as variables; ca.crt, pgpass as files",
        ),
        "another container has it": (
            taking("password") | {"initContainers": [container("init", envFrom=EVERYTHING)]},
            f"all keys as variables{NO_USERNAME}",
        ),
        "literal overrides envFrom": (
            having(
                envFrom=[EVERYTHING[0] | {"prefix": "DB_"}],
                env=[{"name": "DB_PGUSER", "value": "classified"}],
            ),
            f"all keys as variables{NO_USERNAME}",
        ),
    },
)
def test_rotation_shows_a_container_without_the_username(kubectl, spec, expected):
    kubectl.cluster.load(child(rotating=True))
    kubectl.cluster.load(pod(spec))
    assert text(kubectl) == f"About orders. Used by: pod/a, 1 Pod: {expected}"


@rows(
    "changes",
    {
        "another Secret": {"spec": taking("uri", secret="other")},
        "evicted": {"status": {"phase": "Failed"}},
        "terminating": {"metadata": {"deletionTimestamp": STORED, "finalizers": ["a.io/b"]}},
    },
)
def test_only_current_pods_with_the_secret_are_listed(kubectl, changes):
    kubectl.cluster.load(merged(pod(taking("uri")), changes))
    assert text(kubectl).endswith(f"Used by: no current Pod references Secret {SECRET}")


def test_text_has_five_workloads_and_the_notable_one_first(kubectl):
    for name in "abcdef":
        kubectl.cluster.load(pod(taking("uri"), name, BEFORE if name == "f" else STORED))
    assert f"Used by: pod/f, 1 Pod: uri as variables{EARLY} pod/a," in text(kubectl)
    assert text(kubectl).endswith("pod/d, 1 Pod: uri as variables and 1 more, which -o json lists")
    assert len(document(kubectl)["usedBy"]) == 6


@rows(
    ("plural", "lines"),
    {
        "Pods": ("pods", ["Used by"]),
        "Tenant": ("postgresqltenants", ["Used by"]),
        "ExternalSecrets": (
            "externalsecrets",
            ["Used by:", "  pod/a, 1 Pod: uri as variables", "Start times and usernames"],
        ),
    },
)
def test_failed_read_takes_one_line_and_keeps_the_exit_code(kubectl, plural, lines):
    kubectl.cluster.load(pod(taking("uri"), started=BEFORE))
    kubectl.forbidden.add(plural)
    outcome = kubectl.plugin(WHY)
    *known, unknown = lines
    assert outcome.code == 0
    assert outcome.stdout[2:] == [*known, f"{unknown}: not checked: {plural} is forbidden"]
    assert document(kubectl)["usedByNotChecked"] == f"{plural} is forbidden"


@rows(("name", "target"), {"target": ("legacy", "reader-login"), "default": ("reader-login", None)})
def test_other_external_secret_with_the_same_target_is_named(kubectl, name, target):
    metadata = {"name": name, "ownerReferences": None}
    other = merged(child(), {"metadata": metadata, "spec": {"target": {"name": target}}})
    kubectl.cluster.load(other)
    line = "why pglogin/reader -n team-a"
    assert f"reader-login is the target of another ExternalSecret: {name} " in text(kubectl, line)
    assert "credentialStoredAt" not in document(kubectl, line)


@rows("spec", {"default": {}, "custom": {"credential": {"secretName": "custom"}}})
def test_names_are_those_of_the_controller(spec):
    for manifest, account in (
        (tenant(spec=spec), tenant_spec.parse(tenant(spec=spec), CONFIG).account),
        (login(spec=spec), login_spec.parse(login(spec=spec), CONFIG).account(ROW)),
    ):
        assert secret_facts.secret_name(manifest) == account.secret_name
        assert secret_facts.child_name(manifest) == account.external_secret_name


def test_workload_with_two_accounts_has_one_document_and_the_worse_code(kubectl):
    env = [*variables("uri"), *variables("pgpass", secret="reader-login")]
    kubectl.cluster.load(workload("deploy", "api", having(env=env)))
    line = "why deploy/api -n team-a"
    of_tenant, of_login = document(kubectl, line)["objects"]
    assert kubectl.plugin(line).code == 1
    assert of_tenant["reference"] == {"secret": SECRET, "keys": {"variables": ["uri"]}}
    assert of_login["name"] == "reader"
    assert (
        "deployment/api references Secret reader-login of pglogin/reader (access ReadOnly; the"
        " owner is pgtenant/orders). It takes pgpass as variables. About reader."
    ) in text(kubectl, line)


@rows(("reason", "code"), {"expired": ("Expired", 1), "not expired": ("Ready", 0)})
def test_expired_login_is_the_cause_although_it_is_ready(kubectl, reason, code):
    kubectl.hooks = lambda _words: (0, "About reader.\n")
    ready = {"type": "Ready", "status": "True", "reason": reason}
    kubectl.cluster.load(login(status={"conditions": [ready]}))
    kubectl.cluster.load(workload("deploy", "api", taking("uri", secret="reader-login")))
    line = "why deploy/api -n team-a"
    cause = "deployment/api cannot log in with it, because pglogin/reader has expired."
    assert (cause in text(kubectl, line)) is (reason == "Expired")
    assert kubectl.plugin(line).code == code


def test_workload_without_an_account_gets_both_lists(kubectl):
    kubectl.cluster.load(workload("deploy", "api", taking("uri", secret="typo")))
    line = "why deploy api -n team-a"
    assert kubectl.plugin(line).code == 1
    assert text(kubectl, line).endswith(
        f"It references: typo Tenants and logins provide: {SECRET} (pgtenant/orders),"
        " reader-login (pglogin/reader) A Secret that it references may be a copy, which follows a"
        " rotation only if a replicator maintains it: see"
        " docs/guides/secrets.md#share-credentials-with-another-namespace"
    )
    assert document(kubectl, line)["providedSecrets"] == ["reader-login", SECRET]


@rows(
    ("words", "code", "error"),
    {
        "missing": ("deploy/typo", 2, "there is no deployment/typo"),
        "unnamed": ("deploy", 2, "use deployment/NAME"),
        "unreadable accounts": ("deploy/api", 1, "postgresqllogins is forbidden"),
    },
)
def test_workload_that_cannot_be_explained_is_an_error(kubectl, words, code, error):
    kubectl.cluster.load(workload("deploy", "api", taking("uri")))
    kubectl.forbidden.add("postgresqllogins")
    outcome = kubectl.plugin(f"why {words} -n team-a")
    assert outcome.code == code
    assert outcome.stdout == []
    assert error in outcome.stderr[0]


def test_workload_without_any_secret_has_no_copy(kubectl):
    kubectl.cluster.load(workload("deploy", "api", having()))
    assert text(kubectl, "why deploy/api -n team-a").endswith("(pglogin/reader)")


@rows(
    ("named", "forbidden", "start"),
    {
        "Deployment": ("deploy/api", (), "Pods: 0 of 1 ready pod/api-5d-x: container app is"),
        "Job": ("job/api", (), "Pods: 0 of 1 ready pod/api-y: "),
        "Pod": ("pod/api-y", (), "Pods: 0 of 1 ready pod/api-y: "),
        "no Pods": ("deploy/idle", (), "Pods: none deployment/idle references"),
        "failed read": ("deploy/api", ["pods"], "Pods: not checked: pods is forbidden"),
    },
)
def test_workload_begins_with_its_own_pods_and_keeps_the_code(kubectl, named, forbidden, start):
    spec = taking("uri")
    labels = {"app": "api", "pod-template-hash": "5d"}
    for each in (
        workload("deploy", "api", spec),
        workload("deploy", "idle", spec),
        workload("job", "api", spec),
        controlled(pod(spec, "api-5d-x"), "ReplicaSet", "api-5d", labels),
        controlled(pod(spec, "api-y"), "Job", "api", labels),
    ):
        kubectl.cluster.load(each)
    kubectl.forbidden.update(forbidden)
    line = f"why {named} -n team-a"
    assert text(kubectl, line).startswith(start)
    assert kubectl.plugin(line).code == 0


def test_pods_are_found_behind_a_gateway(kubectl):
    kubectl.servers = {"current": GATEWAY}
    kubectl.cluster.load(pod(taking("uri")))
    assert text(kubectl).endswith("Used by: pod/a, 1 Pod: uri as variables")

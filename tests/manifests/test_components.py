"""Each kustomize component changes only what its feature requires.

tests/e2e/chart builds them with kustomize itself.
"""

import re
from typing import Any

import pytest

from hooks.serving.telemetry import Metrics
from tests.support.manifests.files import BASE, COMPONENTS, Manifest, load
from tests.support.manifests.monitoring import DASHBOARD, RECORDS, RULES

DIRECTORIES = sorted(path for path in COMPONENTS.iterdir() if path.is_dir())
ACCOUNT = {"kind": "ServiceAccount", "name": "database-hooks", "namespace": "database-hooks"}


def kustomization(component: str) -> Any:
    (found,) = load(COMPONENTS / component / "kustomization.yaml")
    return found


def named(section: Manifest) -> set[str]:
    """Return the files that a kustomization uses."""
    generated = {file for each in section.get("configMapGenerator", ()) for file in each["files"]}
    patches = {patch["path"] for patch in section.get("patches", ())}
    return {*section.get("resources", ())} | patches | generated


@pytest.mark.parametrize("directory", DIRECTORIES, ids=lambda path: path.name)
def test_component_references_every_file_in_its_directory(directory: Any) -> None:
    found = kustomization(directory.name)
    assert found["apiVersion"] == "kustomize.config.k8s.io/v1alpha1"
    assert found["kind"] == "Component"
    assert named(found) == {path.name for path in directory.iterdir()} - {"kustomization.yaml"}


@pytest.mark.parametrize("directory", DIRECTORIES, ids=lambda path: path.name)
def test_patch_files_have_one_document_for_older_kubectl(
    directory: Any,
) -> None:
    patches = [patch["path"] for patch in kustomization(directory.name).get("patches", ())]
    assert [len(load(directory / path)) for path in patches] == [1] * len(patches)


RIGHTS = {
    "druid": {
        "database-hooks-druid": [
            "get namespaces",
            "get list druidingestions.druid.apache.org",
            "get list services",
            "get configmaps",
        ],
        "database-hooks-druid-secrets": ["get secrets"],
    },
    "init-sql": {
        "database-hooks-init-sql": [
            "get configmaps",
            "get postgresclusters.postgres-operator.crunchydata.com",
        ]
    },
}


@pytest.mark.parametrize("component", RIGHTS)
def test_component_grants_only_expected_read_permissions(component: str) -> None:
    objects = load(COMPONENTS / component / "rbac.yaml")
    roles = {o["metadata"]["name"]: o["rules"] for o in objects if o["kind"] == "ClusterRole"}
    assert {
        name: [
            f"{' '.join(rule['verbs'])} {kind}.{rule['apiGroups'][0]}".rstrip(".")
            for rule in rules
            for kind in rule["resources"]
        ]
        for name, rules in roles.items()
    } == RIGHTS[component]
    bound = {
        o["roleRef"]["name"]: o["subjects"] for o in objects if o["kind"] == "ClusterRoleBinding"
    }
    assert bound == {name: [ACCOUNT] for name in roles}
    assert len(objects) == len(roles) + len(bound)


@pytest.mark.parametrize(
    ("file", "setting", "value"),
    [
        ("druid/settings.yaml", "SERVE_DRUID", "true"),
        ("init-sql/image.yaml", "SERVE_INIT_SQL", "true"),
        ("without-postgresql/settings.yaml", "SERVE_POSTGRESQL", "false"),
    ],
)
def test_component_sets_its_serve_setting(file: str, setting: str, value: str) -> None:
    (patch,) = load(COMPONENTS / file)
    (container,) = patch["spec"]["template"]["spec"]["containers"]
    assert {"name": setting, "value": value} in container["env"]


def test_init_sql_jobs_use_controller_image() -> None:
    (replacement,) = kustomization("init-sql")["replacements"]
    container = "spec.template.spec.containers.[name=hooks]"
    assert replacement["source"]["fieldPath"] == f"{container}.image"
    assert replacement["targets"][0]["fieldPaths"] == [
        f"{container}.env.[name=INIT_SQL_IMAGE].value"
    ]


def test_without_postgresql_deletes_only_postgresql_resources() -> None:
    patches = kustomization("without-postgresql")["patches"]
    targets = [patch["target"] for patch in patches if patch["path"] == "delete.yaml"]
    base = load(*(path for path in sorted(BASE.glob("*.yaml")) if path.stem != "kustomization"))
    deleted = {
        (o["kind"], o["metadata"]["name"])
        for o in base
        for target in targets
        if re.fullmatch(target.get("kind", ".*"), o["kind"])
        and re.fullmatch(target["name"], o["metadata"]["name"])
    }
    only = {"CompositeController", "ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"}
    kept = {"database-hooks-events", "database-hooks-own-secrets"}
    assert deleted == {
        (o["kind"], name)
        for o in base
        for name in [o["metadata"]["name"]]
        if o["kind"] in only and name not in kept
    }


def test_without_postgresql_removes_openbao_settings() -> None:
    (base,) = load(BASE / "deployment.yaml")
    (patch,) = load(COMPONENTS / "without-postgresql" / "settings.yaml")
    ours, theirs = (
        {v["name"]: v for v in o["spec"]["template"]["spec"]["containers"][0]["env"]}
        for o in (patch, base)
    )
    left = set(theirs) - {name for name, v in ours.items() if v.get("$patch") == "delete"}
    assert left == {"CONTROLLER_NAMESPACE", "HOOK_TOKEN_FILES", "TLS_CERT_FILE", "TLS_KEY_FILE"}


(VALUES,) = load(COMPONENTS.parent / "kube-state-metrics.yaml")
KUBE_STATE = VALUES["kube-state-metrics"]["customResourceState"]["config"]


def expressions() -> list[str]:
    return [rule["expr"] for rule in RULES + RECORDS] + [
        target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]
    ]


def samples() -> dict[str, set[str]]:
    """Return the metric names of a scrape, and the labels that each can have."""
    found: dict[str, set[str]] = {}
    metrics = Metrics()
    metrics.duration.labels("r", "h", "OK").observe(1)
    metrics.effects.labels("r", "o", "ok").inc()
    metrics.in_flight.labels("r").inc()
    metrics.count_response("r", {"rotation": "RotationOverdue", "warning": True})
    metrics.count_unready("r", "Conflict")
    for family in metrics.registry.collect():
        for sample in family.samples:
            found.setdefault(sample.name, {"pod"}).update(sample.labels)
    for kind in KUBE_STATE["spec"]["resources"]:
        for metric in kind["metrics"]:
            labels = {*kind["commonLabels"], *metric["each"]["info"]["labelsFromPath"]}
            found[f"{kind['metricNamePrefix']}_{metric['name']}"] = labels
    for rule in RECORDS:
        sources = re.findall(r"\bhooks[_:][\w:]+", rule["expr"])
        labels = set(rule.get("labels", ())).union(*(found.get(name, ()) for name in sources))
        found[rule["record"]] = labels
    return found


@pytest.mark.parametrize("expression", expressions())
def test_alerts_and_panels_use_existing_metrics_and_labels(expression: str) -> None:
    known = samples()
    used = re.findall(r"\b(hooks[_:][\w:]+)(?:\{([^}]*)\})?", expression)
    assert used
    for name, matchers in used:
        assert name in known
        assert set(re.findall(r"(\w+)\s*[=!]~?\"", matchers)) <= known[name]
    grouped = {
        label.strip()
        for part in re.findall(r"by \(([^)]*)\)", expression)
        for label in part.split(",")
    }
    assert grouped <= set().union(*(known[name] for name, _ in used))


def test_every_alert_has_summary_description_and_severity() -> None:
    for rule in RULES:
        assert set(rule["annotations"]) == {"summary", "description"}
        assert rule["labels"]["severity"] in {"warning", "critical"}


def test_each_legend_has_every_label_that_distinguishes_its_lines() -> None:
    graphs = [panel for panel in DASHBOARD["panels"] if panel["type"] == "timeseries"]
    for target in (target for panel in graphs for target in panel["targets"]):
        (grouping,) = re.findall(r"by \(([^)]*)\)", target["expr"])
        shown = re.findall(r"\{\{(\w+)\}\}", target["legendFormat"])
        assert set(shown) == set(grouping.split(", ")) - {"le"}


def test_panels_without_a_time_axis_show_only_the_present() -> None:
    """With a range query, they would also show a series that has ended, such as an old version."""
    panels = [panel for panel in DASHBOARD["panels"] if panel["type"] != "timeseries"]
    for target in (target for panel in panels for target in panel["targets"]):
        assert target.get("instant"), target["expr"]


def test_dashboard_panels_have_unique_ids_and_positions() -> None:
    panels = DASHBOARD["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)
    positions = {(panel["gridPos"]["x"], panel["gridPos"]["y"]) for panel in panels}
    assert len(positions) == len(panels)

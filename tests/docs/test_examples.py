"""The examples are valid."""

from pathlib import Path
from typing import Any

import pytest

from hooks.settings import SETTINGS
from tests.support.docs.examples import examples
from tests.support.docs.pages import (
    GITOPS,
    PREREQUISITES,
    TRY,
    commands,
    label,
    links,
    pages,
    split_commands,
    sql_blocks,
)
from tests.support.manifests.files import (
    BASE,
    ROOT,
    Manifest,
    load,
    problems,
    schema,
    unknown_fields,
)

EXAMPLES = ROOT / "examples"
FLEET = EXAMPLES / "gitops"
OURS = {"PostgreSQLInstance", "PostgreSQLTenant", "PostgreSQLLogin"}
OURS |= {"DruidIngestion", "PostgresCluster"}
KEEP_CRDS = r"--set-string 'crds.annotations.helm\.sh/resource-policy=keep'"


def example(kind: str) -> Manifest:
    """Return the object of a kind in the overlay of the Kustomize guide."""
    overlay = load(*(EXAMPLES / "kustomize" / "postgresql").glob("*.yaml"))
    return next(each for each in overlay if each["kind"] == kind)


def container(deployment: Manifest) -> Any:
    (found,) = deployment["spec"]["template"]["spec"]["containers"]
    return found


@pytest.mark.parametrize("page", pages(), ids=label)
def test_examples_match_crd_schemas(page: Path) -> None:
    for manifest in examples(page):
        assert {"apiVersion", "kind"} <= manifest.keys()
        if manifest["kind"] in OURS and "spec" in manifest:  # not an excerpt of the metadata
            assert problems(manifest) == []
            assert unknown_fields(manifest, schema(manifest["kind"])) == []


def test_example_files_match_crd_schemas() -> None:
    names = ("instance.yaml", "orders.yaml", "try/instance.yaml", "gitops/instances/shared.yaml")
    names += ("preview.yaml",)
    files = (EXAMPLES / name for name in names)
    ours = [each for each in load(*files) if each["kind"] in OURS]
    found = [problems(each) + unknown_fields(each, schema(each["kind"])) for each in ours]
    assert found == [[]] * 6


def test_egress_policy_selects_the_pods_of_the_controller():
    (policy,) = load(EXAMPLES / "egress-policy.yaml")
    (deployment,) = load(BASE / "deployment.yaml")
    assert policy["spec"]["podSelector"] == deployment["spec"]["selector"]
    assert policy["spec"]["policyTypes"] == ["Egress"]


@pytest.mark.parametrize("file", sorted(FLEET.rglob("*.yaml")), ids=label)
def test_gitops_example_is_linked_and_has_its_path_and_manifests(file: Path) -> None:
    assert f"../../{label(file)}" in links(GITOPS)
    assert file.read_text().startswith(f"# {file.relative_to(FLEET)}\n")
    assert [each for each in load(file) if not {"apiVersion", "kind"} <= each.keys()] == []


def test_guide_installs_external_secrets_so_that_helm_keeps_its_crds():
    charts, _ = commands(PREREQUISITES)
    _, external_secrets = split_commands(charts)
    assert KEEP_CRDS in external_secrets


def external_secrets_release(path, kind):
    releases = (each for each in load(FLEET / path) if each["kind"] == kind)
    return next(each for each in releases if each["metadata"]["name"] == "external-secrets")


def test_flux_keeps_the_crds_of_external_secrets():
    values = external_secrets_release("prerequisites/releases.yaml", "HelmRelease")["spec"][
        "values"
    ]
    assert values["crds"]["annotations"] == {"helm.sh/resource-policy": "keep"}


def test_argo_cd_keeps_the_crds_of_external_secrets():
    source = external_secrets_release("argocd/databases.yaml", "Application")["spec"]["source"]
    annotations = source["helm"]["valuesObject"]["crds"]["annotations"]
    assert annotations == {"argocd.argoproj.io/sync-options": "Prune=false,Delete=false"}


def test_trial_uses_prerequisites_and_admin_role_of_installation() -> None:
    charts, _ = commands(PREREQUISITES)
    removable = charts.replace(f" \\\n  {KEEP_CRDS}", "")  # the trial's cleanup relies on that
    assert set(split_commands(removable)) <= set(commands("Set up", TRY))
    (role,) = sql_blocks("The admin role")
    assert role in (EXAMPLES / "try" / "servers" / "admin-role.sql").read_text()


@pytest.mark.parametrize("name", ["postgresql", "druid", "init-sql"])
def test_overlay_directories_exist(name: str) -> None:
    directory = EXAMPLES / "kustomize" / name
    (overlay,) = load(directory / "kustomization.yaml")
    named = overlay["resources"] + overlay["components"]
    assert [path for path in named if not (directory / path / "kustomization.yaml").is_file()] == []


def test_overlay_targets_base_deployment_and_image() -> None:
    (base,) = load(BASE / "deployment.yaml")
    overlay = example("Deployment")
    assert overlay["metadata"].items() <= base["metadata"].items()
    assert container(overlay)["name"] == container(base)["name"]
    image = container(base)["image"].partition(":")[0]
    assert [each["name"] for each in example("Kustomization")["images"]] == [image]


def test_overlay_sets_only_existing_settings() -> None:
    named = {variable["name"] for variable in container(example("Deployment"))["env"]}
    assert named <= {setting.name for setting in SETTINGS}

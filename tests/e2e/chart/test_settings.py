"""What an administrator can set in the chart and in an overlay, and what is refused."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
import yaml

from tests.docs.pages import ROOT, blocks
from tests.e2e.chart.rendering import (
    CHART,
    CRD_CHART,
    kustomized,
    objects,
    run,
    templated,
)
from tests.e2e.tools.programs import program
from tests.manifests.manifests import Manifest

IMAGE = "registry.example.internal/database-hooks:0.2.0"


def environment(manifests: list[Manifest]) -> dict[str, str | None]:
    """Return the variables of the one container."""
    (deployment,) = (m for m in manifests if m["kind"] == "Deployment")
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    found = {each["name"]: each.get("value") for each in container["env"]}
    return found | {"image": container["image"]}


def notes(*values: str) -> str:
    """Return what Helm says after an installation."""
    sets = [argument for value in values for argument in ("--set", value)]
    said = run("helm", "install", "database-hooks", CHART, "--dry-run=client", *sets)
    return said.partition("NOTES:")[2]


@pytest.mark.parametrize("chart", [CHART, CRD_CHART], ids=lambda path: path.name)
def test_helm_finds_nothing_wrong(chart: Path) -> None:
    run("helm", "lint", "--strict", chart)


def test_a_setting_wins_over_what_the_chart_sets() -> None:
    files = "/a\\,/b"
    values = ("OPENBAO_ROLE=other", f"HOOK_TOKEN_FILES={files}", "SERVE_DRUID=false")
    found = environment(
        templated(CHART, "druid.enabled=true", *(f"settings.{value}" for value in values))
    )
    assert found.items() >= {
        ("OPENBAO_ROLE", "other"),
        ("HOOK_TOKEN_FILES", "/a,/b"),
        ("SERVE_DRUID", "false"),
    }


@pytest.mark.parametrize(
    ("typed", "text"),
    [("20", "20"), ("1000000", "1000000"), ("2.5", "2.5"), ("false", "false"), ("null", None)],
)
def test_a_setting_is_the_text_that_was_typed(typed: str, text: str | None, tmp_path: Path) -> None:
    """In a file a number has another type than on the command line."""
    file = tmp_path / "values.yaml"
    file.write_text(f"settings: {{SERVE_DRUID: {typed}}}\n")
    ways = (
        templated(CHART, f"settings.SERVE_DRUID={typed}"),
        objects(run("helm", "template", "x", CHART, "--values", file)),
    )
    assert [environment(way).get("SERVE_DRUID") for way in ways] == [text] * 2


def test_the_jobs_get_the_image_that_the_chart_is_given() -> None:
    repository, _, tag = IMAGE.rpartition(":")
    values = [f"image.repository={repository}", f"image.tag={tag}", "initSql.enabled=true"]
    found = environment(templated(CHART, *values))
    assert (found["image"], found["INIT_SQL_IMAGE"]) == (IMAGE, IMAGE)


def test_the_jobs_get_the_image_of_the_overlay_in_the_manual(tmp_path: Path) -> None:
    page = ROOT / "docs" / "database-init-sql.md"
    (overlay,) = (
        document
        for block in blocks(page, "yaml")
        for document in yaml.safe_load_all(block.text)
        if document["kind"] == "Kustomization"
    )
    (component,) = (Path(path).name for path in overlay["components"])
    repeated = {name: overlay[name] for name in ("images", "replacements")}
    found = environment(kustomized(tmp_path, component, **repeated))
    (image,) = overlay["images"]
    assert found["image"] == found["INIT_SQL_IMAGE"] == f"{image['newName']}:{image['newTag']}"


@pytest.mark.parametrize("mode", ["composite", "decorator"])
def test_an_earlier_mode_of_init_sql_means_that_it_is_served(mode: str) -> None:
    assert templated(CHART, f"initSql.mode={mode}") == templated(CHART, "initSql.enabled=true")
    assert templated(CHART, "initSql.mode=none") == templated(CHART)


def test_the_secrets_that_earlier_values_name_are_used() -> None:
    earlier = ["hookToken.secretName=mine", "tls.enabled=true", "tls.secretName=ours"]
    found = templated(CHART, *earlier)
    (deployment,) = (one for one in found if one["kind"] == "Deployment")
    volumes = deployment["spec"]["template"]["spec"]["volumes"]
    mounted = {each["secret"]["secretName"] for each in volumes if "secret" in each}
    named = {
        webhook[part]["secretRef"]["name"]
        for one in found
        if one["kind"] == "CompositeController"
        for webhook in (hook["webhook"] for hook in one["spec"]["hooks"].values())
        for part in ("authorization", "caBundle")
    }
    assert mounted == named == {"mine", "ours"}


def test_helm_says_what_to_write_in_the_place_of_an_earlier_value() -> None:
    """A value that only says what is the case anyway is no reason for a word."""
    quiet = ["tls.enabled=false", "hookToken.secretName=database-hooks-token", "initSql.mode=none"]
    assert notes(*quiet) == notes()
    assert "initSql.mode: set" in notes("initSql.mode=decorator")
    assert "tls: remove it" in notes("tls.enabled=true")
    assert "hookToken.secretName: remove it" in notes("hookToken.secretName=mine")


@pytest.mark.parametrize(
    "value",
    [
        pytest.param("initSql.enabled=maybe", id="neither yes nor no"),
        pytest.param("druid.enable=true", id="a key that is misspelt"),
        pytest.param("settings.lower=1", id="no variable"),
        pytest.param("replicas=0", id="no pod"),
        pytest.param("image.digest=latest", id="malformed digest"),
    ],
)
def test_a_value_that_means_nothing_is_refused(value: str) -> None:
    command = [str(program("helm")), "template", "x", str(CHART), "--set", value]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (ended.returncode, "schema" in ended.stderr) == (1, True)

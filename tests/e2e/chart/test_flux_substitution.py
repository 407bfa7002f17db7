"""The variable substitution of Flux's postBuild changes none of the manifests that we ship."""

import json
import re

import pytest

from tests.e2e.chart.rendering import CHART, CRD_CHART, kustomized, objects, run, templated
from tests.support.docs.pages import blocks, label, pages
from tests.support.manifests.files import COMPONENTS, ROOT, load

ANNOTATION = "kustomize.toolkit.fluxcd.io/substitute"
# Flux expands ${NAME} and turns $$ into $. It leaves $NAME and $(NAME) alone.
SUBSTITUTED = re.compile(r"\$[{$]")

FOLDERS = ("charts", "crds", "examples", "metacontroller", "samples")
FILES = sorted(path for name in FOLDERS for path in (ROOT / name).rglob("*.yaml"))
CHARTS = [path.parent for path in FILES if path.name == "Chart.yaml"]
KUSTOMIZATIONS = [path.parent for path in FILES if path.name == "kustomization.yaml"]
KUSTOMIZATIONS.remove(ROOT / "crds/init-sql")  # invalid on purpose
KUSTOMIZATIONS.remove(ROOT / "examples/kustomize/postgresql")  # embeds only the user's certificates
OPTIONAL_PARTS = {
    CHART: [
        "clusterSecretStore.enabled=true",
        "druid.enabled=true",
        "initSql.enabled=true",
        "monitoring.enabled=true",
        "openshift.enabled=true",
        "ca.postgresql=-----BEGIN CERTIFICATE-----",
    ],
    CRD_CHART: ["druid=true", "initSql=true"],
}


def is_exempt(document):
    match document:
        case {"metadata": {"annotations": {**annotations}}}:
            return annotations.get(ANNOTATION) == "disabled"
    return False


def changed_by_flux(documents):
    """Return those that Flux would rewrite. It parses them first, so comments do not count."""
    assert documents
    exposed = [each for each in documents if not is_exempt(each)]
    return [each for each in exposed if SUBSTITUTED.search(json.dumps(each, default=str))]


@pytest.mark.parametrize("chart", CHARTS, ids=label)
def test_rendered_chart_is_unchanged(chart):
    rendered = templated(chart, *OPTIONAL_PARTS.get(chart, ()))
    assert changed_by_flux(rendered) == []


@pytest.mark.parametrize("directory", KUSTOMIZATIONS, ids=label)
def test_built_kustomization_is_unchanged(directory, tmp_path):
    if directory.parent == COMPONENTS:
        built = kustomized(tmp_path, directory.name)
    else:
        built = objects(run("kubectl", "kustomize", directory))
    assert changed_by_flux(built) == []


def test_plain_manifests_patches_and_values_are_unchanged():
    plain = [path for path in FILES if path.parent.name != "templates"]
    assert changed_by_flux(load(*plain)) == []


def test_manifests_of_the_manual_are_unchanged():
    texts = [block.text for page in pages() for block in blocks(page, "yaml")]
    shown = [each for text in texts for each in objects(text) if "kind" in each]
    assert changed_by_flux(shown) == []

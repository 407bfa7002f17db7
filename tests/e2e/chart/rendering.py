"""Renders the manifests with kubectl and the chart with Helm, for comparison."""

import os
import subprocess
from pathlib import Path

import yaml

from tests.support.manifests.files import BASE, COMPONENTS, ROOT, Manifest
from tests.support.tools.programs import program

CHARTS = ROOT / "charts"
CHART, CRD_CHART = CHARTS / "database-hooks", CHARTS / "database-hooks-crds"


def run(name: str, *arguments: str | Path) -> str:
    """Run kubectl or helm, and return what it prints."""
    command = [str(program(name)), *map(str, arguments)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{command}: {result.stdout}{result.stderr}"
    return result.stdout


def objects(text: str) -> list[Manifest]:
    """Return the objects of a stream of YAML."""
    return [document for document in yaml.safe_load_all(text) if document is not None]


def kustomized(directory: Path, *components: str, **more: object) -> list[Manifest]:
    """Build the base with components, through a generated overlay.

    Args:
        directory: where to write the overlay.
        components: directory names in metacontroller/components.
        more: other fields of the overlay's kustomization.
    """
    overlay = {
        "apiVersion": "kustomize.config.k8s.io/v1beta1",
        "kind": "Kustomization",
        "resources": [os.path.relpath(BASE, directory)],
        "components": [os.path.relpath(COMPONENTS / name, directory) for name in components],
        **more,
    }
    (directory / "kustomization.yaml").write_text(yaml.safe_dump(overlay))
    return objects(run("kubectl", "kustomize", directory))


def shipped_overlay(name: str) -> list[Manifest]:
    """Build an overlay of examples/kustomize as it is."""
    return objects(run("kubectl", "kustomize", ROOT / "examples" / "kustomize" / name))


def templated(chart: Path, *values: str) -> list[Manifest]:
    """Render a chart; values are those of --set."""
    sets = [argument for value in values for argument in ("--set", value)]
    namespace = "database-hooks"
    return objects(run("helm", "template", namespace, chart, "--namespace", namespace, *sets))


def environment(manifests: list[Manifest]) -> dict[str, str | None]:
    """Return the environment variables and the image of the controller's container."""
    (deployment,) = (m for m in manifests if m["kind"] == "Deployment")
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    found = {each["name"]: each.get("value") for each in container["env"]}
    return found | {"image": container["image"]}


def identity(manifest: Manifest) -> tuple[str, str, str]:
    metadata = manifest["metadata"]
    return manifest["kind"], metadata.get("namespace", ""), metadata["name"]

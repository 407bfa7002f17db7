"""The manifests that the documentation contains."""

import shlex
from pathlib import Path

import yaml

from tests.support.docs.pages import blocks, fenced, section
from tests.support.manifests.files import (
    Manifest,
)

_NO_MANIFEST = {"jobs", "settings", "tuningConfig", "consumerProperties"}


def examples(page: Path) -> list[Manifest]:
    """Return a page's YAML objects, but not CI jobs, Helm values or parts of an ingestion spec."""
    return [
        document
        for block in blocks(page, "yaml")
        if not block.text.startswith("# values.yaml")
        for document in yaml.safe_load_all(block.text)
        if document is not None and not _NO_MANIFEST & document.keys()
    ]


def metadata_commands(title: str, page: Path) -> list[str]:
    """Return, for each manifest of a section, the commands that apply its metadata."""
    found = []
    for block in fenced(section(page, title), "yaml"):
        manifest = yaml.safe_load(block.text)
        meta = manifest["metadata"]
        here = ("-n", meta["namespace"]) if "namespace" in meta else ()
        target = (manifest["kind"].lower(), meta["name"], "--overwrite")
        lines = (
            shlex.join(("kubectl", *here, verb, *target, f"{key}={value}"))
            for verb, part in (("label", "labels"), ("annotate", "annotations"))
            for key, value in meta.get(part, {}).items()
        )
        found.append("\n".join(lines))
    return found

"""Collects the API server's validation errors and the validation rules of the CRDs."""

from collections.abc import Iterator

import yaml

from hooks.shared.manifests import Manifest
from tests.support.cluster.operation import Operation
from tests.support.docs.pages import ROOT


def refusals(operation: Operation, wanted: Manifest) -> list[str]:
    """Return an object's validation errors, without the notice that some rules were skipped."""
    errors = operation.administrator.apply_rejected(wanted).partition(" is invalid: ")[2]
    # Kubernetes 1.34 prefixes a rule's message with the type of the rejected value.
    errors = errors.replace('Invalid value: "object": ', "Invalid value: ")
    found = [line.removeprefix("* ") for line in errors.strip().splitlines()]
    return [line for line in found if "some validation rules were not checked" not in line]


def rules(*plurals: str) -> Iterator[str]:
    """Yield the message of each validation rule of these kinds."""
    for plural in plurals:
        (path,) = (ROOT / "crds").glob(f"{plural}.*.yaml")
        for version in yaml.safe_load(path.read_text())["spec"]["versions"]:
            yield from _rules(version["schema"]["openAPIV3Schema"])


def _rules(node: object) -> Iterator[str]:
    if isinstance(node, dict):
        for rule in node.get("x-kubernetes-validations", ()):
            yield rule["message"]
        node = list(node.values())
    if isinstance(node, list):
        for child in node:
            yield from _rules(child)

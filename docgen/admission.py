"""The ValidatingAdmissionPolicy that warns about mistyped and harmful annotations."""

import json
from pathlib import Path
from string import Template
from textwrap import fill, indent

from docgen import ROOT
from docgen.options import annotations_by_kind
from hooks.core.deployment_tools import RECREATIONS, Recreation

_CRDS = ROOT / "crds"
_FILE = Path("option-warnings", "policy.yaml")
_TEMPLATE = Path(__file__).with_name("admission.yaml")


def policy_files() -> dict[Path, str]:
    """Return the policy by its paths: for Kustomize, and in the CRD chart."""
    keys = {kind: sorted(texts) for kind, texts in annotations_by_kind().items()}
    # Only the kinds with a CRD are matched: the policy must not run for every Secret.
    crds = [path for kind in keys for path in _CRDS.rglob(f"{kind.lower()}s.*.yaml")]
    text = Template(_TEMPLATE.read_text(encoding="utf-8")).substitute(
        notice="Written by make docs from docgen/admission.yaml. Do not edit.",
        rules=indent("\n".join(_rule(path.stem) for path in crds), " " * 6).lstrip(),
        keys=indent(json.dumps(keys, indent=2), " " * 8).lstrip(),
        recreations=indent("\n".join(map(_validation, RECREATIONS)), " " * 4).lstrip(),
    )
    chart = ROOT / "charts" / "database-hooks-crds" / "files"
    return {_CRDS / _FILE: text, chart / _FILE: text}


def _validation(recreation: Recreation) -> str:
    message = indent(fill(recreation.warning, 90, break_on_hyphens=False), " " * 4)
    value = f"metadata.?{recreation.kind}s[?'{recreation.key}'].orValue('')"
    return (
        "- expression: >-\n"
        "    !variables.isAccount\n"
        f"    || !object.{value}\n"
        f"    .matches('{recreation.pattern}')\n"
        "    || oldObject != null\n"
        f"    && oldObject.{value}\n"
        f"    == object.{value}\n"
        f"  message: >-\n{message}"
    )


def _rule(crd_name: str) -> str:
    plural, _, group = crd_name.partition(".")
    return (
        f"- apiGroups: [{group}]\n"
        '  apiVersions: ["*"]\n'
        f"  resources: [{plural}]\n"
        "  operations: [CREATE, UPDATE]\n"
        '  scope: "*"'
    )

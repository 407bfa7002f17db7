"""DruidIngestion manifests, and their parsed specs."""

from typing import Any

from hooks.ingestion.spec.model import Spec
from hooks.ingestion.spec.parsing import parse
from hooks.shared.manifests import Manifest
from tests.support.druid.environment import BATCH


def parent(type_: str = "native-batch", text: str = BATCH, **spec: Any) -> Manifest:
    ingestion = {"type": type_, "spec": text, **spec.pop("ingestion", {})}
    return {
        "metadata": {"name": "load", "namespace": "team-a", "uid": "uid-1", "generation": 1},
        "spec": {"druidCluster": "tiny", "ingestion": ingestion, **spec},
    }


def spec(*args: str, **changes: Any) -> Spec:
    parsed = parse(parent(*args, **changes))
    assert isinstance(parsed, Spec), parsed
    return parsed

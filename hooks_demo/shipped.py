"""Load the shipped CRDs and controller manifests."""

from copy import deepcopy
from functools import cache
from pathlib import Path

from hooks.shared.manifests import Manifest
from hooks.shipped import root
from hooks_demo.external_secrets import EXTERNAL_SECRET, SECRET_STORE
from metalocal import kubernetes_yaml
from metalocal.cluster.kinds import ApiKind

ROOT = Path(__file__).parents[1]
"""The directory that contains the packages: a checkout, or site-packages."""

SAMPLE_NAMES = (
    "druidingestion-full",
    "druidingestion-index-hadoop",
    "druidingestion-kafka",
    "druidingestion-kinesis",
    "druidingestion-native-batch",
    "druidingestion-sql",
    "druidingestion-supervisor",
    "postgrescluster-full",
    "postgrescluster-minimal",
    "postgresqlinstance-full",
    "postgresqlinstance-minimal",
    "postgresqllogin-custom",
    "postgresqllogin-full",
    "postgresqllogin-functions",
    "postgresqllogin-minimal",
    "postgresqllogin-rotation",
    "postgresqltenant-full",
    "postgresqltenant-minimal",
)
"""The files that we ship in samples/, to which a user may have added others."""


def crds() -> list[Manifest]:
    """Return all shipped CRDs, and minimal ones for External Secrets."""
    shipped = _manifests("crds", "**/*.yaml", ("CustomResourceDefinition",))
    return [*shipped, _schemaless_crd(EXTERNAL_SECRET, "es"), _schemaless_crd(SECRET_STORE, "ss")]


def _schemaless_crd(kind: ApiKind, short_name: str) -> Manifest:
    """Return a CRD without a schema, which accepts any object of the kind."""
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {
        "name": "v1",
        "served": True,
        "storage": True,
        "schema": {"openAPIV3Schema": schema},
        "subresources": {"status": {}},
    }
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": kind.resource},
        "spec": {
            "group": kind.group,
            "names": {
                "kind": kind.kind,
                "plural": kind.plural,
                "singular": kind.kind.lower(),
                "shortNames": [short_name],
            },
            "scope": "Namespaced",
            "versions": [version],
        },
    }


def controllers() -> list[Manifest]:
    """Return the controllers, those of optional components included."""
    types = ("CompositeController", "DecoratorController")
    return _manifests("metacontroller", "**/*controller-*.yaml", types)


def _manifests(directory: str, pattern: str, kinds: tuple[str, ...]) -> list[Manifest]:
    return [found for found in deepcopy(_read(directory, pattern)) if found["kind"] in kinds]


@cache
def _read(directory: str, pattern: str) -> list[Manifest]:
    files = sorted((root() / directory).glob(pattern))
    return [found for path in files for found in kubernetes_yaml.read(path.read_bytes())]

"""Check the installed CRDs against those that the plugin's release ships."""

import json
from collections.abc import Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from hooks import shipped
from hooks.commands.check.results import CRDS, Result, failed, not_checked, passed
from hooks.core import messages
from hooks.plugin.check import cluster
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared.manifests import Manifest

_APPLY = "apply this release's CRDs: see docs/operate/upgrade.md#steps"


def check(kubectl: Kubectl, names: Collection[str]) -> list[Result]:
    """Return one result if all of these CRDs fit, and otherwise one for each that does not."""
    try:
        with ThreadPoolExecutor() as pool:
            differences = list(filter(None, pool.map(partial(_difference, kubectl), names)))
    except Failure as error:
        return not_checked(cluster.cause(error), CRDS)
    return differences or [passed(CRDS, "they fit this release")]


def _difference(kubectl: Kubectl, name: str) -> Result | None:
    installed = cluster.read_crd(kubectl, name)
    path = shipped.root() / "crds" / f"{name}.yaml"
    if not path.is_file():  # PostgresCluster, which belongs to Crunchy PGO
        fix = "see docs/guides/init-sql.md#install"
        return None if installed else failed(CRDS, f"{name} is not installed", fix)
    if installed is None:
        return failed(CRDS, f"{name} is not installed", _APPLY)
    parse = (
        "create",
        f"--filename={path}",
        "--dry-run=client",
        "--validate=false",
        "--output=json",
    )
    (wanted,) = json.loads(kubectl.run(*parse))["spec"]["versions"]
    versions = {each["name"]: each for each in installed["spec"]["versions"]}
    actual = versions.get(wanted["name"], {})
    if missing := sorted(fields_of(wanted) - fields_of(actual)):
        problem = f"{name} lacks {messages.few(missing)}, which the API server would prune"
        return failed(CRDS, problem, _APPLY)
    if _schema(actual) != _schema(wanted):
        problem = f"{name} is from another release, which is expected only after a rollback"
        return Result(CRDS, "warning", problem, (f"if it is older, {_APPLY}",))
    return None


def fields_of(version: Manifest) -> set[str]:
    """Return the paths of the fields that a version of a CRD describes."""
    return set(_fields(_schema(version)))


def _schema(version: Manifest) -> Manifest:
    return dict(version.get("schema", {}).get("openAPIV3Schema", {}))


def _fields(schema: Manifest, parent: str = "") -> Iterator[str]:
    """Yield the path of each field, such as spec.endpoint.host."""
    for name, field in schema.get("items", schema).get("properties", {}).items():
        yield parent + name
        yield from _fields(field, f"{parent}{name}.")

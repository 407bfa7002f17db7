"""Find what the containers of a Pod's spec take from a Secret. No literal value is read."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Literal

from hooks.commands.secret_facts import section
from hooks.shared.manifests import Manifest

ALL_KEYS = "*"
"""Stands for every key of a Secret. No key can have this name."""

Means = Literal["variables", "files", "subPath"]
"""Only files follow the Secret. The others are read when the container starts."""


@dataclass(frozen=True, slots=True)
class Use:
    """A key that a container takes.

    Attributes:
        overridden: the keys of an `envFrom` whose variables `env` sets from elsewhere.
        is_ambiguous: the key is a `subPath` that can also belong to another source of its volume.
    """

    container: str
    means: Means
    key: str
    overridden: frozenset[str] = frozenset()
    is_ambiguous: bool = False


def pod_spec(workload: Manifest) -> Manifest:
    """Return the spec of a Pod, or that of a workload's template."""
    spec = section(workload, "spec", "jobTemplate", "spec") or section(workload, "spec")
    return section(spec, "template", "spec") or spec


def secret_names(spec: Manifest) -> set[str]:
    """Return the Secrets that the variables and the volumes reference."""
    sources = [each for volume in spec.get("volumes") or () for each in _sources(volume)]
    for container in _containers(spec):
        sources += map(_key_reference, container.get("env") or ())
        sources += (section(each, "secretRef") for each in container.get("envFrom") or ())
    return {each["name"] for each in sources if each.get("name")}


def find(spec: Manifest, secret: str) -> Iterator[Use]:
    """Yield each use of a Secret."""
    volumes = {each["name"]: each for each in spec.get("volumes") or ()}
    for container in _containers(spec):
        yield from _variables(container, secret)
        for mount in container.get("volumeMounts") or ():
            # A StatefulSet's template also mounts claims, which are not among its volumes.
            volume = volumes.get(mount["name"], {})
            yield from _files(container["name"], mount, volume, secret)


def _containers(spec: Manifest) -> list[Manifest]:
    return [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]


def _key_reference(variable: Manifest) -> Manifest:
    return section(variable, "valueFrom", "secretKeyRef")


def _variables(container: Manifest, secret: str) -> Iterator[Use]:
    # Of two variables with one name, the later one applies.
    references = {each["name"]: _key_reference(each) for each in container.get("env") or ()}
    others = []
    for name, reference in references.items():
        if reference.get("name") == secret:
            yield Use(container["name"], "variables", reference["key"])
        else:
            others.append(name)
    for source in container.get("envFrom") or ():
        if section(source, "secretRef").get("name") == secret:
            prefix = source.get("prefix") or ""
            overridden = (name.removeprefix(prefix) for name in others if name.startswith(prefix))
            yield Use(container["name"], "variables", ALL_KEYS, frozenset(overridden))


def _sources(volume: Manifest) -> list[Manifest]:
    """Return the Secrets of a volume, each with its `name` and any `items`."""
    if plain := section(volume, "secret"):
        return [plain | {"name": plain.get("secretName")}]
    return [section(each, "secret") for each in section(volume, "projected").get("sources") or ()]


def _files(container: str, mount: Manifest, volume: Manifest, secret: str) -> Iterator[Use]:
    path = mount.get("subPath") or ""
    means: Means = "subPath" if path or mount.get("subPathExpr") else "files"
    sources = _sources(volume)
    for source in sources:
        if source.get("name") != secret:
            continue
        if items := source.get("items"):
            mounted = (each for each in items if PurePosixPath(each["path"]).is_relative_to(path))
            yield from (Use(container, means, each["key"]) for each in mounted)
        elif path:
            yield Use(container, means, path, is_ambiguous=len(sources) > 1)
        else:
            yield Use(container, means, ALL_KEYS)

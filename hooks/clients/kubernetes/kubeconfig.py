"""Merge kubeconfig files and select a context, as kubectl does.

The kubernetes package has other rules: the last `current-context` wins, an empty file is an error,
and a plugin runs in the directory of the cluster's file.
"""

import os
import urllib.parse
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from hooks.shared.manifests import Manifest

_FILE_FIELDS = ("certificate-authority", "client-certificate", "client-key", "tokenFile")
_INSTEAD_OF_PLUGIN = {
    "token",
    "tokenFile",
    "username",
    "client-certificate",
    "client-certificate-data",
}


@dataclass(frozen=True, slots=True)
class Context:
    """A context. Its cluster and user have absolute paths and no empty fields."""

    cluster: Manifest = field(repr=False)
    user: Manifest = field(repr=False)
    namespace: str

    def document(self) -> Manifest:
        """Return a kubeconfig with only this context."""
        return {
            "current-context": "it",
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
            "clusters": [{"name": "it", "cluster": self.cluster}],
            "users": [{"name": "it", "user": self.user}],
        }

    def impersonation(self) -> Iterator[tuple[str, str]]:
        """Yield the headers with which the user acts as another."""
        for key, header in (("as", "Impersonate-User"), ("as-uid", "Impersonate-Uid")):
            if key in self.user:
                yield header, self.user[key]
        for group in self.user.get("as-groups", ()):
            yield "Impersonate-Group", group
        for key, values in self.user.get("as-user-extra", {}).items():
            for value in values:
                yield f"Impersonate-Extra-{urllib.parse.quote(key, safe='')}", value


def paths_of_user() -> str:
    """Return the list of files that kubectl reads."""
    return os.environ.get("KUBECONFIG") or str(Path.home() / ".kube" / "config")  # noqa: TID251  kubectl's variable


def select(paths: str, name: str = "") -> Context:
    """Return a context, by default the current one. The first file that sets a value wins.

    Args:
        paths: a list of files, as in KUBECONFIG; those that do not exist are skipped.
        name: the name of the context.

    Raises:
        OSError, YAMLError, KeyError, TypeError, AttributeError: the files are unusable.
    """
    files = [Path(each).absolute() for each in paths.split(os.pathsep) if each]
    documents = [(file, yaml.safe_load(file.read_bytes()) or {}) for file in files if file.exists()]
    for _, document in documents:
        name = name or document.get("current-context") or ""
    context = _entry(documents, "context", name)
    cluster = _entry(documents, "cluster", context["cluster"])
    if "server" not in cluster:
        raise KeyError("server")
    user = _entry(documents, "user", context.get("user"))
    if _INSTEAD_OF_PLUGIN & user.keys():
        user.pop("exec", None)
    return Context(cluster, user, context.get("namespace", "default"))


def _entry(documents: Iterable[tuple[Path, Manifest]], kind: str, name: str | None) -> Manifest:
    """Return the first context, cluster or user of this name; empty if there is none."""
    for file, document in documents:
        for entry in document.get(f"{kind}s") or ():
            if entry["name"] == name:
                return _resolved(entry.get(kind) or {}, file.parent)
    return {}


def _resolved(entry: Manifest, directory: Path) -> Manifest:
    fields = {key: value for key, value in entry.items() if value}
    fields |= {key: str(directory / fields[key]) for key in _FILE_FIELDS if key in fields}
    if "exec" in fields and os.sep in (command := fields["exec"]["command"]):
        fields["exec"] = fields["exec"] | {"command": str(directory / command)}
    return fields

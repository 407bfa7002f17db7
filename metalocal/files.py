"""The user's files: manifests, which are reread when they change, and recorded calls.

As with `kubectl apply -f`, a directory stands for the YAML and JSON files in it, except
kustomization.yaml. The output of `kubectl get -o yaml` is accepted, including lists. A file whose
name ends in .call.json is a recorded call.
"""

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar

from hooks.shared.manifests import Manifest
from metalocal import kubernetes_yaml

CALL = ".call.json"
SUFFIXES = frozenset({".yaml", ".yml", ".json"})
_LEGACY_CALL = re.compile(rb'\s*{\s*"resource":\s*"\w+",\s*"hook":')
_HEAD_BYTES = 200
_KUSTOMIZATION = "kustomization"


@dataclass(frozen=True, slots=True)
class FileManifest:
    """A manifest, and the file that it is in."""

    path: Path
    manifest: Manifest


@dataclass(frozen=True, slots=True)
class Problem:
    """A file that cannot be parsed, or that was skipped."""

    path: Path
    text: str

    def __str__(self) -> str:
        return f"{self.path}: {self.text}"


@dataclass(slots=True)
class Files:
    """The files and directories given by the user.

    Attributes:
        recursive: read subdirectories too.
    """

    RECURSIVE_ADVICE: ClassVar[str] = "add --recursive"
    KUSTOMIZE_ADVICE: ClassVar[str] = "pass the output of `{command}`"

    paths: tuple[Path, ...]
    recursive: bool = False
    _reported: dict[Path, tuple[int, int]] | None = None
    _last_polled: dict[Path, tuple[int, int]] = field(default_factory=dict)
    _last_valid: dict[Path, list[Manifest]] = field(default_factory=dict)

    def changed(self) -> bool:
        """Return whether a manifest file was added, removed or modified since the last report.

        A file that changes between two calls is still being written, so it is reported later.
        """
        stamps = {path: _stamp(path) for path in self.manifest_files()}
        before, self._last_polled = self._last_polled, stamps
        if stamps == self._reported or (self._reported and stamps != before):
            return False
        self._reported = stamps
        return True

    def calls(self) -> list[Path]:
        """Return the files with recorded calls."""
        return [path for path in self._files() if is_call(path)]

    def manifest_files(self) -> list[Path]:
        """Return the files that are read for manifests."""
        return [path for path in self._files() if not is_call(path)]

    def _files(self) -> Iterator[Path]:
        for path in self.paths:
            if path.is_dir():
                here = (each for each in self._entries(path) if each.suffix in SUFFIXES)
                yield from sorted(each for each in here if each.stem != _KUSTOMIZATION)
            else:
                yield path

    def _entries(self, directory: Path) -> Iterator[Path]:
        return directory.rglob("*") if self.recursive else directory.iterdir()

    def skipped_entries(self) -> Iterator[Problem]:
        """Yield the directory entries that are skipped, with advice on how to include them."""
        for path in (path for path in self.paths if path.is_dir()):
            for each in sorted(self._entries(path)):
                if advice := self._how_to_include(each):
                    yield Problem(each, f"skipped: to include it, {advice}")

    def _how_to_include(self, entry: Path) -> str:
        """Return the advice for a directory entry; empty if no manifest of it is skipped."""
        if entry.stem == _KUSTOMIZATION and entry.suffix in SUFFIXES:
            return self._how_to_build(entry)
        is_read = self.recursive and not entry.is_symlink()
        if is_read or not entry.is_dir() or not _has_manifests(entry):
            return ""
        if entry.is_symlink():
            return "pass its path too, because links to directories are not followed"
        return self.RECURSIVE_ADVICE

    def _how_to_build(self, kustomization: Path) -> str:
        command = shlex.join(["kubectl", "kustomize", str(kustomization.parent)])
        return self.KUSTOMIZE_ADVICE.format(command=command)

    def manifests(self) -> tuple[list[FileManifest], list[Problem]]:
        """Return all manifests, and the files that cannot be read.

        An unreadable file contributes the manifests that it had when it was last readable.
        """
        found: list[FileManifest] = []
        problems: list[Problem] = []
        for path in self.manifest_files():
            here: list[Manifest] = []
            try:
                here.extend(_manifests(self._documents(path)))
            except (OSError, ValueError) as error:
                problems.append(Problem(path, str(error)))
                here = self._last_valid.get(path, here)
            else:
                self._last_valid[path] = here
            found.extend(FileManifest(path, manifest) for manifest in here)
        return found, problems

    def _documents(self, path: Path) -> list[object]:
        if path.stem == _KUSTOMIZATION:
            raise ValueError(f"not a manifest: {self._how_to_build(path)}")
        return kubernetes_yaml.read(path.read_bytes())


def _has_manifests(directory: Path) -> bool:
    """Return whether it has a file at any depth that would be read for manifests."""
    return any(each.suffix in SUFFIXES and not is_call(each) for each in directory.rglob("*"))


def _stamp(path: Path) -> tuple[int, int]:
    try:
        status = path.stat()
    except OSError:
        return (0, 0)
    return (status.st_mtime_ns, status.st_size)


def _manifests(documents: list[object]) -> Iterator[Manifest]:
    for number, document in enumerate(documents, 1):
        if document is None:
            continue
        items = document.get("items") if isinstance(document, dict) else None
        for each in items if isinstance(items, list) else [document]:
            if not isinstance(each, dict):
                raise ValueError(f"document {number} is not a Kubernetes object")  # noqa: TRY004  the file's content is invalid, not an argument
            missing = [key for key in ("apiVersion", "kind", "metadata") if not each.get(key)]
            if missing:
                raise ValueError(f"document {number} has no {' and no '.join(missing)}")
            if not isinstance(each["metadata"], dict):
                raise ValueError(f"the metadata of document {number} is not an object")  # noqa: TRY004  as above
            yield each


def is_call(path: Path) -> bool:
    """Return whether a file holds a recorded call; release 0.1 allowed any file name."""
    if path.name.endswith(CALL) or path.suffix != ".json":
        return path.name.endswith(CALL)
    try:
        with path.open("rb") as file:
            return _LEGACY_CALL.match(file.read(_HEAD_BYTES)) is not None
    except OSError:
        return False

"""The demo's input: files, pipes, and directories that hold more than manifests."""

from collections.abc import Callable, Iterable
from pathlib import Path

from hooks.commands import request_files
from hooks.commands.request_files import STDIN, InvalidInput
from hooks_demo.selection import SOPS
from metalocal import kubernetes_yaml
from metalocal.files import Files

_MANIFEST_KEYS = frozenset({"apiVersion", "kind", "metadata", "spec"})


class UnusablePaths(Exception):
    """A path does not exist, or a pipe cannot be read. The message has a line for each."""


class DemoFiles(Files):
    """The user's files and directories, followed by what the user's pipes contained."""

    RECURSIVE_ADVICE = "add --recursive (with make, RECURSIVE=1)"
    KUSTOMIZE_ADVICE = "pipe `{command}` to the demo, with - as the path (with make, SAMPLES=-)"

    def __init__(
        self, paths: Iterable[Path], on_skip: Callable[[str], None], *, recursive: bool = False
    ) -> None:
        """Read each pipe, which can be done only once, or raise UnusablePaths.

        `on_skip` receives a message for each skipped file, whenever the files are read.
        """
        given = dict.fromkeys(paths)
        missing = [path for path in given if str(path) != STDIN and not path.exists()]
        if missing:
            raise UnusablePaths("\n".join(f"{path}: no such file or directory" for path in missing))
        super().__init__(tuple(path for path in given if not _is_pipe(path)), recursive)
        self._piped = dict(_read_pipe(path) for path in given if _is_pipe(path))
        self._on_skip = on_skip

    def manifest_files(self) -> list[Path]:
        """Return the files, and the names of the pipes."""
        return [*super().manifest_files(), *self._piped]

    def _documents(self, path: Path) -> list[object]:
        if path in self._piped:
            return _with_empty_restored(kubernetes_yaml.read(self._piped[path]))
        documents = _with_empty_restored(super()._documents(path))
        is_named = path in self.paths
        if not is_named and (reason := _reason_to_skip(documents)):
            self._on_skip(f"{path}: skipped: {reason}")
            return []
        return documents


def _is_pipe(path: Path) -> bool:
    return str(path) == STDIN or not (path.is_file() or path.is_dir())


def _read_pipe(path: Path) -> tuple[Path, bytes]:
    """Return the name of a pipe for messages, and its content."""
    name = request_files.display_name(str(path))
    try:
        return Path(name), request_files.read(str(path))
    except InvalidInput as error:
        raise UnusablePaths(f"{name}: {error}") from error


def _with_empty_restored(documents: list[object]) -> list[object]:
    """SOPS adds its key to an empty document too. Keep its place, as messages count documents."""
    return [None if isinstance(each, dict) and set(each) == {SOPS} else each for each in documents]


def _reason_to_skip(documents: list[object]) -> str:
    """Decide for a whole file: beside a manifest, other content may be a part that was cut off."""
    present = [each for each in documents if each is not None]
    if not present:
        return ""
    if all(map(_has_encrypted_kind, present)):
        return "it is encrypted with SOPS"
    return "" if _resembles_manifest(present) else "it is not a Kubernetes manifest"


def _has_encrypted_kind(document: object) -> bool:
    """Return whether SOPS has encrypted every value, which it does by default."""
    return isinstance(document, dict) and str(document.get("kind")).startswith("ENC[")


def _resembles_manifest(value: object) -> bool:
    """Return whether a value, or an item of it, was meant as a manifest."""
    if isinstance(value, list):
        return any(map(_resembles_manifest, value))
    if not isinstance(value, dict):
        return False
    # One key is no evidence: Chart.yaml has an apiVersion, and Helm values often have a kind.
    return len(value.keys() & _MANIFEST_KEYS) > 1 or _resembles_manifest(value.get("items"))

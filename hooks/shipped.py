"""The files that are shipped in the package: CRDs, Kustomize manifests and samples."""

from pathlib import Path

FOLDERS = ("crds", "metacontroller", "samples")


def root() -> Path:
    """Return the directory that contains FOLDERS, in the installed package or in a checkout."""
    package = Path(__file__).parent
    installed = package / "manifests"
    return installed if installed.is_dir() else package.parent


def copy(folder: str, parent: Path) -> Path:
    """Copy one of FOLDERS into a directory, and return the copy.

    Unlike shutil.copytree, this does not keep the modes, so that the copy can be edited even if
    the package is installed read-only.
    """
    _copy(root() / folder, parent / folder)
    return parent / folder


def _copy(source: Path, target: Path) -> None:
    if source.is_dir():
        target.mkdir()
        for each in source.iterdir():
            _copy(each, target / each.name)
    else:
        target.write_bytes(source.read_bytes())

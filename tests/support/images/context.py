"""The build context of the product's image."""

import shutil
from pathlib import Path

from tests.support.manifests.files import ROOT


def copy_context(directory: Path) -> Path:
    """Copy the files that the Dockerfile needs into a directory, and return that."""
    shutil.copytree(ROOT / "hooks", directory / "hooks")
    for name in (".dockerignore", "Dockerfile", "LICENSE", "requirements.txt"):
        shutil.copy(ROOT / name, directory)
    return directory

"""Cached stand-ins for the base images, so that the tests need no registry.

They have the names of the real images, so the Dockerfile is built unchanged.
"""

import hashlib
import re
import subprocess
import tempfile
from pathlib import Path

from hooks_demo.servers.programs import cache_directory, programs
from tests.support.images.buildah import Buildah, installed
from tests.support.manifests.files import ROOT

HERE = Path(__file__).parent
(_PYTHON_VERSION,) = set(re.findall(r"/python:([\d.]+)-", (ROOT / "Dockerfile").read_text()))
PYTHON = f"docker.io/library/python:{_PYTHON_VERSION}-slim-bookworm"
DEBIAN = "docker.io/library/debian:bookworm-slim"

_BOOTSTRAP = (
    "--mode=unshare",
    "--variant=apt",
    "--include=ca-certificates,passwd",
    "--keyring=/usr/share/keyrings/debian-archive-keyring.gpg",
    "--dpkgopt=path-exclude=/usr/share/doc/*",
    "--dpkgopt=path-exclude=/usr/share/locale/*",
    "--skip=output/dev",
    "bookworm",
)


def add_debian(buildah: Buildah) -> None:
    """Add a minimal Debian to the store."""
    dockerfile = HERE / "debian.Dockerfile"
    archive = cached_archive(DEBIAN, dockerfile)
    if archive.exists():
        buildah.load(archive)
        return
    with tempfile.TemporaryDirectory() as context:
        subprocess.run([installed("mmdebstrap"), *_BOOTSTRAP, f"{context}/root.tar"], check=True)
        buildah.build(DEBIAN, dockerfile, Path(context))
    buildah.save(DEBIAN, archive)


def add_python(buildah: Buildah) -> None:
    """Add Debian with the Dockerfile's Python version to the store."""
    dockerfile = HERE / "python.Dockerfile"
    archive = cached_archive(PYTHON, dockerfile)
    if archive.exists():
        buildah.load(archive)
        return
    add_debian(buildah)
    buildah.build(PYTHON, dockerfile, programs(f"python={_PYTHON_VERSION}").parent)
    buildah.save(PYTHON, archive)


def cached_archive(name: str, dockerfile: Path) -> Path:
    """Return the cache path of an image, which changes with its Dockerfile and its Debian base."""
    inputs = (name, dockerfile.read_text(), (HERE / "debian.Dockerfile").read_text(), *_BOOTSTRAP)
    key = hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]
    directory = cache_directory() / "images"
    directory.mkdir(parents=True, exist_ok=True)
    return directory / f"{dockerfile.stem}-{key}.tar"

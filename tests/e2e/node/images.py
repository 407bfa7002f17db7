"""The images of the node, built with buildah on the stand-in base images."""

from __future__ import annotations

from pathlib import Path

from hooks import __version__
from tests.e2e.node.paths import HERE, ROOT
from tests.support.images import bases
from tests.support.images.buildah import Buildah, temporary_store

PAUSE = "localhost/pause:1"
APP = f"registry.example.internal/database-hooks:{__version__}"
POSTGRES = "registry.example.internal/postgres:15"


def build_all(directory: Path) -> list[Path]:
    """Return the archives of all images. The controller's is always rebuilt, in `directory`."""
    app = directory / "app.tar"
    with temporary_store(directory) as buildah:
        bases.add_python(buildah)
        buildah.build(APP, ROOT / "Dockerfile", ROOT)
        buildah.save(APP, app)
        return [
            app,
            _cached(buildah, PAUSE, HERE / "pause.Dockerfile"),
            _cached(buildah, POSTGRES, HERE / "postgres.Dockerfile"),
        ]


def _cached(buildah: Buildah, name: str, dockerfile: Path) -> Path:
    archive = bases.cached_archive(name, dockerfile)
    if not archive.exists():
        bases.add_debian(buildah)
        buildah.build(name, dockerfile, HERE)
        buildah.save(name, archive)
    return archive

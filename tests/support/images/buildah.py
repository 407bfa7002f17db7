"""Builds and runs images with buildah, without a daemon or a registry.

For a user other than root, it needs user namespaces and a range in /etc/subuid and /etc/subgid.
"""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

# A build trusts the host's CAs, which a package mirror or a proxy may need.
_CA_FILE = "/etc/ssl/certs/ca-certificates.crt"
HOST_CAS = f"--volume={_CA_FILE}:{_CA_FILE}:ro"


@dataclass(frozen=True)
class Buildah:
    """buildah, with its images and containers in a directory of their own."""

    directory: Path
    is_offline: bool = False

    def __call__(self, *args: str | Path) -> str:
        """Run a command and return its output."""
        ended = subprocess.run(self._argv(*args), capture_output=True, text=True, check=False)
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout.strip()

    def build(self, name: str, dockerfile: Path, context: Path, *arguments: str) -> None:
        """Build an image from base images that are already in the store."""
        options = ("--isolation=chroot", "--pull-never", HOST_CAS, *arguments)
        self("build", *options, "--tag", name, "--file", dockerfile, context)

    def save(self, name: str, archive: Path) -> None:
        """Write an image to an archive, which `load` and `ctr images import` read."""
        unfinished = archive.with_suffix(f".{os.getpid()}")
        self("push", name, f"docker-archive:{unfinished}:{name}")
        unfinished.replace(archive)

    def load(self, archive: Path) -> None:
        """Add the image in an archive to the store."""
        self("pull", f"docker-archive:{archive}")

    def entrypoint_and_command(self, name: str) -> list[str]:
        """Return what a container runtime starts. `buildah run` does not do so by itself."""
        config = json.loads(self("inspect", "--type=image", name))["OCIv1"]["config"]
        return config["Entrypoint"] + config["Cmd"]

    def run_argv(self, *args: str) -> list[str]:
        """Return the command line of `buildah run`. The container uses the host's network."""
        return self._argv("run", "--isolation=chroot", *args)

    def _argv(self, *args: str | Path) -> list[str]:
        # The vfs driver and chroot isolation also work inside a container.
        store = (f"--root={self.directory}/root", f"--runroot={self.directory}/run")
        buildah = [installed("buildah"), "--storage-driver=vfs", *store]
        command = [*buildah, *map(str, args)]
        if not self.is_offline:
            return command
        # With chroot isolation, buildah creates no network namespace itself.
        user_namespace = [] if os.geteuid() == 0 else [*buildah, "unshare", "--"]
        return [*user_namespace, "unshare", "--net", *command]


@contextmanager
def temporary_store(directory: Path) -> Iterator[Buildah]:
    """Yield an empty store, and empty it afterwards: its files can belong to subordinate users."""
    buildah = Buildah(directory)
    try:
        yield buildah
    finally:
        buildah("rm", "--all")
        buildah("rmi", "--all", "--force")


def installed(program: str) -> str:
    """Return the path of a program from the Debian package of the same name."""
    path = shutil.which(program)
    assert path, f"install the package {program}"
    return path

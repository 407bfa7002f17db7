"""Follows docs/start/try.md on an empty node.

The commands run as written, except those that need a download:

- The node stands in for kind, with two volumes in place of its StorageClass.
- buildah has built the image, and the plugin runs from the checkout.
- `prerequisites` installs Metacontroller and External Secrets.

The images of PostgreSQL and OpenBao are stand-ins with the real servers.
"""

import shlex
from contextlib import ExitStack
from pathlib import Path

from hooks_demo.external_secrets.controller import KvStore
from tests.e2e.node import prerequisites, volumes
from tests.e2e.node.images import APP
from tests.e2e.node.node import Node
from tests.support.cluster.administrator import administrator
from tests.support.docs.pages import TRY, commands, split_commands

SERVERS = "database-hooks-trial"
"""The namespace of PostgreSQL and OpenBao."""
_ROOT_TOKEN = "not-for-production"


class Trial(ExitStack):
    """A reader of the page. Leaving the `with` block stops the simulators, if any."""

    def __init__(self, node: Node, directory: Path) -> None:
        super().__init__()
        self.admin = administrator(directory, node.control_plane, None, "helm", has_node=True)
        self._node = node
        self._built = ""

    def follow(self, title: str, blocks: slice = slice(None)) -> list[str]:
        """Run the commands of a section, and return the output of each."""
        found = split_commands("".join(commands(title, TRY)[blocks]))
        return [self._run(command) for command in found]

    def _run(self, command: str) -> str:
        match shlex.split(command):
            case ["kind", "create", "cluster", *_]:
                self.admin.apply(volumes.create("first"), volumes.create("second"))
            case ["docker", "build", "--tag", image, "."]:
                self._built = image
            case ["kind", "load", "docker-image", image, *_] if image == self._built:
                self._node.tag(APP, f"docker.io/library/{image}")
            case ["pipx", "install", "."]:
                pass
            case ["helm", *_]:
                self._helm(command)
            case _:
                return self.admin.run_shell(command)
        return ""

    def _helm(self, command: str) -> None:
        match shlex.split(command):
            case _ if prerequisites.is_installation(command):
                prerequisites.install(self._node, self.admin, command)
            case ["helm", "install", "database-hooks", *_]:
                self.admin.run_shell(command)
                self.enter_context(prerequisites.running(self._node, self.admin, self._store()))
            case ["helm", "uninstall", "database-hooks", *_]:
                self.close()
                self.admin.run_shell(command)
            case ["helm", "uninstall", name, *_] if not prerequisites.binaries():
                prerequisites.remove_stand_in(self.admin, name)
            case _:
                self.admin.run_shell(command)

    def _store(self) -> KvStore:
        """Return the access of the simulated External Secrets, which does not log in."""
        token = self.admin.checkout.parent / "root-token"
        token.write_text(_ROOT_TOKEN)
        address = self.admin.get("service", "openbao", "-n", SERVERS)["spec"]["clusterIP"]
        return KvStore(f"http://{address}:8200", "secret", token, self._node.ca_file)

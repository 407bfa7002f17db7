"""Follows the guide for a server that an operator runs, on an empty node.

The commands run as written, except that the password is piped in instead of typed.
"""

import json
import re
import secrets
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import Credentials
from tests.e2e.node import deployment, prerequisites, volumes
from tests.e2e.node.node import Node
from tests.support.cluster import third_party
from tests.support.cluster.administrator import Administrator, administrator
from tests.support.cluster.installation import prepare_openbao
from tests.support.docs.pages import INSTALL, commands, links
from tests.support.server.process import until

TEAM = "team-a"

_VOLUMES = 2


class Reader(ExitStack):
    """A reader of a guide. Leaving the `with` block stops the simulators, if any."""

    def __init__(
        self, node: Node, admin: Administrator, openbao: OpenBaoServer, page: Path
    ) -> None:
        super().__init__()
        self.node = node
        self.admin = admin
        self._openbao = openbao
        self._page = page
        self._password = secrets.token_hex(16)

    def follow(self, *titles: str) -> str:
        """Run the commands of some sections in one shell, and return their output."""
        return self.run("".join(block for each in titles for block in commands(each, self._page)))

    def run(self, script: str) -> str:
        """Run commands of the guide."""
        prompt = r"'\password hooks_admin'"
        typed = f"{prompt} 2>&1 <<<$'{self._password}\\n{self._password}'"
        return self.admin.run_shell(script.replace("exec -it", "exec -i").replace(prompt, typed))

    def install(self, ca_from: str = "") -> str:
        """Follow the installation with the guide's Instance; return the application's output."""
        role = Credentials("hooks_admin", self._password)
        deployment.install(self.node, self.admin, self._openbao, role, has_ca_file=False)
        store = third_party.reader(self._openbao, self.admin.checkout.parent)
        self.enter_context(prerequisites.running(self.node, self.admin, store))
        (linked,) = (each for each in links(self._page) if each.endswith("/instance.yaml"))
        instance = linked.removeprefix("../../")
        if ca_from:
            file = self.admin.checkout / instance
            file.write_text(re.sub(r"(?<=ca-from: )\S+", ca_from, file.read_text()))
        blocks = commands(deployment.PROVISION, INSTALL)
        _, _, queried, _ = (
            self.admin.run_shell(each.replace("examples/instance.yaml", instance))
            for each in blocks
        )
        return queried

    def check(self) -> dict[str, dict[str, str]]:
        """Return the results of `kubectl hooks check`, by their titles."""
        checks = json.loads(self.admin.kubectl("hooks", "check", "-o", "json"))["checks"]
        return {f"{each['name']} {each['subject']}".strip(): each for each in checks}

    def secret(self) -> dict[str, str]:
        """Return the application's Secret."""
        return prerequisites.secret(self.admin, TEAM, "shared-orders-postgresql")

    def add_pooler(self, title: str, host: str) -> None:
        """Give the Secret the key `direct`, follow a section, and wait for the pooler's host."""
        keys = "database.ddupan.top/secret-keys=direct: $(direct-uri)"
        self.admin.kubectl("annotate", "pgtenant/orders", "-n", TEAM, keys)
        self.follow(title)
        until(lambda: self.secret()["host"] == host, seconds=180)


@contextmanager
def reading(
    page: Path, archives: Sequence[Path], authority: Authority, directory: Path
) -> Iterator[Reader]:
    """Start a node with free volumes, and an OpenBao that is prepared for the installation."""
    with (
        Node.start(archives) as node,
        deployment.reachable_openbao(node, authority, directory / "openbao") as openbao,
    ):
        admin = administrator(directory, node.control_plane, openbao, "helm", has_node=True)
        prepare_openbao(admin, node.control_plane, openbao)
        admin.apply(*(volumes.create(f"volume-{number}") for number in range(_VOLUMES)))
        with Reader(node, admin, openbao, page) as reader:
            yield reader

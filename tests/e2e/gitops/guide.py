"""The manifests of docs/operate/gitops.md, adapted to the local servers, and their repositories."""

import os
import re
import shutil
import subprocess
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial

from hooks import __version__
from metalocal.http_server import HttpServer
from tests.e2e.gitops.git import Repository, respond
from tests.support.cluster.installation import NAMESPACE, OPENBAO, Installation
from tests.support.docs.pages import GITOPS, ROOT, blocks
from tests.support.server.process import until

_RELEASED = (".ci", "charts", "docs", "examples", "hooks", "metacontroller", "metalocal")
_RELEASED_FILES = ("CHANGELOG.md", "README.md", "pyproject.toml")
_READY = '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'


@dataclass(frozen=True)
class Guide:
    """A cluster, and the two repositories that the guide needs."""

    installation: Installation
    product: Repository
    fleet: Repository

    def manifest(self, path: str) -> str:
        """Return the example or the guide's YAML block that has this path in its first line."""
        texts = [file.read_text() for file in (ROOT / "examples" / "gitops").rglob("*.yaml")]
        texts.append((ROOT / "examples" / "preview.yaml").read_text())
        texts += [block.text for block in blocks(GITOPS, "yaml")]
        (text,) = (each for each in texts if each.startswith(f"# {path}\n"))
        postgres, openbao = self.installation.postgres, self.installation.openbao
        replacements = {
            "https://git.example.internal/database-hooks": self.product.url,
            "https://git.example.internal/fleet": self.fleet.url,
            OPENBAO: openbao.address,
            "postgresql.example.internal": postgres.host,
            "192.0.2.10": postgres.hostaddr,
            "port: 5432": f"port: {postgres.port}",
        }
        for example, local in replacements.items():
            text = text.replace(example, local)
        checkout = self.installation.administrator.checkout
        return re.sub(
            r"( +)\(the content of (.+)\)\n",
            lambda found: textwrap.indent((checkout / found[2]).read_text(), found[1]),
            text,
        )

    def release(self, version: str) -> None:
        """Tag another version of database-hooks."""
        script = self.product.path / ".ci" / "version"
        subprocess.run([script, version], env={"PATH": os.defpath}, check=True)
        self.product.commit({})
        self.product.git("tag", f"v{version}")

    def roll_out(self, version: str) -> None:
        """Wait for a version of the Deployment, and report its Pods as ready: there is no node."""
        admin, here = self.installation.administrator, ("-n", NAMESPACE)
        target = f"deployment/{NAMESPACE}"
        image = f"registry.example.internal/database-hooks:{version}"
        has_image = f"--for=jsonpath={{.spec.template.spec.containers[0].image}}={image}"
        admin.kubectl("wait", "--for=create", f"namespace/{NAMESPACE}", "--timeout=170s")
        admin.kubectl("wait", *here, target, "--for=create", "--timeout=170s")
        admin.kubectl("wait", *here, target, has_image, "--timeout=170s")

        def is_complete() -> bool:
            pending = ("pods", *here, "--field-selector=status.phase=Pending", "-o", "name")
            for pod in admin.kubectl("get", *pending).split():
                admin.kubectl("patch", pod, *here, "--subresource=status", "-p", _READY)
            status = admin.kubectl("rollout", "status", *here, target, "--watch=false")
            return "successfully rolled out" in status

        until(is_complete)


@contextmanager
def served(installation: Installation) -> Iterator[Guide]:
    """Serve this version of database-hooks with its tag, and a fleet that has no commit yet."""
    root = installation.directory / "git"
    root.mkdir()
    with HttpServer(partial(respond, root)) as server:
        product, fleet = (
            Repository(root / name, f"{server.url}/{name}") for name in ("database-hooks", "fleet")
        )
        ignored = shutil.ignore_patterns("__pycache__")
        for name in _RELEASED:
            shutil.copytree(ROOT / name, product.path / name, symlinks=True, ignore=ignored)
        product.commit({name: (ROOT / name).read_text() for name in _RELEASED_FILES})
        product.git("tag", f"v{__version__}")
        yield Guide(installation, product, fleet)

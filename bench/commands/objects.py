"""The objects and files on which the commands work."""

import json
import shutil
from collections.abc import Sequence
from pathlib import Path
from secrets import token_hex

import yaml

from bench.cluster import application, create, create_ready, discard, tenants
from bench.commands.cases import Case
from bench.commands.installation import Running
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.shipped import ROOT
from tests.support.cluster import plugin
from tests.support.server.process import until

_CALLS = ROOT / "tests/fixtures/calls"


class Objects:
    """Tenants with a login each, a namespace for each Tenant, and tables in the first Tenant."""

    def __init__(self, running: Running) -> None:
        self._running = running
        self._cluster = running.cluster
        self._admin = running.cluster.administrator
        self._directory = running.cluster.directory / "inputs"
        self._tenants: list[Manifest] = []
        self._logins: list[Manifest] = []
        (self._directory / "calls").mkdir(parents=True)
        plugin.use_local_processes(self._cluster.directory, self._cluster.postgres.ca_file)
        (copy,) = tenants(1, "team-b")
        copy["metadata"]["name"] = "copy"
        create_ready(self._cluster, [copy])

    def grow(self, count: int) -> None:
        """Add Tenants and logins until there are `count`, and as many tables and recorded calls."""
        added = [application(1) for _ in range(count // 2 - len(self._tenants))]
        new_tenants = [tenant for tenant, _ in added]
        new_logins = [login for _, login in added]
        for each in new_tenants:
            each["metadata"]["labels"] = {"app": "bench"}
        create(self._cluster, [_namespace(manifests.name(each)) for each in new_tenants])
        create_ready(self._cluster, [*new_tenants, *new_logins])
        self._tenants += new_tenants
        self._logins += new_logins
        first = f"pgtenant/{manifests.name(self._tenants[0])}"
        tables = (f"CREATE TABLE IF NOT EXISTS t{each} (id int);" for each in range(count))
        self._hooks("psql", first, "-n", "team-a", "--", "-c", "".join(tables))
        self._path("archive").unlink(missing_ok=True)
        self._hooks("dump", first, "-n", "team-a", "-f", str(self._path("archive")))
        self._write_inputs(count, self._admin.get(first, "-n", "team-a"))

    def values(self) -> dict[str, str]:
        """Return what replaces each placeholder of a command line."""
        names = list(map(manifests.name, self._tenants))
        return {
            "TENANT": names[0],
            "TENANTS": " ".join(names),
            "NAMESPACES": " ".join(names),
            "REQUEST": str(self._path("request.json")),
            "FINALIZE": str(_CALLS / "tenant-finalize-retain.call.json"),
            "CALLS": str(self._path("calls")),
            "MANIFESTS": str(self._path("manifests.yaml")),
            "ARCHIVE": str(self._path("archive")),
            "NEW": str(self._path(token_hex(4))),
        }

    def arrange(self, case: Case) -> None:
        """Create the state that a command needs."""
        match case.needs:
            case "empty database":
                drop = "DROP SCHEMA public CASCADE; CREATE SCHEMA public"
                self._hooks("psql", "pgtenant/copy", "-n", "team-b", "--", "-c", drop)
            case "paused":
                self._hooks("pause")
            case "resumed":
                self._hooks("resume")
            case "recreated objects":
                self._recreate()
            case "":
                pass

    def restore(self, case: Case) -> None:
        """Undo what would keep other commands from working."""
        if case.needs == "resumed":
            self._hooks("resume")

    def _recreate(self) -> None:
        """Give the Tenants and logins new UIDs, as in a rebuilt cluster."""
        self._running.metacontroller.stop()
        discard(self._cluster, "pglogin,pgtenant", "-n", "team-a")
        children = ("get", "externalsecrets,secrets", "-n", "team-a", "-o", "name")
        until(lambda: not self._admin.kubectl(*children), seconds=600)
        create(self._cluster, [*self._tenants, *self._logins])
        self._running.metacontroller.start()
        until(lambda: _have_status(self._admin.get("pgtenant", "-n", "team-a")["items"]))

    def _write_inputs(self, count: int, tenant: Manifest) -> None:
        self._path("request.json").write_text(json.dumps({"parent": tenant}))
        instance = yaml.safe_load((ROOT / "samples/postgresqlinstance-minimal.yaml").read_text())
        documents = [instance, *self._tenants, *self._logins]
        self._path("manifests.yaml").write_text(yaml.safe_dump_all(documents))
        for number in range(count):
            copy = self._path("calls") / f"{number}.call.json"
            shutil.copy(_CALLS / "initsql-first-sync.call.json", copy)

    def _path(self, name: str) -> Path:
        return self._directory / name

    def _hooks(self, *words: str) -> None:
        ended = self._admin.hooks(*words)
        assert ended.returncode == 0, ended.stderr


def _namespace(name: str) -> Manifest:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def _have_status(objects: Sequence[Manifest]) -> bool:
    return all(map(manifests.status, objects))

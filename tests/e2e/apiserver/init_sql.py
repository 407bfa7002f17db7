"""databaseInitSQL on a real API server, with Patroni, PGO and the kubelet simulated.

Nothing runs in the Pods. A test writes the result of a Job into its Pod's status, and the real Job
controller reacts to it.
"""

import json
import os
import subprocess
import sys
from dataclasses import dataclass
from functools import partial
from itertools import count
from pathlib import Path
from typing import NamedTuple

from hooks.initsql.attempt import Outcome
from hooks.initsql.spec import FIELD, FROM, RECORD
from hooks.initsql.status import STATE
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.e2e.apiserver.init_sql_objects import (
    LABEL,
    TEAM,
    config_map,
    instance,
    postgres_cluster,
    running,
)
from tests.support.cluster.administrator import Administrator
from tests.support.cluster.control_plane import ControlPlane
from tests.support.docs.pages import ROOT
from tests.support.initsql import pgo
from tests.support.server.process import records, until

_heartbeats = count(1)


class JobResult(NamedTuple):
    """How a Job Pod's command ended."""

    code: int
    outcome: Outcome


@dataclass(frozen=True)
class InitSqlInstallation:
    """The running hooks, for clusters that Crunchy's operator manages or for unmanaged ones."""

    managed: bool
    admin: Administrator
    control_plane: ControlPlane
    directory: Path

    def start_cluster(self, name: str, sql: str) -> Manifest:
        """Create a cluster with a running instance that requests SQL, and return it."""
        self.start(name)
        return self.create_cluster(name, sql)

    def start(self, name: str) -> None:
        """Create the running instance of a cluster."""
        self.admin.apply(instance(name))
        self._patch_status("pod", f"{name}-00-0", running())

    def create_cluster(self, name: str, sql: str) -> Manifest:
        """Create a cluster that requests SQL, and return it."""
        self.write(name, sql)
        self.admin.apply(postgres_cluster(name, managed=self.managed))
        self.report_users(name)
        return self.cluster(name)

    def report_users(self, name: str) -> None:
        """Report a managed cluster's users as created, which PGO does even without spec.users."""
        if self.managed:
            self.write_pgo_status(name, {"usersRevision": pgo.MEMORY["usersRevision"]})

    def remove_request(self, name: str) -> None:
        """Remove the field and the annotation that request SQL."""
        fields = {"metadata": {"annotations": {FROM: None}}, "spec": {FIELD: None}}
        args = ("-n", TEAM, "--type=merge", "-p", json.dumps(fields))
        self.admin.kubectl("patch", "postgrescluster", name, *args)

    def write(self, name: str, sql: str) -> None:
        """Write the SQL into the cluster's ConfigMap."""
        self.admin.apply(config_map(name, sql))

    def cluster(self, name: str) -> Manifest:
        return self.admin.get(f"postgrescluster/{name}", "-n", TEAM)

    def state(self, name: str) -> str:
        """Return the state annotation."""
        return manifests.annotations(self.cluster(name)).get(STATE, "")

    def record(self, name: str) -> str | None:
        found = self.cluster(name)
        if self.managed:
            return manifests.annotations(found).get(RECORD)
        return (found.get("status") or {}).get("databaseInitSQL")

    def created(self, name: str, kinds: str) -> list[Manifest]:
        """Return the objects of these kinds that were created for a cluster."""
        selector = f"{LABEL}-uid={manifests.uid(self.cluster(name))}"
        found: list[Manifest] = self.admin.get(kinds, "-n", TEAM, "-l", selector)["items"]
        return found

    def events(self, kind: str) -> list[Manifest]:
        """Return the Events about objects of a kind."""
        args = ("events", "-n", TEAM, f"--field-selector=involvedObject.kind={kind}")
        found: list[Manifest] = self.admin.get(*args)["items"]
        return found

    def attempt(self, name: str, *, other_than: str = "") -> Manifest:
        """Wait for the Pod of a Job, and return it."""
        found: list[Manifest] = []

        def has_pod() -> bool:
            pods = self.created(name, "pods")
            found[:] = [pod for pod in pods if manifests.name(pod) != other_than]
            return bool(found)

        until(has_pod, seconds=60)
        return found[0]

    def report_exit(self, pod: Manifest, outcome: Outcome, *, at: str | None = None) -> None:
        """Report that the container of a Job's Pod has exited, as the kubelet does."""
        code = outcome.exit_code
        entry = {
            "name": "init-sql",
            "image": "any",
            "imageID": "",
            "ready": False,
            "restartCount": 0,
            "state": {
                "terminated": {"exitCode": code, "message": outcome.write(), "finishedAt": at}
            },
        }
        phase = "Failed" if code else "Succeeded"
        status = {"phase": phase, "containerStatuses": [entry]}
        self._patch_status("pod", manifests.name(pod), status)

    def resync_twice(self, name: str) -> None:
        """Trigger two syncs by annotating the Pod, as Patroni does every ten seconds."""
        for beat in (next(_heartbeats), next(_heartbeats)):
            awaited = self._syncs(name) + 1
            args = ("annotate", "pod", f"{name}-00-0", "-n", TEAM, f"beat={beat}", "--overwrite")
            self.admin.kubectl(*args)
            until(partial(self._has_synced, name, awaited))

    def write_pgo_status(self, name: str, status: Manifest) -> None:
        """Write the status as PGO does."""
        self._patch_status(
            "postgrescluster", name, status, "--field-manager=postgrescluster-controller"
        )

    def run_command(self, pod: Manifest) -> JobResult:
        """Run a Job Pod's command with its ServiceAccount; return the exit code and outcome."""
        (container,) = pod["spec"]["containers"]
        account = pod["spec"]["serviceAccountName"]
        token = self.admin.kubectl("create", "token", account, "-n", TEAM).strip()
        kubeconfig = self.control_plane.kubeconfig_of(self.directory / account, token)
        log = self.directory / f"{account}.termination-log"
        arguments = [part for part in container["args"] if "termination-log" not in part]
        result = subprocess.run(
            [sys.executable, "-m", "hooks", *arguments, f"--termination-log={log}"],
            env={"PATH": os.defpath, "PYTHONPATH": str(ROOT), "KUBECONFIG": str(kubeconfig)},
            capture_output=True,
            check=False,
        )
        return JobResult(result.returncode, Outcome(**json.loads(log.read_text())))

    def _has_synced(self, name: str, times: int) -> bool:
        return self._syncs(name) >= times

    def _syncs(self, name: str) -> int:
        calls = records(self.directory / "app.log", '"hook"')
        return sum(call.get("name") == name and call.get("hook") == "sync" for call in calls)

    def _patch_status(self, kind: str, name: str, status: Manifest, *args: str) -> None:
        patch = json.dumps({"status": status})
        self.admin.kubectl(
            *("patch", kind, name, "-n", TEAM, "--subresource=status", "--type=merge"),
            *("-p", patch, *args),
        )

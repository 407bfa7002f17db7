"""A running installation, in which the commands of several versions take turns."""

import base64
import json
import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp

from bench.commands.cases import Case
from bench.commands.measurement import Cost, measure
from hooks.shared.manifests import Manifest
from tests.support.cluster import kubelet, plugin, pod, third_party
from tests.support.cluster.control_plane import write_private
from tests.support.cluster.installation import NAMESPACE, Installation

_LOCAL_COMMANDS = ("finalize", "test", "demo")


class Running:
    """This checkout's controller, with Metacontroller and External Secrets."""

    def __init__(
        self, cluster: Installation, process: pod.Pod, metacontroller: third_party.Stoppable
    ) -> None:
        self.cluster = cluster
        self.metacontroller = metacontroller
        self._process = process
        self._directory = Path(mkdtemp(dir=cluster.directory))
        self._source = Path()
        # With a token of its own, a command's requests differ from those of the server.
        token = cluster.administrator.token(NAMESPACE, NAMESPACE)
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
        self._token_id = claims["jti"]
        path = self._directory / "kubeconfig"
        self._kubeconfig = cluster.control_plane.kubeconfig_of(path, token)

    def run(self, case: Case, values: Mapping[str, str], source: Path) -> Cost:
        """Run a command with the code in `source`, both on this machine and in the Pod."""
        self._source = source
        self._write_pod_environment()
        programs = plugin.install(self._directory, has_node=False, source=source)
        plugin.use_local_processes(self._directory, self.cluster.postgres.ca_file, source)
        line = case.line
        for name in sorted(values, key=len, reverse=True):
            line = line.replace(name, values[name])
        words = line.split()
        environment = dict(self.cluster.administrator.environment)
        environment["PATH"] = f"{programs}:{environment['PATH']}"
        if words[0] == "hooks":
            local = os.environ | {"PYTHONPATH": str(source)}  # noqa: TID251  passed on unread
            environment = local if words[1] in _LOCAL_COMMANDS else self._pod_environment()
            words = [sys.executable, "-m", *words]
        audit_log = self.cluster.control_plane.audit_file
        return measure(words, environment, case.codes, audit_log, self._token_id)

    def roll_out(self, container: Manifest) -> None:
        """Restart the controller if this container has other variables."""
        self._process.update(container)
        self._write_pod_environment()

    def _pod_environment(self) -> dict[str, str]:
        own = {"PYTHONPATH": str(self._source), "KUBECONFIG": str(self._kubeconfig)}
        return {**self._process.environment, **own}

    def _write_pod_environment(self) -> None:
        write_private(self._directory / plugin.POD_ENVIRONMENT, json.dumps(self._pod_environment()))


@contextmanager
def running(cluster: Installation) -> Iterator[Running]:
    """Run the three controllers, and complete the rollouts of ours."""
    directory = Path(mkdtemp(dir=cluster.directory))
    deployment = cluster.administrator.get("deployment", NAMESPACE, "-n", NAMESPACE)
    with (
        pod.running(deployment, directory, cluster) as process,
        third_party.external_secrets(cluster, directory),
        third_party.Stoppable(lambda: third_party.metacontroller(cluster, directory)) as stoppable,
    ):
        started = Running(cluster, process, stoppable)
        with kubelet.running(cluster, replace(process, update=started.roll_out)):
            yield started

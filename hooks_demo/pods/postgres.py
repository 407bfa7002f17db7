"""A PostgresCluster Pod whose `database` container is a real local server.

The Pod has the labels, role annotation and container statuses that PGO and Patroni would give it.
Commands in the container can run psql, and connect as the superuser over a Unix socket without a
password. Failover is real too: a demoted server is read-only.

Limitations: psql runs as the server's account, which is not named postgres, so the container sets
PGUSER and the socket uses trust authentication, where PGO uses peer. Members do not replicate.
"""

import contextlib
import json
import os
import re
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Literal, Self

from hooks.shared import manifests
from hooks_demo.pods.containers import Container
from hooks_demo.servers.postgres import PostgresServer, major_version
from metalocal.cluster.edits import edit, edit_status
from metalocal.cluster.kinds import POD, ApiError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from hooks.shared.manifests import Manifest
    from hooks_demo.pods.exec_service import ExecService
    from metalocal.cluster.interface import Cluster

Role = Literal["primary", "master", "replica", "standby_leader"]

LABEL = "postgres-operator.crunchydata.com"
DATABASE = "database"
_IMAGE = "registry.example.com/postgres:17"
_LOG_PREFIX = "%m [%p] %h %a: "
_SCRIPT_ERROR = re.compile(r"(?m)^\d.*? \[local\] (?!psql: ).*?: ((?:ERROR|FATAL):  .*(?:\n\t.*)*)")
"""An error with its continuation lines, of a session on the socket other than the user's psql."""


class MemberServer(PostgresServer):
    """A server that also listens on a Unix socket, and can be demoted and promoted."""

    def __init__(self, log: Path, ca_file: Path, programs: Path | None) -> None:
        super().__init__(log, ca_file, programs)
        self.socket_directory = self._home / "socket"
        self.socket_directory.mkdir(mode=0o700)
        self._chown(self.socket_directory)

    @cached_property
    def major_version(self) -> int:
        """The major version of PostgreSQL."""
        return major_version(self.programs)

    def demote(self) -> None:
        """Restart as a standby without a primary."""
        self._write(self._data / "standby.signal", b"")
        self.restart()

    def promote(self) -> None:
        """Leave recovery."""
        self.sql("SELECT pg_promote()")

    def script_errors(self) -> list[str]:
        """Return the errors that init SQL has caused so far. They can quote a password."""
        return [each.replace("\n\t", "\n") for each in _SCRIPT_ERROR.findall(self.log_text())]

    def container(self) -> Container:
        """Return a container in which psql connects to this server."""
        environment = {
            "PATH": f"{self.programs}:{os.defpath}",
            "PGDATA": str(self._data),
            "PGHOST": str(self.socket_directory),
            "PGPORT": str(self.port),
            "PGUSER": self.superuser.name,
        }
        return Container(environment, self._account)

    def _configure(self, settings: Mapping[str, str], hba: Sequence[str]) -> None:
        sockets = {"unix_socket_directories": str(self.socket_directory)}
        super()._configure(
            {**settings, **sockets, "log_line_prefix": _LOG_PREFIX},
            [f"local all {self.superuser.name} trust", *hba],
        )


@dataclass(frozen=True, slots=True)
class PodContext:
    """The cluster, pods/exec service and clock that a Pod uses."""

    cluster: Cluster
    execs: ExecService
    now: Callable[[], str]


class PostgresPod:
    """A member of a PostgresCluster. Leaving the `with` block stops it."""

    def __init__(
        self,
        context: PodContext,
        server: MemberServer,
        *,
        owner: tuple[str, str],
        instance: str = "instance1-abcd",
        role: Role = "primary",
    ) -> None:
        """Create the Pod of a running server.

        Args:
            context: the cluster in which to create it.
            server: the server in its container.
            owner: the namespace and name of the PostgresCluster.
            instance: distinguishes the members of a PostgresCluster.
            role: the role that Patroni reports.
        """
        self.server = server
        self._context = context
        self._pod = context.cluster.create(_manifest(*owner, instance, role))
        self.run()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def name(self) -> str:
        """Return the name of the Pod."""
        return manifests.name(self._pod)

    def failover(self, *, to: PostgresPod) -> None:
        """Make this member a replica and another one the primary."""
        self.server.demote()
        self._set_reported_role(role="replica")
        to.server.promote()
        to._set_reported_role(role="primary")

    def _set_reported_role(self, *, role: Role) -> None:
        """Set the role in Patroni's annotation and PGO's label, without changing the server."""

        def change(pod: Manifest) -> None:
            pod["metadata"]["annotations"] |= _annotations(role)
            pod["metadata"]["labels"] |= _role_label(role)

        edit(self._context.cluster, POD, self._pod, change)

    def kill(self) -> None:
        """Kill the container and its server, as in a crash."""
        self._container.kill()
        self._context.execs.containers.pop(self._key, None)
        self.server.kill()
        terminated = {"exitCode": 137, "reason": "Error", "finishedAt": self._context.now()}
        self._report("Running", {"terminated": terminated})

    def run(self) -> None:
        """Start the container, or restart it after `kill`."""
        if self.server.pid is None:
            self.server.restart()
        self._container = self.server.container()
        self._context.execs.containers[self._key] = self._container
        self._report("Running", {"running": {"startedAt": self._context.now()}})

    def stop(self) -> None:
        """Stop the server and the container, without updating the Pod."""
        self._container.kill()
        self._context.execs.containers.pop(self._key, None)
        self.server.stop()

    def remove(self) -> None:
        """Stop the server and delete the Pod."""
        self.stop()
        with contextlib.suppress(ApiError):
            self._context.cluster.delete(POD, manifests.namespace(self._pod), self.name)

    @property
    def _key(self) -> tuple[str, str]:
        return manifests.uid(self._pod), DATABASE

    def _report(self, phase: str, state: Manifest) -> None:
        ready = "running" in state

        def change(status: Manifest) -> None:
            container = {"name": DATABASE, "image": _IMAGE, "state": state, "ready": ready}
            container |= {"restartCount": 0, "started": ready}
            condition = {"type": "Ready", "status": str(ready)}
            status |= {
                "phase": phase,
                "containerStatuses": [container],
                "conditions": [condition],
            }

        edit_status(self._context.cluster, POD, self._pod, change)


def _manifest(namespace: str, cluster: str, instance: str, role: Role) -> Manifest:
    name = f"{cluster}-{instance}"
    labels = {
        f"{LABEL}/cluster": cluster,
        f"{LABEL}/data": "postgres",
        f"{LABEL}/instance": name,
        f"{LABEL}/instance-set": instance.partition("-")[0],
        f"{LABEL}/patroni": f"{cluster}-ha",
        "statefulset.kubernetes.io/pod-name": f"{name}-0",
    }
    return {
        "apiVersion": POD.api_version,
        "kind": POD.kind,
        "metadata": {
            "name": f"{name}-0",
            "namespace": namespace,
            "labels": labels | _role_label(role),
            "annotations": _annotations(role),
        },
        "spec": {
            "containers": [
                {"name": DATABASE, "image": _IMAGE},
                {"name": "replication-cert-copy", "image": _IMAGE},
            ]
        },
    }


def _annotations(role: Role) -> dict[str, str]:
    """Return Patroni's status annotation, in its compact JSON format."""
    member = {"role": role, "state": "running", "version": "4.0.6", "timeline": 1}
    return {"status": json.dumps(member, separators=(",", ":"))}


def _role_label(role: Role) -> dict[str, str]:
    """Return PGO's role label, in which the leader of a standby cluster is also `master`."""
    return {f"{LABEL}/role": "replica" if role == "replica" else "master"}

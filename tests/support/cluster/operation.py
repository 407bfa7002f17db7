"""Runs an installation, with each component of the manifests as a local process.

Real are the control plane, PostgreSQL, OpenBao with Kubernetes auth, and the controller under its
own ServiceAccount. Metacontroller and External Secrets are simulated, unless their binaries are
configured.
"""

import base64
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from tempfile import mkdtemp

from hooks.shared.manifests import Manifest
from tests.support.cluster import kubelet, pod, third_party
from tests.support.cluster.administrator import Administrator
from tests.support.cluster.installation import NAMESPACE, Installation
from tests.support.server.process import records, until

GROUP = "database.ddupan.top"
_sync_counter = count(1)


@dataclass(frozen=True)
class Operation:
    """A running installation."""

    installation: Installation
    pod: pod.Pod
    external_secrets: third_party.Stoppable | None = None

    @property
    def administrator(self) -> Administrator:
        """The cluster administrator."""
        return self.installation.administrator

    def follow(self, *blocks: str) -> str:
        """Run shell blocks of the manual."""
        return self.administrator.run_shell(*blocks)

    def rollouts(self) -> AbstractContextManager[None]:
        """Complete the Deployment's rollouts during a block, as `pause` and `resume` need."""
        return kubelet.running(self.installation, self.pod)

    def secret(self, namespace: str, name: str) -> dict[str, str]:
        """Return the decoded values of a Secret."""
        found = self.administrator.get("secret", name, "-n", namespace)
        return {key: base64.b64decode(text).decode() for key, text in found["data"].items()}

    def get(self, kind: str, name: str, namespace: str = "default") -> Manifest:
        """Return an object."""
        return self.administrator.get(f"{kind}/{name}", "-n", namespace)

    def syncs(self, found: Manifest) -> int:
        """Return how many sync requests the controller has handled for an object."""
        calls = records(self.pod.log, '"hook"')
        uid = found["metadata"]["uid"]
        return sum(call.get("uid") == uid and call.get("hook") == "sync" for call in calls)

    def status_writes(self) -> int:
        """Return the number of status updates of the PostgreSQL kinds, including no-ops."""
        events = self.installation.control_plane.audited()
        return sum(
            event["verb"] == "update"
            and event["objectRef"].get("subresource") == "status"
            and event["objectRef"].get("apiGroup") == GROUP
            for event in events
            if "objectRef" in event
        )

    def trigger_sync(self, kind: str, name: str, namespace: str = "default") -> None:
        """Trigger a sync with an annotation that the status does not repeat, and wait for it."""
        found = self.get(kind, name, namespace)
        before = self.syncs(found)
        args = (kind, name, "-n", namespace, f"resync={next(_sync_counter)}", "--overwrite")
        self.administrator.kubectl("annotate", *args)
        until(lambda: self.syncs(found) > before)

    def await_ready(self, kind: str, name: str, namespace: str = "default") -> Manifest:
        """Wait for Ready with `kubectl wait`, and return the object."""
        args = ("-n", namespace, f"{kind}/{name}", "--for=condition=Ready", "--timeout=60s")
        self.administrator.kubectl("wait", *args)
        return self.get(kind, name, namespace)


@contextmanager
def run_installation(installation: Installation) -> Iterator[Operation]:
    """Run the controller, Metacontroller and External Secrets of an installation."""
    directory = Path(mkdtemp(prefix="running-", dir=installation.directory))
    admin = installation.administrator
    deployment = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    with (
        pod.running(deployment, directory, installation) as controller,
        third_party.metacontroller(installation, directory),
        third_party.Stoppable(lambda: third_party.external_secrets(installation, directory)) as eso,
    ):
        yield Operation(installation, controller, eso)

"""Find the controller, and run `hooks` in its Pod.

Passwords are sent to that Pod, so it is found only through objects that no team can write.
"""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from dataclasses import dataclass

from hooks.core.manifests import Manifest
from hooks.plugin.kubectl import Failure, Kubectl

CONTAINER = "hooks"
_NAME = "database-hooks"
_ADVICE = "pass --controller-namespace"
_METACONTROLLER_OBJECTS = (
    "compositecontrollers.metacontroller.k8s.io/postgresqltenants.database.ddupan.top",
    "compositecontrollers.metacontroller.k8s.io/druidingestions.druid.apache.org",
    "decoratorcontrollers.metacontroller.k8s.io/init-sql.database.ddupan.top",
)
"""Every installation has at least one of these."""


@dataclass(frozen=True, slots=True)
class Controller:
    """The controller's Deployment, which has the name of its Service."""

    kubectl: Kubectl
    namespace: str
    name: str = _NAME

    @property
    def deployment(self) -> tuple[str, str]:
        """The arguments that select the Deployment."""
        return f"--namespace={self.namespace}", f"deployment/{self.name}"

    def may_exec(self) -> bool:
        """Return whether the user may run commands in the Pods."""
        args = ("auth", "can-i", "create", "pods", "--subresource=exec", "--quiet")
        return self.kubectl.call([*args, f"--namespace={self.namespace}"]).returncode == 0

    def run(
        self,
        arguments: Sequence[str],
        *,
        stdin: bytes | None = b"",
        stdout: int | None = None,
        stderr: int | None = None,
        timeout: float | None = None,
    ) -> subprocess.CompletedProcess[bytes]:
        """Run `hooks` in a Pod. A stream that is None is inherited."""
        options = [*self.deployment, f"--container={CONTAINER}"]
        options += [] if stdin == b"" else ["--stdin"]
        command = ["exec", *options, "--", "python", "-m", "hooks", *arguments]
        return self.kubectl.call(
            command, stdin=stdin, stdout=stdout, stderr=stderr, timeout=timeout
        )


def find(kubectl: Kubectl, namespace: str | None) -> Controller:
    """Return the controller in this namespace, or else the one that Metacontroller calls."""
    if namespace:
        return Controller(kubectl, namespace)
    try:
        found = metacontroller_objects(kubectl)
    except Failure as error:
        cause = str(error).splitlines()[-1]
        raise Failure(f"cannot find the controller, so {_ADVICE}: {cause}") from None
    return called_by(kubectl, found)


def metacontroller_objects(kubectl: Kubectl) -> list[Manifest]:
    """Read the objects that make Metacontroller call the controller, one for each component."""
    return kubectl.get(*_METACONTROLLER_OBJECTS)


def called_by(kubectl: Kubectl, objects: Sequence[Manifest]) -> Controller:
    """Return the controller whose Service these Metacontroller objects name."""
    services = set(filter(None, map(_service, objects)))
    if len(services) != 1:
        found = ", ".join(sorted(map("/".join, services))) or "no Service of database-hooks"
        raise Failure(f"Metacontroller calls {found}: check the context, or {_ADVICE}")
    return Controller(kubectl, *services.pop())


def _service(found: Manifest) -> tuple[str, str] | None:
    service = found["spec"].get("hooks", {}).get("sync", {}).get("webhook", {}).get("service")
    return (service["namespace"], service["name"]) if service else None

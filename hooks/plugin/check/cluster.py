"""The reads that several checks share."""

import re
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass

from hooks.plugin.check import access
from hooks.plugin.check.access import Access, Account
from hooks.plugin.kubectl import Failure, Input, Kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_CALL_SECONDS = 30
_LOGIN_SECONDS = 120
_STDERR = 2
_FLAG = re.compile(r"-(?!\d)")
"""The start of a flag such as `--workers`, but not of a negative value such as `-1`."""


class BoundedKubectl(Kubectl):
    """A kubectl that does not wait long for an API server that hangs."""

    def call(
        self,
        args: Sequence[str],
        *,
        stdin: Input = b"",
        stdout: int | None = subprocess.PIPE,
        stderr: int | None = None,
        timeout: float | None = None,
    ) -> subprocess.CompletedProcess[bytes]:
        """Run a command, by default with a timeout."""
        seconds = timeout or _CALL_SECONDS
        return super().call(args, stdin=stdin, stdout=stdout, stderr=stderr, timeout=seconds)


def log_in(kubectl: Kubectl) -> None:
    """Make one request on the user's terminal, so that a credential plugin can prompt for a login.

    The later calls run concurrently and unseen, with the credentials that the plugin has cached.
    The first of them also reports why this request failed, unless it timed out.
    """
    request = "auth", "can-i", "--quiet", "get", "/version"
    # kubectl's own prompts go to stdout, which is reserved for the results.
    kubectl.call(request, stdin=None, stdout=_STDERR, timeout=_LOGIN_SECONDS)


def cause(error: Failure) -> str:
    """Return kubectl's error without the log lines that precede it."""
    return str(error).splitlines()[-1]


@dataclass(frozen=True, slots=True)
class Workload:
    """A Deployment or StatefulSet, and the container that runs its program."""

    manifest: Manifest
    container: Manifest

    @property
    def namespace(self) -> str:
        """The namespace of the Pods."""
        return manifests.namespace(self.manifest)

    @property
    def template(self) -> Manifest:
        """The template of the Pods."""
        return dict(self.manifest["spec"]["template"])

    @property
    def account(self) -> Account:
        """The ServiceAccount of the Pods."""
        return Account(self.namespace, self.template["spec"].get("serviceAccountName") or "default")

    @property
    def words(self) -> list[str]:
        """The container's command and arguments."""
        return [*self.container.get("command", ()), *self.container.get("args", ())]

    @property
    def flags(self) -> dict[str, str]:
        """The flags in those words."""
        return flags(self.words)

    @property
    def hides_flags(self) -> bool:
        """Whether flags come from variables or a script."""
        return any("$" in word or " -" in word for word in self.words)

    def is_on(self, flag: str, *, default: bool = False) -> bool:
        """Return the value of a boolean flag."""
        value = self.flags.get(flag)
        return default if value is None else value.lower() in ("", "1", "t", "true")

    def command(self, kubectl: Kubectl, *args: str) -> str:
        """Return a command for the user to run on this workload."""
        target = f"{self.manifest['kind'].lower()}/{manifests.name(self.manifest)}"
        return kubectl.command("-n", self.namespace, *args, target)

    def __str__(self) -> str:
        return f"{self.manifest['kind']} {self.namespace}/{manifests.name(self.manifest)}"


def flags(words: list[str]) -> dict[str, str]:
    """Return the values of Go's flags by name; a flag without a value has ""."""
    values = {}
    for word, following in zip(words, [*words[1:], "-"], strict=False):
        if _FLAG.match(word):
            name, equals, value = word.lstrip("-").partition("=")
            is_value_next = not equals and not _FLAG.match(following)
            values[name] = following if is_value_next else value
    return values


def find_workloads(
    kubectl: Kubectl, program: str, resource: str, *, by_label: bool
) -> list[Workload]:
    """Return the workloads that run a controller, in any namespace.

    Any team can give a Deployment this name, and some may view the whole cluster. So its
    ServiceAccount must be allowed to watch Secrets in all namespaces, as both prerequisites do, and
    the controller's resource, which is given as PLURAL.GROUP.
    """
    plural, _, group = resource.partition(".")

    def needs(workload: Workload) -> set[Access]:
        watched = (group, plural), ("", "secrets")
        return {Access(workload.account, "watch", *each) for each in watched}

    labels = f"app.kubernetes.io/name in ({program},{program}-helm)"
    selector = [f"--selector={labels}"] if by_label else []
    listed = kubectl.get("deployments.apps,statefulsets.apps", "--all-namespaces", *selector)
    named = list(filter(None, (_running(each, program) for each in listed)))
    denied = access.denied(kubectl, (one for each in named for one in needs(each)))
    return [each for each in named if not needs(each) & denied]


def _running(manifest: Manifest, program: str) -> Workload | None:
    # The API server does not fully validate the template of a StatefulSet.
    containers = manifest["spec"]["template"]["spec"].get("containers") or ()
    for container in containers:
        image = container.get("image", "").rpartition("/")[2]
        if program in container.get("name", "") or program in image:
            # The image of External Secrets also runs these two, which reconcile no Secrets.
            is_helper = (container.get("args") or [""])[0] in ("webhook", "certcontroller")
            return None if is_helper else Workload(manifest, container)
    label = manifests.metadata(manifest).get("labels", {}).get("app.kubernetes.io/name")
    return Workload(manifest, containers[0]) if containers and label == program else None


def read_crd(kubectl: Kubectl, name: str) -> Manifest | None:
    """Read a CRD; None if it is not installed."""
    return next(iter(kubectl.get(f"customresourcedefinitions/{name}")), None)

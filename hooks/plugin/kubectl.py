"""Run the user's kubectl, so that their context, proxy and permissions apply."""

import json
import re
import shlex
import subprocess
import urllib.parse
from argparse import Namespace
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from hooks.shared.manifests import Manifest

Input = bytes | int | None
"""A command's standard input: its content, a file descriptor, or None to inherit it."""

_OPTIONS = {
    "--kubeconfig": "kubeconfig",
    "--context": "context",
    "--as": "as_user",
    "--as-uid": "as_uid",
}
_POD_NAMESPACE = Path("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
_NOT_FOUND = "kubectl is not in PATH"
_NO_TERMINAL = "exec plugin cannot support interactive mode"
_ALWAYS_INTERACTIVE = (
    "the credential plugin in your kubeconfig has interactiveMode: Always, but kubectl's input is a"
    " pipe here: change it to IfAvailable"
)
_SERVER_WITH_PATH = re.compile(r"://[^/]+/+[^/]")
_RAW_KEEPS_PATH = (1, 34)
"""The first kubectl that sends `--raw` below the server's path: kubernetes/kubectl#1676."""

MISROUTED = (
    "the server in your kubeconfig has a path, which kubectl before 1.34 omits from this request,"
    " so it could reach another cluster"
)
UPGRADE = "use kubectl 1.34 or later, or a context whose server has no path"


class Failure(Exception):
    """A command cannot continue. The message says why, and what to do."""


class Usage(Failure):
    """The arguments are invalid."""


def is_forbidden(errors: str) -> bool:
    """Return whether kubectl reports that the API server has refused a request."""
    return "(Forbidden)" in errors or " is forbidden: " in errors


@dataclass(frozen=True)
class Kubectl:
    """kubectl, with the options that select the cluster and the user.

    Attributes:
        is_detached: Ctrl-C does not reach it, so the outcome of a write is not lost.
        kuberc: a file to use instead of the user's, which printed commands do not name.
    """

    options: tuple[str, ...] = ()
    is_detached: bool = False
    kuberc: str = ""

    @classmethod
    def of(cls, arguments: Namespace) -> Kubectl:
        """Return kubectl with the options of the command line."""
        given = vars(arguments)
        values = [(name, given.get(dest)) for name, dest in _OPTIONS.items()]
        values += (("--as-group", each) for each in given.get("as_groups") or ())
        options = tuple(f"{name}={value}" for name, value in values if value)
        return cls(options, kuberc=given.get("kuberc", ""))

    def run(self, *args: str, stdin: str = "", timeout: float | None = None) -> str:
        """Return the output of a command, or raise Failure with its error."""
        result = self.call(args, stdin=stdin.encode(), stderr=subprocess.PIPE, timeout=timeout)
        if result.returncode:
            errors = result.stderr.decode(errors="replace").strip() or "kubectl failed"
            raise Failure(_ALWAYS_INTERACTIVE if _NO_TERMINAL in errors else errors)
        return result.stdout.decode()

    def get(self, *args: str, stdin: str = "", timeout: float | None = None) -> list[Manifest]:
        """Return the objects that `kubectl get` finds; a missing one is left out."""
        printed = self.run(
            "get", *args, "--ignore-not-found", "--output=json", stdin=stdin, timeout=timeout
        )
        document = json.loads(printed) if printed.strip() else {"items": []}
        return list(document.get("items", [document]))

    def raw(self, verb: str, path: str, body: Manifest | None = None) -> str:
        """Send a request for which kubectl has no flags. Callers first check `misroutes_raw`."""
        if self.misroutes_raw:
            raise Failure(f"cannot {verb} {path}: {MISROUTED}; {UPGRADE}")
        if body is None:
            return self.run(verb, f"--raw={path}")
        return self.run(verb, f"--raw={path}", "--filename=-", stdin=json.dumps(body))

    @cached_property
    def misroutes_raw(self) -> bool:
        """Whether `--raw` would reach the root of a gateway such as Rancher, and not the cluster.

        Finding out sends no request. A kubectl of an unknown version counts as an old one.
        """
        if not _SERVER_WITH_PATH.search(self._server()):
            return False
        client = json.loads(self.run("version", "--client", "--output=json"))["clientVersion"]
        version = re.match(r"v(\d+)\.(\d+)", client["gitVersion"])
        return version is None or tuple(map(int, version.groups())) < _RAW_KEEPS_PATH

    def _server(self) -> str:
        """Return the URL in the kubeconfig; empty if there is none, as in a Pod."""
        # With --minify, a missing kubeconfig would be an error like any other.
        config = json.loads(self.run("config", "view", "--output=json"))
        options = dict(each.split("=", 1) for each in self.options)
        contexts = {each["name"]: each["context"] for each in config.get("contexts") or ()}
        clusters = {each["name"]: each["cluster"] for each in config.get("clusters") or ()}
        context = contexts.get(options.get("--context") or config.get("current-context"), {})
        return str(clusters.get(context.get("cluster"), {}).get("server", ""))

    def pods(self, namespace: str) -> list[Manifest]:
        """List a namespace's Pods. For thousands, `get` would spend seconds on formatting them."""
        if self.misroutes_raw:
            return self.get("pods", f"--namespace={namespace}")
        segment = urllib.parse.quote(namespace, safe="")
        printed = self.raw("get", f"/api/v1/namespaces/{segment}/pods")
        try:
            return list(json.loads(printed)["items"] or ())
        except ValueError, KeyError:
            raise Failure("the response is not a list of Pods") from None

    def namespace(self) -> str:
        """Return the namespace that kubectl uses without -n."""
        path = "--output=jsonpath={.contexts[0].context.namespace}"
        try:
            return self.run("config", "view", "--minify", path) or "default"
        except Failure:
            if not _POD_NAMESPACE.exists():  # in a Pod, kubectl needs no kubeconfig
                raise
            return _POD_NAMESPACE.read_text().strip()

    def command(self, *args: str) -> str:
        """Return a command for the user to run, as the same user on the same cluster."""
        if args[0] == "hooks":  # kubectl accepts no options before the name of a plugin
            return shlex.join(["kubectl", *args, *self.options])
        return shlex.join(["kubectl", *self.options, *args])

    def argv(self, args: Sequence[str]) -> list[str]:
        """Return the words that run a command."""
        kuberc = [f"--kuberc={self.kuberc}"] if self.kuberc else []
        return ["kubectl", *kuberc, *self.options, *args]

    def call(
        self,
        args: Sequence[str],
        *,
        stdin: Input = b"",
        stdout: int | None = subprocess.PIPE,
        stderr: int | None = None,
        timeout: float | None = None,
    ) -> subprocess.CompletedProcess[bytes]:
        """Run a command. A stream that is None is inherited; the timeout is in seconds."""
        try:
            return subprocess.run(  # noqa: S603  no shell
                self.argv(args),
                input=stdin if isinstance(stdin, bytes) else None,
                stdin=stdin if isinstance(stdin, int) else None,
                stdout=stdout,
                stderr=stderr,
                timeout=timeout,
                check=False,
                start_new_session=self.is_detached,
            )
        except subprocess.TimeoutExpired:
            raise Failure(f"kubectl {args[0]} did not finish in {timeout:g} seconds") from None
        except FileNotFoundError:
            raise Failure(_NOT_FOUND) from None

    def start(self, args: Sequence[str], *, stderr: int) -> subprocess.Popen[bytes]:
        """Start a command, with pipes for its input and output."""
        pipe = subprocess.PIPE
        try:
            return subprocess.Popen(self.argv(args), stdin=pipe, stdout=pipe, stderr=stderr)  # noqa: S603  no shell
        except FileNotFoundError:
            raise Failure(_NOT_FOUND) from None

"""Runs the plugin in-process, with a kubectl that acts on metalocal's simulated cluster.

The clock is simulated too, so a test decides what happens between two polls. That produces the
races and timeouts that tests/e2e/apiserver/test_plugin.py cannot arrange with the real kubectl.
"""

import io
import json
import os
import subprocess
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, redirect_stderr, redirect_stdout
from copy import deepcopy
from typing import NamedTuple

import pytest
import yaml

from hooks.plugin import waiting
from hooks.plugin.__main__ import main
from hooks.plugin.kubectl import Kubectl
from hooks.shared import manifests
from hooks_demo.shipped import controllers, crds
from metalocal import kubernetes_yaml
from metalocal.cluster.kinds import ApiError, ApiKind
from metalocal.cluster.memory import MemoryCluster
from tests.support.builders import merged
from tests.support.docs.pages import ROOT
from tests.support.kubernetes import SimulatedApi

DEPLOYMENT = ApiKind("apps/v1", "Deployment", "deployments", namespaced=True)
GATEWAY = "https://rancher.example/k8s/clusters/c-team"
_CRDS = kubernetes_yaml.read((ROOT / "tests/support/cluster/metacontroller-crds.yaml").read_bytes())
_DEPLOYMENT = yaml.safe_load((ROOT / "metacontroller/base/deployment.yaml").read_text())
_CONTROLLERS = {manifests.name(each).partition(".")[0]: each for each in controllers()}


class Outcome(NamedTuple):
    code: int
    stdout: list[str]
    stderr: list[str]


class SimulatedKubectl:
    """The subcommands of kubectl that the plugin runs.

    Attributes:
        hooks: runs `hooks` in the Pod for one target, and returns its exit code and output. A code
            above 128 ends a batch.
        calls: the arguments of each kubectl so far.
        requests: the number of gets, lists and patches of objects that kubectl would have sent.
        between_polls: what the cluster does while the plugin waits.
        before: what happens just before a subcommand, by its name.
        forbidden: the subcommands, plurals and `list`, for which the user has no permission.
        namespace: that of the context.
        servers: the URLs in the kubeconfig by their contexts, of which "current" is selected.
        version: that of kubectl.
    """

    def __init__(self, cluster: MemoryCluster) -> None:
        self.cluster = cluster
        self.crds = crds()
        self.calls: list[list[str]] = []
        self.requests: Counter[str] = Counter()
        self.seconds = 0.0
        self.hooks: Callable[[list[str]], tuple[int, str]] = lambda _: (1, "")
        self.between_polls: Callable[[], object] = lambda: None
        self.before: dict[str, Callable[[], object]] = {}
        self.forbidden: set[str] = set()
        self.namespace = "default"
        self.servers = {"current": "https://api.example"}
        self.version = "v1.33.4"

    def plugin(self, line: str) -> Outcome:
        """Run `kubectl hooks` with these arguments."""
        stdout = io.StringIO()
        stderr = io.StringIO()
        with self.patched(), redirect_stdout(stdout), redirect_stderr(stderr):
            code = main(line.split())
        return Outcome(code, stdout.getvalue().splitlines(), stderr.getvalue().splitlines())

    @contextmanager
    def patched(self) -> Iterator[None]:
        """Replace the plugin's kubectl and clock during a block."""
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Kubectl, "call", lambda _, args, **streams: self._call(args, **streams))
            patch.setattr(Kubectl, "start", lambda _, args, stderr: _Batch(self, args, stderr))
            patch.setattr(waiting, "time", self)
            yield

    def monotonic(self) -> float:
        return self.seconds

    def sleep(self, seconds: float) -> None:
        self.seconds += seconds
        self.between_polls()

    def begin(self, verb, args):
        """Record a subcommand, or raise ApiError if it is forbidden."""
        self.calls.append(list(args))
        self.before.get(verb, lambda: None)()
        self._authorize(verb)

    def _call(self, args, *, stdin=b"", stdout=subprocess.PIPE, stderr=None, **_):
        verb, *words = (each for each in args if not each.startswith("--"))
        options = dict(each[2:].partition("=")[::2] for each in args if each.startswith("--"))
        try:
            self.begin(verb, args)
            if verb == "exec":
                code, printed = self.hooks(list(args[args.index("--") + 4 :]))
            elif verb == "config" and "minify" in options:
                code, printed = 0, self.namespace
            elif verb == "explain":
                code, printed = 0, self._explain(*words)
            else:
                printed = json.dumps(getattr(self, f"_{verb}")(words, options, stdin))
                code = 0
        except ApiError as error:
            return _completed(args, 1, "", f"error: {error}" if verb == "exec" else error, stderr)
        if stdout is None:
            print(printed, end="")  # noqa: T201  the inherited stream
        errors = f"command terminated with exit code {code}" if code else ""
        return _completed(args, code, printed, errors, stderr)

    def schemas(self):
        """Return the schema of each CRD by its kind."""
        specs = (each["spec"] for each in self.crds)
        return {s["names"]["kind"]: s["versions"][0]["schema"]["openAPIV3Schema"] for s in specs}

    def _explain(self, path):
        type_, field = path.split(".")
        return "\n".join(self.schemas()[self._kind(type_).kind]["properties"][field]["properties"])

    def _config(self, _words, _options, _stdin):
        contexts = [{"name": name, "context": {"cluster": u}} for name, u in self.servers.items()]
        clusters = [{"name": url, "cluster": {"server": url}} for url in self.servers.values()]
        lists = {"contexts": contexts or None, "clusters": clusters or None}
        return lists | {"current-context": "current"}

    def _version(self, _words, _options, _stdin):
        return {"clientVersion": {"gitVersion": self.version}}

    def _auth(self, _words, _options, _stdin):
        self._authorize("exec")

    def _authorize(self, name):
        if name in self.forbidden:
            raise ApiError(403, "Forbidden", f"{name} is forbidden")

    def _kind(self, word):
        name = word.lower().partition(".")[0]
        kind = next((k for k in self.cluster.kinds if name in (k.plural, k.kind.lower())), None)
        if kind is None:
            raise ApiError(404, "NotFound", f"the server doesn't have a resource type {name}")
        self._authorize(kind.plural)
        return kind

    def _select(self, words, options, stdin=b"", verb="get"):
        """Return the objects that the arguments name; None stands for a missing one."""
        if "filename" in options:
            items = json.loads(stdin)["items"]
            named = [(e["kind"], manifests.namespace(e), manifests.name(e)) for e in items]
        else:
            split = (each.partition("/") for word in words for each in word.split(","))
            scope = (
                None if "all-namespaces" in options else options.get("namespace", self.namespace)
            )
            named = [(kind, scope, name) for kind, _, name in split]
        found = []
        for word, namespace, name in named:
            kind = self._kind(word)
            scope = namespace if kind.namespaced else None
            request = verb if name else "list"
            self._authorize(request)
            self.requests[request] += 1
            found += (
                [self.cluster.get(kind, scope, name)] if name else self.cluster.list(kind, scope)
            )
        return found

    def _get(self, words, options, stdin):
        if options.get("raw", "").startswith("/api/v1/namespaces/"):
            *_, namespace, plural = options["raw"].split("/")
            return {"items": self._select([plural], {"namespace": namespace})}
        if "raw" in options:
            return {"components": {"schemas": self.schemas()}}
        labels = {tuple(each.split("=")) for each in options.get("selector", "").split(",") if each}
        found = filter(None, self._select(words, options, stdin))
        labelled = (e for e in found if labels <= e["metadata"].get("labels", {}).items())
        return {"items": [e for e in labelled if _has_fields(e, options.get("field-selector", ""))]}

    def _create(self, _words, _options, stdin):
        return self.cluster.create(json.loads(stdin))

    def _merge(self, options, stdin):
        found = self._select([], options, stdin, verb="patch")
        change = json.loads(options["patch"])
        for each in filter(None, found):
            self.cluster.replace(merged(each, change))
        if None in found:
            raise ApiError(404, "NotFound", "not found")

    def _delete(self, _words, options, stdin):
        *_, namespace, plural, name = options["raw"].partition("?")[0].split("/")
        given = json.loads(stdin)
        uid, propagation = given["preconditions"]["uid"], given["propagationPolicy"]
        self.cluster.delete(self._kind(plural), namespace, name, uid=uid, propagation=propagation)

    def _set(self, words, options, _stdin):
        _, deployment, change = words
        (found,) = self._select([deployment], options)
        name, _, value = change.removesuffix("-").partition("=")
        self.cluster.load(with_variable(found, name, value or None, options["field-manager"]))

    def _patch(self, words, options, stdin):
        if options["type"] == "merge":
            self._merge(options, stdin)
            return
        (found,) = self._select(words, options)
        test, remove = json.loads(options["patch"])
        entries = found["metadata"]["managedFields"]
        index = int(remove["path"].rpartition("/")[2])
        if entries[index]["manager"] != test["value"]:
            raise ApiError(422, "Invalid", "the test of the patch failed")
        del entries[index]
        self.cluster.load(found)


class _Batch(AbstractContextManager):
    """`kubectl exec` of `hooks batch`, which runs each target only when its result is read."""

    def __init__(self, kubectl, args, stderr):
        self.returncode = 0
        self.stdin = io.BytesIO()
        self.stdout = self._lines(kubectl, args, stderr)

    def __exit__(self, *_):
        self.stdout.close()

    def _lines(self, kubectl, args, stderr):
        try:
            kubectl.begin("exec", args)
        except ApiError as error:
            self.returncode = _completed(args, 1, "", f"error: {error}", stderr).returncode
            return
        command, *given = args[args.index("batch") + 1 :]
        options = [each.removeprefix("--option=") for each in given]
        for words in json.loads(self.stdin.getvalue()):
            code, printed = kubectl.hooks([command, *words, *options])
            if code > 128:
                self.returncode = code
                return
            yield json.dumps({"code": code, "printed": printed}).encode() + b"\n"


def _has_fields(manifest, selector):
    for requirement in filter(None, selector.split(",")):
        path, _, wanted = requirement.partition("=")
        value = manifest
        for key in path.split("."):
            value = (value or {}).get(key)
        if value != wanted:
            return False
    return True


def _completed(args, code, printed, error, stderr):
    """Return the result of kubectl; `stderr` can be a file descriptor."""
    errors = f"{error}\n".encode() if error else b""
    if stderr is not None and stderr >= 0:
        os.write(stderr, errors)
        errors = None
    return subprocess.CompletedProcess(args, code, printed.encode(), errors)


def installed(*namespaces):
    """Return a cluster whose controllers call Services in these namespaces, with ready Pods."""
    kubectl = SimulatedKubectl(SimulatedApi(*deepcopy(_CRDS)).cluster)
    kubectl.hooks = lambda arguments: (3, " ".join(arguments))
    names = ("postgresqltenants", "druidingestions", "init-sql")
    for name, namespace in zip(names, namespaces, strict=False):
        controller = deepcopy(_CONTROLLERS[name])
        controller["spec"]["hooks"]["sync"]["webhook"]["service"]["namespace"] = namespace
        kubectl.cluster.load(controller)
        ready = {"metadata": {"namespace": namespace}, "status": {"readyReplicas": 2}}
        kubectl.cluster.load(merged(_DEPLOYMENT, ready))
    return kubectl


def with_variable(deployment, name, value, manager):
    """Return a Deployment in which a field manager has set a variable; None removes it."""
    container = deployment["spec"]["template"]["spec"]["containers"][0]
    container["env"] = [each for each in container["env"] if each["name"] != name]
    entries = deployment["metadata"].get("managedFields", [])
    entries = [each for each in entries if name not in json.dumps(each)]
    if value is not None:
        container["env"].append({"name": name, "value": value})
        fields = {"f:env": {f'k:{{"name":"{name}"}}': {"f:value": {}}}}
        for key in (f'k:{{"name":"{container["name"]}"}}', "f:containers", "f:spec", "f:template"):
            fields = {key: fields}
        entries.append({"manager": manager, "fieldsV1": {"f:spec": fields}})
    deployment["metadata"]["managedFields"] = entries
    return deployment

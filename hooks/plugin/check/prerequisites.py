"""Check Kubernetes, Metacontroller and External Secrets."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from hooks.commands.check import results
from hooks.commands.check.results import Result, failed, not_checked, passed
from hooks.plugin import workload
from hooks.plugin.check import cluster
from hooks.plugin.check.cluster import Workload
from hooks.plugin.kubectl import Failure, Kubectl

Version = tuple[int, ...]

INSTALL_PAGE = "docs/start/install.md#install-metacontroller-and-external-secrets"
_OLDEST_KUBERNETES = (1, 32)
_RATES = {"client-go-qps": 100, "client-go-burst": 200}
_REQUEST_LOG_LEVEL = 6
_TOKEN_CACHE = "enable-vault-token-cache"  # noqa: S105  the name of a flag
_TOKEN_CACHE_SINCE = (2, 3, 0)
_FLAG = re.compile(r"-(?!\d)")
_TRUE = ("", "1", "t", "true")


@dataclass(frozen=True, slots=True)
class Advice:
    """A flag that should change: what it causes now, and how to change it."""

    problem: str
    fix: str


@dataclass(frozen=True, slots=True)
class Dependency:
    """A controller of another project.

    Attributes:
        program: the name of its image.
        crd: the resource that it reconciles, and `api_version` the version that must be served.
        checks: the names of the checks of its Pods, its version and its flags.
        too_old: what is wrong with a version before `oldest`.
    """

    title: str
    program: str
    crd: str
    api_version: str
    checks: tuple[str, str, str]
    oldest: Version
    too_old: str
    advise: Callable[[Workload, Mapping[str, str]], Iterator[Advice]]


@dataclass(frozen=True, slots=True)
class Checked:
    """The results for a dependency, and the workloads that run it."""

    results: list[Result]
    workloads: list[Workload] = field(default_factory=list)


def kubernetes(kubectl: Kubectl) -> tuple[Result, bool]:
    """Check the API server's version, and return whether it responded."""
    name = results.KUBERNETES
    try:
        text = json.loads(kubectl.run("get", "--raw=/version"))["gitVersion"]
    except Failure as error:
        fix = "check your kubeconfig, its context and your credentials"
        return failed(name, cluster.cause(error), fix), False
    if _version(text) < _OLDEST_KUBERNETES:
        return failed(name, f"{text} is too old", _upgrade(_OLDEST_KUBERNETES)), True
    return passed(name, text), True


def check(kubectl: Kubectl, dependency: Dependency) -> Checked:
    """Check that a dependency runs, in a supported version and with the advised flags."""
    running, *others = dependency.checks
    try:
        crd = cluster.read_crd(kubectl, dependency.crd)
        found = cluster.find_workloads(kubectl, dependency.program, dependency.crd) if crd else []
    except Failure as error:
        return Checked(not_checked(cluster.cause(error), *dependency.checks))
    served = [each["name"] for each in crd["spec"]["versions"] if each["served"]] if crd else []
    if crd and dependency.api_version not in served:
        problem = f"the CRD {dependency.crd} does not serve {dependency.api_version}"
        missing = failed(running, problem, _upgrade(dependency.oldest))
    elif not found:
        problem = f"no Deployment or StatefulSet of it may watch {dependency.crd} in all namespaces"
        problem = problem if crd else f"{dependency.title} is not installed"
        missing = failed(running, problem, f"install it: see {INSTALL_PAGE}")
    else:
        return Checked([one for each in found for one in _check(kubectl, dependency, each)], found)
    return Checked([missing, *not_checked(f"{running} failed", *others)])


def pods(kubectl: Kubectl, name: str, found: Workload) -> Result:
    """Check that a workload's Pods are ready."""
    if problem := workload.problem(kubectl, found.manifest):
        return failed(name, problem.cause, problem.fix)
    return passed(name, f"{found} is ready")


def _check(kubectl: Kubectl, dependency: Dependency, found: Workload) -> Iterator[Result]:
    running, version_check, flags_check = dependency.checks
    yield pods(kubectl, running, found)
    if not (version := _image_version(found)):
        yield from not_checked("the image has no version in its tag", version_check)
    elif version < dependency.oldest:
        problem = f"{_text(version)} {dependency.too_old}"
        yield failed(version_check, problem, _upgrade(dependency.oldest))
    else:
        yield passed(version_check, _text(version))
    words = [*found.container.get("command", ()), *found.container.get("args", ())]
    if any("$" in word or " -" in word for word in words):
        yield from not_checked("the flags come from variables or a script", flags_check)
    elif advice := list(dependency.advise(found, flags(words))):
        yield failed(flags_check, "; ".join(a.problem for a in advice), *(a.fix for a in advice))
    else:
        yield passed(flags_check, "as advised")


def flags(words: list[str]) -> dict[str, str]:
    """Return the values of Go's flags by name, in lowercase; a flag without a value has ""."""
    found = {}
    for word, following in zip(words, [*words[1:], "-"], strict=False):
        if _FLAG.match(word):
            name, equals, value = word.lstrip("-").partition("=")
            is_next = not equals and not _FLAG.match(following)
            found[name] = (following if is_next else value).lower()
    return found


def _metacontroller_advice(found: Workload, given: Mapping[str, str]) -> Iterator[Advice]:
    def advice(problem: str, change: str) -> Advice:
        return Advice(problem, f"{change} in the arguments of {found} (Helm value commandArgs)")

    # A negative rate turns the limit off.
    rates = {name: _number(given.get(name, "")) for name in _RATES}
    low = [f"--{name}={least}" for name, least in _RATES.items() if rates[name] < least]
    if low and rates["client-go-qps"] >= 0:
        yield advice("its rate limit delays new Tenants", f"set {' '.join(low)}")
    if _number(given.get("zap-log-level", "")) >= _REQUEST_LOG_LEVEL:
        yield advice("it logs entire requests, with their specs", "set --zap-log-level=4")
    if given.get("zap-devel") in _TRUE:
        yield advice("it runs in development mode", "set --zap-devel=false")
    if given.get("apply-strategy", "dynamic-apply") != "dynamic-apply":
        problem = "server-side apply takes over an object that another client has just created"
        yield advice(problem, "set --apply-strategy=dynamic-apply")
    if found.manifest["spec"].get("replicas", 1) > 1 and given.get("leader-election") not in _TRUE:
        yield advice("all of its replicas are active", "set --leader-election=true")


def _external_secrets_advice(found: Workload, given: Mapping[str, str]) -> Iterator[Advice]:
    legacy = f"experimental-{_TOKEN_CACHE}"
    if given.get(_TOKEN_CACHE) in _TRUE or given.get(legacy) in _TRUE:
        return
    version = _image_version(found)
    if version and version < EXTERNAL_SECRETS.oldest:
        flag = f"{_upgrade(EXTERNAL_SECRETS.oldest)} first; only then set --{legacy}=true"
        yield Advice("its token cache is off, and unsafe in this version", flag)
        return
    # Every version accepts the legacy flag, but the new one stops an older version from starting.
    is_new = version >= _TOKEN_CACHE_SINCE
    flag, value = (
        (_TOKEN_CACHE, "vault.enableTokenCache") if is_new else (legacy, f"extraArgs.{legacy}")
    )
    fix = f"set --{flag}=true in the arguments of {found} (Helm value {value}=true)"
    yield Advice("without its token cache, it logs in for each Secret", fix)


def _image_version(found: Workload) -> Version:
    """Return the version in the image's tag; empty if it has none."""
    tag = found.container["image"].partition("@")[0].rpartition("/")[2].partition(":")[2]
    return _version(tag)


def _version(text: str) -> Version:
    found = re.match(r"v?(\d+)\.(\d+)\.(\d+)", text)
    return tuple(map(int, found.groups())) if found else ()


def _number(text: str) -> float:
    """Return the value of a flag; 0 for a name, such as that of a log level, or no value."""
    try:
        return float(text)
    except ValueError:
        return 0


def _text(version: Version) -> str:
    return ".".join(map(str, version))


def _upgrade(oldest: Version) -> str:
    return f"upgrade it to {_text(oldest)} or later"


METACONTROLLER = Dependency(
    title="Metacontroller",
    program="metacontroller",
    crd="compositecontrollers.metacontroller.k8s.io",
    api_version="v1alpha1",
    checks=(results.METACONTROLLER, results.METACONTROLLER_VERSION, results.METACONTROLLER_FLAGS),
    oldest=(4, 17, 2),
    too_old="is too old",
    advise=_metacontroller_advice,
)
EXTERNAL_SECRETS = Dependency(
    title="External Secrets",
    program="external-secrets",
    crd="externalsecrets.external-secrets.io",
    api_version="v1",
    checks=(
        results.EXTERNAL_SECRETS,
        results.EXTERNAL_SECRETS_VERSION,
        results.EXTERNAL_SECRETS_FLAGS,
    ),
    oldest=(0, 17, 0),
    too_old="shares a cached token between namespaces, so one can read another's passwords",
    advise=_external_secrets_advice,
)

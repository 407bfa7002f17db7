"""Check Kubernetes, and what Metacontroller and External Secrets have in common."""

import json
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

from hooks.commands.check import results
from hooks.commands.check.results import Result, failed, not_checked, passed
from hooks.plugin import workload
from hooks.plugin.check import cluster
from hooks.plugin.check.cluster import Workload
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared.manifests import Manifest

Version = tuple[int, ...]

INSTALL_PAGE = "docs/start/install.md#install-metacontroller-and-external-secrets"
_OLDEST_KUBERNETES = (1, 32)


@dataclass(frozen=True, slots=True)
class Advice:
    """A flag that should change: what it causes now, and how to change it."""

    problem: str
    fix: str


@dataclass(frozen=True, slots=True)
class Needs:
    """What the installation asks of the prerequisites.

    Attributes:
        controllers: its Metacontroller objects; None if they cannot be read.
        store_kind: SecretStore or ClusterSecretStore; empty if the settings are unknown.
        store_names: the names that the stores can have.
    """

    controllers: Sequence[Manifest] | None = ()
    store_kind: str = ""
    store_names: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class Checked:
    """The results for a dependency, and those of its workloads that handle our objects."""

    results: list[Result]
    workloads: list[Workload] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Dependency:
    """A controller of another project.

    Attributes:
        program: the name of its image.
        crd: the resource that it reconciles.
        api_version: the version of that resource that must be served.
        checks: the names of the checks of its Pods, scope, version, flags and permissions.
        too_old: what is wrong with a version before `oldest`.
        if_installed: the advice if it has CRDs, but no workload with access to all namespaces.
        select: checks the scope of the workloads, and leaves out those of other products.
        check_crd: returns a failure if the installed CRD is older than the workloads need.
    """

    title: str
    program: str
    crd: str
    api_version: str
    checks: tuple[str, str, str, str, str]
    oldest: Version
    too_old: str
    if_installed: str
    select: Callable[[Kubectl, list[Workload], Needs], Checked]
    advise: Callable[[Workload], Iterator[Advice]]
    check_permissions: Callable[[Kubectl, Workload, Needs], Result]
    check_crd: Callable[[Manifest], list[Result]] = lambda _: []


def kubernetes(kubectl: Kubectl) -> tuple[Result, bool]:
    """Log in, check the API server's version, and return whether it responded."""
    name = results.KUBERNETES
    try:
        cluster.log_in(kubectl)
        text = _server_version(kubectl)
    except Failure as error:
        fix = "check your kubeconfig, its context and your credentials"
        return failed(name, cluster.cause(error), fix), False
    if _version(text) < _OLDEST_KUBERNETES:
        return failed(name, f"{text} is too old", upgrade(_OLDEST_KUBERNETES)), True
    return passed(name, text), True


def _server_version(kubectl: Kubectl) -> str:
    if kubectl.misroutes_raw:
        version = json.loads(kubectl.run("version", "--output=json"))["serverVersion"]
    else:
        version = json.loads(kubectl.raw("get", "/version"))
    return str(version["gitVersion"])


def check(kubectl: Kubectl, dependency: Dependency, needs: Needs) -> Checked:
    """Check that a dependency handles our objects, in a supported version and as advised."""
    try:
        crd = cluster.read_crd(kubectl, dependency.crd)
        selected = _find(kubectl, dependency, needs) if crd else None
    except Failure as error:
        return Checked(not_checked(cluster.cause(error), *dependency.checks))
    checked = _check_selected(kubectl, dependency, needs, crd, selected)
    outdated = dependency.check_crd(crd) if crd else []
    return Checked([*checked.results, *outdated], checked.workloads)


def _check_selected(
    kubectl: Kubectl,
    dependency: Dependency,
    needs: Needs,
    crd: Manifest | None,
    selected: Checked | None,
) -> Checked:
    running, scope, *others = dependency.checks
    served = [each["name"] for each in crd["spec"]["versions"] if each["served"]] if crd else []
    install = f"install it: see {INSTALL_PAGE}"
    if not crd:
        missing = failed(running, f"{dependency.title} is not installed", install)
    elif dependency.api_version not in served:
        problem = f"the CRD {dependency.crd} does not serve {dependency.api_version}"
        missing = failed(running, problem, upgrade(dependency.oldest))
    elif selected is None:
        watched = f"{dependency.crd} and Secrets in all namespaces"
        problem = f"no Deployment or StatefulSet of it may watch {watched}"
        missing = failed(running, problem, install, dependency.if_installed)
    elif not selected.workloads:
        return Checked([*selected.results, *not_checked(f"see {scope}", running, *others)])
    else:
        checked: list[Result] = []
        for each in selected.workloads:
            checked += _check(kubectl, dependency, each, needs)
        return Checked([checked[0], *selected.results, *checked[1:]], selected.workloads)
    return Checked([missing, *not_checked(f"{running} failed", scope, *others)])


def _find(kubectl: Kubectl, dependency: Dependency, needs: Needs) -> Checked | None:
    selected = None
    for by_label in (True, False):  # listing all workloads is slow on a large cluster
        program, crd = dependency.program, dependency.crd
        if workloads := cluster.find_workloads(kubectl, program, crd, by_label=by_label):
            selected = dependency.select(kubectl, workloads, needs)
            if all(each.state == "passed" for each in selected.results):
                break
    return selected


def pods(kubectl: Kubectl, name: str, deployment: Workload) -> Result:
    """Check that a workload's Pods are ready."""
    if problem := workload.problem(kubectl, deployment.manifest):
        return failed(name, problem.cause, problem.fix)
    return passed(name, f"{deployment} is ready")


def _check(
    kubectl: Kubectl, dependency: Dependency, deployment: Workload, needs: Needs
) -> Iterator[Result]:
    running, _, version_check, flags_check, permissions_check = dependency.checks
    yield pods(kubectl, running, deployment)
    if not (version := image_version(deployment)):
        yield from not_checked("the image has no version in its tag", version_check)
    elif version < dependency.oldest:
        problem = f"{version_text(version)} {dependency.too_old}"
        yield failed(version_check, problem, upgrade(dependency.oldest))
    else:
        yield passed(version_check, version_text(version))
    if deployment.hides_flags:
        yield from not_checked("the flags come from variables or a script", flags_check)
    elif advice := list(dependency.advise(deployment)):
        problem = "; ".join(each.problem for each in advice)
        yield failed(flags_check, problem, *(each.fix for each in advice))
    else:
        yield passed(flags_check, "as advised")
    try:
        yield dependency.check_permissions(kubectl, deployment, needs)
    except Failure as error:
        yield from not_checked(cluster.cause(error), permissions_check)


def image_version(deployment: Workload) -> Version:
    """Return the version in the image's tag; empty if it has none."""
    without_digest = deployment.container["image"].partition("@")[0]
    name_and_tag = without_digest.rpartition("/")[2]
    tag = name_and_tag.partition(":")[2]
    return _version(tag)


def upgrade(oldest: Version) -> str:
    """Return the advice for a version that is too old."""
    return f"upgrade it to {version_text(oldest)} or later"


def _version(text: str) -> Version:
    """Return (1, 32, 4) for `v1.32.4+k3s1`; empty if the text does not start with a version."""
    match = re.match(r"v?(\d+)\.(\d+)\.(\d+)", text)
    return tuple(map(int, match.groups())) if match else ()


def version_text(version: Version) -> str:
    """Return `1.32.4` for (1, 32, 4)."""
    return ".".join(map(str, version))

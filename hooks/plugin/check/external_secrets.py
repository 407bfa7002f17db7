"""Check the scope, the flags and the permissions of External Secrets."""

from collections.abc import Iterator

from hooks.commands import kinds, store_provider
from hooks.commands.check import results
from hooks.commands.check.results import Result, failed, not_checked, passed
from hooks.plugin.check import access, cluster
from hooks.plugin.check.access import Access
from hooks.plugin.check.cluster import Workload
from hooks.plugin.check.prerequisites import (
    INSTALL_PAGE,
    Advice,
    Checked,
    Dependency,
    Needs,
    image_version,
    upgrade,
    version_text,
)
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_TOKEN_CACHE = "enable-vault-token-cache"  # noqa: S105  the name of a flag
_TOKEN_CACHE_SINCE = (2, 3, 0)
_RECONCILERS = {
    "ClusterSecretStore": ("enable-cluster-store-reconciler", "processClusterStore"),
    "SecretStore": ("enable-secret-store-reconciler", "processSecretStore"),
}
"""The flag and the Helm value that turn on each kind of store."""
_ONLY_CONTROLLER = "installCRDs=false,webhook.create=false,certController.create=false"
"""The first release owns the CRDs and the webhook configurations, whose names are fixed."""


def _ignores(workload: Workload, kind: str) -> bool:
    """Return whether an instance leaves ExternalSecrets with this kind of store unsynced."""
    flag, _ = _RECONCILERS[kind]
    if workload.is_on(flag, default=True):
        return False
    return kind == "ClusterSecretStore" or workload.is_on("enable-flood-gate", default=True)


def _limits(workload: Workload, store_kinds: list[str]) -> Iterator[Advice]:
    if namespace := workload.flags.get("namespace"):
        fix = f"remove --namespace from the arguments of {workload} (Helm value scopedNamespace)"
        yield Advice(f"{workload} handles only the namespace {namespace}", fix)
    for kind in store_kinds:
        if _ignores(workload, kind):
            flag, value = _RECONCILERS[kind]
            fix = f"set --{flag}=true in the arguments of {workload} (Helm value {value}=true)"
            yield Advice(f"{workload} ignores {kind}s", fix)


def _select(kubectl: Kubectl, workloads: list[Workload], needs: Needs) -> Checked:
    name = results.EXTERNAL_SECRETS_SCOPE
    store_kinds = [needs.store_kind] if needs.store_kind else list(_RECONCILERS)
    if ours := [each for each in workloads if not any(_limits(each, store_kinds))]:
        if all(each.hides_flags for each in ours):
            return Checked(not_checked("the flags come from variables or a script", name), ours)
        return Checked([passed(name, "it handles all namespaces and the stores")], ours)
    return _select_limited(kubectl, workloads, store_kinds)


def _describe_limits(
    workloads: list[Workload], store_kinds: list[str]
) -> tuple[str, tuple[str, ...]]:
    """Return what the workloads do not handle, and the ways to fix that."""
    limits = [limit for each in workloads for limit in _limits(each, store_kinds)]
    problem = "; ".join(each.problem for each in limits)
    install_another = (
        f"if it belongs to another product, install one more instead, as in {INSTALL_PAGE}, but"
        f" under another release name and namespace, and with --set {_ONLY_CONTROLLER}"
    )
    fix = (*(each.fix for each in limits), install_another)
    return problem, fix


def _select_limited(kubectl: Kubectl, workloads: list[Workload], store_kinds: list[str]) -> Checked:
    """Check workloads that each have a limit. Only warn if they may serve the existing Tenants."""
    name = results.EXTERNAL_SECRETS_SCOPE
    problem, fix = _describe_limits(workloads, store_kinds)
    usable = [each for each in workloads if not all(_ignores(each, kind) for kind in store_kinds)]
    # Without the settings, the kind of store that it does handle may be the right one.
    if unscoped := [each for each in usable if not each.flags.get("namespace")]:
        return Checked([Result(name, "warning", problem, fix)], unscoped)
    try:
        used = _tenant_namespaces(kubectl) if usable else set()
    except Failure as error:
        return Checked(not_checked(f"{problem}; {cluster.cause(error)}", name), usable)
    if used and used <= {each.flags["namespace"] for each in usable}:
        serving = [each for each in usable if each.flags["namespace"] in used]
        return Checked([Result(name, "warning", problem, fix)], serving)
    return Checked([failed(name, problem, *fix)])


def _tenant_namespaces(kubectl: Kubectl) -> set[str]:
    if cluster.read_crd(kubectl, kinds.TENANT.resource) is None:
        return set()
    return set(map(manifests.namespace, kubectl.get(kinds.TENANT.resource, "--all-namespaces")))


def _advise(workload: Workload) -> Iterator[Advice]:
    legacy = f"experimental-{_TOKEN_CACHE}"
    if workload.is_on(_TOKEN_CACHE) or workload.is_on(legacy):
        return
    version = image_version(workload)
    if version and version < EXTERNAL_SECRETS.oldest:
        fix = f"{upgrade(EXTERNAL_SECRETS.oldest)} first; only then set --{legacy}=true"
        yield Advice("its token cache is off, and unsafe in this version", fix)
        return
    # Every version accepts the legacy flag, but the new one stops an older version from starting.
    if version >= _TOKEN_CACHE_SINCE:
        flag = _TOKEN_CACHE
        value = "vault.enableTokenCache"
    else:
        flag = legacy
        value = f"extraArgs.{legacy}"
    fix = f"set --{flag}=true in the arguments of {workload} (Helm value {value}=true)"
    if not version:
        oldest = version_text(EXTERNAL_SECRETS.oldest)
        fix = (
            f"find out its version first, because one before {oldest} {EXTERNAL_SECRETS.too_old}."
            f" Only if it is {oldest} or later, {fix}"
        )
    yield Advice("without its token cache, it logs in for each Secret", fix)


def _check_permissions(kubectl: Kubectl, workload: Workload, needs: Needs) -> Result:
    def request(namespace: str = "", name: str = "") -> Access:
        return Access(workload.account, "create", "", "serviceaccounts/token", namespace, name)

    name = results.EXTERNAL_SECRETS_PERMISSIONS
    if not access.denied(kubectl, [request()]):
        return passed(name, "it may request the tokens with which a store logs in")
    fix = (
        f"allow {workload.account} to create serviceaccounts/token"
        " (Helm value rbac.serviceAccountTokenCreate=true)"
    )
    problem = "it may not request the tokens of all ServiceAccounts"
    if not needs.store_kind:
        return Result(
            name, "warning", f"{problem}, and the supplied stores log in with one", (fix,)
        )
    # The permission can also be granted by name, or in single namespaces.
    stores = _stores(kubectl, needs)
    logins = {
        request(manifests.namespace(each) or account.get("namespace", ""), account.get("name", ""))
        for each in stores
        if (account := _account_of(each))
    }
    denied = access.denied(kubectl, logins)
    if not denied and (unread := _unread_login(stores)):
        return Result(name, "not checked", f"{problem}, and a store has {unread}")
    if stores and not denied:
        return passed(name, "it may request the tokens that the existing stores need")
    # A ClusterSecretStore whose ServiceAccount has no namespace logs in from the namespace of each
    # ExternalSecret, so permission in those with Tenants is enough for now. An empty namespace
    # sorts first, so min(denied) is such a login if there is one.
    if needs.store_kind == "ClusterSecretStore" and denied and not min(denied).namespace:
        used = {request(each, min(denied).name) for each in _tenant_namespaces(kubectl)}
        if used and not access.denied(kubectl, used):
            return Result(name, "warning", f"{problem}, so a new namespace cannot log in", (fix,))
    return failed(name, "it may not request the tokens with which the stores log in", fix)


def _stores(kubectl: Kubectl, needs: Needs) -> list[Manifest]:
    stores = kubectl.get(f"{needs.store_kind.lower()}s.external-secrets.io", "--all-namespaces")
    return [each for each in stores if manifests.name(each) in needs.store_names]


def _unread_login(stores: list[Manifest]) -> str:
    """Describe a login of which it is unknown whether it needs a token; empty if there is none."""
    for provider in map(store_provider.of, stores):
        if not provider.is_known:
            return "an unknown provider"
        if methods := provider.unread_auth:
            return f"the auth method {methods[0]} of the provider {provider.name}"
    return ""


def _account_of(store: Manifest) -> Manifest:
    """Return the reference to the ServiceAccount with whose token a store logs in, if any."""
    return store_provider.of(store).kubernetes_login.get("serviceAccountRef") or {}


EXTERNAL_SECRETS = Dependency(
    title="External Secrets",
    program="external-secrets",
    crd="externalsecrets.external-secrets.io",
    api_version="v1",
    checks=(
        results.EXTERNAL_SECRETS,
        results.EXTERNAL_SECRETS_SCOPE,
        results.EXTERNAL_SECRETS_VERSION,
        results.EXTERNAL_SECRETS_FLAGS,
        results.EXTERNAL_SECRETS_PERMISSIONS,
    ),
    oldest=(0, 17, 0),
    too_old="shares a cached token between namespaces, so one can read another's passwords",
    if_installed="if it is installed, set the Helm values createOperator=true and scopedRBAC=false",
    select=_select,
    advise=_advise,
    check_permissions=_check_permissions,
)

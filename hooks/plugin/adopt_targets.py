"""What `kubectl hooks adopt` applies to. Besides kubectl's forms, it takes NAMESPACE[/NAME]."""

from argparse import Namespace
from dataclasses import dataclass

from hooks.commands import kinds
from hooks.commands.kinds import INSTANCE, LOGIN, POSTGRESQL, TENANT
from hooks.commands.names import Named
from hooks.plugin import selection
from hooks.plugin.kubectl import Kubectl, Usage
from hooks.plugin.selection import Selection
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class Targets:
    """The arguments for `hooks adopt`. Exactly one attribute is set.

    Attributes:
        instance: the value of --instance.
        tenants: one NAMESPACE or NAMESPACE/NAME for each run.
    """

    instance: str | None = None
    tenants: tuple[str, ...] = ()


def resolve(kubectl: Kubectl, arguments: Namespace) -> Targets:
    """Return the targets, or raise Failure.

    A single target is left for the Pod to check, because a dry run needs only permission to exec.
    """
    selected = selection.parse(_in_kubectl_form(kubectl, arguments), POSTGRESQL, bare=TENANT)
    named = selected.named
    if INSTANCE in (*selected.kinds, *(each.kind for each in named)):
        if len(named) != 1:
            raise Usage("name one Instance, and nothing else: pginstance/NAME")
        if selected.namespace:  # unlike kubectl, do not ignore what was meant as a limit
            raise Usage("an Instance covers all namespaces: remove -n")
        return Targets(instance=named[0].name)
    if not (named or selected.is_bulk or selected.namespace):
        raise Usage("specify pgtenant/NAME, pginstance/NAME, -n NAMESPACE, -A or -l")
    return Targets(tenants=_tenants(kubectl, selected))


def accounts(kubectl: Kubectl, targets: Targets) -> list[Manifest]:
    """Read the Tenants that the targets cover, and their logins."""
    resources = f"{TENANT.resource},{LOGIN.resource}"
    if targets.instance:
        listed = kubectl.get(resources, "--all-namespaces")
        covered = {
            _tenant(each)
            for each in listed
            if manifests.spec_text(each, "instanceRef") == targets.instance
        }
    else:
        covered = set(targets.tenants)
        listed = []
        for namespace in {each.partition("/")[0] for each in covered}:
            listed += kubectl.get(resources, f"--namespace={namespace}")
    return [each for each in listed if covered & {_tenant(each), manifests.namespace(each)}]


def _tenants(kubectl: Kubectl, selected: Selection) -> tuple[str, ...]:
    named = selected.named
    is_narrowed = selected.selector or LOGIN in (*selected.kinds, *(each.kind for each in named))
    if len(named) <= 1 and not (selected.all_namespaces or is_narrowed):
        namespace = selected.namespace or kubectl.namespace()
        return ("/".join([namespace, *(each.name for each in named)]),)
    target = _tenant if named or is_narrowed else manifests.namespace
    return tuple(dict.fromkeys(map(target, selected.read(kubectl, [TENANT]))))


def _tenant(account: Manifest) -> str:
    """Return NAMESPACE/NAME of a Tenant, or of the Tenant with which a login is adopted."""
    is_login = account["kind"] == LOGIN.name
    name = account["spec"]["tenantRef"] if is_login else manifests.name(account)
    return f"{manifests.namespace(account)}/{name}"


def _in_kubectl_form(kubectl: Kubectl, arguments: Namespace) -> Namespace:
    """Rewrite --instance, NAMESPACE and NAMESPACE/NAME."""
    words, namespace = arguments.objects, arguments.namespace
    is_bulk = arguments.all or arguments.all_namespaces or arguments.selector
    if arguments.instance is not None:
        words = [*words, f"{INSTANCE.short}/{arguments.instance}"]
    elif len(words) == 1 and not is_bulk:
        first, slash, name = words[0].partition("/")
        if not slash and not namespace:
            words = []
            namespace = first
        elif slash and _is_namespace(kubectl, first, name, namespace):
            if namespace not in (None, first):
                raise Usage(f"{words[0]} is not in the namespace of -n")
            words = [f"{TENANT.short}/{name}"]
            namespace = first
    return Namespace(**vars(arguments) | {"objects": words, "namespace": namespace})


def _is_namespace(kubectl: Kubectl, first: str, name: str, namespace: str | None) -> bool:
    """Return whether FIRST/NAME starts with a namespace, which can be named like a type."""
    kind = kinds.spelled(first)
    if kind is None or first == namespace:
        return bool(first)
    could_be_namespace = first.islower() and "." not in first
    if namespace or not name or not could_be_namespace:
        return False
    if selection.exists(kubectl, Named(TENANT, name), first) is False:
        return False
    if kind in POSTGRESQL and selection.exists(kubectl, Named(kind, name)):
        if kind is TENANT and kubectl.namespace() == first:
            return True
        other = f"{kind.short} {name}"
        raise Usage(f"{first}/{name} is ambiguous: use {other}, or pgtenant {name} -n {first}")
    return True

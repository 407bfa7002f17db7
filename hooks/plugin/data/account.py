"""The Tenant or login that a command connects as, from its status."""

from argparse import Namespace
from collections.abc import Sequence
from dataclasses import dataclass

from hooks.account.reasons import EXPIRED
from hooks.commands import kinds
from hooks.commands.kinds import CliKind
from hooks.plugin import objects, selection
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.objects import Reference
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class Account:
    """An object with the name of its Secret, and the address of its server without any pooler."""

    reference: Reference
    secret: str
    host: str
    port: int


def select(kubectl: Kubectl, arguments: Namespace, accepted: Sequence[CliKind]) -> Account:
    """Return the one object that the command line names."""
    selected = selection.parse(arguments, accepted)
    if len(selected.named) != 1:
        raise Usage("specify one object, such as pgtenant/orders")
    (manifest,) = selected.read(kubectl, accepted)
    reference = Reference.of(manifest)
    status = manifests.status(manifest)
    ready = manifests.condition(manifest, "Ready")
    if ready.get("reason") == EXPIRED:
        raise Failure(f"{reference} has expired: run {command(kubectl, 'why', reference)}")
    if "server" in status:
        secret = status["credential"]["secretRef"]["name"]
        server = status["server"]
        return Account(reference, secret, server["host"], server["port"])
    if ready.get("status") != "True":
        raise Failure(f"{reference} is not Ready: run {command(kubectl, 'why', reference)}")
    raise Failure(
        f"{reference} has no status.server: have the CRDs and the controller upgraded, as in"
        f" docs/operate/upgrade.md, and run {command(kubectl, 'sync', reference)}"
    )


def logins(kubectl: Kubectl, tenant: Reference) -> list[Manifest]:
    """Return the logins of a Tenant, except those that are being deleted."""
    return [
        each
        for each in kubectl.get(kinds.LOGIN.resource, f"--namespace={tenant.namespace}")
        if manifests.spec_text(each, "tenantRef") == tenant.name and not manifests.deleting(each)
    ]


def command(kubectl: Kubectl, name: str, *references: Reference) -> str:
    """Return a command of the plugin for objects of one namespace."""
    names = (f"{objects.SHORT_NAMES[each.kind]}/{each.name}" for each in references)
    return kubectl.command("hooks", name, *names, "-n", references[0].namespace)

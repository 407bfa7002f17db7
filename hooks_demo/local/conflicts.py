"""Find the accounts in a fixture that compete with a new one for a name or a quota."""

import re

from hooks.core.instance_options import MAX_LOGINS
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.spec import child_name
from hooks_demo.local.fixture import LOGIN, TENANT, lookup
from hooks_demo.local.provision import was_provisioned


def conflicting_accounts(
    parent: Manifest, chain: list[Manifest], related: list[Manifest]
) -> list[Manifest]:
    """Return the provisioned accounts that conflict with a new one, each after its Tenant.

    `chain` is the parent's Instance, followed by its Tenant if the parent is a login.
    """
    instance, own = chain[0], chain[-1]
    wanted = _claims(parent, own if parent["kind"] == LOGIN else None)
    provisioned = list(filter(was_provisioned, related))
    tenants = {
        (manifests.namespace(each), manifests.name(each)): each
        for each in provisioned
        if each["kind"] == TENANT and each["spec"]["instanceRef"] == manifests.name(instance)
    }
    conflicting = [each for each in tenants.values() if wanted & _claims(each)]
    has_quota = MAX_LOGINS in manifests.annotations(instance)
    for login in (each for each in provisioned if each["kind"] == LOGIN):
        tenant = tenants.get((manifests.namespace(login), login["spec"]["tenantRef"]))
        shares_quota = has_quota and tenant is own
        if tenant and (wanted & _claims(login, tenant) or shares_quota):
            conflicting += [login] if tenant in conflicting else [tenant, login]
    return conflicting


def _claims(obj: Manifest, tenant: Manifest | None = None) -> set[tuple[str, ...]]:
    """Return the names that a Tenant, or a login of this Tenant, uses or requests."""

    def effective(each: Manifest, *keys: str) -> str:
        return str(lookup(each, "status", *keys) or lookup(each, "spec", *keys) or "")

    name = manifests.name(obj)
    if tenant is not None:
        owner = effective(tenant, "loginRole") or manifests.name(tenant)
        return {("role", effective(obj, "loginRole") or re.sub(r"\W", "_", f"{owner}_{name}"))}
    given = obj if was_provisioned(obj) else {"spec": obj["spec"]}
    secret = lookup(given, "status", "credential", "secretRef", "name") or lookup(
        obj, "spec", "credential", "secretName"
    )
    return {
        ("database", effective(given, "database") or name),
        ("role", effective(given, "loginRole") or name),
        (
            "Secret",
            manifests.namespace(obj),
            secret or child_name(obj["spec"]["instanceRef"], name),
        ),
    }

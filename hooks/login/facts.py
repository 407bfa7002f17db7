"""What is so, read live: first the Tenant, then what a Tenant's own sync reads too."""

from __future__ import annotations

from dataclasses import replace

from hooks.account import deletion
from hooks.account.deletion import Remaining
from hooks.account.facts import Facts, Previous, look, named_instance, reachable
from hooks.account.spec import Identity, Spec
from hooks.clients import TENANTS, Credential, Row, Snapshot
from hooks.clients.instances import InstanceSession
from hooks.core import manifests
from hooks.core.errors import EffectError, read_or_error
from hooks.core.manifests import Manifest
from hooks.login.spec import within


def gather(spec: Spec, previous: Previous, access: InstanceSession) -> Facts:
    """Look at everything that a login's sync needs, in the order in which the gates ask."""
    facts = Facts(spec=spec, previous=previous, now=access.services.now.timestamp())
    tenant = read_or_error(lambda: _tenant(spec.identity, access))
    if not isinstance(tenant, dict) or manifests.deleting(tenant):
        return replace(facts, owner=tenant if isinstance(tenant, EffectError) else None)
    name = str(tenant["spec"]["instanceRef"])
    instance = read_or_error(lambda: named_instance(name, access))
    facts = replace(facts, spec=replace(spec, instance=name), instance=instance)
    if not reachable(instance):
        return facts
    owner = read_or_error(lambda: access.admin().tenants.rows.row(manifests.uid(tenant)))
    facts = replace(facts, owner=owner)
    if not isinstance(owner, Row):
        return facts
    return look(replace(facts, spec=within(spec, owner)), access)


def gather_remaining(before: Remaining, access: InstanceSession) -> Remaining:
    """Look at what is left, and at who can take the login's rights back."""
    tenant = read_or_error(lambda: _tenant(before.identity, access))
    if isinstance(tenant, EffectError):
        return replace(before, instance=tenant)
    if tenant is not None:
        before = replace(before, instance_name=str(tenant["spec"]["instanceRef"]))
    remaining = deletion.gather(before, access)
    row, role = remaining.row, remaining.role
    if row is None and tenant is not None:
        owner = read_or_error(lambda: access.admin().tenants.rows.row(manifests.uid(tenant)))
        return _without_row(replace(remaining, owner=owner), access)
    if row is None or role is None:
        return remaining
    return replace(
        remaining,
        owner=read_or_error(lambda: access.admin().tenants.rows.of_database(row.database)),
        rights_in=read_or_error(lambda: access.admin().logins.roles.rights_in(role.oid)),
    )


def _without_row(remaining: Remaining, access: InstanceSession) -> Remaining:
    """Look whether there is a role for the credential of a login that the registry has not."""
    server, credential = remaining.server, remaining.credential
    login = credential.login if isinstance(credential, Credential) else None
    if login is None or not isinstance(server, Snapshot):
        return remaining
    role = read_or_error(lambda: access.admin().logins.roles.role(login.username))
    if isinstance(role, EffectError):
        return replace(remaining, server=role)
    return replace(remaining, server=replace(server, role=role))


def _tenant(identity: Identity, access: InstanceSession) -> Manifest | None:
    return access.services.kubernetes.get(TENANTS, identity.tenant, identity.namespace)

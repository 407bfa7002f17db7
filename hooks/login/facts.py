"""The observed state of a PostgreSQLLogin."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hooks.account import deletion
from hooks.account import facts as account
from hooks.account.deletion import DeletionFacts
from hooks.account.facts import Observed, Previous
from hooks.account.session import AccountSession
from hooks.account.spec import Config, Identity
from hooks.clients import TENANTS, Credential, Row, Snapshot
from hooks.core import manifests
from hooks.core.errors import EffectError, read_or_error
from hooks.core.manifests import Manifest
from hooks.login.spec import LOGIN, LoginSpec, child_name, recovery


@dataclass(frozen=True, slots=True)
class LoginFacts(Observed):
    """An account, and the Tenant in whose database it has privileges."""

    spec: LoginSpec
    tenant: Manifest | EffectError | None
    tenant_row: Row | EffectError | None = None

    @property
    def owner(self) -> Row:
        """The Tenant's row, for gates after TenantReady."""
        assert isinstance(self.tenant_row, Row)  # noqa: S101  guaranteed by the order of the gates
        return self.tenant_row


def gather(spec: LoginSpec, previous: Previous, session: AccountSession) -> LoginFacts:
    """Observe everything that a sync needs."""
    tenant = _read_tenant(spec.identity, spec.tenant, session)
    if not isinstance(tenant, dict) or manifests.deleting(tenant):
        return LoginFacts(spec, tenant)
    instance = account.read_instance(tenant["spec"]["instanceRef"], session)
    if not account.is_reachable(instance):
        return LoginFacts(spec, tenant, instance=instance)
    row = read_or_error(lambda: session.admin().tenants.rows.row(manifests.uid(tenant)))
    if not isinstance(row, Row):
        return LoginFacts(spec, tenant, row, instance=instance, observation=row)
    found = read_or_error(lambda: account.observe(spec.account(row), previous, instance, session))
    return LoginFacts(spec, tenant, row, instance=instance, observation=found)


def refresh(facts: LoginFacts, session: AccountSession) -> LoginFacts:
    """Observe again after the last action."""
    observation = read_or_error(lambda: account.refresh(facts.account, session))
    return replace(facts, observation=observation)


@dataclass(frozen=True, slots=True)
class LoginDeletion:
    """What is left of a login; `granted_in` has the OIDs of databases with its privileges."""

    account: DeletionFacts
    tenant_row: Row | EffectError | None = None
    granted_in: frozenset[int] | EffectError = frozenset()


def gather_deletion(
    parent: Manifest, tenant_name: str, config: Config, session: AccountSession
) -> LoginDeletion:
    """Observe what is left, and the Tenant whose role can revoke the privileges."""
    identity = Identity.of(LOGIN, parent)
    left = DeletionFacts(
        identity,
        Previous.of(parent),
        recovery(identity, tenant_name, config),
        config.kv_path(identity.namespace, tenant_name, identity.name),
        instance_name=(parent.get("status") or {}).get("instance"),  # the Tenant may be deleted
    )
    tenant = _read_tenant(identity, tenant_name, session)
    if isinstance(tenant, EffectError):
        return LoginDeletion(replace(left, instance=tenant))
    if tenant is not None:
        left = replace(left, instance_name=tenant["spec"]["instanceRef"])
    left = deletion.observe(left, session, lambda row: child_name(row.name))
    row, role = left.row, left.role
    if row is None and tenant is not None:
        owner = read_or_error(lambda: session.admin().tenants.rows.row(manifests.uid(tenant)))
        return LoginDeletion(_with_unregistered_role(left, session), owner)
    if row is None or role is None:
        return LoginDeletion(left)
    owner = read_or_error(lambda: session.admin().tenants.rows.of_database(row.database))
    granted_in = read_or_error(lambda: session.accounts().roles.rights_in(role.oid))
    return LoginDeletion(left, owner, granted_in)


def _with_unregistered_role(left: DeletionFacts, session: AccountSession) -> DeletionFacts:
    """Look up the role by the username in the credential, for a login without a row."""
    server = left.server
    stored = left.credential.login if isinstance(left.credential, Credential) else None
    if stored is None or not isinstance(server, Snapshot):
        return left
    role = read_or_error(lambda: session.accounts().roles.role(stored.username))
    return replace(
        left, server=role if isinstance(role, EffectError) else replace(server, role=role)
    )


def _read_tenant(
    login: Identity, name: str, session: AccountSession
) -> Manifest | EffectError | None:
    return read_or_error(lambda: session.services.kubernetes.get(TENANTS, name, login.namespace))

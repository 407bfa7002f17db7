"""The writes of an adoption. It can be interrupted after any of them, and repeated."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import TypeGuard

from hooks.account.credential import refill
from hooks.account.credential.gates import generate, take_over
from hooks.account.facts import AccountFacts
from hooks.clients import Admin, Credentials, CredentialStore, Row, StoredCredential
from hooks.clients.postgres.admin import Accounts
from hooks.clients.postgres.registry.rows import Rows
from hooks.tenant.adopt.model import Plan


def apply(plan: Plan, facts: AccountFacts, admin: Admin, store: CredentialStore) -> None:
    """Write OpenBao first and the Tenant's row last, so that a sync never finds the row alone."""
    row = plan.row
    assert row is not None  # noqa: S101  the plan has steps
    is_new = plan.has_step("credential", "moved") or plan.replaces_password
    credentials = generate(row.role) if is_new else plan.verified
    _write_to_openbao(plan, row, credentials, facts, store)
    _write_to_server(plan, row, credentials, admin)


def _write_to_openbao(
    plan: Plan,
    row: Row,
    credentials: Credentials | None,
    facts: AccountFacts,
    store: CredentialStore,
) -> None:
    """Give the credential to the Tenant, and destroy the previous Tenant's at another path."""
    owner = facts.spec.identity.owner(row.instance_name, row.instance_uid)
    stored = refill.stored(facts.credential_finding)
    if is_taken_over(stored, row, plan.former):
        take_over(store, row, stored, owner)
    else:
        write_credential(store, row.kv_path, stored, owner, credentials)
    if plan.has_step("revert"):
        approve_restored(store, row.kv_path, stored)
    former = plan.former
    if former and former.kv_path != row.kv_path:
        old = store.read(former.kv_path)
        if old is not None and old.owner.get("tenant-uid") == former.uid:
            store.destroy(former.kv_path)


def _write_to_server(plan: Plan, row: Row, credentials: Credentials | None, admin: Admin) -> None:
    """Lock out the roles that must lose their access, then register the database."""
    former = plan.former
    moves_role = plan.has_step("moved") and row.role_oid is not None
    if former and former.role_oid is not None and plan.has_step("lost"):
        # Its members could otherwise connect to the new database while that is being prepared.
        admin.tenants.roles.drop_role(row.role, oid=former.role_oid)
    for login in admin.logins.rows.in_database(row.database):
        # The end of a pending revocation must not reopen a login that is shut out next.
        if login.namespace != row.namespace and login.rotation.reopens:
            admin.logins.slots.record(login, partial(replace, reopens=frozenset()))
        if login.namespace != row.namespace and login.cluster.closed:  # nor must a later adoption
            admin.logins.rows.record_cluster(login, replace(login.cluster, closed=frozenset()))
    approved = plan.slots_to_disable
    admin.logins.roles.forbid_logins_elsewhere(row.database, row.namespace, approved=approved)
    if former and (moves_role or plan.retires_predecessor):
        row = retire_roles(row, former, admin.tenants)
    # After an import, a sync neither sets LOGIN nor replaces an md5 hash, so do both here.
    is_reset = plan.has_step("imported") and plan.has_step("credential")
    admin.adoption.take_over(
        row,
        former=former.uid if former else "",
        keep=plan.keep,
        credentials=row.credentials(credentials) if credentials and is_reset else None,
    )
    if credentials and moves_role:
        admin.tenants.slots.enable(row, row.credentials(credentials))  # or the next sync does


def is_taken_over(
    stored: StoredCredential | None, row: Row, former: Row | None
) -> TypeGuard[StoredCredential]:
    """Return whether a credential is neither the object's own nor that of the adopted row.

    The preflight checks allow that only for an unused path.
    """
    owners = (row.uid, former.uid) if former else (row.uid,)
    return stored is not None and stored.owner.get("tenant-uid") not in owners


def write_credential(
    store: CredentialStore,
    path: str,
    stored: StoredCredential | None,
    owner: Mapping[str, str],
    credentials: Credentials | None,
) -> None:
    """Write the ownership metadata, and the credentials if there are any, unless they match."""
    if stored and dict(stored.owner) != owner:
        store.reassign(path, owner, was=stored.owner.get("tenant-uid", ""))
    if credentials and (stored is None or stored.credentials != credentials):
        latest = stored or store.reserve(path, owner)
        store.store(path, credentials, after=latest.version)


def approve_restored(store: CredentialStore, path: str, stored: StoredCredential | None) -> None:
    """Store a restored credential again. A sync sets a newly written version on the role."""
    assert stored and stored.credentials  # noqa: S101, PT018  otherwise the step is `credential`
    store.store(path, stored.credentials, after=stored.version)


def retire_roles[R: Rows](row: Row, former: Row, accounts: Accounts[R]) -> Row:
    """Invalidate the previous owner's passwords and end its sessions; return the updated row."""
    members = accounts.slots.members(row).recorded
    record = (accounts.rows.row(former.uid) or former).cluster
    for name, member in members.items():
        # The NOLOGIN of a closing is no administrator's lock, which a retirement would leave alone.
        role = replace(member.role, can_login=member.role.can_login or record.has_closed(name))
        accounts.slots.retire(former, name, replace(member, role=role))
    retired = (accounts.rows.row(former.uid) or former).rotation
    return replace(row, rotation=replace(retired, slots=row.rotation.slots))

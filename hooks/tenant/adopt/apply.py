"""The writes of an adoption. It can be interrupted after any of them, and repeated."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from hooks.account.credential import refill
from hooks.account.credential.gates import generate
from hooks.account.facts import AccountFacts
from hooks.clients import Admin, Credentials, CredentialStore, Row, StoredCredential
from hooks.tenant.adopt.model import Plan


def apply(plan: Plan, facts: AccountFacts, admin: Admin, store: CredentialStore) -> None:
    """Write OpenBao first and the Tenant's row last, so that a sync never finds the row alone."""
    row, former = plan.row, plan.former
    assert row is not None  # noqa: S101  the plan has steps
    credentials = generate(row.role) if plan.has_step("credential", "moved") else plan.verified
    owner = facts.spec.identity.owner(row.instance_name, row.instance_uid)
    found = refill.stored(facts.credential_finding)
    write_credential(store, row.kv_path, found, owner, credentials)
    if plan.has_step("revert"):
        approve_restored(store, row.kv_path, found)
    if former and former.kv_path != row.kv_path:
        old = store.read(former.kv_path)
        if old is not None and old.owner.get("tenant-uid") == former.uid:
            store.destroy(former.kv_path)
    if former and former.role_oid is not None and plan.has_step("lost"):
        # Its members could otherwise connect to the new database while that is being prepared.
        admin.tenants.roles.drop_role(row.role, oid=former.role_oid)
    admin.logins.roles.forbid_logins_elsewhere(row.database, row.namespace)
    if former and plan.has_step("moved") and row.role_oid is not None:
        row = _retire_roles(row, former, admin)
    # After an import, a sync neither sets LOGIN nor replaces an md5 hash, so do both here.
    is_reset = plan.has_step("imported") and plan.has_step("credential")
    admin.adoption.take_over(
        row,
        former=former.uid if former else "",
        keep=plan.keep,
        credentials=row.credentials(credentials) if credentials and is_reset else None,
    )
    if credentials and plan.has_step("moved") and row.role_oid is not None:
        admin.tenants.slots.enable(row, row.credentials(credentials))  # or the next sync does


def write_credential(
    store: CredentialStore,
    path: str,
    found: StoredCredential | None,
    owner: Mapping[str, str],
    credentials: Credentials | None,
) -> None:
    """Write the ownership metadata, and the credentials if there are any, unless they match."""
    if found and dict(found.owner) != owner:
        store.reassign(path, owner, was=found.owner.get("tenant-uid", ""))
    if credentials and (found is None or found.credentials != credentials):
        store.store(path, credentials, after=(found or store.reserve(path, owner)).version)


def approve_restored(store: CredentialStore, path: str, found: StoredCredential | None) -> None:
    """Store a restored credential again. A sync sets a newly written version on the role."""
    assert found and found.credentials  # noqa: S101, PT018  otherwise the step is `credential`
    store.store(path, found.credentials, after=found.version)


def _retire_roles(row: Row, former: Row, admin: Admin) -> Row:
    """Invalidate the previous Tenant's passwords and end its sessions; return the updated row."""
    for name, member in admin.tenants.slots.members(row).recorded.items():
        admin.tenants.slots.retire(former, name, member)
    retired = (admin.tenants.rows.row(former.uid) or former).rotation
    return replace(row, rotation=replace(retired, slots=row.rotation.slots))

"""The writes of an adoption. It can be interrupted after any of them, and repeated."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from hooks.account.credential import generate
from hooks.account.facts import AccountFacts
from hooks.clients import Admin, CredentialStore, Row, StoredCredential
from hooks.tenant.adopt.model import Plan


def apply(plan: Plan, facts: AccountFacts, admin: Admin, store: CredentialStore) -> None:
    """Write OpenBao first and the Tenant's row last, so that a sync never finds the row alone."""
    row, former = plan.row, plan.former
    assert row is not None  # noqa: S101  the plan has steps
    credentials = generate(row.role) if plan.has_step("credential", "moved") else plan.verified
    owner = facts.spec.identity.owner(row.instance_name, row.instance_uid)
    found = facts.credential if isinstance(facts.credential, StoredCredential) else None
    if found and dict(found.owner) != owner:
        store.reassign(row.kv_path, owner, was=found.owner.get("tenant-uid", ""))
    if credentials and (found is None or found.credentials != credentials):
        store.store(
            row.kv_path, credentials, after=(found or store.reserve(row.kv_path, owner)).version
        )
    if former and former.kv_path != row.kv_path:
        old = store.read(former.kv_path)
        if old is not None and old.owner.get("tenant-uid") == former.uid:
            store.destroy(former.kv_path)
    if former and former.role_oid is not None and plan.has_step("lost"):
        # Its members could otherwise connect to the new database while that is being prepared.
        admin.tenants.roles.drop_role(row.role, oid=former.role_oid)
    apply_to_logins(plan, admin)
    admin.logins.roles.forbid_logins_elsewhere(row.database, row.namespace)
    if former and plan.has_step("moved"):
        row = _retire_slots(row, former, admin)
    # After an import, a sync neither sets LOGIN nor replaces an md5 hash, so do both here.
    is_reset = plan.has_step("imported") and plan.has_step("credential")
    admin.adoption.take_over(
        row,
        former=former.uid if former else "",
        keep=plan.keep,
        credentials=row.credentials(credentials) if credentials and is_reset else None,
    )


def apply_to_logins(plan: Plan, admin: Admin) -> None:
    """Record the current OIDs of the PostgreSQLLogins' roles and slots."""
    if plan.logins:
        admin.logins.rows.adopt_logins(plan.logins)
    for row in plan.login_slots:
        admin.logins.slots.record(row, partial(replace, slots=row.rotation.slots))


def _retire_slots(row: Row, former: Row, admin: Admin) -> Row:
    """Retire the slots, whose passwords the previous namespace knows; return the updated row."""
    retired = set(row.rotation.retired)
    for name, member in admin.tenants.slots.members(row).items():
        if member.is_member and name in row.rotation.slots:
            admin.tenants.slots.retire(former, name, member)
            retired.add(name)
    return replace(row, rotation=replace(row.rotation, retired=frozenset(retired)))

"""The checks that every adoption passes before its first write. They do no I/O."""

from __future__ import annotations

from collections.abc import Iterator

from hooks.account.facts import AccountFacts
from hooks.clients import Credential, Row
from hooks.tenant.adopt.model import Plan
from hooks.tenant.facts import TenantFacts


def problems(tenant: TenantFacts, draft: Plan, instances: frozenset[str]) -> Iterator[str]:
    """Yield everything that prevents the adoption, each with its fix."""
    facts, former = tenant.account, draft.former
    if former is not None:
        yield from _registry(facts, former, instances)
    owners = {facts.spec.identity.uid, former.uid if former else ""}
    conflicts = [row for row in facts.server.conflicts if row.uid not in owners]
    for row in conflicts:
        yield (
            f"database {row.database!r} or its role is registered for another Tenant: choose"
            " another name"
        )
    if conflicts:  # do not advise changes to another Tenant's role or database
        return
    yield from _renamed(facts) or _catalog(facts, former)
    credential = facts.credential
    if isinstance(credential, Credential) and credential.owner.get("tenant-uid") not in owners:
        yield (
            f"OpenBao path {facts.spec.kv_path} has another owner: find out whose credential it is,"
            " then delete its metadata"
        )


def _registry(facts: AccountFacts, former: Row, instances: frozenset[str]) -> Iterator[str]:
    for path, recorded, wanted in (
        ("spec.database", former.database, facts.spec.database),
        ("spec.loginRole", former.role, facts.spec.role),
        ("spec.instanceRef", former.instance_name, facts.spec.instance),
    ):
        if recorded != wanted:
            yield f"{path} was {recorded!r}: set it back first"
    if former.state == "deleting":
        yield "its deletion has begun: let it finish, or delete its row from the registry"
    if former.instance_uid != facts.instance.uid and former.instance_uid in instances:
        yield "the PostgreSQLInstance that is recorded in the registry still exists"


def _renamed(facts: AccountFacts) -> list[str]:
    """Report a recorded object that was renamed, unless another one has taken its name."""
    spec, server = facts.spec, facts.server
    return [
        f"the recorded {kind} was renamed to {renamed!r}: run"
        f' ALTER {kind.upper()} "{renamed}" RENAME TO "{name}"'
        for kind, name, found, renamed in (
            ("role", spec.role, server.role, server.renamed_role),
            ("database", spec.database, server.database, server.renamed_database),
        )
        if found is None and renamed is not None
    ]


def _catalog(facts: AccountFacts, former: Row | None) -> Iterator[str]:
    spec, role, database = facts.spec, facts.server.role, facts.server.database
    if role is None or database is None:
        if role is not None and former is not None and role.oid == former.role_oid:
            return  # its owner dropped the database, and the role is recreated too
        if role is not None or database is not None:
            missing, left = ("role", "database") if role is None else ("database", "role")
            yield f"the {missing} does not exist: restore it, or drop the {left} as well"
        return
    if role.attributes:
        yield f"role {spec.role!r} has the disallowed attribute {min(role.attributes)}"
    if database.owner_oid != role.oid:
        yield (
            f"database {spec.database!r} is not owned by role {spec.role!r}: run"
            f' ALTER DATABASE "{spec.database}" OWNER TO "{spec.role}"'
        )

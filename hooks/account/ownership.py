"""Whose is it? Nothing is made, changed or dropped before this is answered.

A name is no proof. The proofs are the registry row with the UIDs of the object and its Instance,
the OIDs in that row, the UID in the credential's custom metadata, and the owner that controls the
ExternalSecret. The row is written before anything else is made, and only when nobody else claims
the names.
"""

from __future__ import annotations

from hooks.account.facts import Facts, intent
from hooks.account.reasons import (
    CONFLICT,
    DEPENDENCY_UNAVAILABLE,
    IMMUTABLE_FIELD,
    PROVISIONING_FAILED,
)
from hooks.account.writes import DiscardRow, InsertRow, Provision, ReviveRow, RewriteRow
from hooks.clients import Credential, Row, Secret
from hooks.core import manifests
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Act, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError

NAME_TAKEN = ": choose another name"
"""How a message ends when nothing else helps, since an object that is there has the name."""


def registered(facts: Facts) -> Verdict[Provision]:
    """The registry row is ours, and says what the spec says."""
    row = facts.the_server.row
    return _unregistered(facts) if row is None else _own_row(facts, row)


def _unregistered(facts: Facts) -> Verdict[Provision]:
    """Judge an object of which the registry knows nothing."""
    instance, server = facts.the_instance, facts.the_server
    credential = facts.credential
    if isinstance(credential, Credential) and facts.spec.identity.owns(credential):
        before = credential.owner.get("instance", "")
        if before != instance.name:
            return _another_instance(facts, before)
    if facts.previous.provisioned:
        # Inconclusive, so that the phase stays: if it fell, the next look would see a new Tenant.
        return Wait(
            CONFLICT,
            f"status shows a provisioned {_made_for(facts)}, but the registry of"
            f" PostgreSQLInstance {instance.name} has no row of this {facts.spec.identity.who}:"
            " point spec.endpoint of the Instance back to its old server, or"
            + facts.spec.way_out("lost", ", if that server is lost and an empty database will do,"),
            inconclusive=True,
        )
    unused = next(
        (row for row in server.conflicts if _of_earlier(facts, row) and _unused(row)), None
    )
    if unused is not None:
        return Act(DiscardRow(unused.uid), PROVISIONING_FAILED, "removing an unused registry row")
    obstacle = (
        rival(facts)
        or _credential_obstacle(facts)
        or catalog_stranger(facts)
        or object_stranger(facts)
        or gone(facts)
    )
    return obstacle or Act(
        InsertRow(intent(facts.spec, instance)),
        PROVISIONING_FAILED,
        "recording the names in the registry",
    )


def _made_for(facts: Facts) -> str:
    """Return what messages call that which is made first of all."""
    return "database" if facts.spec.access is None else "role"


def _of_earlier(facts: Facts, row: Row) -> bool:
    """Say whether the row is of an earlier object of this name, which is gone for certain."""
    identity = facts.spec.identity
    return (row.namespace, row.name) == (identity.namespace, identity.name)


def _unused(row: Row) -> bool:
    """Say whether nothing was ever made for this row, so that it claims nothing."""
    return row.role_oid is None and row.database_oid is None


def _another_instance(facts: Facts, before: str) -> Stuck:
    if facts.spec.access is not None:
        return Stuck(
            CONFLICT,
            f"the role is on PostgreSQLInstance {before}, and the Tenant is on another one now:"
            + facts.spec.way_out("instance"),
        )
    return Stuck(
        IMMUTABLE_FIELD,
        f"spec.instanceRef was {before!r} when the names were recorded and cannot change: set it"
        " back",
    )


def _credential_obstacle(facts: Facts) -> Stuck | Wait | None:
    credential = facts.credential
    if isinstance(credential, EffectError):
        return Wait.on(credential, reason=DEPENDENCY_UNAVAILABLE)
    if credential is None or never_used(facts, credential):
        return None
    if not facts.spec.identity.owns(credential):
        return foreign_credential(facts)
    return Stuck(
        CONFLICT,
        f"OpenBao holds a credential of this {facts.spec.identity.who} at {facts.spec.kv_path}, but"
        f" the registry has no row of it: the server was restored or lost;{_see(facts)}",
    )


def _see(facts: Facts) -> str:
    """Return how to find out what can be done."""
    if not facts.spec.adopt:
        return facts.spec.way_out("")
    return f" see what can be done by {facts.spec.adopt.removesuffix(' --apply')}"


def _own_row(facts: Facts, row: Row) -> Verdict[Provision]:
    """Judge the row of this very object."""
    fault = _row_fault(facts, row)
    if fault is not None:
        return fault
    changed = _changed(facts, row)
    if changed:
        return _edited(facts, row, changed)
    if row.state == "unmanaged":
        return gone(facts) or Act(
            ReviveRow(row.uid), PROVISIONING_FAILED, "taking the registry row back under management"
        )
    return Met()


def _row_fault(facts: Facts, row: Row) -> Stuck | Wait | None:
    instance = facts.the_instance
    if row.instance_name != instance.name:
        return _another_instance(facts, row.instance_name)
    if row.instance_uid != instance.uid:
        return Stuck(
            CONFLICT,
            f"the {_made_for(facts)} belongs to an earlier PostgreSQLInstance {instance.name}"
            " (another UID):" + facts.spec.way_out("instance", " if it is the same server,"),
        )
    if row.state == "deleting":
        return Wait(
            RECONCILING, f"this {facts.spec.identity.who} is being deleted", inconclusive=True
        )
    if row.kv_path != facts.spec.kv_path:
        return Stuck(
            CONFLICT,
            f"the credential was stored at {row.kv_path} and would now be at"
            f" {facts.spec.kv_path}: set the base path of the deployment back",
        )
    return None


def _edited(facts: Facts, row: Row, changed: list[str]) -> Verdict[Provision]:
    if _nothing_made(facts, row):
        return (
            rival(facts)
            or object_stranger(facts)
            or Act(
                RewriteRow(intent(facts.spec, facts.the_instance)),
                PROVISIONING_FAILED,
                "recording the changed names",
            )
        )
    if isinstance(facts.credential, EffectError) and row.role_oid is None:
        return Wait.on(facts.credential, reason=DEPENDENCY_UNAVAILABLE)
    return Stuck(IMMUTABLE_FIELD, "; ".join(changed))


def _changed(facts: Facts, row: Row) -> list[str]:
    spec = facts.spec
    changed = [
        f"{path} was {before!r} when the {_made_for(facts)} was provisioned and cannot change:"
        " set it back"
        for path, before, now in (
            (
                "spec.database" if spec.access is None else "the database of spec.tenantRef",
                row.database,
                spec.database,
            ),
            ("spec.loginRole", row.role, spec.role),
            ("spec.credential.secretName", row.secret_name, spec.secret_name),
        )
        if before != now
    ]
    removed = ", ".join(sorted(facts.installed - spec.extensions))
    if removed:
        changed.append(
            f"spec.extensions: {removed} was installed and can only be added to, nothing was"
            " dropped: list it again"
        )
    return changed


def _nothing_made(facts: Facts, row: Row) -> bool:
    return (
        row.state == "planned"
        and row.role_oid is None
        and facts.credential is None
        and facts.the_server.role is None
        and facts.external_secret is None
    )


def not_administered(role: str) -> str:
    """Say that the admin role lacks its membership of a role; the error says why."""
    return f"the admin role may not act as role {role!r}"


def foreign_credential(facts: Facts) -> Stuck:
    """Report a credential that carries another UID, or none."""
    who = facts.spec.identity.who
    return Stuck(
        CONFLICT,
        f"OpenBao path {facts.spec.kv_path} belongs to somebody else (its custom metadata does not"
        f" name this {who}): choose another {who} name, or find out whose credential it is",
    )


def never_used(facts: Facts, credential: Credential) -> bool:
    """Say whether the credential was made for an earlier object of this name that got no role.

    The registry of the same Instance has no row of that one, so no server knows the password.
    """
    owner, identity = credential.owner, facts.spec.identity
    return (
        owner.get("tenant-uid") not in {None, identity.uid}
        and (owner.get("tenant-namespace"), owner.get("tenant-name"))
        == (identity.namespace, identity.name)
        and owner.get("instance-uid") == facts.the_instance.uid
        and all(row.uid != owner["tenant-uid"] for row in facts.the_server.conflicts)
    )


def rival(facts: Facts) -> Stuck | None:
    """Report a registry row of another UID that claims one of our names."""
    return _rival_tenant(facts) if facts.spec.access is None else _rival_login(facts)


def _rival_tenant(facts: Facts) -> Stuck | None:
    """Report a Tenant that has a name of this one.

    Whose it is is told only to people of the same namespace.
    """
    identity, dropped = facts.spec.identity, facts.the_server.database is None
    for row in facts.the_server.conflicts:
        what = _claimed(facts, row)
        if (row.namespace, row.name) != (identity.namespace, identity.name):
            near = row.namespace == identity.namespace
            who = f"Tenant {row.name}" if near else "another Tenant"
            if row != retained_elsewhere(facts):
                return Stuck(CONFLICT, f"{what} is registered for {who}{NAME_TAKEN}")
            word = "lost" if dropped else "moved"
            return Stuck(
                CONFLICT,
                f"{what} is registered for {who}: choose another name, or, if this Tenant takes its"
                f" place, run {facts.spec.adopt} {word}",
            )
        if row.state == "unmanaged" and dropped:
            return Stuck(
                CONFLICT,
                f"{what} was retained by an earlier Tenant of this name, and dropped since: choose"
                f" another name, or, if an empty one will do, run {facts.spec.adopt} lost",
            )
        if row.instance_uid == facts.the_instance.uid and row.state == "unmanaged":
            return Stuck(
                CONFLICT,
                f"{what} was retained by an earlier Tenant of this name: choose another name, or,"
                f" if this Tenant may have the data, run {facts.spec.adopt} retained",
            )
        return Stuck(
            CONFLICT,
            f"{what} is registered for an earlier Tenant of this name: choose another name, or see"
            f" what can be done by {facts.spec.adopt.removesuffix(' --apply')}",
        )
    return None


def _rival_login(facts: Facts) -> Stuck | None:
    """Report another login that has the name of our role."""
    identity = facts.spec.identity
    for row in facts.the_server.conflicts:
        near = row.namespace == identity.namespace
        who = f"login {row.name}" if near else "another login"
        return Stuck(
            CONFLICT,
            f"role {row.role!r} is registered for {who}: choose another spec.loginRole",
        )
    return None


def retained_elsewhere(facts: Facts) -> Row | None:
    """Return the row of this database if a Tenant of another name or namespace retained it."""
    spec = facts.spec
    return next(
        (
            row
            for row in facts.the_server.conflicts
            if row.state == "unmanaged" and (row.database, row.role) == (spec.database, spec.role)
        ),
        None,
    )


def _claimed(facts: Facts, row: Row) -> str:
    if row.role == facts.spec.role and row.database != facts.spec.database:
        return f"role {row.role!r}"
    if row.secret_name == facts.spec.secret_name and row.database != facts.spec.database:
        return f"Secret {row.secret_name!r}"
    return f"database {row.database!r}"


def catalog_stranger(facts: Facts) -> Stuck | None:
    """Report a database or role of our name while the registry has no row of ours."""
    server, who = facts.the_server, facts.spec.identity.who
    database = server.database if facts.spec.access is None else None
    for kind, there in (("database", database), ("role", server.role)):
        if there is not None:
            return Stuck(
                CONFLICT,
                f"a {kind} of this name exists on the server and was not created for this {who}:"
                f" choose another name, or have the {kind} removed",
            )
    return None


def object_stranger(facts: Facts) -> Stuck | Wait | None:
    """Judge the names of the ExternalSecret and, until there is one, of the Secret."""
    spec, observed, secret = facts.spec, facts.external_secret, facts.secret
    if isinstance(observed, EffectError):
        return Wait.on(observed, reason=DEPENDENCY_UNAVAILABLE)
    if observed is not None:
        if manifests.controller_uid(observed) == spec.identity.uid:
            return None
        # What an earlier Tenant controlled goes by itself.
        verdict = Wait if manifests.controller_uid(observed) else Stuck
        return verdict(
            CONFLICT,
            f"ExternalSecret {spec.external_secret_name} exists and is not controlled by this"
            f" {spec.identity.who}: remove it",
        )
    if isinstance(secret, EffectError):
        return Wait.on(secret, reason=DEPENDENCY_UNAVAILABLE)
    if isinstance(secret, Secret):
        verdict = Wait if secret.controller_uid else Stuck
        return verdict(
            CONFLICT,
            f"Secret {spec.secret_name} exists and was not projected for this {spec.identity.who}:"
            " remove it, or set spec.credential.secretName",
        )
    return None


def gone(facts: Facts) -> Wait | None:
    """Report an object that is not there any more: a late call must not bring it back."""
    if isinstance(facts.live, EffectError):
        return Wait.on(facts.live, reason=DEPENDENCY_UNAVAILABLE)
    if facts.live is False:
        return Wait(
            RECONCILING,
            f"this {facts.spec.identity.who} is gone or being deleted",
            inconclusive=True,
        )
    return None

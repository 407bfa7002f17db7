"""The ownership rules of a PostgreSQLLogin."""

from __future__ import annotations

from hooks.account import registration
from hooks.account.facts import AccountFacts, Provision
from hooks.account.reasons import CONFLICT, DEPENDENCY_UNAVAILABLE, PROVISIONING_FAILED
from hooks.core.decision import Act, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError, Remedy
from hooks.login.facts import LoginFacts
from hooks.login.spec import RECREATE
from hooks.login.writes import RemoveEarlier


def predecessor_removed(facts: LoginFacts) -> Verdict[Provision]:
    """Nothing is left of a previous PostgreSQLLogin of this name whose deletion was interrupted."""
    for row in facts.account.server.conflicts:
        if row.database == facts.owner.database and facts.spec.identity.has_name_of(row):
            message = f"removing role {row.role!r} of a previous PostgreSQLLogin of this name"
            remove = Act(RemoveEarlier(row, facts.owner), PROVISIONING_FAILED, message)
            return registration.deleted(facts.account) or remove
    return Met()


def registered(facts: AccountFacts) -> Verdict[Provision]:
    """The registry has a row for this PostgreSQLLogin, and it matches the spec."""
    server, credential, conflict = facts.server, facts.credential, _conflict(facts)
    before = registration.previous_instance(facts)
    if before is not None:
        moved = f"the role is on PostgreSQLInstance {before}, and the Tenant is on another one now:"
        return RECREATE.conflict(moved)
    if server.row is not None:
        changes = registration.changed_names(facts, database_field="the database of spec.tenantRef")
        return registration.verify(facts, conflict=conflict, changes=changes)
    if server.role is None and conflict is None:
        if isinstance(credential, EffectError):
            return Wait.on(credential, reason=DEPENDENCY_UNAVAILABLE)
        if credential is None or facts.spec.identity.owns(credential):
            # The login is new, or newer than a restored server. It has no data to lose.
            return registration.insert(facts)
    unmanaged = Stuck(
        CONFLICT,
        "a role of this name exists on the server and was not created for this PostgreSQLLogin:"
        " choose another name, or have the role removed",
    )
    return registration.register(
        facts, conflict=conflict, unmanaged=unmanaged if server.role else None
    )


def _conflict(facts: AccountFacts) -> Stuck | None:
    for row in facts.server.conflicts:
        visible = row.namespace == facts.spec.identity.namespace
        who = f"PostgreSQLLogin {row.name}" if visible else "another PostgreSQLLogin"
        message = f"role {row.role!r} is registered for {who}: choose another spec.loginRole"
        return Stuck(CONFLICT, message, Remedy.EDIT)
    return None

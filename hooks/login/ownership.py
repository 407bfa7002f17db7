"""The ownership rules of a PostgreSQLLogin."""

from collections.abc import Iterator
from dataclasses import fields

from hooks.account.facts import AccountFacts, Provision
from hooks.account.ownership import adoption, registration
from hooks.account.ownership.adoption import StepName
from hooks.account.reasons import CONFLICT, DEPENDENCY_UNAVAILABLE, PROVISIONING_FAILED
from hooks.account.secret import gates as secret
from hooks.account.server import intent
from hooks.account.spec import Fix, Recovery
from hooks.core.decision import Act, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError, Remedy
from hooks.core.messages import sentences
from hooks.login.facts import LoginFacts
from hooks.login.spec import LOGIN, RECREATE
from hooks.login.writes import RecordCluster, RemoveEarlier


def predecessor_removed(facts: LoginFacts) -> Verdict[Provision]:
    """The role is not that of a previous PostgreSQLLogin of this name."""
    account = facts.account
    for row in account.server.conflicts:
        # A row also conflicts if it has only the same role name, and is then another login's.
        if row.database != facts.owner.database or not facts.spec.identity.has_name_of(row):
            continue
        if row.state == "deleting" or row.role_oid is None:
            message = f"removing role {row.role!r} of a previous PostgreSQLLogin of this name"
            remove = Act(RemoveEarlier(row, facts.owner), PROVISIONING_FAILED, message)
            return registration.deleted(account) or remove
        problem = f"role {row.role!r} is registered for a previous PostgreSQLLogin of this name"
        if row.kv_path != account.spec.kv_path:
            message = sentences(
                f"{problem}, of another Tenant",
                "choose another metadata.name, or see"
                " docs/operate/adoption.md#remove-a-leftover-login",
            )
            return Stuck(CONFLICT, message, Remedy.DESCRIBE)
        return with_adoption_advice(facts).spec.recovery.role_replaced.conflict(problem)
    return Met()


def with_adoption_advice(facts: LoginFacts) -> AccountFacts:
    """Return the account, with advice that names all of the adoption steps that it requires."""
    account = facts.account
    steps = _required_steps(facts.account)
    if not steps:
        return account
    command = adoption.command_for(account, facts.spec.tenant)
    if "credential" in steps:
        # `--apply credential` would also replace a password of the Tenant that `refill` keeps.
        text = f"to keep the password if possible, apply the steps listed by `{command}`"
        fix = Fix(text, Remedy.ADOPT)
    elif steps == ["lost"]:
        text = "to create a new role, without the previous one's settings, policies and revokes"
        fix = Fix(f"{text}, run {command} --apply lost", Remedy.ADOPT)
    elif steps == ["restored"] and account.server.role is None:
        fix = Fix(f"to recreate it, run {command} --apply restored", Remedy.ADOPT)
    else:
        fix = adoption.advice(steps, command, LOGIN.noun, LOGIN.asset)
    return adoption.with_advice(account, **{case.name: fix for case in fields(Recovery)})


def _required_steps(account: AccountFacts) -> list[StepName]:
    row = account.row_of_name
    role = account.server.role
    if row is None and role is None:
        return ["lost"] if secret.has_left_over_secret(account) else []
    if row is None:
        wanted = intent(account.spec, account.instance)
        return [
            "restored",
            *adoption.password_steps(wanted, account.credential_finding, account.vault.refill),
        ]
    if row.role_oid is None:
        return []
    differences: dict[StepName, bool] = {
        "retained": row.uid != account.spec.identity.uid,
        "restored": role is None or role.oid != row.role_oid,
        "instance": row.instance_uid != account.instance.uid,
    }
    steps = [step for step, differs in differences.items() if differs]
    return steps + adoption.password_steps(row, account.credential_finding, account.vault.refill)


def registered(facts: AccountFacts) -> Verdict[Provision]:
    """The registry has a row for this PostgreSQLLogin, and it matches the spec."""
    server = facts.server
    credential = facts.credential
    conflict = _report_conflicting_row(facts)
    before = registration.previous_instance(facts)
    if before is not None:
        moved = f"the role is on PostgreSQLInstance {before}, and the Tenant is on another one now"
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
        "a role of this name exists on the server and is not registered for this PostgreSQLLogin."
        " If it is this one's, see docs/operate/recover-server.md#the-registry-is-lost. Otherwise,"
        " choose another name for spec.loginRole, or have the role removed",
    )
    return registration.register(
        facts, conflict=conflict, unmanaged=unmanaged if server.role else None
    )


def record_cluster(facts: LoginFacts) -> Iterator[Act[Provision]]:
    """Yield the action that lets the Instance notice a deletion which the server has missed."""
    row = facts.row_if_read
    if row is None or not row.was_enabled:  # a new role gets the record with its LOGIN
        return
    sighting = row.sighting(facts.account.instance.uid)
    if sighting and sighting != row.cluster:
        message = f"recording the cluster of role {row.role!r}"
        yield Act(RecordCluster(sighting), PROVISIONING_FAILED, message)


def _report_conflicting_row(facts: AccountFacts) -> Stuck | None:
    for row in facts.server.conflicts:
        visible = row.namespace == facts.spec.identity.namespace
        who = f"PostgreSQLLogin {row.name}" if visible else "another PostgreSQLLogin"
        message = f"role {row.role!r} is registered for {who}: choose another spec.loginRole"
        return Stuck(CONFLICT, message, Remedy.EDIT)
    return None

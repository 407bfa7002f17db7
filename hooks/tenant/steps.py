"""Decide which adoption steps a Tenant requires. Its status and `hooks adopt` both report these."""

from dataclasses import fields

from hooks.account.credential import refill
from hooks.account.facts import AccountFacts
from hooks.account.ownership import adoption, names
from hooks.account.ownership.adoption import StepName
from hooks.account.secret import gates as secret
from hooks.account.server import intent
from hooks.account.spec import Fix, Recovery
from hooks.clients import Row
from hooks.core.errors import EffectError, Remedy
from hooks.core.messages import sentences
from hooks.tenant.facts import TenantFacts


def required(facts: AccountFacts) -> list[StepName]:
    """Return the steps for the Tenant's row, role, database and password."""
    former = former_row(facts)
    role = facts.server.role
    database = facts.server.database
    recorded = former or intent(facts.spec, facts.instance)
    was_created = recorded.role_oid is not None or facts.previous.provisioned
    if database is None and (was_created or secret.has_left_over_secret(facts)):
        return ["lost"]
    steps = _ownership_steps(facts, recorded)
    if role is None or database is None:
        return steps
    if former is None and not facts.previous.provisioned:
        return [*steps, "imported", "credential"]
    if (role.oid, database.oid) != (recorded.role_oid, recorded.database_oid):
        steps.append("restored")
    if "moved" in steps:
        return steps
    return steps + adoption.password_steps(recorded, facts.credential_finding, facts.vault.refill)


def _ownership_steps(facts: AccountFacts, recorded: Row) -> list[StepName]:
    steps: list[StepName] = []
    if not facts.spec.identity.has_name_of(recorded):
        steps.append("moved")
    elif recorded.uid != facts.spec.identity.uid:
        steps.append("retained")
    if recorded.instance_uid != facts.instance.uid or has_credential_of_another_instance(facts):
        steps.append("instance")
    return steps


def with_adoption_advice(tenant: TenantFacts) -> AccountFacts:
    """Return the account, with advice that names all required steps, whichever check fails."""
    facts = tenant.account
    steps = required(tenant.account)
    if not steps or "imported" in steps:
        return facts
    command = adoption.command_for(facts, facts.spec.identity.name)
    fix = adoption.advice(steps, command, "Tenant", "database")
    if refused := refused_names(facts):
        problems = sentences(*(each.text for each in refused))
        fix = Fix(f"the database cannot be adopted yet, because its {problems}", refused[0].remedy)
    elif former := row_of_another_base_path(facts):
        fix = Fix(f"to adopt the database, first {base_path_fix(former)}", Remedy.ADOPT)
    return adoption.with_advice(facts, **{case.name: fix for case in fields(Recovery)})


def refused_names(facts: AccountFacts) -> list[Fix]:
    """Describe each name that differs from the recorded one, unless an adoption can change it."""
    former = former_row(facts)
    if former is None:
        return []
    refused = []
    for field, recorded in names.changed(former, facts.spec).items():
        if fix := _fix_for_changed_name(field, facts, former):
            refused.append(Fix(f"{field} was {recorded!r}: {fix.text}", fix.remedy))
    return refused


def _fix_for_changed_name(field: str, facts: AccountFacts, former: Row) -> Fix | None:
    set_back = "set it back first"
    if field == names.INSTANCE:
        recreate = "recreate that PostgreSQLInstance if it was deleted"
        return Fix(f"{set_back}, and {recreate}", Remedy.EDIT)
    if field != names.SECRET:
        return Fix(set_back, Remedy.EDIT)
    obstacle = _obstacle_to_new_secret(facts, former)
    if isinstance(obstacle, EffectError):  # the name may be fine, so no edit is advised
        remedy = obstacle.remedy or Remedy.DESCRIBE
        return Fix(f"the new name cannot be checked until this is resolved. {obstacle}", remedy)
    return Fix(f"{set_back}, because {obstacle}", Remedy.EDIT) if obstacle else None


def _obstacle_to_new_secret(facts: AccountFacts, former: Row) -> str | EffectError | None:
    """Return why the adoption cannot record the Secret name of the spec; None if it can."""
    steps = required(facts)
    if "moved" in steps or "lost" in steps:  # both record all names that belong to Kubernetes
        return None
    if "retained" not in steps or former.state != "unmanaged":
        return "the registry does not record the database as retained"
    for read in (facts.secrets.target, facts.credential_finding):
        if isinstance(read, EffectError):
            return read
    if not _is_secret_name_free(facts):
        return f"the name {facts.spec.secret_name!r} is taken"
    if not _has_current_password(facts, former):
        return "OpenBao lacks the current password, which only the previous Secret may have"
    return None


def _is_secret_name_free(facts: AccountFacts) -> bool:
    wanted = (facts.spec.identity.namespace, facts.spec.secret_name)
    is_registered = any(
        (row.namespace, row.secret_name) == wanted for row in facts.server.conflicts
    )
    return facts.secrets.target is None and not is_registered


def _has_current_password(facts: AccountFacts, former: Row) -> bool:
    stored = refill.stored(facts.credential_finding)
    if stored is None or stored.precedes(former.rotation.accepted):
        return False
    return refill.usable(stored, former) is not None


def former_row(facts: AccountFacts) -> Row | None:
    """Return the Tenant's row, or that of a deleted Tenant with its name or its database."""
    return facts.row_of_name or retained_row(facts)


def retained_row(facts: AccountFacts) -> Row | None:
    """Return the row of a deleted Tenant that retained this database and role."""
    wanted = ("unmanaged", facts.spec.database, facts.spec.role)
    rows = facts.server.conflicts
    return next((row for row in rows if (row.state, row.database, row.role) == wanted), None)


def database_to_adopt(facts: AccountFacts) -> str:
    """Return the recorded name of the database, or else the one in the spec."""
    former = former_row(facts)
    return former.database if former else facts.spec.database


def may_belong_to_other_cluster(facts: AccountFacts) -> bool:
    """Return whether an adoption, or the advice that precedes it, could harm another cluster.

    A retained database counts only if that advice is to assume another Instance's settings.
    """
    former = former_row(facts)
    if former is None:
        is_import = not (facts.server.conflicts or facts.previous.provisioned)
        return is_import and facts.server.has_our_comment
    if former.instance_uid == facts.instance.uid:
        return False
    has_other_base_path = former.kv_path != facts.spec.config.kv_path(former.namespace, former.name)
    has_other_settings = has_other_base_path or bool(refused_names(facts))
    return has_other_settings or former.is_in_use_outside(facts.instance.uid)


def row_of_another_base_path(facts: AccountFacts) -> Row | None:
    """Return the row of the Tenant's name, if its credential is not where this controller looks."""
    row = facts.row_of_name
    return row if row and row.role_oid is not None and row.kv_path != facts.spec.kv_path else None


def base_path_fix(row: Row) -> str:
    """Advise the base path under which a row's credential is stored."""
    base_path = row.kv_path.removesuffix(f"{row.namespace}/{row.name}").rstrip("/")
    return (
        f"set the controller's OPENBAO_BASE_PATH to {base_path!r}, as described in"
        " docs/operate/recover-cluster.md#another-base-path"
    )


def has_credential_of_another_instance(facts: AccountFacts) -> bool:
    """Return whether the metadata of the Tenant's credential names a different Instance UID."""
    stored = refill.stored(facts.credential_finding)
    identity = facts.spec.identity
    return identity.owns(stored) and stored.owner.get("instance-uid") != facts.instance.uid

"""Observe a Tenant and its logins, plan their adoption, and apply it if it is approved."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from hooks.account.facts import AccountFacts
from hooks.account.ownership.adoption import StepName
from hooks.account.secret import gates as secret
from hooks.account.session import AccountSession, connect
from hooks.account.spec import Config, login_child_name, logins_lock
from hooks.clients import EXTERNAL_SECRETS, INSTANCES, TENANTS, Admin, Kubernetes, Services
from hooks.core import events
from hooks.core.errors import EffectError, Misconfigured, Unavailable, read_or_error
from hooks.core.events import Event
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant import facts, status
from hooks.tenant.adopt import lockout, logins, planning, predecessor
from hooks.tenant.adopt.apply import apply
from hooks.tenant.adopt.inspection import inspect
from hooks.tenant.adopt.model import Choices, LoginPlan, Plan, Step
from hooks.tenant.spec import TENANT, TenantSpec, parse


class Busy(Unavailable):
    """A sync holds a lock that the adoption needs."""


def adopt(
    services: Services,
    config: Config,
    target: tuple[str, str],
    approved: frozenset[StepName],
    choices: Choices | None = None,
) -> Plan:
    """Return the plan for a Tenant and its logins, after applying the parts that are approved.

    Raises:
        EffectError: a read or a write for the Tenant failed, or another request holds a lock.
    """
    namespace, name = target
    parent = services.kubernetes.get(TENANTS, name, namespace)
    login_objects = logins.objects(services.kubernetes, namespace, name)
    new_password = "credential" in approved and "refill" not in approved
    is_restored = "restored" in approved
    choices = replace(choices or Choices(), new_password=new_password, is_restored=is_restored)
    with connect(TENANT, config, services) as session:
        if parent is None:
            orphans = _plan_orphans(session, target, login_objects.values())
            orphans = _with_uids(orphans, {}, login_objects)
            return _apply_to_logins(orphans, login_objects, approved, session)
        spec = parse(parent, config)
        if isinstance(spec, list):
            return Plan(tuple(spec), logins=logins.waiting(login_objects))
        session.instance(spec.account.instance)
        _lock(session.admin(), spec)
        tenant = facts.gather(spec, status.previous(parent), session)
        plan = _plan(tenant, login_objects, choices, session)
        if manifests.deleting(parent) and plan.has_step("retained", "moved", "imported"):
            problem = "the Tenant is being deleted: create it again first"
            return Plan((problem,), logins=logins.waiting(login_objects))
        plan = _with_uids(plan, parent, login_objects)
        if not manifests.deleting(parent):
            plan = _with_restored_external_secrets(plan, tenant, services.kubernetes)
        if plan.unapproved(approved):
            return plan
        if plan.steps:
            apply(plan, tenant.account, session.admin(), services.credentials)
            services.events.add(_adopted(plan), about=parent)
        return _apply_to_logins(plan, login_objects, approved, session)


def failure(services: Services, target: tuple[str, str], error: EffectError) -> Plan:
    """Return the plan of an adoption that raised this error."""
    login_objects = read_or_error(lambda: logins.objects(services.kubernetes, *target))
    waiting = () if isinstance(login_objects, EffectError) else logins.waiting(login_objects)
    return Plan((str(error),), logins=waiting)


def _lock(admin: Admin, spec: TenantSpec) -> None:
    """Lock the Tenant, its logins, and the previous owner, which another cluster may still sync."""
    identity = spec.account.identity
    previous = admin.tenants.rows.of_database(spec.account.database)
    keys = {
        identity.uid,
        (previous or identity).uid,
        logins_lock(identity.namespace, identity.name),
    }
    if not all(map(admin.try_lock, sorted(keys))):
        raise Busy("PostgreSQL", "a sync of this Tenant is running: try again")


def _plan(
    tenant: facts.TenantFacts,
    login_objects: Mapping[str, Manifest],
    choices: Choices,
    session: AccountSession,
) -> Plan:
    account = tenant.observation
    findings = None
    instances = frozenset(map(manifests.uid, session.services.kubernetes.list(INSTANCES)))
    planned: tuple[LoginPlan, ...] = ()
    if isinstance(account, AccountFacts):
        planned = tuple(logins.plan_all(login_objects, account, choices, session))
        findings = inspect(account, planned, choices, session)
    plan = planning.plan(tenant, instances, findings)
    if not plan.problems:
        plan = _with_restored_slots(plan, session.admin())
    if findings is not None:
        plan = lockout.planned(plan, tenant.account, findings)
        plan = predecessor.planned(plan, tenant.account.instance.endpoint, session)
    if plan.row is None or not (plan.former or plan.steps):
        return replace(plan, logins=logins.waiting(login_objects))
    return replace(plan, logins=planned)


def _with_uids(plan: Plan, parent: Manifest, login_objects: Mapping[str, Manifest]) -> Plan:
    known = (
        replace(each, uid=manifests.uid(login_objects.get(each.name, {}))) for each in plan.logins
    )
    return replace(plan, uid=manifests.uid(parent), logins=tuple(known))


def _with_restored_external_secrets(plan: Plan, tenant: facts.TenantFacts, api: Kubernetes) -> Plan:
    """Identify the ExternalSecrets that must be replaced. One that cannot be read is left alone."""

    def if_restored(child: object) -> Manifest | None:
        return child if secret.is_restored(child) else None

    def of_login(login: LoginPlan) -> LoginPlan:
        if login.state not in ("nothing to adopt", "new"):  # its password was not checked
            return login
        name = login_child_name(login.name)
        namespace = tenant.account.spec.identity.namespace
        child = read_or_error(lambda: api.get(EXTERNAL_SECRETS, name, namespace))
        return replace(login, restored_external_secret=if_restored(child))

    if plan.problems:
        return plan
    own = if_restored(tenant.account.secrets.external)
    return replace(plan, restored_external_secret=own, logins=tuple(map(of_login, plan.logins)))


def _with_restored_slots(plan: Plan, admin: Admin) -> Plan:
    """Add the Tenant's rotation slots that have new OIDs."""
    row = plan.row
    # The members of an imported role are not slots, unless the stored credential names one.
    uses_slot = row and plan.verified and plan.verified.username != row.role
    if row is None or (plan.has_step("imported", "lost") and not uses_slot):
        return plan
    if not (slots := admin.tenants.slots.unrecorded(row)):
        return plan
    step = Step("restored", f"adopt the roles for credential rotation: {', '.join(sorted(slots))}")
    rotation = replace(row.rotation, slots={**row.rotation.slots, **slots})
    return replace(plan, steps=(*plan.steps, step), row=replace(row, rotation=rotation))


def _apply_to_logins(
    plan: Plan,
    login_objects: Mapping[str, Manifest],
    approved: frozenset[StepName],
    session: AccountSession,
) -> Plan:
    def apply_to(login: LoginPlan) -> LoginPlan:
        if not login.steps or login.unapproved(approved):
            return login
        applied = logins.apply(login, session)
        if not applied.problems and login.name in login_objects:
            session.services.events.add(_adopted(login), about=login_objects[login.name])
        return applied

    return replace(plan, logins=tuple(map(apply_to, plan.logins)))


def _adopted(plan: Plan | LoginPlan) -> Event:
    steps = ",".join(dict.fromkeys(step.name for step in plan.steps))
    return Event(events.ADOPTED, f"Adopted with --apply {steps}")


def _plan_orphans(
    session: AccountSession, target: tuple[str, str], login_objects: Iterable[Manifest]
) -> Plan:
    """Plan for the roles of a deleted Tenant's PostgreSQLLogins, so that those can be deleted."""
    namespace, tenant = target
    for login in login_objects:
        reported = manifests.status(login)
        if reported.get("database"):
            session.instance(str(reported.get("instance")))
            rows = logins.restored(session.admin(), reported["database"], namespace)
            return Plan(logins=tuple(rows))
    raise Misconfigured("Kubernetes", f"PostgreSQLTenant {namespace}/{tenant} does not exist")

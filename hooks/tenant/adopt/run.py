"""Observe a Tenant and its logins, plan their adoption, and apply it if it is approved."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from hooks.account.adoption import StepName
from hooks.account.facts import AccountFacts
from hooks.account.session import AccountSession, connect
from hooks.account.spec import Config, logins_lock
from hooks.clients import INSTANCES, LOGINS, TENANTS, Admin, Services
from hooks.core import manifests
from hooks.core.errors import EffectError, Misconfigured, Unavailable
from hooks.core.manifests import Manifest
from hooks.tenant import facts, status
from hooks.tenant.adopt import logins, planning
from hooks.tenant.adopt.apply import apply
from hooks.tenant.adopt.inspection import inspect
from hooks.tenant.adopt.model import Choices, Plan, Step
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
    new_password = "credential" in approved and "refill" not in approved
    choices = replace(choices or Choices(), new_password=new_password)
    with connect(TENANT, config, services) as session:
        if parent is None:
            return _apply_to_logins(_plan_orphans(session, namespace, name), approved, session)
        spec = parse(parent, config)
        if isinstance(spec, list):
            return Plan(tuple(spec))
        session.instance(spec.account.instance)
        _lock(session.admin(), spec)
        tenant = facts.gather(spec, status.previous(parent), session)
        plan = _plan(tenant, choices, session)
        if manifests.deleting(parent) and plan.has_step("retained", "moved", "imported"):
            return Plan(("the Tenant is being deleted: create it again first",))
        if plan.unapproved(approved):
            return plan
        if plan.steps:
            apply(plan, tenant.account, session.admin(), services.credentials)
        return _apply_to_logins(plan, approved, session)


def _lock(admin: Admin, spec: TenantSpec) -> None:
    """Lock the Tenant, its logins, and the previous owner, which another cluster may still sync."""
    identity, previous = (
        spec.account.identity,
        admin.tenants.rows.of_database(spec.account.database),
    )
    keys = {
        identity.uid,
        (previous or identity).uid,
        logins_lock(identity.namespace, identity.name),
    }
    if not all(map(admin.try_lock, sorted(keys))):
        raise Busy("PostgreSQL", "a sync of this Tenant is running: try again")


def _plan(tenant: facts.TenantFacts, choices: Choices, session: AccountSession) -> Plan:
    services, account, findings = session.services, tenant.observation, None
    instances = frozenset(map(manifests.uid, services.kubernetes.list(INSTANCES)))
    if isinstance(account, AccountFacts):
        findings = inspect(account, choices, session)
    plan = planning.plan(tenant, instances, findings)
    if not plan.problems:
        plan = _with_restored_slots(plan, session.admin())
    if plan.row is None or not (plan.former or plan.steps) or plan.has_step("moved"):
        return plan
    found = list(logins.restored(session.admin(), plan.row.database, plan.row.namespace))
    listed = _list_logins(services, plan.row.namespace) if found else ()
    objects = {manifests.name(each): each for each in listed}
    planned = (
        logins.with_object(each, objects.get(each.row.name), tenant.account, session)
        for each in found
    )
    return replace(plan, logins=tuple(planned))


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


def _apply_to_logins(plan: Plan, approved: frozenset[StepName], session: AccountSession) -> Plan:
    applied = (
        logins.apply(each, session) if each.steps and not each.unapproved(approved) else each
        for each in plan.logins
    )
    return replace(plan, logins=tuple(applied))


def _plan_orphans(session: AccountSession, namespace: str, tenant: str) -> Plan:
    """Plan for the roles of a deleted Tenant's PostgreSQLLogins, so that those can be deleted."""
    for login in _list_logins(session.services, namespace):
        reported = login.get("status") or {}
        if login["spec"].get("tenantRef") == tenant and reported.get("database"):
            session.instance(str(reported.get("instance")))
            found = logins.restored(session.admin(), reported["database"], namespace)
            return Plan(logins=tuple(found))
    raise Misconfigured("Kubernetes", f"PostgreSQLTenant {namespace}/{tenant} does not exist")


def _list_logins(services: Services, namespace: str) -> Iterable[Manifest]:
    try:
        return services.kubernetes.labelled(LOGINS, namespace, "").values()
    except EffectError as error:
        if error.code != "404":  # the CRD is not installed
            raise
        return ()

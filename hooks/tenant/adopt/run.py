"""Observe a Tenant and its logins, plan their adoption, and apply it if it is approved."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from hooks.account.facts import AccountFacts
from hooks.account.session import AccountSession, connect
from hooks.account.spec import Config
from hooks.clients import INSTANCES, LOGINS, TENANTS, Admin, Row, Services
from hooks.core import manifests
from hooks.core.errors import EffectError, Misconfigured, Unavailable
from hooks.core.manifests import Manifest
from hooks.tenant import facts, status
from hooks.tenant.adopt import planning
from hooks.tenant.adopt.apply import apply, apply_to_logins
from hooks.tenant.adopt.inspection import inspect
from hooks.tenant.adopt.model import Choices, Plan, Step, StepName
from hooks.tenant.spec import TENANT, parse


def adopt(
    services: Services,
    config: Config,
    target: tuple[str, str],
    approved: frozenset[StepName],
    choices: Choices | None = None,
) -> Plan:
    """Return the plan for a Tenant, after applying it if all of its steps are approved.

    Raises:
        EffectError: a read or a write failed, or another request holds the Tenant's lock.
    """
    namespace, name = target
    parent = services.kubernetes.get(TENANTS, name, namespace)
    with connect(TENANT, config, services) as session:
        if parent is None:
            return _adopt_orphaned_logins(session, namespace, name, approved)
        spec = parse(parent, config)
        if isinstance(spec, list):
            return Plan(tuple(spec))
        session.instance(spec.account.instance)
        if not session.admin().try_lock(spec.account.identity.uid):
            raise Unavailable("PostgreSQL", "a sync of this Tenant is running: try again")
        tenant = facts.gather(spec, status.previous(parent), session)
        instances = frozenset(map(manifests.uid, services.kubernetes.list(INSTANCES)))
        findings = None
        if isinstance(account := tenant.observation, AccountFacts):
            findings = inspect(account, choices or Choices(), session.admin(), services.postgres)
        plan = planning.plan(tenant, instances, findings)
        if not plan.problems:
            plan = _with_restored_roles(plan, spec.account.database, namespace, session.admin())
        if plan.steps and not plan.unapproved(approved):
            apply(plan, tenant.account, session.admin(), services.credentials)
        return plan


def _with_restored_roles(plan: Plan, database: str, namespace: str, admin: Admin) -> Plan:
    """Add the rotation slots and the PostgreSQLLogins' roles that have new OIDs."""
    slots: list[str] = []
    # The members of an imported role are not slots, unless the stored credential names one.
    uses_slot = plan.row and plan.verified and plan.verified.username != plan.row.role
    if plan.row and (uses_slot or not plan.has_step("imported", "lost")):
        found = admin.tenants.slots.unrecorded(plan.row)
        plan = replace(plan, row=_with_slots(plan.row, found))
        slots += found
    for row in admin.logins.rows.in_database(database):
        if row.namespace == namespace and (found := admin.logins.slots.unrecorded(row)):
            plan = replace(plan, login_slots=(*plan.login_slots, _with_slots(row, found)))
            slots += found
    logins = admin.logins.rows.restored_logins(database, namespace)
    steps = (
        Step("restored", f"{description}: {', '.join(sorted(roles))}")
        for description, roles in (
            ("adopt the roles for credential rotation", slots),
            ("adopt the roles of its PostgreSQLLogins, or recreate them if missing", logins),
        )
        if roles
    )
    return replace(plan, steps=(*plan.steps, *steps), logins=logins)


def _with_slots(row: Row, slots: dict[str, int]) -> Row:
    return replace(row, rotation=replace(row.rotation, slots={**row.rotation.slots, **slots}))


def _adopt_orphaned_logins(
    session: AccountSession, namespace: str, tenant: str, approved: frozenset[StepName]
) -> Plan:
    """Adopt the roles of a deleted Tenant's PostgreSQLLogins, so that those can be deleted."""
    for login in _list_logins(session.services, namespace):
        reported = login.get("status") or {}
        if login["spec"].get("tenantRef") == tenant and reported.get("database"):
            session.instance(str(reported.get("instance")))
            plan = _with_restored_roles(Plan(), reported["database"], namespace, session.admin())
            if not plan.unapproved(approved):
                apply_to_logins(plan, session.admin())
            return plan
    raise Misconfigured("Kubernetes", f"PostgreSQLTenant {namespace}/{tenant} does not exist")


def _list_logins(services: Services, namespace: str) -> Iterable[Manifest]:
    try:
        return services.kubernetes.labelled(LOGINS, namespace, "").values()
    except EffectError as error:
        if error.code != "404":  # the CRD is not installed
            raise
        return ()

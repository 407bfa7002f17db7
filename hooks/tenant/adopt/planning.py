"""Derive the adoption steps from the observed state, without any I/O."""

from __future__ import annotations

import base64
from dataclasses import replace

from hooks.account.facts import AccountFacts, intent
from hooks.account.gates import evaluate
from hooks.clients import Credentials, Row, Snapshot, StoredCredential
from hooks.core.decision import Stuck
from hooks.core.errors import EffectError
from hooks.tenant.adopt import access, preflight
from hooks.tenant.adopt.model import Findings, Plan, Step
from hooks.tenant.facts import TenantFacts
from hooks.tenant.gates import PROVISIONING_GATES
from hooks.tenant.ownership import has_credential_of_another_instance, retained_row


def plan(tenant: TenantFacts, instances: frozenset[str], findings: Findings | None = None) -> Plan:
    """Return the plan for a Tenant, given the UIDs of all existing PostgreSQLInstances."""
    facts = tenant.observation
    credential = facts.credential if isinstance(facts, AccountFacts) else None
    for read in (tenant.instance, facts, credential):
        if isinstance(read, EffectError):
            return Plan((str(read),))
    if not isinstance(facts, AccountFacts) or facts.instance.deleting:
        name = tenant.spec.account.instance
        return Plan((f"PostgreSQLInstance {name} is not Ready: see its status",))
    findings = findings or Findings()
    draft = _with_credential(_draft(facts, former_row(facts)), facts, findings)
    if problems := tuple(preflight.problems(tenant, draft, instances, findings)):
        return Plan(problems)
    if draft.steps:
        draft = replace(draft, keep=access.kept_roles(findings, draft))
        return replace(draft, notes=tuple(access.notes(facts, findings, draft)))
    if any(each.is_restored_slot for each in facts.members.values()):
        return draft
    verdict = evaluate(
        PROVISIONING_GATES, tenant
    ).verdict  # "nothing to adopt" would hide another problem
    return Plan((verdict.message,)) if isinstance(verdict, Stuck) else draft


def former_row(facts: AccountFacts) -> Row | None:
    """Return the Tenant's row, or that of a deleted Tenant with its name or its database."""
    same_name = filter(facts.spec.identity.has_name_of, facts.server.conflicts)
    return facts.server.row or next(same_name, None) or retained_row(facts)


def usable_credentials(facts: AccountFacts) -> Credentials | None:
    """Return the username and password in OpenBao, if they are for one of the Tenant's roles."""
    credentials = (
        facts.credential.credentials if isinstance(facts.credential, StoredCredential) else None
    )
    usernames = intent(facts.spec, facts.instance).usernames
    return credentials if credentials and credentials.username in usernames else None


def _draft(facts: AccountFacts, former: Row | None) -> Plan:
    instance, role, database = facts.instance, facts.server.role, facts.server.database
    wanted = intent(facts.spec, instance)
    recorded = former or wanted
    subject = f"database {recorded.database!r}"
    is_moved = not facts.spec.identity.has_name_of(recorded)
    if database is None and (recorded.role_oid is not None or facts.previous.provisioned):
        row = wanted if is_moved else replace(wanted, kv_path=recorded.kv_path)
        return Plan((), (Step("lost", f"recreate the missing {subject}, empty"),), row, former)
    row = replace(recorded, uid=wanted.uid, instance_uid=instance.uid, state="managed")
    steps: list[Step] = []
    if is_moved:
        row = replace(
            row,
            namespace=wanted.namespace,
            name=wanted.name,
            kv_path=wanted.kv_path,
            secret_name=wanted.secret_name,
        )
        source = f"Tenant {recorded.namespace}/{recorded.name}"
        steps.append(Step("moved", f"take over {subject} from {source}, with a new password"))
    elif recorded.uid != wanted.uid:
        steps.append(Step("retained", f"take over {subject} from a previous Tenant of this name"))
    if recorded.instance_uid != instance.uid or has_credential_of_another_instance(facts):
        target = f"the recreated PostgreSQLInstance {instance.name}"
        steps.append(Step("instance", f"assign {subject} to {target}"))
    if role is not None and database is not None:
        row = replace(row, role_oid=role.oid, database_oid=database.oid, opened=True)
        if former is None and not facts.previous.provisioned:
            steps.append(Step("imported", f"manage the existing {subject} and role {row.role!r}"))
        elif (role.oid, database.oid) != (recorded.role_oid, recorded.database_oid):
            steps.append(Step("restored", f"adopt the current {subject}{_replaced(facts.server)}"))
    return Plan((), tuple(steps), row, former)


def _with_credential(draft: Plan, facts: AccountFacts, findings: Findings) -> Plan:
    """Keep the password and its salt if possible: a new verifier breaks logins through poolers."""
    row, former, verified = draft.row, draft.former, findings.verified
    if row is None or row.database_oid is None:
        return draft
    is_import = draft.has_step("imported")
    salt = verified.salt if verified else (former or row).uid.encode()
    if findings.can_record_salt and row.salt is None and (is_import or salt != row.uid.encode()):
        draft = replace(draft, row=replace(row, salt=base64.b64encode(salt).decode()))
    if verified or findings.choices.password:
        return replace(draft, verified=verified and replace(verified, salt=b""))
    if draft.has_step("moved") or (usable_credentials(facts) and not is_import):
        return draft
    description = "generate a new password"
    if is_import and facts.server.role and facts.server.role.can_login:
        description += ", which locks out current clients; --password-stdin keeps theirs instead"
    elif is_import:
        description += ", and set LOGIN on the role"
    return replace(draft, steps=(*draft.steps, Step("credential", description)))


def _replaced(server: Snapshot) -> str:
    """Describe the recorded objects that were renamed to make room for the current ones."""
    return "".join(
        f"; the previous {kind} remains as {name!r}"
        for kind, name in (("database", server.renamed_database), ("role", server.renamed_role))
        if name is not None
    )

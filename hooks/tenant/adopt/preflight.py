"""The checks that every adoption passes before its first write. They do no I/O."""

from collections.abc import Iterator

from hooks.account.credential.gates import is_unused
from hooks.account.facts import AccountFacts
from hooks.account.ownership.renamed import advise_renaming_back
from hooks.account.role.gates import INVALID_PASSWORD
from hooks.account.secret.gates import name_conflict
from hooks.clients import Row, SessionInfo, StoredCredential
from hooks.clients.postgres.connecting.challenge import Challenge
from hooks.clients.postgres.connecting.scram import ITERATIONS
from hooks.clients.postgres.databases.extensions import manual_install
from hooks.core.decision import Stuck, Wait
from hooks.core.errors import EffectError
from hooks.core.messages import sentences
from hooks.core.text import statement
from hooks.tenant import steps
from hooks.tenant.adopt import access, layout
from hooks.tenant.adopt.model import RECREATE_TENANT, Findings, Plan, another_owner
from hooks.tenant.extensions import extensions_available
from hooks.tenant.facts import TenantFacts
from hooks.tenant.gates import names_allowed, namespace_allowed


def problems(
    tenant: TenantFacts, draft: Plan, instances: frozenset[str], findings: Findings
) -> Iterator[str]:
    """Yield everything that prevents the adoption, each with its fix."""
    facts = tenant.account
    former = draft.former
    if former is not None:
        yield from _check_former_row(facts, former, instances)
        yield from _check_base_path(facts, former, findings)
    owners = {facts.spec.identity.uid, former.uid if former else ""}
    conflicts = [row for row in facts.server.conflicts if row.uid not in owners]
    for row in conflicts:
        yield (
            f"database {row.database!r} or its role is registered for another Tenant: choose"
            " another name"
        )
    if conflicts:  # do not advise changes to another Tenant's role or database
        return
    if draft.steps:
        yield from _check_spec(tenant, draft)
        if isinstance(names_allowed(tenant), Stuck):  # nor to the admin role or its database
            return
    yield from _check_not_renamed(facts) or layout.problems(facts, draft, findings)
    yield from _check_password(facts, draft, findings)
    yield from _check_extensions(tenant, findings)
    yield from access.problems(findings)
    # Unless its salt is recorded, a sync would replace the verifier that poolers have stored.
    if draft.has_step("imported") and findings.verified and not findings.can_record_salt:
        yield "the registry must be migrated first: see the status of the PostgreSQLInstance"
    if _has_foreign_credential(facts, draft, owners):
        yield another_owner(facts.spec.kv_path, "Tenant")


def _has_foreign_credential(facts: AccountFacts, draft: Plan, owner_uids: set[str]) -> bool:
    """Return whether the Tenant's path in OpenBao holds a credential that it cannot take over."""
    credential = facts.credential
    if not isinstance(credential, StoredCredential):
        return False
    if credential.owner.get("tenant-uid") in owner_uids:
        return False
    return not (draft.has_step("lost") and is_unused(facts, credential))


def _check_former_row(facts: AccountFacts, former: Row, instances: frozenset[str]) -> Iterator[str]:
    yield from (each.text for each in steps.refused_names(facts))
    if former.state == "deleting":
        yield "the database's deletion has begun: let it finish, or delete its registry row"
    if former.instance_uid != facts.instance.uid and former.instance_uid in instances:
        yield (
            f"the database belongs to PostgreSQLInstance {former.instance_name}, which still"
            f" exists: {RECREATE_TENANT} with that spec.instanceRef"
        )


def _check_base_path(facts: AccountFacts, former: Row, findings: Findings) -> Iterator[str]:
    """Check that the controller can reach the recorded path, which the adoption writes."""
    is_unread = isinstance(findings.previous_credential, EffectError)
    is_elsewhere = former.kv_path != facts.spec.config.kv_path(former.namespace, former.name)
    if steps.row_of_another_base_path(facts) or (is_unread and is_elsewhere):
        yield (
            f"the credential is at {former.kv_path}, under another base path:"
            f" {steps.base_path_fix(former)}"
        )
    elif is_unread:
        yield f"the credential at {former.kv_path} was not read: {findings.previous_credential}"


def _check_not_renamed(facts: AccountFacts) -> list[str]:
    """Report a recorded object that was renamed, unless another one has taken its name."""
    spec = facts.spec
    server = facts.server
    return [
        f"the recorded {advise_renaming_back(kind, name, renamed)}"
        for kind, name, current, renamed in (
            ("role", spec.role, server.role, server.renamed_role),
            ("database", spec.database, server.database, server.renamed_database),
        )
        if current is None and renamed is not None
    ]


def _check_spec(tenant: TenantFacts, draft: Plan) -> Iterator[str]:
    """Evaluate the gates that a sync passes before it registers a Tenant."""
    verdicts: list[object] = [names_allowed(tenant), extensions_available(tenant)]
    if draft.has_step("imported", "moved"):  # the database is new to this Tenant's name
        verdicts += [namespace_allowed(tenant), name_conflict(tenant.account)]
    elif draft.former is None:
        verdicts.append(namespace_allowed(tenant))
    return (each.message for each in verdicts if isinstance(each, Stuck | Wait))


def _check_password(facts: AccountFacts, draft: Plan, findings: Findings) -> Iterator[str]:
    """Check that the controller can log in, with the supplied password if there is one."""
    name = facts.spec.role
    supplied = findings.choices.password
    challenge = findings.challenge
    # The stored password is accepted, so that an interrupted import can be repeated.
    if supplied and draft.former and supplied != _stored_password(facts):
        yield "--password-stdin only applies to an import, but the database is registered"
    elif isinstance(challenge, EffectError):
        yield f"role {name!r}: {challenge}"
    elif challenge is None:
        return
    elif supplied:
        yield from _check_supplied_password(name, challenge, findings)
    elif challenge.method == "md5" and not draft.has_step("imported"):  # an import replaces it
        yield _md5_problem(name)


def _stored_password(facts: AccountFacts) -> str | None:
    stored = facts.credential
    if isinstance(stored, StoredCredential) and stored.credentials is not None:
        return stored.credentials.password
    return None


def _check_supplied_password(name: str, challenge: Challenge, findings: Findings) -> Iterator[str]:
    """Yield why the password from --password-stdin was not verified for this role."""
    probe = findings.probe
    if findings.owner and not findings.owner.can_login:
        enable = statement(t"ALTER ROLE {name:i} LOGIN")
        yield (
            f"role {name!r} is NOLOGIN, so its password cannot be verified: only if it has none,"
            " use --apply imported,credential without --password-stdin; otherwise have a superuser"
            f" run {enable}"
        )
    elif challenge.method == "md5":
        yield _md5_problem(name)
    elif challenge.iterations != ITERATIONS:
        yield (
            f"the verifier of role {name!r} has {challenge.iterations} iterations: set"
            f" scram_iterations = {ITERATIONS} for your session; then, {_scram_fix(name)}"
        )
    elif isinstance(probe, EffectError) and findings.verified is None:
        problem = f"the password of role {name!r} was not verified: {probe}"
        md5 = f"if it is correct but stored as md5, {_scram_fix(name)}"
        yield f"{problem}; {md5}" if probe.code == INVALID_PASSWORD else problem


def _md5_problem(name: str) -> str:
    return f"role {name!r} has an md5 password: {_scram_fix(name)}"


def _scram_fix(name: str) -> str:
    command = statement(t"SET password_encryption = 'scram-sha-256'; \\password {name:q}")
    return (
        "set the password again, and afterwards update any pooler that stores its hash. In psql,"
        f" run {command}"
    )


def _check_extensions(tenant: TenantFacts, findings: Findings) -> Iterator[str]:
    """Report missing extensions that the owner cannot install; the admin role never connects."""
    if isinstance(findings.probe, SessionInfo) and isinstance(tenant.available, tuple):
        for each in tenant.available:
            if not each.by_owner and each.name not in findings.probe.extensions:
                fix = manual_install(each.name, findings.probe.database)
                choice = "remove it from the spec, or have it installed"
                yield sentences(f"extension {each.name} is untrusted: {choice}", fix)

"""The reads that an adoption needs in addition to those of a sync."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from hooks.account.credential import refill
from hooks.account.facts import AccountFacts
from hooks.account.server import intent
from hooks.account.session import AccountSession
from hooks.clients import Credentials, Row
from hooks.clients.postgres.connecting.scram import ITERATIONS
from hooks.clients.postgres.errors import LimitReached
from hooks.core.errors import EffectError, Refused, read_or_error
from hooks.tenant import steps
from hooks.tenant.adopt import passwords
from hooks.tenant.adopt.model import Choices, Findings, LoginPlan


def inspect(
    facts: AccountFacts, logins: Iterable[LoginPlan], choices: Choices, session: AccountSession
) -> Findings:
    """Read who uses the database, and verify the password if the database is not registered."""
    admin, spec, former = session.admin(), facts.spec, steps.former_row(facts)
    registry = admin.registry.info()
    # A sync grants CONNECT to the database's own PostgreSQLLogins.
    rows = admin.logins.rows.in_database(spec.database)
    rows += [each.row for each in logins if each.row and each.steps]
    own = {name for row in rows for name in row.usernames}
    findings = Findings(
        choices,
        admin.adoption.database_owner(spec.database),
        dependents=tuple(
            each for each in admin.adoption.dependents(spec.database) if each.name not in own
        ),
        can_record_salt=registry is not None and not registry.outdated,
    )
    if former and not spec.identity.has_name_of(former):
        previous = read_or_error(lambda: session.services.credentials.read(former.kv_path))
        findings = replace(findings, previous_credential=previous)
    if findings.owner is None:
        return findings
    if findings.owner.name != spec.role:
        return replace(findings, owner_role=admin.tenants.roles.role(findings.owner.name))
    row, required = former or intent(spec, facts.instance), steps.required(facts)
    credentials = refill.usable(facts.credential_finding, row)
    if choices.password:
        credentials = Credentials(spec.role, choices.password)
    elif "credential" in required and "imported" not in required and not choices.new_password:
        credentials = passwords.in_secret(facts.secrets.target, row)
        findings = replace(findings, is_from_secret=True, obstacle=_obstacle(facts, row, session))
    elif "revert" in required:
        findings = replace(findings, obstacle=_obstacle(facts, row, session))
    return _with_login(findings, facts, credentials, session)


def _obstacle(facts: AccountFacts, row: Row, session: AccountSession) -> str | None:
    if isinstance(facts.secrets.target, EffectError):
        return str(facts.secrets.target)
    held = passwords.in_secret(facts.secrets.target, row)
    if held is None:
        return None
    return passwords.obstacle(row, held.username, facts.instance.endpoint, session)


def _with_login(
    findings: Findings,
    facts: AccountFacts,
    credentials: Credentials | None,
    session: AccountSession,
) -> Findings:
    """Read how the server authenticates the role, and log in to an unregistered database."""
    spec, postgres = facts.spec, session.services.postgres
    address = session.admin().adoption.server_address()
    endpoint = replace(facts.instance.endpoint, database=spec.database, hostaddr=address)
    username = credentials.username if credentials else spec.role
    challenge = read_or_error(lambda: postgres.challenge(endpoint, username))
    findings = replace(findings, challenge=challenge)
    if isinstance(challenge, EffectError) or challenge.iterations != ITERATIONS:
        return findings
    if credentials is None or steps.former_row(facts) is not None:
        return findings
    salted = replace(credentials, salt=challenge.salt)
    probe = read_or_error(lambda: postgres.log_in(endpoint, salted))
    findings = replace(findings, probe=probe)
    if isinstance(probe, LimitReached) or not isinstance(probe, EffectError):
        return replace(findings, verified=salted)
    if findings.is_from_secret and not isinstance(probe, Refused):
        return replace(findings, obstacle=findings.obstacle or str(probe))
    return findings

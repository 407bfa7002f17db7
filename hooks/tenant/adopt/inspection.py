"""The reads that an adoption needs in addition to those of a sync."""

from __future__ import annotations

from dataclasses import replace

from hooks.account import refill
from hooks.account.facts import AccountFacts, intent
from hooks.account.session import AccountSession
from hooks.clients import Credentials
from hooks.clients.postgres.errors import LimitReached
from hooks.clients.postgres.scram import ITERATIONS
from hooks.core.errors import EffectError, read_or_error
from hooks.tenant.adopt.model import Choices, Findings
from hooks.tenant.steps import former_row


def inspect(facts: AccountFacts, choices: Choices, session: AccountSession) -> Findings:
    """Read who uses the database, and verify the password if the database is not registered."""
    admin, postgres = session.admin(), session.services.postgres
    spec, registry, former = facts.spec, admin.registry.info(), former_row(facts)
    # A sync grants CONNECT to the database's own PostgreSQLLogins.
    own = {name for row in admin.logins.rows.in_database(spec.database) for name in row.usernames}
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
    stored = refill.usable(facts.credential, intent(spec, facts.instance))
    credentials = Credentials(spec.role, choices.password) if choices.password else stored
    address, username = (
        admin.adoption.server_address(),
        credentials.username if credentials else spec.role,
    )
    endpoint = replace(facts.instance.endpoint, database=spec.database, hostaddr=address)
    challenge = read_or_error(lambda: postgres.challenge(endpoint, username))
    findings = replace(findings, challenge=challenge)
    if isinstance(challenge, EffectError) or challenge.iterations != ITERATIONS:
        return findings
    if credentials is None or former is not None:
        return findings
    salted = replace(credentials, salt=challenge.salt)
    probe = read_or_error(lambda: postgres.log_in(endpoint, salted))
    is_accepted = isinstance(probe, LimitReached) or not isinstance(probe, EffectError)
    return replace(findings, probe=probe, verified=salted if is_accepted else None)

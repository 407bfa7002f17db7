"""Give a new registry row the revocation that its object's status reports.

A sync would otherwise take the row for a restored one, and revoke again. That is right only if the
role predates the revocation, which shows when it rejects the stored password.
"""

from dataclasses import replace

from hooks.account.credential import tokens
from hooks.account.facts import AccountFacts
from hooks.account.options.model import AccountOptions
from hooks.account.role.gates import INVALID_PASSWORD
from hooks.account.server import Previous
from hooks.account.session import AccountSession
from hooks.clients import Credentials, Row
from hooks.core.errors import Refused, read_or_error
from hooks.shared.manifests import Manifest
from hooks.tenant.adopt.model import Findings, Plan


def for_tenant(plan: Plan, facts: AccountFacts, findings: Findings) -> Plan:
    """Add the token to the row of a plan, unless that continues the Tenant's own row."""
    is_new = plan.former is None or not facts.spec.identity.has_name_of(plan.former)
    # With `refill`, it is the vault that was restored.
    is_older = _is_rejection(findings.probe) and not plan.has_step("refill")
    if plan.row is None or not is_new or is_older:
        return plan
    return replace(plan, row=_with_token(plan.row, facts.previous, facts.spec.options))


def for_login(
    row: Row,
    login: Manifest,
    stored: Credentials | None,
    tenant: AccountFacts,
    session: AccountSession,
) -> Row:
    """Add the token to the row of an unregistered login; `stored` is for its existing role."""
    previous = Previous.of(login)
    if previous.handled_token and stored:
        endpoint = replace(tenant.instance.endpoint, database=row.database)
        credentials = row.credentials(stored)
        probe = read_or_error(lambda: session.services.postgres.log_in(endpoint, credentials))
        if _is_rejection(probe):
            return row
    return _with_token(row, previous, AccountOptions.of(login))


def _is_rejection(probe: object) -> bool:
    return isinstance(probe, Refused) and probe.code == INVALID_PASSWORD


def _with_token(row: Row, previous: Previous, options: AccountOptions) -> Row:
    """A value that the annotation still has is handled again, which records what is revoked."""
    if previous.handled_token == options.rotate_now:
        return row
    return replace(row, rotation=tokens.with_earlier(row.rotation, previous.handled_token))

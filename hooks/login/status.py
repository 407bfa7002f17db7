"""The status of a PostgreSQLLogin."""

from hooks.account.response import KindStatus
from hooks.account.status import names
from hooks.clients import Row
from hooks.core.names import IDENTIFIER
from hooks.login import expiry, privileges
from hooks.login.conditions import privilege_conditions
from hooks.login.facts import LoginFacts
from hooks.login.gates import owns_database
from hooks.shared.manifests import Manifest


def report(facts: LoginFacts) -> KindStatus:
    """Return a login's part of the response."""
    return KindStatus(
        _fields(facts),
        owns_database(facts),
        privilege_conditions(facts),
        recheck=privileges.recheck(facts),
        due=expiry.seconds_until_sync(facts, facts.spec.options, facts.now),
        notice=expiry.notice(facts),
    )


def _fields(facts: LoginFacts) -> Manifest:
    """Return the names from the row, or from the spec once they are known and valid."""
    row = facts.row_if_read
    spec = facts.spec
    tenant_row = facts.tenant_row
    if row is None:
        if not isinstance(tenant_row, Row):
            return {}
        account = spec.account(tenant_row)
        # The default role name can be longer than PostgreSQL and the CRD allow.
        return names(account, spec.config) if IDENTIFIER.match(account.role) else {}
    access = {} if row.access is None else {"access": row.access}
    return names(row, spec.config) | {"instance": row.instance_name} | access

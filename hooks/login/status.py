"""The status fields of a PostgreSQLLogin."""

from __future__ import annotations

from hooks.account.status import names
from hooks.clients import Row
from hooks.core.manifests import Manifest
from hooks.login.facts import LoginFacts


def fields(facts: LoginFacts) -> Manifest:
    """Return the names from the row, or from the spec once the Tenant is known."""
    row, spec, tenant_row = facts.row, facts.spec, facts.tenant_row
    if row is None:
        return names(spec.account(tenant_row), spec.config) if isinstance(tenant_row, Row) else {}
    access = {} if row.access is None else {"access": row.access}
    return names(row, spec.config) | {"instance": row.instance_name} | access

"""The status of a PostgreSQLTenant."""

from hooks.account.response import KindStatus
from hooks.account.server import Previous, ServerFacts
from hooks.account.status import names
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.facts import TenantFacts
from hooks.tenant.ownership import owns_database


def previous(parent: Manifest) -> Previous:
    """Read the previous status."""
    return Previous.of(parent, has_data="databaseOID" in manifests.status(parent))


def report(facts: TenantFacts) -> KindStatus:
    """Return a Tenant's part of the response."""
    fields = _names(facts) | _server_start_time(facts)
    return KindStatus(fields, facts.row_if_read is not None and owns_database(facts))


def _server_start_time(facts: TenantFacts) -> Manifest:
    """Repeat the Instance's value once its server was read, which triggers a sync of the logins."""
    observation = facts.observation
    start_time = (
        observation.instance.server_start_time if isinstance(observation, ServerFacts) else ""
    )
    return {"serverStartTime": start_time} if start_time else {}


def _names(facts: TenantFacts) -> Manifest:
    """Return the names from the row. Without one, a provisioned Tenant keeps its previous names."""
    row = facts.row_if_read
    spec = facts.spec.account
    if row is None:
        return {} if facts.previous.has_data else names(spec, spec.config)
    oid = {} if row.database_oid is None else {"databaseOID": row.database_oid}
    return names(row, spec.config) | oid

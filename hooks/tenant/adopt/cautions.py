"""Word what an administrator must know first about an adoption. This does no I/O."""

from hooks.account.facts import AccountFacts
from hooks.core import other_clusters
from hooks.tenant import steps
from hooks.tenant.adopt.model import Findings


def other_cluster(facts: AccountFacts, instances: frozenset[str], findings: Findings) -> str | None:
    """Return the caution if another cluster may be using the database.

    Args:
        facts: the Tenant's account.
        instances: the UIDs of this cluster's PostgreSQLInstances.
        findings: what was read for the adoption.
    """
    former = steps.former_row(facts)
    if former and former.instance_uid in instances:
        return None
    if not steps.may_belong_to_other_cluster(facts):
        return None
    subject = f"database {steps.database_to_adopt(facts)!r}"
    if findings.connections is not None:
        subject += f" (connections now: {findings.connections})"
    return other_clusters.database_caution(subject)

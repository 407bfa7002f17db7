"""The ownership rules of a PostgreSQLTenant."""

from hooks.account.credential import gates as credential
from hooks.account.facts import AccountFacts, Provision
from hooks.account.ownership import names, registration
from hooks.account.reasons import CONFLICT, IMMUTABLE_FIELD
from hooks.account.spec import AccountSpec
from hooks.clients import Row
from hooks.core import other_clusters
from hooks.core.decision import Stuck, Verdict
from hooks.core.errors import Remedy
from hooks.core.messages import sentences
from hooks.tenant.facts import TenantFacts
from hooks.tenant.steps import (
    former_row,
    has_credential_of_another_instance,
    may_belong_to_other_cluster,
    refused_names,
    retained_row,
    with_adoption_advice,
)

_DROPS_NOTHING = "deleting this Tenant drops nothing"


def registered(facts: TenantFacts) -> Verdict[Provision]:
    """The registry has a row for this Tenant, and it matches the spec."""
    account = with_adoption_advice(facts)
    before = registration.previous_instance(account)
    conflict = _report_conflicting_row(account)
    if before is not None:
        problem = f"spec.instanceRef was {before!r} when the names were recorded and cannot change"
        return Stuck(IMMUTABLE_FIELD, f"{problem}: set it back")
    if account.server.row is None:
        return registration.register(
            account, conflict=conflict, unmanaged=_report_unmanaged_objects(account)
        )
    changes = registration.changed_names(account)
    if removed := ", ".join(sorted(facts.installed - facts.spec.extensions)):
        changes.append(
            f"spec.extensions: {removed} is installed and cannot be removed. Nothing was dropped."
            " List it again"
        )
    return registration.verify(account, conflict=conflict, changes=changes)


def credential_stored(facts: TenantFacts) -> Verdict[Provision]:
    """OpenBao holds the credential, and its metadata names this Tenant and its Instance."""
    account = with_adoption_advice(facts)
    if has_credential_of_another_instance(account):
        return account.spec.recovery.instance_replaced.conflict(
            f"the credential at {account.row.kv_path} was created for another PostgreSQLInstance"
            " (another UID)"
        )
    return credential.credential_stored(account)


def owns_database(facts: TenantFacts) -> bool:
    """Return whether the database is the recorded one, and the credential is of this Instance."""
    account = facts.account
    database = facts.account.server.database
    return (
        database is not None
        and (database.oid, database.owner_oid) == (account.row.database_oid, account.row.role_oid)
        and not has_credential_of_another_instance(account)
    )


def _report_conflicting_row(facts: AccountFacts) -> Stuck | None:
    """Report a row that claims one of the names. A Tenant of another namespace is not named."""
    if not facts.server.conflicts:
        return None
    row = _blocking_row(facts)
    spec = facts.spec
    subject = _describe_claimed_name(spec, row)
    fix = spec.recovery.row_lost
    is_contested = may_belong_to_other_cluster(facts)
    problem = f"is registered for {'another' if is_contested else 'a previous'} Tenant of this name"
    rename = _advise_other_names(_claimed_fields(spec, row))
    instead = f"to get a new database, {rename}"
    if not spec.identity.has_name_of(row):
        who = f"Tenant {row.name}" if row.namespace == spec.identity.namespace else "another Tenant"
        problem = f"is registered for {who}"
        if row != retained_row(facts):
            return Stuck(CONFLICT, sentences(f"{subject} {problem}", rename), Remedy.EDIT)
    elif row.state == "unmanaged":
        problem = "was retained by a previous Tenant of this name"
        if facts.server.database is None and row.database == spec.database:
            problem = f"{problem}, and dropped since"
    elif facts.previous.provisioned:
        problem = "is now registered for another Tenant of this name"
        if is_contested:
            return fix.with_caution().conflict(f"{subject} {problem}", _DROPS_NOTHING)
        instead = _DROPS_NOTHING
    if is_contested:
        return fix.with_caution().conflict(f"{subject} {problem}")
    return fix.conflict(f"{subject} {problem}", instead)


def _claimed_fields(spec: AccountSpec, row: Row) -> dict[str, bool]:
    """Return for each field whether a row claims its value, so that one edit can resolve all."""
    has_own_name = spec.identity.has_name_of(row)
    has_secret = (row.namespace, row.secret_name) == (spec.identity.namespace, spec.secret_name)
    # The default name of the Secret changes with that of the Tenant.
    follows_name = has_own_name and spec.secret_name == spec.external_secret_name
    return {
        "metadata.name": has_own_name,
        names.DATABASE: row.database == spec.database,
        names.ROLE: row.role == spec.role,
        names.SECRET: has_secret and row.state != "unmanaged" and not follows_name,
    }


def _advise_other_names(is_taken: dict[str, bool]) -> str:
    fields = ", ".join(field for field, taken in is_taken.items() if taken)
    listed = " and ".join(fields.rsplit(", ", 1))
    return f"choose another name for {listed}"


def _blocking_row(facts: AccountFacts) -> Row:
    """Return the conflicting row to resolve first. A third Tenant's would prevent an adoption."""
    former = former_row(facts)
    if former and refused_names(facts):
        return former
    others = (row for row in facts.server.conflicts if row != former)
    return next(others, facts.server.conflicts[0])


def _describe_claimed_name(spec: AccountSpec, row: Row) -> str:
    if row.role == spec.role and row.database != spec.database:
        return f"role {row.role!r}"
    if row.secret_name == spec.secret_name and row.database != spec.database:
        return f"Secret {row.secret_name!r}"
    return f"database {row.database!r}"


def _report_unmanaged_objects(facts: AccountFacts) -> Stuck | None:
    if facts.server.database is None and facts.server.role is None:
        return None
    what = "role" if facts.server.database is None else "database"
    fix = "import it with `kubectl hooks adopt`, as described in docs/operate/import.md"
    if facts.server.database is None:
        fix = (
            "set spec.database to the database that it owns, and import that"
            " (docs/operate/import.md)"
        )
    problem = f"a {what} of this name exists on the server and was not created for this Tenant"
    if may_belong_to_other_cluster(facts):
        caution = other_clusters.database_caution("it")
        return Stuck(CONFLICT, sentences(problem, caution, f"in a recovery or a move, {fix}"))
    is_taken = {
        names.DATABASE: facts.server.database is not None,
        names.ROLE: facts.server.role is not None,
    }
    rename = f"to get a new database, {_advise_other_names(is_taken)}"
    return Stuck(CONFLICT, sentences(problem, rename, f"to use the existing {what}, {fix}"))

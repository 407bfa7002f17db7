"""When is a PostgreSQLLogin Ready, and what is the next write towards it?

PRESENT, at the end, is the whole answer, in order. Each gate relies on those before it being met.
"""

from __future__ import annotations

from hooks.account.facts import Facts, intent
from hooks.account.gates import (
    FAILURES,
    PROJECTION,
    credential_stored,
    instance_ready,
    judged,
    names_allowed,
    role_ready,
)
from hooks.account.ownership import gone, object_stranger, registered
from hooks.account.reasons import (
    DEPENDENCY_UNAVAILABLE,
    IMMUTABLE_FIELD,
    INSTANCE_NOT_READY,
    INVALID_SPEC,
    PROVISIONING_FAILED,
    TENANT_NOT_READY,
)
from hooks.account.spec import identifier_problems
from hooks.account.writes import InsertRow, Provision
from hooks.clients import Row
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError
from hooks.login.writes import GiveRights, RemoveEarlier


def tenant_found(facts: Facts) -> Verdict[Provision]:
    """The Tenant is there, in the namespace of the login."""
    if facts.spec.instance:
        return Met()
    if isinstance(facts.owner, EffectError):
        return Wait.on(facts.owner, reason=DEPENDENCY_UNAVAILABLE)
    name = facts.spec.identity.tenant
    return _not_ready(
        f"PostgreSQLTenant {name} does not exist in this namespace, or is being deleted: create it,"
        " or, if spec.tenantRef is wrong, delete this login and create it again"
    )


def tenant_ready(facts: Facts) -> Verdict[Provision]:
    """The Tenant has its database, and its owner can log in there."""
    owner, name = facts.owner, facts.spec.identity.tenant
    if isinstance(owner, EffectError):
        subject = f"PostgreSQLInstance {facts.spec.instance}"
        return Wait.on(owner, reason=INSTANCE_NOT_READY, subject=subject)
    database = facts.the_server.database if owner is not None else None
    if owner is None or database is None or not owner.opened or owner.state != "managed":
        return _not_ready(f"PostgreSQLTenant {name} has no database yet: see its status")
    if (database.oid, database.owner_oid) != (owner.database_oid, owner.role_oid):
        return _not_ready(f"the database of PostgreSQLTenant {name} is not its own: see its status")
    return Met()


def _not_ready(message: str) -> Wait:
    return Wait(TENANT_NOT_READY, f"{message}. A Secret that is there stays", inconclusive=True)


def name_allowed(facts: Facts) -> Verdict[Provision]:
    """The role's name can be used, and neither Tenant nor administration has it."""
    owner, role = facts.owner, facts.spec.role
    if isinstance(owner, Row) and role == owner.role:
        taken = f"spec.loginRole: {role!r} is the Tenant's own role: choose another name"
        return Stuck(INVALID_SPEC, taken)
    default = "the Tenant's role and metadata.name"
    problems = identifier_problems("spec.loginRole", None, role, default=default)
    found = next(iter(problems), None)
    return names_allowed(facts) if found is None else Stuck(INVALID_SPEC, found)


def earlier_removed(facts: Facts) -> Verdict[Provision]:
    """Nothing is left of an earlier login of this name, whose deletion was cut short."""
    identity, owner = facts.spec.identity, facts.owner
    assert isinstance(owner, Row)  # noqa: S101  behind the gate tenant_ready
    for row in facts.the_server.conflicts:
        if (row.database, row.namespace, row.name) == (
            owner.database,
            identity.namespace,
            identity.name,
        ):
            # Of two objects of one name, the one that is there is the later one.
            return gone(facts) or Act(
                RemoveEarlier(row, owner),
                PROVISIONING_FAILED,
                f"removing role {row.role!r} of an earlier login of this name",
            )
    return Met()


def recorded(facts: Facts) -> Verdict[Provision]:
    """The registry row is ours, and says what the spec says."""
    server, credential = facts.the_server, facts.credential
    if server.row is not None or server.role is not None or server.conflicts:
        return registered(facts)
    if isinstance(credential, EffectError):
        return Wait.on(credential, reason=DEPENDENCY_UNAVAILABLE)
    made_here = (
        facts.previous.provisioned
        if credential is None
        else facts.spec.identity.owns(credential)
        and credential.owner.get("instance") == facts.the_instance.name
    )
    if not made_here:
        return registered(facts)
    # The server was restored from before this login, which has no data: it is made again.
    return (
        object_stranger(facts)
        or gone(facts)
        or Act(
            InsertRow(intent(facts.spec, facts.the_instance)),
            PROVISIONING_FAILED,
            "recording the names in the registry",
        )
    )


def rights_given(facts: Facts) -> Verdict[Provision]:
    """The login may do in the Tenant's database what the spec says, and nothing else."""
    row, owner, wanted = facts.the_row, facts.owner, facts.spec.access
    assert isinstance(owner, Row)  # noqa: S101  behind the gate tenant_ready
    assert wanted is not None  # noqa: S101  a login
    if row.opened and (row.access, row.rights_in) == (wanted, owner.database_oid):
        return Met()
    return Act(
        GiveRights(row, wanted, owner),
        PROVISIONING_FAILED,
        f"giving role {row.role!r} its rights in database {row.database!r}",
    )


PRESENT: tuple[Gate[Facts, Provision], ...] = (
    Gate("TenantFound", tenant_found, "Pending", frozenset({TENANT_NOT_READY})),
    Gate("InstanceReady", instance_ready, "Pending", frozenset({INSTANCE_NOT_READY})),
    Gate("TenantReady", tenant_ready, "Pending", frozenset({TENANT_NOT_READY})),
    Gate("NamesAllowed", name_allowed, "Pending", frozenset({INVALID_SPEC})),
    Gate("EarlierRemoved", earlier_removed, "Pending", FAILURES),
    Gate("Registered", recorded, "Planned", FAILURES | {IMMUTABLE_FIELD}),
    Gate("CredentialStored", credential_stored, "CredentialCreated", FAILURES),
    Gate("RoleReady", role_ready, "RoleCreated", FAILURES),
    Gate("RightsGiven", rights_given, "RightsGiven", FAILURES),
    *PROJECTION,
)


def evaluate(facts: Facts) -> Decision[Provision]:
    """Judge what a live login needs; on an Instance that is being deleted nothing is written."""
    return judged(PRESENT, facts)

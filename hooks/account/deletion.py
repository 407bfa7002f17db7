"""When is a Tenant or a login gone? The gates of its deletion that both have in common.

Names come from the registry row by UID, never from the spec, so a broken spec deletes too.
Ownership (row, OIDs, the UID in OpenBao) is proved before each step; what is gone is success.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from hooks.account.facts import Instance, Previous, named_instance
from hooks.account.ownership import not_administered
from hooks.account.reasons import (
    CONFLICT,
    DEPENDENCY_UNAVAILABLE,
    INSTANCE_NOT_READY,
    PROVISIONING_FAILED,
)
from hooks.account.spec import PENDING, Config, Identity
from hooks.account.writes import (
    DeleteRow,
    DestroyCredential,
    DropRole,
    ForbidLogin,
    MarkDeleting,
    RegainRole,
    Removal,
)
from hooks.clients import EXTERNAL_SECRETS, Credential, Role, Row, Snapshot
from hooks.clients.instances import InstanceSession
from hooks.core import manifests, ways_out
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Act, Gate, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError, read_or_error
from hooks.core.manifests import Manifest

DELETING = "Deleting"

_BY_HAND = "drop by hand what is left there, then remove the finalizer of this {}"


@dataclass(frozen=True, slots=True)
class Remaining:
    """What is left of a Tenant or a login.

    Attributes:
        recorded: the deletion was written down before: status.phase is Deleting.
        provisioned: the previous status claims that something was made.
        pending: the previous status says that nothing was recorded yet.
        kv_path: where the credential is, by the row, or derived while there is none.
        instance_name: by the credential's metadata, else by spec.instanceRef of the Tenant.
        adopt: the command by which an administrator vouches for it; a word follows. Empty for a
            login.
        owner: the registry's row of the Tenant in whose database a login is.
        rights_in: the databases in which a login has rights, by OID.
        adopt_tenant: the command by which an administrator vouches for a login's Tenant.
    """

    identity: Identity
    recorded: bool
    provisioned: bool
    pending: bool
    kv_path: str
    instance_name: str
    adopt: str
    credential: Credential | EffectError | None = None
    instance: Instance | EffectError | None = None
    server: Snapshot | EffectError | None = None
    external_secret: Manifest | EffectError | None = None
    owner: Row | EffectError | None = None
    rights_in: frozenset[int] | EffectError = frozenset()
    adopt_tenant: str = ""

    @property
    def row(self) -> Row | None:
        """Return the registry row, None when there is none or the server was not read."""
        return self.server.row if isinstance(self.server, Snapshot) else None

    @property
    def role(self) -> Role | None:
        """Return the role of the row's name, None when there is none or it was not read."""
        return self.server.role if isinstance(self.server, Snapshot) else None

    @property
    def owns_credential(self) -> bool:
        """Say whether OpenBao was seen to hold a credential with this object's UID."""
        return isinstance(self.credential, Credential) and self.identity.owns(self.credential)


def gather(remaining: Remaining, access: InstanceSession) -> Remaining:
    """Look at what is left, live."""
    services = access.services
    credential = read_or_error(lambda: services.credentials.read(remaining.kv_path))
    remaining = replace(remaining, credential=credential)
    if isinstance(credential, Credential) and remaining.owns_credential:
        name = credential.owner.get("instance") or remaining.instance_name
        remaining = replace(remaining, instance_name=name)
    instance = read_or_error(lambda: named_instance(remaining.instance_name, access))
    remaining = replace(remaining, instance=instance)
    if not isinstance(instance, Instance):
        return remaining
    server = read_or_error(lambda: access.accounts().snapshot(remaining.identity.uid))
    remaining = replace(remaining, server=server)
    row = remaining.row
    if row is None:
        return remaining
    if row.kv_path != remaining.kv_path:
        credential = read_or_error(lambda: services.credentials.read(row.kv_path))
        remaining = replace(remaining, kv_path=row.kv_path, credential=credential)
    name = remaining.identity.external_secret_name(row.instance_name)
    return replace(
        remaining,
        external_secret=read_or_error(
            lambda: services.kubernetes.get(EXTERNAL_SECRETS, name, row.namespace)
        ),
    )


def begin(parent: Manifest, identity: Identity, config: Config, *, instance: str) -> Remaining:
    """Return what the parent itself says, before anything was asked.

    Args:
        parent: the object, as it is now.
        identity: its own.
        config: the deployment's.
        instance: the Instance that it names.
    """
    previous = Previous.of(parent)
    return Remaining(
        identity=identity,
        recorded=previous.phase == DELETING,
        provisioned=previous.provisioned,
        pending=previous.phase == PENDING,
        kv_path=identity.kv_path(config),
        instance_name=instance,
        adopt=identity.adopt(config),
    )


def known(remaining: Remaining) -> Verdict[Removal]:
    """It is known what there is to delete, or that there is nothing."""
    server = remaining.server
    if isinstance(remaining.instance, EffectError):
        return Wait.on(remaining.instance, reason=DEPENDENCY_UNAVAILABLE)
    if not isinstance(server, Snapshot) and _never_made(remaining):
        return Met()
    if isinstance(server, EffectError):
        subject = f"PostgreSQLInstance {instance_name(remaining)}"
        return Wait.on(server, reason=INSTANCE_NOT_READY, subject=subject)
    if isinstance(remaining.credential, EffectError):
        return Wait.on(remaining.credential, reason=DEPENDENCY_UNAVAILABLE)
    if server is not None and server.row is not None:
        return Met()
    return _without_instance(remaining) if server is None else _without_row(remaining)


def _never_made(remaining: Remaining) -> bool:
    """Say without a server whether there never was a role or a database.

    The credential is marked as this object's before either is made, and goes after both. While
    OpenBao cannot be read, the last status counts, if there is no Instance to ask either.
    """
    if isinstance(remaining.credential, EffectError):
        return remaining.pending and remaining.instance is None
    if remaining.provisioned or remaining.owns_credential:
        return False
    # Once deletion has begun, the row may be what is left.
    return remaining.server is None or not remaining.recorded


def instance_name(remaining: Remaining) -> str:
    """Return the Instance's name, or a word for none."""
    return remaining.instance_name or "(none named)"


def made_for(remaining: Remaining) -> str:
    """Return what messages call that which is to be dropped."""
    return "role" if remaining.identity.tenant else "database"


def by_hand(remaining: Remaining) -> str:
    """Return the way out where the program can drop nothing."""
    return _BY_HAND.format(remaining.identity.who)


def _without_instance(remaining: Remaining) -> Wait:
    way_out = (
        by_hand(remaining)
        if remaining.recorded or not remaining.adopt
        else "set spec.deletionPolicy to Retain, which leaves the database there; or create the"
        f" Instance again and run {remaining.adopt} instance"
    )
    return Wait(
        INSTANCE_NOT_READY,
        f"PostgreSQLInstance {instance_name(remaining)} does not exist, so nothing can be dropped"
        f" on its server: {way_out}",
    )


def _without_row(remaining: Remaining) -> Verdict[Removal]:
    if not remaining.owns_credential:
        return Met()
    return Stuck(
        CONFLICT,
        f"OpenBao holds a credential of this {remaining.identity.who} at {remaining.kv_path}, but"
        f" the registry has no row of it, so nothing proves which {made_for(remaining)} is its own:"
        f" nothing was deleted{'' if remaining.adopt else ': ' + by_hand(remaining)}",
    )


def marked(remaining: Remaining) -> Verdict[Removal]:
    """Delete is written down twice, in status and in the row, before anything is destroyed."""
    row = remaining.row
    if row is None:
        return Met()
    instance = remaining.instance
    if isinstance(instance, Instance) and row.instance_uid != instance.uid:
        begun = row.state == "deleting" or not remaining.adopt
        way_out = (
            by_hand(remaining)
            if begun
            else f"if it is the same server, run {remaining.adopt} instance"
        )
        return Stuck(
            CONFLICT,
            f"the {made_for(remaining)} belongs to an earlier PostgreSQLInstance {instance.name}"
            f" (another UID), and is not touched: {way_out}",
        )
    if isinstance(remaining.credential, Credential) and not remaining.owns_credential:
        return Stuck(
            CONFLICT,
            f"the credential at {remaining.kv_path} belongs to somebody else: nothing was deleted",
        )
    if row.state == "deleting":
        return _renamed(remaining) or Met()
    if not remaining.recorded:
        why = "the policy is Delete" if remaining.adopt else "the role goes, and no data"
        return Wait(RECONCILING, f"deleting: {why}", recheck=1.0)
    return Act(MarkDeleting(row.uid), PROVISIONING_FAILED, "recording the deletion")


def _renamed(remaining: Remaining) -> Stuck | None:
    """Report what an operator renamed: gone by name, and still there."""
    server = remaining.server
    assert isinstance(server, Snapshot)  # noqa: S101  behind the gate known
    for kind, name in (("role", server.renamed_role), ("database", server.renamed_database)):
        if name is not None:
            return Stuck(
                PROVISIONING_FAILED,
                f"the {kind} of this {remaining.identity.who} was renamed to {name!r}: nothing"
                " more is deleted until it has its name again, or is dropped",
            )
    return None


def external_secret_gone(remaining: Remaining) -> Verdict[Removal]:
    """Applications lose the projected credential first."""
    observed = remaining.external_secret
    if isinstance(observed, EffectError):
        return Wait.on(observed, reason=DEPENDENCY_UNAVAILABLE)
    if observed is None or manifests.controller_uid(observed) != remaining.identity.uid:
        return Met()
    name, held = manifests.name(observed), manifests.metadata(observed).get("finalizers") or ()
    waiting = f"waiting for ExternalSecret {name} to go"
    if manifests.deleting(observed) and held:
        waiting += (
            f", which keeps the finalizer {ways_out.few(map(str, held))}: see that External Secrets"
            " runs; only if it never will again, remove that finalizer"
        )
    return Wait(
        RECONCILING,
        waiting,
        recheck=2.0,
        overdue=PROVISIONING_FAILED,
    )


def ours_by_oid(
    remaining: Remaining, kind: str, name: str, there: int, recorded: int | None
) -> Stuck | None:
    """Report what has the recorded name, and another OID."""
    if recorded == there:
        return None
    return Stuck(
        CONFLICT,
        f"{kind} {name!r} is not the one that was created for this {remaining.identity.who}:"
        " it was not touched; rename or remove it",
    )


def logins_forbidden(remaining: Remaining) -> Verdict[Removal]:
    """Nobody opens a new session with the role."""
    row, role = remaining.row, remaining.role
    if row is None or role is None or row.role_oid is None:
        return Met()
    foreign = ours_by_oid(remaining, "role", row.role, role.oid, row.role_oid)
    if foreign:
        return foreign
    if not role.administered:
        return Act(RegainRole(row.role), PROVISIONING_FAILED, not_administered(row.role))
    if not role.can_login:
        return Met()
    return Act(ForbidLogin(row.role), PROVISIONING_FAILED, f"forbidding logins of {row.role!r}")


def role_gone(remaining: Remaining) -> Verdict[Removal]:
    """The role is dropped; objects it owns elsewhere are reported, not dropped."""
    row, role = remaining.row, remaining.role
    if row is None or role is None or row.role_oid is None:
        return Met()
    return ours_by_oid(remaining, "role", row.role, role.oid, row.role_oid) or Act(
        DropRole(row.role, role.oid), PROVISIONING_FAILED, f"dropping role {row.role!r}"
    )


def credential_gone(remaining: Remaining) -> Verdict[Removal]:
    """All versions of the password are deleted."""
    if not remaining.owns_credential:
        return Met()
    return Act(DestroyCredential(remaining.kv_path), PROVISIONING_FAILED, "deleting the credential")


def row_gone(remaining: Remaining) -> Verdict[Removal]:
    """The registry forgets the names, last of all."""
    row = remaining.row
    if row is None:
        return Met()
    return Act(DeleteRow(row.uid), PROVISIONING_FAILED, "deleting the registry row")


FAILURES = frozenset({CONFLICT, DEPENDENCY_UNAVAILABLE, INSTANCE_NOT_READY, PROVISIONING_FAILED})

FIRST: tuple[Gate[Remaining, Removal], ...] = (
    Gate("RemainsKnown", known, reasons=FAILURES),
    Gate("DeletionRecorded", marked, reasons=FAILURES),
    Gate("ExternalSecretGone", external_secret_gone, reasons=FAILURES),
    Gate("LoginsForbidden", logins_forbidden, reasons=FAILURES),
)
"""What comes before the database, or the rights in it."""

LAST: tuple[Gate[Remaining, Removal], ...] = (
    Gate("RoleGone", role_gone, reasons=FAILURES),
    Gate("CredentialGone", credential_gone, reasons=FAILURES),
    Gate("RowGone", row_gone, reasons=FAILURES),
)

KNOWN = FIRST[0].name
"""Before it is met nothing has begun, and a Tenant's policy may still be changed."""

HOLDS_CHILDREN = frozenset(gate.name for gate in FIRST[:2])
"""Once deletion is recorded, and only then, the ExternalSecret is no longer listed."""

"""Rotate the credential of an account: on a schedule without a failed login, or at once.

A scheduled rotation stages a password in OpenBao, sets it on a role that is not in use, logs in
with it, and only then publishes it. Because of the staging, every attempt uses the same password,
so a delayed write of a crashed request cannot publish one that the role no longer has.

GATES are evaluated only while the account is Ready, and never make it unready.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial

from hooks.account import client_endpoint
from hooks.account.credential import generate
from hooks.account.facts import AccountFacts, Provision
from hooks.account.reasons import PROVISIONING_FAILED
from hooks.account.session import AccountSession
from hooks.clients import Credentials, Member, Rotation, StoredCredential
from hooks.clients.postgres.errors import NOT_AUTHORIZED
from hooks.clients.postgres.slots import MAX_SETTINGS
from hooks.core import manifests
from hooks.core.conditions import MIN_RECHECK, RECONCILING
from hooks.core.decision import Act, Gate, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError, Misconfigured, Refused, Taken

BLOCKED = "RotationBlocked"

_REMEMBERED_TOKENS = 100


def schedule(facts: AccountFacts) -> int | None:
    """Return the interval in seconds. A mistake in the annotation does not turn rotation off."""
    options = facts.spec.options
    return (
        facts.row.rotation.interval if "rotate_every" in options.invalid else options.rotate_every
    )


def seconds_left(facts: AccountFacts) -> float | None:
    """Return the time until the current interval ends, if one has begun."""
    state = facts.row.rotation
    interval = schedule(facts) or state.interval
    return None if state.since is None or interval is None else state.since + interval - facts.now


def is_due(facts: AccountFacts) -> bool:
    """Return whether the current interval has ended."""
    left = seconds_left(facts)
    return left is None or left <= 0


def is_revocation_pending(facts: AccountFacts) -> bool:
    """Return whether rotate-now has a new token, or a restore brought back a revoked password."""
    token, state, stored = facts.spec.options.rotate_now, facts.row.rotation, facts.credential
    restored = isinstance(stored, StoredCredential) and stored.precedes(state.revoked_before)
    return restored or (token is not None and token not in state.tokens)


def revocation(facts: AccountFacts) -> Act[Provision] | None:
    """Return a pending revocation.

    It precedes all other actions, which the holder of a leaked password could keep undoing.
    """
    is_possible = facts.username in facts.members and facts.verified_credential and facts.row.opened
    if is_possible and is_revocation_pending(facts):
        return _act(RevokeCredentials(facts.row.role), "revoking all previous passwords")
    return None


def repairs(facts: AccountFacts) -> Iterator[Act[Provision]]:
    """Yield the urgent repairs of the roles that applications log in with."""
    if not (facts.members and facts.verified_credential and facts.row.opened):
        return
    name, original = facts.username, facts.members[facts.row.role].role
    is_retired = name in facts.row.rotation.retired and not is_revocation_pending(facts)
    if name not in facts.members:  # the server was restored from before the slot existed
        yield _act(CreateSlot(name), f"creating role {name!r}")
    elif is_retired and not facts.members[name].role.can_login:
        yield _act(EnableRole(name), f"enabling role {name!r}, which the credential names")
    for name, slot in facts.slots.items():
        # A limit of 0 is an administrator's lock.
        limit = slot.role.connection_limit and original.connection_limit
        linked = slot.is_member and slot.sets_role and slot.role.administered
        if not linked or limit != slot.role.connection_limit:
            yield _act(LinkSlot(name, limit), f"updating role {name!r}")


def _act(action: Provision, message: str) -> Act[Provision]:
    return Act(action, PROVISIONING_FAILED, message)


def _stored(facts: AccountFacts) -> StoredCredential:
    assert isinstance(facts.credential, StoredCredential)  # noqa: S101  guaranteed by the first gate
    return facts.credential


def _next_username(facts: AccountFacts) -> str | None:
    """Return the role to rotate to now, if any."""
    original, first, second = facts.row.usernames
    if schedule(facts) is None:
        return None if facts.username == original else original
    if not is_due(facts):
        return None
    return second if facts.username == first else first


def _previous(facts: AccountFacts) -> dict[str, Member]:
    """Return the roles that can still log in with a password that is no longer published."""
    staged = _stored(facts).staged
    current = {facts.username, staged and staged.username}
    return {
        name: member
        for name, member in facts.members.items()
        if member.is_recorded and member.role.can_login and name not in current
    }


def interval_recorded(facts: AccountFacts) -> Verdict[Provision]:
    """The registry records since when the Secret has had the current credential."""
    if isinstance(facts.credential, EffectError):
        return Wait.on(facts.credential)
    if facts.instance.deleting:
        return Wait(BLOCKED, f"PostgreSQLInstance {facts.instance.name} is being deleted")
    stored, state = _stored(facts), facts.row.rotation
    since, stamp, interval = state.since, state.stamp, schedule(facts) or state.interval
    if since is None:
        created = manifests.timestamp(stored.created)
        since, stamp = min(facts.now, created.timestamp() if created else facts.now), stored.stamp
    elif stored.staged is None and stored.stamp != stamp:
        since, stamp = facts.now, stored.stamp
    if (since, stamp, interval) == (state.since, state.stamp, state.interval):
        return Met()
    return _act(RecordInterval(since, stamp, interval), "recording the start of the interval")


def settings_copied(facts: AccountFacts) -> Verdict[Provision]:
    """The slots have the settings of the original role."""
    for name, member in facts.members.items():
        if member.is_recorded and member.settings is None:
            too_long = f"the settings of role {name!r} exceed {MAX_SETTINGS} characters"
            return Stuck(BLOCKED, f"{too_long}: reset some of them")
    for name, slot in facts.slots.items():
        if schedule(facts) and slot.settings != facts.members[facts.row.role].settings:
            return _act(
                CopySettings(name), f"copying the settings of {facts.row.role!r} to {name!r}"
            )
    return Met()


def previous_retired(facts: AccountFacts) -> Verdict[Provision]:
    """The previous password is retired after one interval, once no session uses it."""
    for name, member in sorted(_previous(facts).items()) if is_due(facts) else ():
        if member.has_sessions:
            return Wait(
                BLOCKED,
                f"the previous role {name!r} still has connections: restart the clients that use"
                " it, so that they reload the Secret",
            )
        return _act(RetireRole(name), f"retiring role {name!r}")
    return Met()


def slots_empty(facts: AccountFacts) -> Verdict[Provision]:
    """Nothing belongs or is granted to a slot, so clients lose nothing when they switch."""
    role, database = facts.row.role, facts.row.database
    for name, slot in facts.slots.items():
        if slot.owns_objects:
            return Stuck(
                BLOCKED,
                f"role {name!r} owns objects: in database {database!r}, as that role or a"
                f' superuser, run SET ROLE NONE; REASSIGN OWNED BY "{name}" TO "{role}"',
            )
        if slot.has_grants:
            return Stuck(
                BLOCKED,
                f"privileges or policies name role {name!r}: change them to {role!r}",
            )
    return Met()


def next_role_ready(facts: AccountFacts) -> Verdict[Provision]:
    """The role to rotate to exists, and no client depends on its password."""
    name, row = _next_username(facts), facts.row
    if name is None:
        return Met()
    member = facts.members.get(name)
    if member is None:
        return _act(CreateSlot(name), f"creating role {name!r}")
    if not member.is_recorded:
        problem = f"role {name!r} exists and was not created for rotation: rename or drop it; or"
        return facts.spec.recovery.role_replaced.conflict(problem)
    if "REPLICATION" in facts.members[row.role].role.attributes - member.role.attributes:
        fix = f'have a superuser run ALTER ROLE "{name}" REPLICATION'
        return Stuck(BLOCKED, f"role {name!r} does not inherit REPLICATION: {fix}")
    if name in _previous(facts):
        return Wait(RECONCILING, f"returning to role {name!r} when the current interval ends")
    return Met()


def published(facts: AccountFacts) -> Verdict[Provision]:
    """The credential is replaced when that is due."""
    name, staged, child = _next_username(facts), _stored(facts).staged, facts.external_secret
    if name != (staged and staged.username):
        return _act(StageCredential(name), "staging the next credential")
    if name is None:
        return Met()
    if not isinstance(child, dict) or child["spec"].get("data"):
        message = "waiting for the ExternalSecret to read username and password together"
        return Wait(RECONCILING, message, recheck=MIN_RECHECK)
    return _act(PublishCredential(name), f"rotating to role {name!r}")


def slots_dropped(facts: AccountFacts) -> Verdict[Provision]:
    """Without a schedule, the slots are dropped once they are retired."""
    if schedule(facts) is not None:
        return Met()
    if _previous(facts):
        return Wait(RECONCILING, "retiring the previous role when the current interval ends")
    return _act(DropSlots(facts.row.role), "dropping the roles that rotation used")


GATES: tuple[Gate[AccountFacts, Provision], ...] = (
    Gate("IntervalRecorded", interval_recorded),
    Gate("SettingsCopied", settings_copied),
    Gate("PreviousRetired", previous_retired),
    Gate("SlotsEmpty", slots_empty),
    Gate("NextRoleReady", next_role_ready),
    Gate("CredentialPublished", published),
    Gate("SlotsDropped", slots_dropped),
)


def _confirmed(facts: AccountFacts, session: AccountSession) -> Credentials:
    """Return the published credentials, once the active OpenBao node confirms their version."""
    found = session.services.credentials.read(facts.row.kv_path, confirmed=True)
    if found is None or found.credentials is None or found != facts.credential:
        raise Taken("OpenBao", "the credential changed during this sync")
    return found.credentials


@dataclass(frozen=True, slots=True)
class RecordInterval:
    """Record the current interval; its length is still needed after the annotation is removed."""

    since: float
    stamp: str
    interval: int | None

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        change = partial(replace, since=self.since, stamp=self.stamp, interval=self.interval)
        session.accounts().slots.record(facts.row, change)


@dataclass(frozen=True, slots=True)
class CreateSlot:
    """Create a slot that cannot log in yet."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        _confirmed(facts, session)
        limit = facts.members[facts.row.role].role.connection_limit
        session.accounts().slots.create_slot(facts.row, self.role, connection_limit=limit)


@dataclass(frozen=True, slots=True)
class LinkSlot:
    """Restore a slot's memberships, default role and connection limit."""

    role: str
    limit: int

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().slots.link_slot(facts.row, self.role, connection_limit=self.limit)


@dataclass(frozen=True, slots=True)
class CopySettings:
    """Copy the original role's settings, which members do not inherit."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().slots.copy_settings(facts.row, self.role, facts.members)


@dataclass(frozen=True, slots=True)
class RetireRole:
    """Invalidate a previous password."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        _confirmed(facts, session)
        session.accounts().slots.retire(facts.row, self.role, facts.members[self.role])


@dataclass(frozen=True, slots=True)
class EnableRole:
    """Let a retired role log in with the published password."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        credentials = facts.row.credentials(_confirmed(facts, session))
        session.accounts().slots.enable(facts.row, credentials)


@dataclass(frozen=True, slots=True)
class StageCredential:
    """Store the next password beside the published one; without a role, discard it."""

    role: str | None

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        current, staged = _confirmed(facts, session), generate(self.role) if self.role else None
        version = _stored(facts).version
        session.services.credentials.store(facts.row.kv_path, current, after=version, staged=staged)


@dataclass(frozen=True, slots=True)
class PublishCredential:
    """Set the staged password, log in with it as an application would, and publish it."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        row, stored = facts.row, _stored(facts)
        assert stored.staged is not None  # noqa: S101  checked by the gate
        _confirmed(facts, session)
        session.accounts().slots.enable(row, row.credentials(stored.staged))
        self._try(facts, session, row.credentials(stored.staged))
        session.services.credentials.store(row.kv_path, stored.staged, after=stored.version)

    def _try(self, facts: AccountFacts, session: AccountSession, credentials: Credentials) -> None:
        row = facts.row
        endpoint = replace(facts.instance.endpoint, database=row.database)
        try:
            role = session.services.postgres.default_role(endpoint, credentials)
        except Refused as error:
            if error.code != NOT_AUTHORIZED:
                raise
            fix = f"allow +{row.role} to connect to database {row.database} in pg_hba.conf"
            raise Refused(error.system, f"cannot log in: {fix}", code=error.code) from error
        if row.role not in (role, self.role):
            problem = f"sessions lose role {row.role!r} after DISCARD ALL"
            raise Misconfigured("PostgreSQL", f"{problem}: upgrade to the latest minor version")
        client = client_endpoint.for_secret(facts)
        if client == facts.instance.client_endpoint:
            endpoint = replace(client, database=row.database)
            session.services.postgres.log_in_as_client(endpoint, credentials)


@dataclass(frozen=True, slots=True)
class DropSlots:
    """Drop the slots, and forget everything but the revocations."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        _confirmed(facts, session)
        for name, slot in facts.slots.items():
            session.accounts().roles.drop_role(name, oid=slot.role.oid)
        session.accounts().slots.record(
            facts.row, lambda was: Rotation(tokens=was.tokens, revoked_before=was.revoked_before)
        )


@dataclass(frozen=True, slots=True)
class RevokeCredentials:
    """Replace the password, invalidate all previous ones and terminate all sessions.

    The username stays, so neither pg_hba.conf nor a taken name can prevent this. Every role is
    disabled until its sessions have ended, because a session can set its own role's password.
    """

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        row, stored, slots = facts.row, _stored(facts), session.accounts().slots
        current, token = _confirmed(facts, session), facts.spec.options.rotate_now or ""
        name = current.username
        # A version with this token is from an interrupted attempt.
        if stored.token != token or stored.precedes(row.rotation.revoked_before):
            current, store = generate(name), session.services.credentials
            stored = store.store(row.kv_path, current, after=stored.version, token=token)
        for each, member in sorted(facts.members.items(), key=lambda item: item[0] == name):
            if member.is_recorded:
                slots.retire(row, each, member)
        if facts.members[name].role.can_login or name in row.rotation.retired:
            slots.enable(row, row.credentials(current))
        tokens = (*row.rotation.tokens, token)[-_REMEMBERED_TOKENS:]
        slots.record(row, partial(replace, tokens=tokens, revoked_before=stored.stamp))

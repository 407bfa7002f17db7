"""Close the logins that were deleted in this cluster, and whose roles can still log in.

A deletion without the finalizer leaves such a role, and a restore of the server brings it back.
This can cut off an application, so it needs proof: the row says that the login's object was seen
beside this very Instance, and a later read by name does not find it. Any other role without an
object is only reported, by `leftovers.py`.

It is not a gate, because a login that cannot be closed must hold back neither the others nor the
sweep. It needs no lock of the Instance, because each write locks the login's row.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum, auto

from hooks.clients import LOGINS, TENANTS, AccountRoles, Row, Secret
from hooks.clients.instances import InstanceSession
from hooks.core import events, messages
from hooks.core.errors import EffectError, Taken, Unavailable, read_or_error
from hooks.core.events import Event, Events
from hooks.instance.lock_waits import OnEffect, change_all
from hooks.instance.writes import CloseLogin, SpareLogin
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class UnlistedLogin:
    """A login that the cluster's list lacks.

    Attributes:
        members: its roles on the server.
        live_uid: the UID of the login that has its name now; empty if there is none.
        secret: its Secret; None if it does not exist.
    """

    row: Row
    members: AccountRoles
    live_uid: str | EffectError
    secret: Secret | EffectError | None


class Treatment(Enum):
    """What to do with such a login."""

    IGNORE = auto()
    """Its deletion is not verified."""
    SPARE = auto()
    """Nothing is open, or its Secret was detached on purpose. It is never examined again."""
    CLOSE = auto()


@dataclass(frozen=True, slots=True)
class Failures:
    """The errors of one sync.

    Attributes:
        errors: by what each concerns, such as `PostgreSQLLogin team-a/reader`.
        listing: why no login was examined at all.
    """

    errors: dict[str, EffectError] = field(default_factory=dict)
    listing: EffectError | None = None

    @property
    def is_unfinished(self) -> bool:
        """Whether a prompt retry may succeed. Until then, a sync request stays pending."""
        return any(isinstance(each, Unavailable) for each in (self.listing, *self.errors.values()))

    @property
    def warning(self) -> str:
        """The first error, with all that have failed."""
        if self.listing:
            problem = "the PostgreSQLLogins cannot be listed, so a deleted one would stay open"
            return messages.failure(str(self.listing), context=problem)
        if not self.errors:
            return ""
        problem = f"{messages.few(self.errors)} may have been deleted, and was not closed"
        return messages.failure(str(next(iter(self.errors.values()))), context=problem)


def candidates(
    instance_uid: str, session: InstanceSession, listed: Callable[[], Iterable[Manifest]]
) -> tuple[str, ...]:
    """Return the UIDs of the logins that were seen beside the Instance, and are not listed."""
    seen = session.admin().closings.seen_logins(instance_uid)
    return tuple(sorted(seen.difference(map(manifests.uid, listed())))) if seen else ()


def decide(login: UnlistedLogin, instance_uid: str) -> Treatment | EffectError:
    """Return what to do, or the failed read that leaves this open."""
    row = login.row
    roles = login.members.recorded
    if not row.is_seen_beside(instance_uid) or row.role not in roles:
        return Treatment.IGNORE
    if isinstance(login.live_uid, EffectError):
        return login.live_uid
    if login.live_uid == row.uid:
        return Treatment.IGNORE
    if row.cluster.closed is not None:  # an earlier attempt was interrupted
        return Treatment.CLOSE
    if not any(each.is_open for each in roles.values()):
        return Treatment.SPARE
    if isinstance(login.secret, EffectError):
        return login.secret
    is_detached = login.secret is not None and not login.secret.controller_uid
    return Treatment.SPARE if is_detached else Treatment.CLOSE


def close_all(
    uids: Sequence[str],
    instance_uid: str,
    session: InstanceSession,
    on_effect: OnEffect,
) -> Failures:
    """Examine each candidate, and act on it at once, until all are done or time runs out."""
    admin = session.admin()
    subjects: dict[str, str] = {}

    def examine(uid: str, record: OnEffect) -> None:
        with suppress(Taken):  # an adoption or another request came first
            if row := admin.logins.rows.row(uid):
                subjects[uid] = f"PostgreSQLLogin {row.namespace}/{row.name}"
                _handle(_observe(row, session), instance_uid, session, record)

    errors = change_all(uids, examine, admin, session.services.deadline, on_effect)
    return Failures(
        {subjects.get(uid, "a PostgreSQLLogin"): error for uid, error in errors.items()}
    )


def _observe(row: Row, session: InstanceSession) -> UnlistedLogin:
    """Read the objects after the row, because the list may predate the login.

    The Secret comes last: when a login is detached, its Secret loses the owner before the deletion.
    """
    api = session.services.kubernetes
    members = session.admin().logins.slots.members(row)
    live_uid = read_or_error(lambda: manifests.uid(api.get(LOGINS, row.name, row.namespace) or {}))
    secret = read_or_error(lambda: api.secret(row.namespace, row.secret_name))
    return UnlistedLogin(row, members, live_uid, secret)


def _handle(
    login: UnlistedLogin,
    instance_uid: str,
    session: InstanceSession,
    on_effect: OnEffect,
) -> None:
    treatment = decide(login, instance_uid)
    if isinstance(treatment, EffectError):
        raise treatment
    if treatment is Treatment.IGNORE:
        return
    row = login.row
    action = CloseLogin(row, login.members) if treatment is Treatment.CLOSE else SpareLogin(row)
    try:
        action(session.admin())
    except EffectError as error:
        on_effect(action, type(error).__name__)
        raise
    on_effect(action, "ok")
    if treatment is Treatment.CLOSE:
        tenant = read_or_error(lambda: _tenant_of(row, session))
        _add_event(row, tenant if isinstance(tenant, dict) else None, session.services.events)


def _tenant_of(login: Row, session: InstanceSession) -> Manifest | None:
    owner = session.admin().tenants.rows.of_database(login.database)
    if owner is None or owner.namespace != login.namespace:
        return None
    return session.services.kubernetes.get(TENANTS, owner.name, owner.namespace)


def _add_event(row: Row, tenant: Manifest | None, recorder: Events) -> None:
    """An Instance's Events are in the namespace `default`, so only their log record has names."""
    message = "Closed the role of a deleted PostgreSQLLogin, and ended its sessions"
    if tenant:
        message = (
            f"Closed role {row.role!r} of the deleted PostgreSQLLogin {row.name}, and ended its"
            " sessions"
        )
    details = {"login": f"{row.namespace}/{row.name}"}
    recorder.add(Event(events.DELETED_LOGIN_CLOSED, message, details=details), about=tenant)

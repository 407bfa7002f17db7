"""What an account's application meets on the server now, as details of `hooks why`.

These are facts without a verdict, because a list of known causes always misses one. No sync reads
them, and they change neither the diagnosis nor the exit code.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from hooks.account.options.setting_values import ALLOWED
from hooks.account.server import Instance, is_reachable
from hooks.account.session import AccountSession
from hooks.clients import Row
from hooks.clients.postgres.activity import MAX_WAITERS, Activity, Holder, Session, Setting, Usage
from hooks.clients.postgres.roles.slots import parse_setting
from hooks.core import durations
from hooks.core.errors import EffectError, Unavailable, read_or_error
from hooks.diagnosis import Diagnosis
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

PAGE = "docs/operate/troubleshooting-applications.md"

_MAX_SESSIONS = 3
_MAX_ENTRIES = 10
_MAX_VALUE = 200


@dataclass(frozen=True, slots=True)
class _Account:
    """An account whose role and database are the recorded ones.

    Attributes:
        roles: the original role, and then its slots.
        database: the OID of its database.
        timeouts: the defaults that the Instance gives a new database, in milliseconds.
    """

    row: Row
    roles: tuple[str, ...]
    database: int
    timeouts: Mapping[str, int]


def with_activity(why: Diagnosis, manifest: Manifest, session: AccountSession) -> Diagnosis:
    """Add the details that are not empty, if the object has a role and a database."""
    account = read_or_error(lambda: _read_account(manifest, session))
    if account is None:
        return why
    if isinstance(account, EffectError):
        details = {"server": _not_checked(account)}
    else:
        details = _read_details(session.admin().activity, account)
    return replace(why, details={**why.details, **details, "ifTheApplicationFails": PAGE})


def _read_account(manifest: Manifest, session: AccountSession) -> _Account | None:
    instance = _read_instance(manifest, session)
    if instance is None:
        return None
    if not is_reachable(instance):
        raise Unavailable("PostgreSQL", "the PostgreSQLInstance is not Ready")
    accounts = session.accounts()
    server = accounts.snapshot(manifests.uid(manifest))
    row = server.row
    if row is None or server.role is None or server.database is None:
        return None
    if row.role_oid is None or row.connects_to is None:  # it is still being provisioned
        return None
    if (server.role.oid, server.database.oid) != (row.role_oid, row.connects_to):
        raise Unavailable("PostgreSQL", "the role or the database is not the recorded one")
    roles = (row.role, *accounts.roles.slots_of(row.role))
    return _Account(row, roles, server.database.oid, instance.options.database_defaults or {})


def _read_instance(manifest: Manifest, session: AccountSession) -> Instance | None:
    """Return the Instance that the diagnosis has used, or else the one that the object names."""
    recorded = manifests.status(manifest).get("instance")
    name = manifests.spec_text(manifest, "instanceRef") or recorded
    if session.manifest is None and name:
        session.instance(name)
    return Instance.of(session.manifest) if session.manifest else None


def _read_details(activity: Activity, account: _Account) -> dict[str, str]:
    readers: dict[str, Callable[[Activity, _Account], str]] = {
        "connections": _connections,
        "lockWaits": _lock_waits,
        "settings": _settings,
        "replicationSlots": _replication_slots,
    }
    details = {}
    for key, read in readers.items():
        try:
            details[key] = read(activity, account)
        except EffectError as error:
            details[key] = _not_checked(error)
    return {key: text for key, text in details.items() if text}


def _not_checked(error: EffectError) -> str:
    return f"not checked: {error.detail}"


def _connections(activity: Activity, account: _Account) -> str:
    """Each role has its own limit, so with rotation, those that have sessions are named."""
    counted = activity.connections(account.database, account.roles)
    in_use = {name: usage for name, usage in counted.roles.items() if usage.used}
    if len(account.roles) > 1 and in_use:
        roles = [f"role {name!r} {_usage(usage)}" for name, usage in in_use.items()]
    else:
        original = counted.roles.get(account.row.role)
        roles = [f"role {_usage(original)}"] if original else []
    shared = f"database {_usage(counted.database)}", f"server {_usage(counted.server)}"
    text = ", ".join([*roles, *shared])
    if counted.holders:
        text += f". Most in the database: {'; '.join(map(_holder, counted.holders))}"
    return text


def _holder(holder: Holder) -> str:
    state = f" {holder.state}" if holder.state else ""
    application = f", application {holder.application!r}" if holder.application else ""
    return f"{holder.sessions}{state} (role {holder.role!r}{application})"


def _usage(usage: Usage) -> str:
    return f"{usage.used} (no limit)" if usage.limit < 0 else f"{usage.used} of {usage.limit}"


def _lock_waits(activity: Activity, account: _Account) -> str:
    waits = activity.lock_waits(account.database)
    if not waits.waiting:
        return ""
    waiting = _listed([_session(each) for each in waits.waiting], _MAX_SESSIONS)
    text = f"waiting: {waiting}"
    if len(waits.waiting) == MAX_WAITERS:
        text += f", of the first {MAX_WAITERS}"
    if roots := [_session(each) for each in waits.roots]:
        text += f". At the root: {_listed(roots, _MAX_SESSIONS)}"
    return text


def _session(session: Session) -> str:
    if session.pid == 0:
        return "a prepared transaction"
    facts = []
    if session.role:
        facts.append(f"role {session.role!r}")
    if session.application:
        facts.append(f"application {session.application!r}")
    if session.state:
        facts.append(session.state)
    if session.transaction_seconds is not None:
        age = durations.describe(session.transaction_seconds, units=2)
        facts.append(f"transaction open for {age}")
    return f"pid {session.pid} ({', '.join(facts)})" if facts else f"pid {session.pid}"


def _settings(activity: Activity, account: _Account) -> str:
    scopes: dict[str, list[str]] = defaultdict(list)
    for setting in activity.settings(account.database, account.roles, readable=ALLOWED):
        if not _is_from_controller(setting, account):
            scopes[_assignment(setting)].append(_scope(setting))
    entries = [f"{assignment} ({', '.join(places)})" for assignment, places in scopes.items()]
    return _listed(entries, _MAX_ENTRIES)


def _is_from_controller(setting: Setting, account: _Account) -> bool:
    if setting.role is None:
        default = account.timeouts.get(setting.name)
        return setting.is_for_database and default is not None and setting.value == str(default)
    if not setting.is_for_database:  # a slot starts its sessions as the original role
        return setting.name == "role" and setting.role != account.row.role
    _, value = parse_setting(f"{setting.name}={setting.value}")
    return account.row.role_settings.get(setting.name) == value


def _assignment(setting: Setting) -> str:
    if setting.value is None:
        return setting.name
    shortened = "..." if len(setting.value) > _MAX_VALUE else ""
    return f"{setting.name}={setting.value[:_MAX_VALUE]!r}{shortened}"


def _scope(setting: Setting) -> str:
    if setting.role is None:
        return "database" if setting.is_for_database else "all roles"
    return f"role {setting.role!r}" + (" in the database" if setting.is_for_database else "")


def _replication_slots(activity: Activity, account: _Account) -> str:
    readers = activity.slot_readers(account.database)
    entries = [f"{slot!r} is read by {_session(reader)}" for slot, reader in readers.items()]
    return _listed(entries, _MAX_ENTRIES)


def _listed(entries: Sequence[str], limit: int) -> str:
    more = f"; and {len(entries) - limit} more" if len(entries) > limit else ""
    return "; ".join(entries[:limit]) + more

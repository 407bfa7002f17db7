"""The role settings that an account declares in its annotation.

The registry records what the controller has set. A parameter is reset only if it is recorded, is
no longer declared, and still has the recorded value. While the annotation is invalid or the server
refuses a part of it, the record takes its place.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from hooks.account.facts import AccountFacts, Observed, Provision
from hooks.account.options.setting_warnings import case_warnings, setting_warnings
from hooks.account.reasons import PROVISIONING_FAILED
from hooks.account.server import ServerFacts
from hooks.account.session import AccountSession
from hooks.clients.postgres.roles.settings import FoundSettings
from hooks.clients.postgres.values import Settings, SettingValue
from hooks.core.decision import Act, Met, Verdict, Wait
from hooks.core.errors import EffectError, read_or_error
from hooks.core.messages import sentences
from hooks.core.options import PREFIX

_ANNOTATION = f"annotation {PREFIX}role-settings"
_NOT_RECORDED = (
    f"removing a parameter from {_ANNOTATION} does not reset it until the registry is migrated:"
    " see the status of the PostgreSQLInstance"
)


def observe[F: Observed](facts: F, session: AccountSession) -> F:
    """Add the state of the declared and recorded settings. Without any, nothing is read."""
    account = facts.observation
    if not isinstance(account, ServerFacts):
        return facts
    row = account.server.row
    declared = account.spec.options.role_settings or {}
    recorded = row.role_settings if row else {}
    names = row or account.spec
    if not (declared or recorded):
        return facts
    on_server = read_or_error(
        lambda: session.accounts().settings.read(names.role, names.database, declared, recorded)
    )
    return replace(facts, settings=on_server)


def refusals(facts: ServerFacts, on_server: FoundSettings) -> list[str]:
    """Return a message for each declared setting that the server does not accept."""
    declared = facts.spec.options.role_settings or {}
    fixes = (on_server.refused[pair] for pair in declared.items() if pair in on_server.refused)
    return [sentences(f"{_ANNOTATION} is invalid", fix) for fix in fixes]


def settings_applied(facts: Observed) -> Verdict[Provision]:
    """The role has the settings that are declared, and none that are no longer declared."""
    account = facts.account
    on_server = facts.settings
    if isinstance(on_server, EffectError):
        return Wait.on(on_server, reason=PROVISIONING_FAILED)
    options = account.spec.options
    recorded = account.row.role_settings
    problems = refusals(account, on_server)
    is_invalid = problems or "role_settings" in options.invalid
    wanted = recorded if is_invalid else options.role_settings or {}
    changes = _plan_setting_changes(wanted, recorded, on_server)
    record = wanted if wanted != recorded and on_server.can_record else None
    if changes or record is not None:
        message = f"applying the settings of role {account.row.role!r}"
        return Act(ApplySettings(changes, record), PROVISIONING_FAILED, message)
    doubts = (
        *setting_warnings(wanted),
        *case_warnings(wanted, facts.listed_schemas, options.folded_schema),
    )
    problems += (f"{_ANNOTATION}: {each}" for each in doubts)
    return Met(sentences(*problems, "" if on_server.can_record else _NOT_RECORDED))


def _plan_setting_changes(
    wanted: Settings, recorded: Settings, on_server: FoundSettings
) -> dict[str, SettingValue | None]:
    """Return the values to set, and None for each parameter to reset."""
    changes: dict[str, SettingValue | None] = {
        name: None
        for name, value in recorded.items()
        if name not in wanted and on_server.current.get(name) == value
    }
    # A recorded value is refused after a restore to a server that lacks it.
    return changes | {
        name: value
        for name, value in wanted.items()
        if on_server.current.get(name) != value and (name, value) not in on_server.refused
    }


@dataclass(frozen=True, slots=True)
class ApplySettings:
    """Change the settings of a role and its slots; the fields are as in `RoleSettings.apply`."""

    changes: Mapping[str, SettingValue | None]
    record: Settings | None

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        slots = tuple(facts.members.slots)
        session.accounts().settings.apply(facts.row, slots, self.changes, self.record)

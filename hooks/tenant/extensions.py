"""The extensions in a Tenant's database."""

from dataclasses import dataclass, replace

from hooks.account.credential.gates import stored_credentials
from hooks.account.facts import AccountFacts, Provision
from hooks.account.reasons import INSTANCE_NOT_READY, INVALID_SPEC, PROVISIONING_FAILED
from hooks.account.role import limits
from hooks.account.session import AccountSession
from hooks.clients import Available
from hooks.clients.postgres.databases.extensions import manual_install
from hooks.clients.postgres.databases.requirements import with_required
from hooks.clients.postgres.errors import LimitReached, lockout_fix, with_fix
from hooks.core.decision import Act, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError
from hooks.core.messages import sentences
from hooks.core.reads import UNREAD
from hooks.tenant.facts import TenantFacts


def extensions_available(facts: TenantFacts) -> Verdict[Provision]:
    """The server offers every extension in the spec."""
    if isinstance(facts.available, EffectError):
        return Wait.on(facts.available, reason=INSTANCE_NOT_READY)
    offered = {extension.name for extension in facts.available} | facts.installed
    missing = sorted(facts.spec.extensions - offered)
    misspelt = ", ".join(
        f"{name} is called {each.name}"
        for name in missing
        for each in facts.available
        if each.resembles(name)
    )
    if misspelt:
        return Stuck(INVALID_SPEC, f"spec.extensions: {misspelt} on this server: correct it")
    if missing:
        return Stuck(
            INVALID_SPEC,
            f"spec.extensions: {', '.join(missing)} cannot be installed on this server: remove it,"
            " or have its package installed there",
        )
    for extension in facts.available:
        if lacking := sorted(set(extension.requires) - offered):
            return Stuck(
                INVALID_SPEC,
                f"spec.extensions: {extension.name} requires {', '.join(lacking)}, which cannot be"
                " installed on this server: have its package installed there",
            )
    return Met()


def extensions_installed(facts: TenantFacts) -> Verdict[Provision]:
    """Every extension in the spec is installed and recorded."""
    wanted = facts.spec.extensions
    row = facts.account.row
    probe = facts.account.probes.direct
    if isinstance(probe, LimitReached):  # the application may be using all its connections
        probe = UNREAD
    if probe is UNREAD and wanted <= row.extensions:
        return Met()
    if isinstance(probe, EffectError):
        error = with_fix(probe, lockout_fix(probe, row.database, row.role, facts.account.username))
        return Wait.on_login(
            error, reason=PROVISIONING_FAILED, subject=f"database {row.database!r}"
        )
    present = row.extensions if probe is UNREAD else probe.extensions
    if not wanted <= present:
        return _install_missing_extensions(facts, present)
    if wanted != row.extensions:
        record = RecordExtensions(row.uid, wanted)
        return Act(record, PROVISIONING_FAILED, "recording the installed extensions")
    return Met()


def _install_missing_extensions(facts: TenantFacts, present: frozenset[str]) -> Verdict[Provision]:
    """Install what the owner can, and then report the first extension that needs a superuser."""
    database = facts.account.row.database
    missing = [name for name in facts.spec.extensions_in_order if name not in present]
    absent = [each for each in facts.installable if each.name not in present]
    if names := _installable_by_owner(with_required(missing, absent), present):
        create = CreateExtension(database, names)
        return Act(create, PROVISIONING_FAILED, f"installing extension {', '.join(names)}")
    probe = facts.account.probes.direct
    if isinstance(probe, LimitReached):  # an administrator may have installed it
        return Wait.on(probe, reason=PROVISIONING_FAILED)
    listed = missing[0]
    untrusted = next((each.name for each in with_required([listed], absent)), listed)
    subject = listed if untrusted == listed else f"{listed} requires {untrusted}, which"
    message = sentences(
        f"extension {subject} needs a superuser, and the controller does not act as one in a"
        " database that its owner can log in to",
        "if you do not need it, remove it from spec.extensions",
        "otherwise, it must be installed manually, with another schema if public was dropped",
        manual_install(untrusted, database),
    )
    return Stuck(PROVISIONING_FAILED, message)


def _installable_by_owner(ordered: list[Available], present: frozenset[str]) -> tuple[str, ...]:
    """Return the trusted extensions, except those that have to wait for an untrusted one."""
    names: list[str] = []
    for extension in ordered:
        if extension.by_owner and present.union(names).issuperset(extension.requires):
            names.append(extension.name)
    return tuple(names)


@dataclass(frozen=True, slots=True)
class CreateExtension:
    """Install extensions, logged in as the owner."""

    database: str
    extensions: tuple[str, ...]

    def __call__(self, facts: AccountFacts, session: AccountSession) -> AccountFacts:
        endpoint = replace(facts.instance.endpoint, database=self.database)
        postgres = session.services.postgres
        advice = limits.advice(facts.instance.options, facts.row)
        with session.admin().explaining_connection_limits(facts.row.role, self.database, advice):
            probe = postgres.create_extension(endpoint, stored_credentials(facts), *self.extensions)
        return replace(facts, probes=replace(facts.probes, direct=probe))


@dataclass(frozen=True, slots=True)
class RecordExtensions:
    """Record the installed extensions, which can then no longer be removed from the spec."""

    uid: str
    extensions: frozenset[str]

    def __call__(self, facts: AccountFacts, session: AccountSession) -> AccountFacts:
        session.admin().tenants.rows.record_extensions(self.uid, self.extensions)
        row = replace(facts.row, extensions=self.extensions)
        return replace(facts, server=replace(facts.server, row=row))

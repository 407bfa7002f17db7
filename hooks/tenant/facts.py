"""The observed state of a PostgreSQLTenant."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hooks.account import observation as account
from hooks.account.facts import Observed, Previous
from hooks.account.session import AccountSession
from hooks.clients import Available, SessionInfo
from hooks.clients.postgres.errors import LimitReached
from hooks.core.errors import EffectError, read_or_error
from hooks.tenant.spec import TenantSpec


@dataclass(frozen=True, slots=True)
class TenantFacts(Observed):
    """A Tenant's observed state, with requested extensions that are available but not installed."""

    spec: TenantSpec
    previous: Previous
    available: tuple[Available, ...] | EffectError = ()

    @property
    def installable(self) -> tuple[Available, ...]:
        """The available extensions, for gates after ExtensionsAvailable."""
        assert isinstance(self.available, tuple)  # noqa: S101  guaranteed by the order of the gates
        return self.available

    @property
    def installed(self) -> frozenset[str]:
        """The recorded extensions, limited to those found in the database if it was probed."""
        recorded, probe = self.row.extensions if self.row else frozenset(), self.account.probe
        if probe is None or isinstance(probe, LimitReached):
            return recorded
        return recorded & probe.extensions if isinstance(probe, SessionInfo) else frozenset()


def gather(spec: TenantSpec, previous: Previous, session: AccountSession) -> TenantFacts:
    """Observe everything that a sync needs."""
    instance = account.read_instance(spec.account.instance, session)
    facts = TenantFacts(spec, previous, instance=instance)
    if not account.is_reachable(instance):
        return facts
    observation = read_or_error(lambda: account.observe(spec.account, previous, instance, session))
    return _with_extensions(replace(facts, observation=observation), session)


def refresh(facts: TenantFacts, session: AccountSession) -> TenantFacts:
    """Observe again after the last action."""
    observation = read_or_error(lambda: account.refresh(facts.account, session))
    return _with_extensions(replace(facts, observation=observation), session)


def _with_extensions(facts: TenantFacts, session: AccountSession) -> TenantFacts:
    if isinstance(facts.observation, EffectError):
        return facts
    # The test login is skipped until the Secret exists. Run it now to list the extensions.
    if facts.account.secret is None and facts.row and facts.row.extensions != facts.spec.extensions:
        facts = replace(facts, observation=account.with_probe(facts.account, session))
    missing = facts.spec.extensions - facts.installed
    if not missing:
        return replace(facts, available=())
    available = read_or_error(lambda: tuple(session.admin().databases.available(missing)))
    return replace(facts, available=available)

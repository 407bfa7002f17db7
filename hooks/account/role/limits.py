"""The connection limit that an Instance sets for an account."""

from collections.abc import Iterator
from dataclasses import dataclass

from hooks.account.facts import AccountFacts, Provision
from hooks.account.reasons import INSTANCE_NOT_READY, PROVISIONING_FAILED
from hooks.account.server import ServerFacts
from hooks.account.session import AccountSession
from hooks.clients import Row
from hooks.core.decision import Act, Wait
from hooks.core.instance_options import LIMIT_EXCEPTIONS, InstanceOptions
from hooks.core.options import PREFIX


def limit_of(facts: AccountFacts) -> int | None:
    """Return the account's limit, or None if the Instance does not set one."""
    return facts.instance.options.limit_for(*facts.spec.database_owner)


def corrections(facts: AccountFacts) -> Iterator[Act[Provision]]:
    """Yield a pending change of the limit. It is urgent, because a tenant can fail other gates."""
    limit = limit_of(facts)
    role = facts.server.role
    if limit is None or role is None or not facts.has_verified_role or facts.instance.deleting:
        return
    if role.connection_limit not in (0, limit):
        message = f"setting the connection limit of role {facts.row.role!r}"
        yield Act(SetConnectionLimit(facts.row.role, limit), PROVISIONING_FAILED, message)


def before_first_login(facts: AccountFacts) -> Act[Provision] | Wait | None:
    """Keep a new role from logging in until it has its limit."""
    if facts.row.was_enabled:
        return None
    unknown = invalid_policy(facts, "connection_limit", "connection_limit_exceptions")
    return unknown or next(corrections(facts), None)


def invalid_policy(facts: ServerFacts, *options: str) -> Wait | None:
    """Hold back a new account while one of these options of its Instance is invalid."""
    for name in sorted(facts.instance.options.invalid.intersection(options)):
        return Wait(
            INSTANCE_NOT_READY,
            f"annotation {PREFIX}{name.replace('_', '-')} of PostgreSQLInstance"
            f" {facts.instance.name} is invalid or misspelt: ask its administrator to correct it",
        )
    return None


def advice(options: InstanceOptions, tenant: Row) -> str:
    """Return how a Tenant gets more connections, if the controller would undo an ALTER ROLE."""
    if options.limit_for(tenant.namespace, tenant.name) is None:
        return ""
    return (
        f"close one, or have the limit of {tenant.namespace}/{tenant.name} raised in annotation"
        f" {LIMIT_EXCEPTIONS} of PostgreSQLInstance {tenant.instance_name}"
    )


@dataclass(frozen=True, slots=True)
class SetConnectionLimit:
    """Set the connection limit of a role and its slots."""

    role: str
    limit: int

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        session.admin().limits.set_limit(self.role, self.limit)

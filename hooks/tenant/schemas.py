"""The schemas that a Tenant declares in its annotation.

Each sync reads them in the Tenant's database. The admin role may not connect there, so the
annotation costs one more login. The registry need not record them, because they are never dropped.
"""

from dataclasses import dataclass, replace

from hooks.account.facts import AccountFacts, Provision, current_credentials
from hooks.account.options.schemas import SCHEMAS
from hooks.account.reasons import PROVISIONING_FAILED
from hooks.account.session import AccountSession
from hooks.clients.postgres.errors import LimitReached
from hooks.core import advice, messages
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Act, Met, Verdict, Wait
from hooks.core.errors import EffectError
from hooks.core.reads import UNREAD, Found
from hooks.core.text import statement
from hooks.tenant.facts import TenantFacts

_USE_ANOTHER_NAME = f"remove it from annotation {SCHEMAS}, and use a schema with another name"


def missing_schemas(facts: TenantFacts) -> Act[Provision] | None:
    """Request the creation of the declared schemas that were found missing."""
    schemas = facts.schemas
    if not isinstance(schemas, Found):
        return None
    unwanted = {*schemas.value, *_of_operator(facts)}
    missing = tuple(name for name in facts.spec.options.schemas or () if name not in unwanted)
    message = f"creating schema {messages.few(map(repr, missing))}"
    return Act(CreateSchemas(missing), PROVISIONING_FAILED, message) if missing else None


def schemas_verified(facts: TenantFacts) -> Verdict[Provision]:
    """The declared schemas were read. Those of another owner are only noted."""
    account = facts.account
    schemas = facts.schemas
    if not facts.spec.options.schemas:
        return Met()
    if isinstance(schemas, Found):
        reserved = _of_operator(facts)
        foreign = {name for name, is_own in schemas.value.items() if not is_own} - reserved
        notes = _warn_of_operator(account, reserved), _warn_of_other_owner(account, foreign)
        return Met(messages.sentences(*notes))
    # The application may be using all connections of its limit.
    is_published = account.previous.was_published or account.secrets.stamp
    if is_published and (schemas is UNREAD or isinstance(schemas, LimitReached)):
        return Met()
    if isinstance(schemas, EffectError):
        subject = f"the schemas of database {account.row.database!r}"
        return Wait.on(schemas, reason=PROVISIONING_FAILED, subject=subject)
    return Wait(RECONCILING, "the schemas have not been read yet")


def _of_operator(facts: TenantFacts) -> set[str]:
    """Return the declared schemas that the server's operator uses, which a team must not own."""
    operator = facts.account.server.operation.operator
    return set(facts.spec.options.schemas or ()).intersection(operator.schemas)


def _warn_of_operator(facts: AccountFacts, names: set[str]) -> str:
    if not names:
        return ""
    return messages.sentences(
        f"{facts.server.operation.operator.name} uses schema {messages.few(map(repr, names))}",
        _USE_ANOTHER_NAME,
    )


def _warn_of_other_owner(facts: AccountFacts, names: set[str]) -> str:
    if not names:
        return ""
    role = facts.row.role
    statements = "; ".join(
        statement(t"ALTER SCHEMA {name:i} OWNER TO {role:i}") for name in sorted(names)
    )
    transfer = advice.in_database(facts.row.database, statements)
    return messages.sentences(
        f"another role owns schema {messages.few(map(repr, names))}",
        _USE_ANOTHER_NAME,
        f"to transfer it instead, read {advice.HAND_OVER} first",
        advice.despite(advice.HAND_OVER_RISK, transfer),
    )


@dataclass(frozen=True, slots=True)
class CreateSchemas:
    """Create schemas, logged in as the owner."""

    schemas: tuple[str, ...]

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        endpoint = replace(facts.instance.endpoint, database=facts.row.database)
        owner = current_credentials(facts)
        assert owner is not None  # noqa: S101  the schemas were read with them
        session.services.postgres.create_schemas(endpoint, owner, self.schemas)

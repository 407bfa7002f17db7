"""The test logins of an account: on the server, and through the client endpoint."""

from dataclasses import dataclass, replace

from hooks.account.credential.facts import CredentialFacts, in_use, read_age
from hooks.account.rotation.facts import username
from hooks.account.secret.facts import SecretFacts
from hooks.account.server import ServerFacts
from hooks.account.session import AccountSession
from hooks.clients import (
    AccountRoles,
    Credentials,
    SessionInfo,
    StoredCredential,
)
from hooks.clients.postgres.errors import (
    AFTER_AUTHENTICATION,
    SYSTEM,
    LimitReached,
    Postponed,
)
from hooks.core.errors import EffectError, Refused, read_or_error
from hooks.core.reads import UNREAD, Unread

Probe = SessionInfo | EffectError | Unread

_POSTPONED = "the test login is postponed while the server has few free connections"


@dataclass(frozen=True, slots=True)
class Probes:
    """The results of logging in. The client endpoint is tried once the server has accepted."""

    direct: Probe = UNREAD
    client: Probe = UNREAD

    @property
    def is_authenticated(self) -> bool:
        """Whether the result is one that PostgreSQL gives only after accepting the password."""
        return isinstance(self.direct, (SessionInfo, *AFTER_AUTHENTICATION))


def read_probes(
    facts: ServerFacts,
    vault: CredentialFacts,
    secrets: SecretFacts,
    members: AccountRoles,
    session: AccountSession,
) -> tuple[Probes, CredentialFacts]:
    """Log in. Return the results with the credential, which is read again if it is rejected."""
    finding = vault.newest
    store = session.services.credentials
    used = in_use(facts, finding, secrets)
    direct = _log_in(facts, used, members, session)
    is_rejected = isinstance(direct, Refused) and isinstance(finding, StoredCredential)
    if is_rejected and not vault.pending_tokens(facts):
        # The stored password is set on the role next, so it must be confirmed as the current one.
        newest = read_or_error(lambda: store.read(facts.spec.kv_path, confirmed=True))
        if newest != finding:
            reread = read_age(facts, newest, secrets, session)
            vault = replace(vault, newest=reread, was_rejected=True)
            used = in_use(facts, reread, secrets)
            direct = _log_in(facts, used, members, session)
    if used is None or not isinstance(direct, SessionInfo | LimitReached):
        return Probes(direct), vault
    client = read_or_error(lambda: _log_in_as_client(facts, used, secrets, session))
    return Probes(direct, client), vault


def _log_in(
    facts: ServerFacts, used: Credentials | None, members: AccountRoles, session: AccountSession
) -> Probe:
    row = facts.server.row
    role = facts.server.role
    database = facts.server.database
    if row is None or role is None or database is None or database.oid != row.connects_to:
        return UNREAD
    if (name := username(facts, used)) != row.role:
        if name not in members.slots:
            return UNREAD
        role = members[name].role
    connectable = database.allows_connections and database.connection_limit not in (0, -2)
    is_enabled = role.can_login and not (role.expired or role.has_retired_password)
    if used is None or not is_enabled or not connectable:
        return UNREAD
    endpoint = replace(facts.instance.endpoint, database=row.database)
    postgres = session.services.postgres
    return read_or_error(lambda: session.kind.probe(postgres, endpoint, used, row))


def _log_in_as_client(
    facts: ServerFacts, used: Credentials, secrets: SecretFacts, session: AccountSession
) -> SessionInfo | Unread:
    client = facts.instance.client_endpoint
    if client is None:
        return UNREAD
    # The pooler keeps its server connection after the login, so many logins fill the server.
    can_wait = not secrets.is_address_lost(facts.previous)
    if can_wait and not session.admin().limits.has_spare_connections():
        raise Postponed(SYSTEM, _POSTPONED)
    endpoint = replace(client, database=facts.row.database)
    return session.services.postgres.log_in_as_client(endpoint, used)

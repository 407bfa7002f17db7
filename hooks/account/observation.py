"""Read the facts of an account, without a cache."""

from __future__ import annotations

from dataclasses import replace

from hooks.account.credential import history
from hooks.account.credential.facts import CredentialFacts, read_age, read_credential
from hooks.account.facts import AUTHENTICATED, AccountFacts, current_credentials
from hooks.account.rotation.facts import read_members, schedule
from hooks.account.secret.facts import read_secrets
from hooks.account.server import Instance, Previous, intent, read_is_live, read_server
from hooks.account.session import AccountSession
from hooks.account.spec import AccountSpec
from hooks.clients import (
    SessionInfo,
    StoredCredential,
)
from hooks.clients.postgres.errors import SYSTEM, LimitReached, Postponed
from hooks.core.errors import EffectError, Refused, read_or_error
from hooks.core.reads import UNREAD, Unread

_POSTPONED = "the test login is postponed while the server has few free connections"


def observe(
    spec: AccountSpec, previous: Previous, instance: Instance, session: AccountSession
) -> AccountFacts:
    """Observe all of an account. Raises EffectError if the server cannot be read."""
    found = read_server(spec, previous, instance, session)
    credential = read_or_error(lambda: session.services.credentials.read(spec.kv_path))
    live = read_is_live(found, session)
    secrets = read_secrets(found, session)
    facts = AccountFacts(
        spec,
        previous,
        found.now,
        instance,
        found.server,
        CredentialFacts(credential),
        secrets,
        live=live,
    )
    return _completed(facts, session)


def refresh(facts: AccountFacts, session: AccountSession) -> AccountFacts:
    """Observe, after the last action, what was created and which names were taken meanwhile."""
    wanted = intent(facts.spec, facts.instance)
    server = session.accounts().snapshot(wanted.uid, intent=wanted)
    facts = replace(facts, server=server)
    facts = replace(facts, secrets=read_secrets(facts, session))
    return _completed(replace(facts, probe=UNREAD, client_probe=UNREAD), session)


def _completed(facts: AccountFacts, session: AccountSession) -> AccountFacts:
    """Add the facts that depend on the registry row and the credential."""
    vault = read_credential(facts, facts.credential_finding, facts.secrets, session)
    facts = replace(facts, vault=vault)
    facts = replace(facts, members=read_members(facts, current_credentials(facts), session))
    # A new account is tested once it has its Secret, which saves a login. A client endpoint is
    # tested before it is published.
    is_known = facts.previous.was_published or facts.has_unverified_version
    if facts.secrets.target is None and not is_known and not facts.instance.client_endpoint:
        return facts
    return with_probe(facts, session)


def with_probe(facts: AccountFacts, session: AccountSession) -> AccountFacts:
    """Log in with the credential, and add the result to the facts."""
    probe, path = _probe(facts, session), facts.spec.kv_path
    if isinstance(probe, Refused) and isinstance(facts.credential, StoredCredential):
        # The stored password is set on the role next, so it must be confirmed as the current one.
        read = read_or_error(lambda: session.services.credentials.read(path, confirmed=True))
        if read != facts.credential:
            found = read_age(facts, read, facts.secrets, session)
            facts = replace(facts, vault=replace(facts.vault, found=found))
            probe = _probe(facts, session)
    client_probe = (
        _client_probe(facts, session) if isinstance(probe, SessionInfo | LimitReached) else UNREAD
    )
    return _with_history(replace(facts, probe=probe, client_probe=client_probe), session)


def _with_history(facts: AccountFacts, session: AccountSession) -> AccountFacts:
    """Read earlier versions of the credential, if a password may be set or republished next."""
    found = facts.verified_credential
    if found is None or not facts.members:
        return facts
    row, services = facts.row, session.services
    if found.stamp != facts.recorded_stamp or not isinstance(facts.probe, AUTHENTICATED):
        revoked = read_or_error(lambda: history.is_revoked(found, row, services.credentials))
        if isinstance(revoked, EffectError):
            return replace(facts, vault=replace(facts.vault, found=revoked), probe=UNREAD)
        facts = replace(facts, has_revoked_password=revoked)
    if schedule(facts) is None and row.role in facts.members.previous(facts.username):
        endpoint = replace(facts.instance.endpoint, database=row.database)
        original = history.original_password(found, row, endpoint, services)
        facts = replace(facts, original_password=original)
    return facts


def _probe(facts: AccountFacts, session: AccountSession) -> SessionInfo | EffectError | Unread:
    row, role, database = facts.server.row, facts.server.role, facts.server.database
    if row is None or role is None or database is None or database.oid != row.connects_to:
        return UNREAD
    if facts.username != row.role:
        if facts.username not in facts.members.slots:
            return UNREAD
        role = facts.members[facts.username].role
    connectable = database.allows_connections and database.connection_limit not in (0, -2)
    credentials = current_credentials(facts)
    is_enabled = role.can_login and not (role.expired or role.has_retired_password)
    if credentials is None or not is_enabled or not connectable:
        return UNREAD
    endpoint = replace(facts.instance.endpoint, database=row.database)
    return read_or_error(
        lambda: session.kind.probe(session.services.postgres, endpoint, credentials)
    )


def _client_probe(
    facts: AccountFacts, session: AccountSession
) -> SessionInfo | EffectError | Unread:
    client, credentials = facts.instance.client_endpoint, current_credentials(facts)
    if client is None or credentials is None:
        return UNREAD
    endpoint = replace(client, database=facts.row.database)

    def log_in() -> SessionInfo:
        # The pooler keeps its server connection after the login, so many logins fill the server.
        can_wait = not facts.secrets.is_address_lost(facts.previous)
        if can_wait and not session.admin().limits.has_spare_connections():
            raise Postponed(SYSTEM, _POSTPONED)
        return session.services.postgres.log_in_as_client(endpoint, credentials)

    return read_or_error(log_in)

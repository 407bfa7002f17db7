"""Read the facts of an account, without a cache."""

from __future__ import annotations

from dataclasses import replace

from hooks.account.credential import history, refill
from hooks.account.facts import AUTHENTICATED, AccountFacts, current_credentials
from hooks.account.rotation.facts import has_new_token, read_members, schedule
from hooks.account.secret.facts import FORCE_SYNC, read_secrets, secret_credentials
from hooks.account.server import Instance, Previous, intent, read_is_live, read_server
from hooks.account.session import AccountSession
from hooks.account.spec import AccountSpec
from hooks.clients import (
    Credentials,
    SessionInfo,
    StoredCredential,
)
from hooks.clients.postgres.errors import SYSTEM, LimitReached, Postponed
from hooks.core.errors import EffectError, Refused, read_or_error
from hooks.core.reads import ABSENT, UNREAD, Absent, Unread, read_or_absent
from hooks.shared import manifests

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
        spec, previous, found.now, instance, found.server, credential, secrets, live=live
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
    facts = _with_checked_version(facts, session)
    facts = replace(
        facts,
        refill=_refill(facts, session),
    )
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
            facts = _with_checked_version(replace(facts, credential=read), session)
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
            return replace(facts, credential=revoked, probe=UNREAD)
        facts = replace(facts, is_revoked=facts.is_revoked or revoked)
    if schedule(facts) is None and row.role in facts.members.previous(facts.username):
        endpoint = replace(facts.instance.endpoint, database=row.database)
        original = history.original_password(found, row, endpoint, services)
        facts = replace(facts, original_password=original)
    return facts


def _with_checked_version(facts: AccountFacts, session: AccountSession) -> AccountFacts:
    """Replace the credential with an error if it is older than the one that the role accepted."""
    spec, found = facts.spec, facts.credential
    # Teams can edit the ExternalSecret, so it counts only while the registry has no record.
    stamp = facts.recorded_stamp or facts.secrets.stamp
    is_approved = facts.secrets.own_child is not None and not facts.secrets.stamp
    if is_approved or not (spec.identity.owns(found) and found.precedes(stamp)):
        return facts
    checked = read_or_error(
        lambda: refill.check_version(found, stamp, spec.kv_path, session.services.credentials)
    )
    if isinstance(checked, refill.Outdated) and has_new_token(facts):
        return replace(facts, is_revoked=True)  # it is replaced, so it needs no approval
    return replace(facts, credential=checked)


def _refill(
    facts: AccountFacts, session: AccountSession
) -> Credentials | EffectError | Absent | Unread:
    row, secret, child = facts.row_of_name, facts.secrets.target, facts.secrets.external
    found = refill.stored(facts.credential)
    if facts.credential is not None and found is None:
        return UNREAD
    if not (row and row.was_enabled and facts.server.database and secret):
        return ABSENT
    if isinstance(secret, EffectError):
        return secret
    if isinstance(child, EffectError):
        return child
    # A restored ExternalSecret has no controller, but its stamp still dates the Secret.
    stamp = manifests.annotations(child or {}).get(FORCE_SYNC, "")
    held, server = secret_credentials(secret), (session.services.postgres, facts.instance.endpoint)
    return read_or_absent(lambda: refill.candidate(row, found, held, stamp, server))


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

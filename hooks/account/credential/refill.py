"""Recognize a restored OpenBao, and find the password with which it can be refilled."""

from dataclasses import dataclass, replace

from hooks.clients import Credentials, CredentialStore, Endpoint, Postgres, Row, StoredCredential
from hooks.clients.openbao.store import version_of
from hooks.clients.postgres.errors import AFTER_AUTHENTICATION, NOT_AUTHORIZED
from hooks.core.errors import Refused, Unavailable, read_or_error


@dataclass(frozen=True, slots=True)
class Outdated:
    """The active OpenBao node has an older version than the one that the role accepted."""

    restored: StoredCredential

    def __str__(self) -> str:
        return f"version {self.restored.version} of the credential is older than the last one"


def check_version(
    newest: StoredCredential, accepted: str, path: str, store: CredentialStore
) -> StoredCredential | Outdated:
    """Examine a version that was created before the accepted one: a clock can explain that too.

    Raises:
        EffectError: the read may have been stale.
    """
    # A backup from before the path was recreated can have a higher number too.
    if newest.version > version_of(accepted) and store.has_version(path, accepted):
        return newest
    if read_or_error(lambda: store.read(path, confirmed=True)) == newest:
        return Outdated(newest)
    raise Unavailable("OpenBao", f"{Outdated(newest)}: a standby may be lagging")


def stored(credential: object) -> StoredCredential | None:
    """Return what a read found in OpenBao, even if it is outdated."""
    if isinstance(credential, Outdated):
        return credential.restored
    return credential if isinstance(credential, StoredCredential) else None


def usable(credential: object, row: Row) -> Credentials | None:
    """Return the username and password in OpenBao, if they are for one of the account's roles."""
    version = stored(credential)
    credentials = version and version.credentials
    return credentials if credentials and credentials.username in row.usernames else None


def candidate(
    row: Row,
    credential: StoredCredential | None,
    held: Credentials | None,
    stamp: str,
    server: tuple[Postgres, Endpoint],
) -> Credentials | None:
    """Return the Secret's credentials, if they log in and OpenBao has none or older ones.

    A version that is newer than the accepted one is a password change in progress, which the
    Secret's password would undo.

    Args:
        row: the account's row, or that of its predecessor.
        credential: what OpenBao holds.
        held: what the Secret holds.
        stamp: the ExternalSecret's stamp, which counts while the row records no accepted version.
        server: the client, and the Instance's endpoint.

    Raises:
        EffectError: the server neither accepted nor rejected a password.
    """
    current = usable(credential, row)
    stamp = row.rotation.accepted or stamp
    if held is None or held == current or held.username not in (row.role, *row.rotation.slots):
        return None
    if credential and current:
        # A newer version is a password change in progress, which a refill would undo.
        is_older = credential.precedes(stamp) if stamp else not logs_in(row, current, *server)
        if not is_older:
            return None
    return held if logs_in(row, held, *server) else None


def logs_in(row: Row, credentials: Credentials, postgres: Postgres, endpoint: Endpoint) -> bool:
    """Return whether the server accepts these credentials for the account, or a closed one."""
    endpoint = replace(endpoint, database=row.database)
    try:
        return postgres.log_in(endpoint, row.credentials(credentials)).role == row.role
    except AFTER_AUTHENTICATION:
        return True
    except Refused as error:
        if error.code != NOT_AUTHORIZED or not row.cluster.has_closed(credentials.username):
            return False
    # NOLOGIN is checked after the password. pg_hba.conf has the same code, but sends no challenge.
    try:
        postgres.challenge(endpoint, credentials.username)
    except Refused:
        return False
    return True

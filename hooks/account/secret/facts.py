"""The observed ExternalSecret and Secret of an account."""

import re
from dataclasses import dataclass

from hooks.account.credential import refill
from hooks.account.secret import stores
from hooks.account.server import Previous, ServerFacts
from hooks.account.session import AccountSession
from hooks.clients import (
    EXTERNAL_SECRETS,
    Credentials,
    Secret,
)
from hooks.core.errors import EffectError, read_or_error
from hooks.core.reads import UNREAD, Found, Unread
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

FORCE_SYNC = "force-sync"
"""Annotation of an ExternalSecret: the stamp of the credential that it was last rendered for."""

_ADDRESS = re.compile(r"([-\w.:]{1,253}) ([0-9]{1,5})", re.ASCII)
"""A host and a port, such as `db.example.com 5432`."""
_MAX_PORT = 65535


@dataclass(frozen=True, slots=True)
class SecretFacts:
    """The objects that have the names of an account's ExternalSecret and of its target.

    Attributes:
        owner_uid: the UID of the account's Tenant or PostgreSQLLogin.
        store: the store for the ExternalSecret, read once the role can log in.
        is_stale: the Secret has no ExternalSecret, and the server rejects its password. Only read
            if its address matters.
    """

    owner_uid: str
    external: Manifest | EffectError | None
    target: Secret | EffectError | None
    store: Found[str] | EffectError | Unread = UNREAD
    is_stale: bool = False

    @property
    def own_child(self) -> Manifest | None:
        """The ExternalSecret, if the account's object controls it."""
        child = self.external
        uid = self.owner_uid
        return child if isinstance(child, dict) and manifests.controller_uid(child) == uid else None

    @property
    def stamp(self) -> str:
        """The stamp on the account's own ExternalSecret; empty if there is none."""
        return manifests.annotations(self.own_child or {}).get(FORCE_SYNC, "")

    @property
    def address(self) -> tuple[str, int] | None:
        """The address in the ExternalSecret, or else that in a Secret that still logs in."""
        values: Manifest = {}
        if isinstance(self.external, dict):
            values = self.external
            for key in ("spec", "target", "template", "data"):
                values = values.get(key) or {}
        elif isinstance(self.target, Secret) and not self.is_stale:
            data = self.target.data
            values = {key: data.get(key, b"").decode(errors="replace") for key in ("host", "port")}
        match = _ADDRESS.fullmatch(f"{values.get('host', '')} {values.get('port', '')}")
        return (match[1], int(match[2])) if match and 0 < int(match[2]) <= _MAX_PORT else None

    def is_address_lost(self, previous: Previous) -> bool:
        """Return whether the Secret must be restored, and only a login can find its address."""
        is_read = not isinstance(self.external, EffectError)
        return is_read and previous.was_published and self.address is None


def read_secrets(facts: ServerFacts, session: AccountSession) -> SecretFacts:
    """Read the ExternalSecret, which Metacontroller's cache can lack, and then the Secret."""
    spec = facts.spec
    row = facts.server.row
    api = session.services.kubernetes
    namespace = spec.identity.namespace
    child = read_or_error(lambda: api.get(EXTERNAL_SECRETS, spec.external_secret_name, namespace))
    secret = read_or_error(lambda: api.secret(namespace, spec.secret_name))
    store: Found[str] | EffectError | Unread = UNREAD
    was_enabled = row is not None and row.was_enabled
    if isinstance(child, dict) or (child is None and was_enabled):
        store = read_or_error(lambda: Found(stores.choose(spec, child, session.services)))
    is_stale = child is None and isinstance(secret, Secret) and _is_stale(facts, secret, session)
    return SecretFacts(spec.identity.uid, child, secret, store, is_stale)


def _is_stale(facts: ServerFacts, secret: Secret, session: AccountSession) -> bool:
    if not (facts.instance.requests_client_endpoint and facts.has_verified_role):
        return False
    held = secret_credentials(secret)
    row = facts.row
    if held is None or held.username not in (row.role, *row.rotation.slots):
        return True
    postgres = session.services.postgres
    endpoint = facts.instance.endpoint
    return read_or_error(lambda: refill.logs_in(row, held, postgres, endpoint)) is False


def secret_credentials(secret: Secret) -> Credentials | None:
    """Return the username and password of a projected Secret, if both are valid text."""
    try:
        held = Credentials(secret.data["username"].decode(), secret.data["password"].decode())
    except KeyError, UnicodeDecodeError:
        return None
    return held if held.username and held.password else None

"""The writes that a Tenant and a login need.

Each is data without secrets, and is done by calling it.

Passwords are made and handed on here, and nowhere else.
"""

from __future__ import annotations

import secrets
import string
from dataclasses import dataclass, replace
from typing import Protocol

from hooks.account.facts import Facts, presented
from hooks.clients import Credential, Login, Row
from hooks.clients.instances import InstanceSession
from hooks.core.errors import Taken

PASSWORD_LENGTH = 32
PASSWORD_ALPHABET = string.ascii_letters + string.digits
"""Letters and digits: the password travels through URLs, pgpass and shell by its users' hands."""


class Provision(Protocol):
    """One write towards a Ready object.

    The writes that each of them needs return the facts with what they made. After another one,
    which returns None, everything is looked at again. EffectError says that the write was not
    done, or that nobody knows.
    """

    def __call__(self, facts: Facts, access: InstanceSession, /) -> Facts | None: ...


class Removal(Protocol):
    """One write towards an object that is gone; raises EffectError."""

    def __call__(self, access: InstanceSession, /) -> None: ...


@dataclass(frozen=True, slots=True)
class InsertRow:
    """Record the intent in the registry."""

    row: Row

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        access.accounts().rows.insert_row(self.row)
        return replace(facts, server=replace(facts.the_server, row=self.row))


@dataclass(frozen=True, slots=True)
class DiscardRow:
    """Delete the row of an earlier object for which nothing was made."""

    uid: str

    def __call__(self, _facts: Facts, access: InstanceSession) -> None:
        access.accounts().rows.discard_row(self.uid)


@dataclass(frozen=True, slots=True)
class RewriteRow:
    """Change the names of an intent of which nothing was made yet."""

    row: Row

    def __call__(self, _facts: Facts, access: InstanceSession) -> None:
        access.accounts().rows.rewrite_row(self.row)


@dataclass(frozen=True, slots=True)
class ReviveRow:
    """Take an unmanaged row of this very object back under management."""

    uid: str

    def __call__(self, _facts: Facts, access: InstanceSession) -> None:
        access.accounts().rows.mark(self.uid, state="managed", was=frozenset({"unmanaged"}))


@dataclass(frozen=True, slots=True)
class TakeOverCredential:
    """Take the credential of an earlier object of this name, which no role ever used."""

    path: str
    instance: str
    instance_uid: str
    old: str

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        store, owner = access.services.credentials, _owner(facts, self.instance, self.instance_uid)
        store.reassign(self.path, owner, was=self.old)
        return replace(facts, credential=store.read(self.path))


@dataclass(frozen=True, slots=True)
class ReserveCredential:
    """Mark the path in OpenBao as this object's, before there is a value."""

    path: str
    instance: str
    instance_uid: str

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        owner = _owner(facts, self.instance, self.instance_uid)
        return replace(facts, credential=access.services.credentials.reserve(self.path, owner))


@dataclass(frozen=True, slots=True)
class StoreCredential:
    """Generate a password and store it; it stays the same from then on."""

    path: str
    username: str
    after: int

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        login = new_login(self.username)
        made = access.services.credentials.store(self.path, login, after=self.after)
        owner = facts.credential.owner if isinstance(facts.credential, Credential) else {}
        return replace(facts, credential=replace(made, owner=owner))


@dataclass(frozen=True, slots=True)
class CreateRole:
    """Create the role; it cannot log in yet."""

    uid: str
    role: str

    def __call__(self, facts: Facts, access: InstanceSession) -> Facts:
        role = access.accounts().roles.create_role(self.uid, stored(facts))
        row = replace(facts.the_row, state="managed", role_oid=role.oid)
        return replace(facts, server=replace(facts.the_server, row=row, role=role))


@dataclass(frozen=True, slots=True)
class AdministerRole:
    """Make the admin a member of the role."""

    role: str

    def __call__(self, _facts: Facts, access: InstanceSession) -> None:
        access.accounts().roles.administer_role(self.role)


@dataclass(frozen=True, slots=True)
class SetPassword:
    """Give the role the password that OpenBao holds."""

    role: str

    def __call__(self, facts: Facts, access: InstanceSession) -> None:
        access.accounts().roles.set_password(stored(facts))


@dataclass(frozen=True, slots=True)
class MarkDeleting:
    """Record, before anything is destroyed, that Delete was decided."""

    uid: str

    def __call__(self, access: InstanceSession) -> None:
        access.accounts().rows.mark(
            self.uid, state="deleting", was=frozenset({"planned", "managed"})
        )


@dataclass(frozen=True, slots=True)
class RegainRole:
    """Make the admin a member of a role that it is to drop."""

    role: str

    def __call__(self, access: InstanceSession) -> None:
        access.accounts().roles.administer_role(self.role)


@dataclass(frozen=True, slots=True)
class ForbidLogin:
    """Keep new sessions out."""

    role: str

    def __call__(self, access: InstanceSession) -> None:
        access.accounts().roles.forbid_login(self.role)


@dataclass(frozen=True, slots=True)
class DropRole:
    """Drop the role with this OID."""

    role: str
    oid: int

    def __call__(self, access: InstanceSession) -> None:
        access.accounts().roles.drop_role(self.role, oid=self.oid)


@dataclass(frozen=True, slots=True)
class DestroyCredential:
    """Delete all versions and the metadata of the credential."""

    path: str

    def __call__(self, access: InstanceSession) -> None:
        access.services.credentials.destroy(self.path)


@dataclass(frozen=True, slots=True)
class DeleteRow:
    """Forget the names."""

    uid: str

    def __call__(self, access: InstanceSession) -> None:
        access.accounts().rows.delete_row(self.uid)


def new_login(username: str) -> Login:
    """Return a login with a new password."""
    letters = (secrets.choice(PASSWORD_ALPHABET) for _ in range(PASSWORD_LENGTH))
    return Login(username, "".join(letters))


def _owner(facts: Facts, instance: str, instance_uid: str) -> dict[str, str]:
    return facts.spec.identity.owner(instance, instance_uid)


def stored(facts: Facts) -> Login:
    """Return OpenBao's login; a password reaches the server from there and nowhere else."""
    login = presented(facts) if isinstance(facts.credential, Credential) else None
    if login is None:
        raise Taken("OpenBao", "the credential is not there any more")
    return login

"""The writes that only a login needs. Each is data without secrets, and is done by calling it.

The Tenant's own role gives rights in its database and takes them back: the admin stays out of it.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace

from hooks.account.facts import AccountFacts
from hooks.account.session import AccountSession
from hooks.clients import Login, LoginAccess, Role, Row
from hooks.clients.instances import endpoint_of
from hooks.clients.postgres.errors import LimitReached
from hooks.clients.postgres.rights import Owner
from hooks.core.errors import EffectError, OutOfTime, Unavailable


@dataclass(frozen=True, slots=True)
class GiveRights:
    """Give the login its rights and no others, then let it log in.

    Until that has ended the registry says of no rights that the login has them: a change that is
    cut off is begun anew, whatever is wanted by then.
    """

    row: Row
    access: LoginAccess
    owner: Row

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        admin, row = session.admin(), self.row
        with _as_owner(self.owner, row.role, session) as owner:
            if row.access is not None:
                admin.logins.rows.record_access(row.uid, None, database=None)
            if not row.opened:
                owner.require_closed_schemas()
            owner.give(self.access)
        admin.logins.rows.record_access(row.uid, self.access, database=self.owner.database_oid)
        if not row.opened:
            admin.logins.roles.open(row.uid, row.role)


@dataclass(frozen=True, slots=True)
class TakeRights:
    """Take everything back that the login was given in the database."""

    role: str
    owner: Row

    def __call__(self, session: AccountSession) -> None:
        instead = (
            f"have a superuser look at what {self.role!r} owns in database"
            f' {self.owner.database!r}, and run DROP OWNED BY "{self.role}" there'
        )
        with _as_owner(self.owner, self.role, session, instead=instead) as owner:
            owner.take()


@dataclass(frozen=True, slots=True)
class RemoveEarlier:
    """Remove the role and the credential of a login that is gone, and its row last of all."""

    row: Row
    owner: Row

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        admin, credentials, row = session.admin(), session.services.credentials, self.row
        if row.state != "deleting":
            admin.logins.rows.mark(row.uid, state="deleting", was=frozenset({"planned", "managed"}))
        role = admin.logins.roles.role(row.role)
        if role is not None and role.oid == row.role_oid:
            admin.logins.roles.forbid_login(row.role)
            TakeRights(row.role, self.owner)(session)
            admin.logins.roles.drop_role(row.role, oid=role.oid)
        credential = credentials.read(row.kv_path)
        if credential is not None and credential.owner.get("tenant-uid") == row.uid:
            credentials.destroy(row.kv_path)
        admin.logins.rows.delete_row(row.uid)


@contextmanager
def _as_owner(
    row: Row, login: str, session: AccountSession, *, instead: str = ""
) -> Iterator[Owner]:
    """Log in to the database with the Tenant's own role, a member of the login.

    Args:
        row: the Tenant's.
        login: the login's role.
        session: to the server.
        instead: what somebody can do where the Tenant's role cannot log in.
    """
    credential = session.services.credentials.read(row.kv_path)
    stored = credential.login if credential is not None else None
    ours = credential is not None and credential.owner.get("tenant-uid") == row.uid
    if stored is None or not ours or stored.username != row.role:
        raise Unavailable(
            "OpenBao",
            f"the password of the Tenant's own role is not at {row.kv_path}: "
            + (instead or f"see PostgreSQLTenant {row.name}"),
        )
    admin = session.admin()
    admin.logins.roles.administer_role(login)
    admin.logins.roles.grant_to_owner(login)
    endpoint = replace(endpoint_of(session.manifest or {}), database=row.database)
    owner = Login(stored.username, stored.password, row.uid.encode())
    with ExitStack() as stack:
        try:
            with admin.telling_how_to_make_room(row.role, row.database):
                opened = stack.enter_context(
                    session.services.postgres.owner(endpoint, owner, login)
                )
        except OutOfTime:
            raise
        except EffectError as error:
            raise _owner_shut_out(error, row, admin.logins.roles.role(row.role), instead) from error
        yield opened


def _owner_shut_out(error: EffectError, row: Row, role: Role | None, instead: str) -> EffectError:
    """Say whose login failed, and what ends that."""
    detail = error.detail
    for found, what, change in (
        (role is not None and not role.can_login, "has NOLOGIN", "LOGIN"),
        (role is not None and role.expired, "has expired", "VALID UNTIL 'infinity'"),
    ):
        if found:
            detail = f'it {what}: run ALTER ROLE "{row.role}" {change}'
            break
    if instead and not isinstance(error, LimitReached):
        detail = f"{detail.partition(': run ')[0]}: {instead}"
    who = f"as role {row.role!r}, which owns the database"
    return type(error)(error.system, f"{who}: {detail}", code=error.code)

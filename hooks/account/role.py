"""The login role of an account."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hooks.account.credential import stored_credentials
from hooks.account.facts import AccountFacts, Provision
from hooks.account.reasons import CONFLICT, INVALID_SPEC, PROVISIONING_FAILED
from hooks.account.session import AccountSession
from hooks.clients import Role, Row
from hooks.core.decision import Act, Met, Stuck, Verdict, Wait
from hooks.core.errors import Refused

INVALID_PASSWORD = "28P01"  # noqa: S105  a SQLSTATE

_NO_ATTRIBUTES = "NOSUPERUSER NOCREATEDB NOCREATEROLE NOREPLICATION NOBYPASSRLS"


def name_allowed(facts: AccountFacts) -> Verdict[Provision]:
    """The role is not the admin role."""
    if facts.spec.role == facts.server.admin_role:
        return Stuck(INVALID_SPEC, "spec.loginRole: this name is reserved here: choose another")
    return Met()


def role_ready(facts: AccountFacts) -> Verdict[Provision]:
    """The role is the recorded one, can log in, and has the password that OpenBao holds."""
    row, role, spec = facts.row, facts.server.role, facts.spec
    if role is None:
        return _missing(facts)
    if role.oid != row.role_oid:
        return spec.recovery.role_replaced.conflict(
            f"role {row.role!r} is not the one that was created for this {spec.identity.kind.noun}:"
        )
    return _fault(role, row) or _password(facts, role, row)


def _missing(facts: AccountFacts) -> Verdict[Provision]:
    name, renamed = facts.row.role, facts.server.renamed_role
    if facts.row.role_oid is None:
        return Act(CreateRole(facts.row.uid, name), PROVISIONING_FAILED, f"creating role {name!r}")
    if renamed is not None:
        statement = f'ALTER ROLE "{renamed}" RENAME TO "{name}"'
        return Stuck(CONFLICT, f"role {name!r} was renamed to {renamed!r}: run {statement}")
    return facts.spec.recovery.data_lost.conflict(f"role {name!r} was dropped: restore it; or")


def _fault(role: Role, row: Row) -> Stuck | None:
    reached = ", ".join(f'"{name}"' for name in sorted(role.reaches))
    faults = (
        (
            role.elevated,
            "has more rights than a tenant may have",
            f"ALTER ROLE ... {_NO_ATTRIBUTES}",
        ),
        (bool(reached), f"is a member of {reached}", f'REVOKE {reached} FROM "{row.role}"'),
        (not role.can_login and row.opened, "is set to NOLOGIN", "ALTER ROLE ... LOGIN"),
        (role.expired, "has expired (VALID UNTIL)", "ALTER ROLE ... VALID UNTIL 'infinity'"),
        (
            role.connection_limit == 0,
            "has CONNECTION LIMIT 0",
            "ALTER ROLE ... CONNECTION LIMIT -1",
        ),
    )
    for found, what, fix in faults:
        if found:
            return Stuck(PROVISIONING_FAILED, f"role {row.role!r} {what}: run {fix} if unwanted")
    return None


def _password(facts: AccountFacts, role: Role, row: Row) -> Verdict[Provision]:
    if not role.administered:
        return Act(AdministerRole(row.role), PROVISIONING_FAILED, not_administered(row.role))
    if not isinstance(facts.probe, Refused):
        return Met()
    if facts.probe.code != INVALID_PASSWORD:  # a password does not help against pg_hba.conf
        return Wait.on(facts.probe, reason=PROVISIONING_FAILED, subject=f"role {row.role!r}")
    message = f"role {row.role!r} cannot log in with the stored password"
    return Act(SetPassword(row.role), PROVISIONING_FAILED, message)


def not_administered(role: str) -> str:
    """Return the message for a missing membership of the admin role."""
    return f"the admin role may not act as role {role!r}"


@dataclass(frozen=True, slots=True)
class CreateRole:
    """Create the role with NOLOGIN."""

    uid: str
    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> AccountFacts:
        role = session.accounts().roles.create_role(self.uid, stored_credentials(facts))
        row = replace(facts.row, state="managed", role_oid=role.oid)
        return replace(facts, server=replace(facts.server, row=row, role=role))


@dataclass(frozen=True, slots=True)
class AdministerRole:
    """Grant the role to the admin role."""

    role: str

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().roles.administer_role(self.role)


@dataclass(frozen=True, slots=True)
class SetPassword:
    """Set the role's password to the one that OpenBao holds."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().roles.set_password(stored_credentials(facts))

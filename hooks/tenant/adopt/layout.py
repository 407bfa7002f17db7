"""Preflight checks of the role and the database, with the SQL that fixes each problem."""

from __future__ import annotations

from collections.abc import Iterator

from hooks.account.facts import AccountFacts
from hooks.account.role import describe_memberships
from hooks.clients import Database, Role
from hooks.clients.postgres.adoption import Owner
from hooks.clients.postgres.privileges.model import quote
from hooks.core.instance_options import ALLOWABLE, ALLOWED_ATTRIBUTES, LIMIT_EXCEPTIONS
from hooks.core.names import IDENTIFIER
from hooks.tenant.adopt.model import Findings, Plan


def problems(facts: AccountFacts, draft: Plan, findings: Findings) -> Iterator[str]:
    """Yield why the controller could not manage the role and the database as they are.

    The statements can be run in this order, and running applications keep their access.
    """
    role, database, former = facts.server.role, facts.server.database, draft.former
    if database is None:
        # If only the database was dropped, step `lost` recreates the recorded role too.
        if role is not None and (former is None or role.oid != former.role_oid):
            yield "the database does not exist: correct spec.database, restore it, or drop the role"
        return
    yield from _database(facts.spec.database, database)
    is_owner, owner = role is not None and database.owner_oid == role.oid, findings.owner
    if owner is not None and (is_owner or (former is None and _becomes_login_role(owner))):
        yield from _missing_admin_privileges(facts, draft, owner)
        yield from _role(facts, owner.name, findings.owner_role or role)
        yield from _other_uses(facts, owner) if former is None else ()
    else:
        yield from _role(facts, facts.spec.role, role)
    if not is_owner:
        yield from _other_owner(facts, None if former else owner)


def _becomes_login_role(owner: Owner) -> bool:
    """Return whether the advice keeps this owner, by its name or renamed, instead of a new role."""
    can_be_renamed = not owner.can_login  # no client has it as its username
    return not owner.is_administrator and bool(IDENTIFIER.match(owner.name) or can_be_renamed)


def _other_owner(facts: AccountFacts, owner: Owner | None) -> Iterator[str]:
    name, database, exists = facts.spec.role, facts.spec.database, facts.server.role is not None
    transfer = f"ALTER DATABASE {quote(database)} OWNER TO {quote(name)}"
    if owner is None:
        missing = "the role does not exist: restore it, or drop the database as well"
        other = f"database {database!r} is not owned by role {name!r}: run {transfer}"
        yield other if exists else missing
        return
    problem = f"database {database!r} is owned by {owner.name!r}, not by role {name!r}"
    create = [] if exists else [f"CREATE ROLE {quote(name)}"]
    create.append(f"GRANT {quote(name)} TO {quote(facts.server.admin_role)} WITH ADMIN OPTION")
    if owner.is_administrator:
        yield (
            f"{problem}. Existing tables will keep their owner, so the Tenant and its"
            " PostgreSQLLogins cannot use them until you transfer each:"
            f" {_transaction(database, *create, *_keeping_access(database, owner, transfer))}"
        )
    elif IDENTIFIER.match(owner.name):
        yield f"{problem}: recreate the Tenant with spec.loginRole: {owner.name}"
    elif exists:
        yield (
            f"{problem}: recreate the Tenant with an unused spec.loginRole, then repeat the dry"
            " run for the SQL that replaces the owner"
        )
    else:
        invalid = f"{problem}, and {owner.name!r} is not a valid spec.loginRole"
        if owner.can_login:  # first, or REASSIGN OWNED would transfer them too
            yield from _other_databases(owner)
        yield f"{invalid}. {_replace_owner(facts, owner, create)}"


def _replace_owner(facts: AccountFacts, owner: Owner, create: list[str]) -> str:
    old, new, database = quote(owner.name), quote(facts.spec.role), facts.spec.database
    if not owner.can_login:
        defaults = (f"ALTER {each} SET role = {new}" for each in sorted(owner.default_role_of))
        rename = _transaction(database, f"ALTER ROLE {old} RENAME TO {new}", *defaults)
        return f"Check pg_hba.conf for the old name, then {rename}"
    statements = (
        *create,
        f"GRANT {new} TO {old}",
        f"REASSIGN OWNED BY {old} TO {new}",
        f"ALTER ROLE {old} IN DATABASE {quote(database)} SET role = {new}",
    )
    return (
        "Its clients can keep their username as members of a new owner, which you then import with"
        f" --apply imported,credential: {_transaction(database, *statements)}"
    )


def _keeping_access(database: str, owner: Owner, transfer: str) -> tuple[str, ...]:
    """Return a change of a database's owner, with grants for what the previous owner would lose."""
    old = quote(owner.name)
    return (
        transfer,
        f"GRANT ALL ON DATABASE {quote(database)} TO {old}",
        f"GRANT ALL ON SCHEMA public TO {old}",  # since PostgreSQL 15, it follows the database
    )


def _transaction(database: str, *statements: str) -> str:
    return f"in database {database!r}, have a superuser run BEGIN; {'; '.join(statements)}; COMMIT"


def _missing_admin_privileges(facts: AccountFacts, draft: Plan, owner: Owner) -> Iterator[str]:
    if not owner.is_grantable:
        yield (
            f"the admin role lacks ADMIN OPTION on role {owner.name!r}: have a superuser run"
            f" GRANT {quote(owner.name)} TO {quote(facts.server.admin_role)} WITH ADMIN OPTION"
        )
    if not owner.is_alterable and draft.has_step("credential", "moved"):
        yield (
            "on this server, the admin role cannot set the password of a role with REPLICATION:"
            f" have a superuser run ALTER ROLE {quote(owner.name)} NOREPLICATION"
        )


def _other_uses(facts: AccountFacts, owner: Owner) -> Iterator[str]:
    """Yield what registering a role would break."""
    subject, identity = f"role {owner.name!r}", facts.spec.identity
    yield from _other_databases(owner)
    for member in sorted(owner.managed_members):
        yield (
            f"the managed role {member!r} must not be a member of {subject}: have a superuser run"
            f" REVOKE {quote(owner.name)} FROM {quote(member)}"
        )
    limit = facts.instance.options.limit_for(identity.namespace, identity.name)
    if limit is not None and 0 <= limit <= owner.connections:
        yield (
            f"{subject} has {owner.connections} connections, and would be limited to {limit}: add"
            f" {identity.namespace}/{identity.name}=<limit> to the Instance's {LIMIT_EXCEPTIONS}"
        )


def _other_databases(owner: Owner) -> Iterator[str]:
    for other in sorted(owner.other_databases):
        transfer = f"ALTER DATABASE {quote(other)} OWNER TO CURRENT_USER"
        yield (
            f"role {owner.name!r} also owns {other!r}, but a Tenant's role owns one database. Both"
            " applications will still share one credential, so a new password, rotation or"
            " deletionPolicy Delete affects both. To change the owner and keep the access,"
            f" {_transaction(other, *_keeping_access(other, owner, transfer))}"
        )


def _role(facts: AccountFacts, name: str, role: Role | None) -> Iterator[str]:
    if role is None:
        return
    subject, alter = f"role {name!r}", f"ALTER ROLE {quote(name)}"
    for attribute in sorted(role.attributes - facts.instance.options.allowed_attributes(name)):
        who = "as the admin role" if attribute.startswith("CREATE") else "have a superuser"
        fix = f"if the application does not need it, {who} run {alter} NO{attribute}"
        if attribute in ALLOWABLE:
            fix = f"allow it in the Instance's {ALLOWED_ATTRIBUTES}; or {fix}"
        yield f"{subject} has the disallowed attribute {attribute}: {fix}"
    if role.memberships:
        cause, fix = describe_memberships(role.memberships, name)
        yield f"{subject} {cause}: grant it directly what the application needs; then {fix}"
    if role.expired:
        yield f"{subject} has expired: as the admin role, run {alter} VALID UNTIL 'infinity'"
    if role.connection_limit == 0:
        yield f"{subject} allows no connections: as the admin role, run {alter} CONNECTION LIMIT -1"


def _database(name: str, database: Database) -> Iterator[str]:
    if database.connection_limit < -1:
        yield f"database {name!r} is invalid after an interrupted DROP DATABASE: drop it again"
    for is_found, setting, value, wanted in (
        (not database.allows_connections, "ALLOW_CONNECTIONS", "false", "true"),
        (database.connection_limit == 0, "CONNECTION LIMIT", "0", "-1"),
        (database.is_template, "IS_TEMPLATE", "true", "false"),
    ):
        if is_found:
            yield (
                f"database {name!r} has {setting} {value}: have its owner or a superuser run"
                f" ALTER DATABASE {quote(name)} {setting} {wanted}"
            )

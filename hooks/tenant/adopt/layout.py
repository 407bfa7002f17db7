"""Preflight checks of the existing role and database, each with the SQL that fixes it.

The controller expects one database, owned by the role in `spec.loginRole`, which owns no other and
has no special attributes. Two roles matter here, and in an import they often differ:

- the *login role* is the one that the spec names. It may not exist yet.
- the *owner* is the role that owns the database now, such as `postgres` or `billing-group`.
"""

from collections.abc import Iterator
from string.templatelib import Template

from hooks.account.facts import AccountFacts
from hooks.account.role.gates import describe_memberships
from hooks.clients import Database, Role
from hooks.clients.postgres.databases.adoption import Owner
from hooks.core import advice
from hooks.core.instance_options import ALLOWABLE, ALLOWED_ATTRIBUTES, LIMIT_EXCEPTIONS
from hooks.core.names import IDENTIFIER
from hooks.core.text import statement
from hooks.tenant.adopt.model import RECREATE_TENANT, Findings, Plan


def problems(facts: AccountFacts, draft: Plan, findings: Findings) -> Iterator[str]:
    """Yield why the controller could not manage the role and the database as they are.

    The order is part of the advice: if the statements are run from first to last, running
    applications keep their access. So a change of owner comes after the fixes of the role.
    """
    login_role = facts.server.role
    database = facts.server.database
    row = draft.former
    if database is None:
        # If only the database was dropped, step `lost` recreates the recorded role too.
        if login_role is not None and (row is None or login_role.oid != row.role_oid):
            yield "the database does not exist: correct spec.database, restore it, or drop the role"
        return
    yield from _database_problems(facts.spec.database, database)
    owner = findings.owner
    is_registered = row is not None
    login_role_owns = login_role is not None and database.owner_oid == login_role.oid
    can_import_owner = not is_registered and _can_become_login_role(owner)
    if owner and (login_role_owns or can_import_owner):
        yield from _missing_admin_privileges(facts, draft, owner)
        yield from _role_problems(facts, owner.name, findings.owner_role or login_role)
        if not is_registered:
            yield from _other_uses(facts, owner)
    else:
        yield from _role_problems(facts, facts.spec.role, login_role)
    if login_role_owns:
        return
    if is_registered or owner is None:
        yield _restore_owner(facts)
    else:
        yield from _change_owner_for_import(facts, owner)


def _can_become_login_role(owner: Owner | None) -> bool:
    """Return whether the owner can be the Tenant's role, under its name or after a rename."""
    if owner is None:
        return False
    can_be_renamed = not owner.can_login  # no client has it as its username
    return not owner.is_administrator and bool(IDENTIFIER.match(owner.name) or can_be_renamed)


def _restore_owner(facts: AccountFacts) -> str:
    """Advise how a registered database gets its login role back as its owner."""
    name = facts.spec.role
    database = facts.spec.database
    if facts.server.role is None:
        return "the role does not exist: restore it, or drop the database as well"
    transfer = statement(t"ALTER DATABASE {database:i} OWNER TO {name:i}")
    return f"database {database!r} is not owned by role {name!r}: run {transfer}"


def _change_owner_for_import(facts: AccountFacts, owner: Owner) -> Iterator[str]:
    """Advise how the login role and the owner of an unregistered database become the same role.

    An administrator hands the database over. An owner with a valid name becomes `spec.loginRole`.
    Any other owner is renamed or replaced.
    """
    name = facts.spec.role
    database = facts.spec.database
    exists = facts.server.role is not None
    problem = f"database {database!r} is owned by {owner.name!r}, not by role {name!r}"
    create = [] if exists else [statement(t"CREATE ROLE {name:i}")]
    create.append(statement(t"GRANT {name:i} TO {facts.server.admin_role:i} WITH ADMIN OPTION"))
    if owner.is_administrator:
        statements = (*create, *_hand_over(database, owner, t"{name:i}"))
        risk = f"{advice.HAND_OVER_RISK} (see {advice.HAND_OVER})"
        yield (
            f"{problem}. It is safest to restore a dump of it into a new Tenant. In an import,"
            " existing tables keep their owner, so the Tenant and its PostgreSQLLogins cannot use"
            " them until you transfer each:"
            f" {_transaction(database, *statements, risk=risk)}"
        )
    elif IDENTIFIER.match(owner.name):
        yield f"{problem}: {RECREATE_TENANT} with spec.loginRole: {owner.name}"
    elif exists:
        yield (
            f"{problem}: {RECREATE_TENANT} with an unused spec.loginRole, then repeat the dry"
            " run for the SQL that replaces the owner"
        )
    else:
        invalid = f"{problem}, and {owner.name!r} is not a valid spec.loginRole"
        if owner.can_login:  # first, or REASSIGN OWNED would transfer them too
            yield from _other_databases(owner)
        yield f"{invalid}. {_replace_owner(facts, owner, create)}"


def _replace_owner(facts: AccountFacts, owner: Owner, create: list[str]) -> str:
    """Advise renaming an owner that is a group, or else making it a member of the login role."""
    old = owner.name
    new = facts.spec.role
    database = facts.spec.database
    if not owner.can_login:
        defaults = (
            statement(t"ALTER {each:q} SET role = {new:i}")
            for each in sorted(owner.default_role_of)
        )
        rename = statement(t"ALTER ROLE {old:i} RENAME TO {new:i}")
        transaction = _transaction(database, rename, *defaults)
        return f"Check pg_hba.conf for the old name, then {transaction}"
    statements = (
        *create,
        statement(t"GRANT {new:i} TO {old:i}"),
        statement(t"REASSIGN OWNED BY {old:i} TO {new:i}"),
        statement(t"ALTER ROLE {old:i} IN DATABASE {database:i} SET role = {new:i}"),
    )
    return (
        "Its clients can keep their username as members of a new owner, which you then import with"
        f" --apply imported,credential: {_transaction(database, *statements)}"
    )


def _hand_over(database: str, owner: Owner, new_owner: Template) -> tuple[str, ...]:
    """Return the statements that change a database's owner, and keep the previous one's access."""
    old = owner.name
    return (
        statement(t"ALTER DATABASE {database:i} OWNER TO {new_owner:q}"),
        statement(t"GRANT ALL ON DATABASE {database:i} TO {old:i}"),
        # Since PostgreSQL 15, this schema follows the database.
        statement(t"GRANT ALL ON SCHEMA public TO {old:i}"),
    )


def _transaction(database: str, *statements: str, risk: str = "") -> str:
    return advice.in_database(database, f"BEGIN; {'; '.join(statements)}; COMMIT", risk=risk)


def _missing_admin_privileges(facts: AccountFacts, draft: Plan, owner: Owner) -> Iterator[str]:
    if not owner.is_grantable:
        grant = statement(t"GRANT {owner.name:i} TO {facts.server.admin_role:i} WITH ADMIN OPTION")
        yield (
            f"the admin role lacks ADMIN OPTION on role {owner.name!r}: have a superuser run"
            f" {grant}"
        )
    if not owner.is_alterable and draft.has_step("credential", "moved"):
        alter = statement(t"ALTER ROLE {owner.name:i} NOREPLICATION")
        yield (
            "on this server, the admin role cannot set the password of a role with REPLICATION:"
            f" have a superuser run {alter}"
        )


def _other_uses(facts: AccountFacts, owner: Owner) -> Iterator[str]:
    """Yield the owner's other uses, which would break once it is a Tenant's role."""
    subject = f"role {owner.name!r}"
    identity = facts.spec.identity
    yield from _other_databases(owner)
    for member in sorted(owner.managed_members):
        revoke = statement(t"REVOKE {owner.name:i} FROM {member:i}")
        yield (
            f"the managed role {member!r} must not be a member of {subject}: have a superuser run"
            f" {revoke}"
        )
    limit = facts.instance.options.limit_for(identity.namespace, identity.name)
    if limit is not None and 0 <= limit <= owner.connections:
        yield (
            f"{subject} has {owner.connections} connections, and would be limited to {limit}: add"
            f" {identity.namespace}/{identity.name}=<limit> to the Instance's {LIMIT_EXCEPTIONS}"
        )


def _other_databases(owner: Owner) -> Iterator[str]:
    for other in sorted(owner.other_databases):
        yield (
            f"role {owner.name!r} also owns {other!r}, but a Tenant's role owns one database. Both"
            " applications will still share one credential, so a new password, rotation or"
            " deletionPolicy Delete affects both. To change the owner and keep the access,"
            f" {_transaction(other, *_hand_over(other, owner, t'CURRENT_USER'))}"
        )


def _role_problems(facts: AccountFacts, name: str, role: Role | None) -> Iterator[str]:
    if role is None:
        return
    subject = f"role {name!r}"
    alter = statement(t"ALTER ROLE {name:i}")
    for attribute in sorted(role.attributes - facts.instance.options.allowed_attributes(name)):
        who = "as the admin role" if attribute.startswith("CREATE") else "have a superuser"
        fix = f"if the application does not need it, {who} run {alter} NO{attribute}"
        if attribute in ALLOWABLE:
            fix = f"allow it in the Instance's {ALLOWED_ATTRIBUTES}; or {fix}"
        yield f"{subject} has the disallowed attribute {attribute}: {fix}"
    if role.memberships:
        # Only administrators see a plan, so it hides no name.
        cause, fix = describe_memberships(role.memberships, name, admin_role="")
        yield f"{subject} {cause}: grant it directly what the application needs; then {fix}"
    if role.expired:
        yield f"{subject} has expired: as the admin role, run {alter} VALID UNTIL 'infinity'"
    if role.connection_limit == 0:
        yield f"{subject} allows no connections: as the admin role, run {alter} CONNECTION LIMIT -1"


def _database_problems(name: str, database: Database) -> Iterator[str]:
    if database.connection_limit < -1:
        yield f"database {name!r} is invalid after an interrupted DROP DATABASE: drop it again"
    for is_set, setting, value, wanted in (
        (not database.allows_connections, "ALLOW_CONNECTIONS", "false", "true"),
        (database.connection_limit == 0, "CONNECTION LIMIT", "0", "-1"),
        (database.is_template, "IS_TEMPLATE", "true", "false"),
    ):
        if is_set:
            alter = statement(t"ALTER DATABASE {name:i} {setting:q} {wanted:q}")
            yield (
                f"database {name!r} has {setting} {value}: have its owner or a superuser run"
                f" {alter}"
            )

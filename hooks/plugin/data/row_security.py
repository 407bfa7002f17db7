"""Find who would see other rows than in the source, and a remedy. Nothing is run.

The rows depend on the policies that apply to a role. A table's owner is exempt from them, unless
its row security is forced. The Tenant's role becomes the owner of every table and of its `readers`,
and the roles that are mapped to the same one share their policies.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from hooks.core.text import command, statement
from hooks.plugin.data import privileges, readers
from hooks.plugin.data.entries import DATABASE_OWNER, NAME, PUBLIC, Entry, summary

FLAG = "--allow-row-security-bypass"
_GUIDE = "docs/guides/dump-restore.md#row-security"
_EXEMPT = frozenset({"exempt"})
"""Stands in the place of the IDs of the policies that apply."""


@dataclass(frozen=True, slots=True)
class Roles:
    """The roles of the source, and what becomes of them.

    Attributes:
        successors: the new name of each. Any other that a policy names will get its own login.
        database_owner: the owner of the source database.
        tenant: the Tenant's role.
    """

    successors: Mapping[str, str]
    database_owner: str
    tenant: str

    def becomes_tenant(self, role: str) -> bool:
        """Return whether a role is mapped to the Tenant's."""
        return self.successors.get(role) == self.tenant

    def held_in_source(self, role: str) -> set[str]:
        """Return the roles whose policies and tables were this role's."""
        return {role, DATABASE_OWNER} if role == self.database_owner else {role}

    def merged_into(self, successor: str) -> set[str]:
        """Return the roles whose policies a role of the target gets."""
        successors = {DATABASE_OWNER: self.tenant, **self.successors}
        return {old for old, new in successors.items() if new == successor}


@dataclass(frozen=True, slots=True)
class Assessment:
    """What changes, and what to do about it.

    Attributes:
        lines: each role and object whose policies change, followed by the remedy.
        for_tenant: the roles that the remedy maps to the Tenant's role.
    """

    lines: Sequence[str] = ()
    for_tenant: Collection[str] = ()


@dataclass(frozen=True, slots=True)
class _Table:
    """A table with row security, and the roles of each of its policies, by the policy's ID."""

    entry: Entry
    is_forced: bool
    policies: Mapping[str, set[str]]

    def applied(self, roles: set[str], *, is_owner: bool) -> frozenset[str]:
        if is_owner and not self.is_forced:
            return _EXEMPT
        held = {PUBLIC, *roles}
        return frozenset(policy for policy, named in self.policies.items() if named & held)


@dataclass(frozen=True, slots=True)
class _Access:
    """A role of the source reads a table: in its own session, or as the owner of a reader."""

    role: str
    table: _Table
    is_session: bool

    def before(self, roles: Roles) -> frozenset[str]:
        held = roles.held_in_source(self.role)
        return self.table.applied(held, is_owner=self.table.entry.owner in held)

    def after(self, roles: Roles, forced: Collection[str] = ()) -> frozenset[str]:
        successor = roles.successors.get(self.role) if self.is_session else roles.tenant
        held = roles.merged_into(successor) if successor else {self.role}
        is_owner = successor == roles.tenant and self.table.entry.id not in forced
        return self.table.applied(held, is_owner=is_owner)


def assess(
    kept: Sequence[Entry], roles: Roles, path_conflicts: Callable[[Mapping[str, str]], set[str]]
) -> Assessment:
    """Compare the policies that apply to each role and reader before and after the restore.

    `path_conflicts` returns the roles for which a mapping leaves no correct search path. A remedy
    must not add one.
    """
    tables = _tables(kept)
    objects = list(readers.find(kept, frozenset(tables)))
    named = {role for t in tables.values() for listed in t.policies.values() for role in listed}
    sessions = {*roles.successors, *named} - {PUBLIC, DATABASE_OWNER}
    accesses = list(_accesses(tables, sessions, objects))
    changed = [each for each in accesses if each.before(roles) != each.after(roles)]
    if not changed:
        return Assessment()
    causes = list(_causes(changed, objects, roles))
    causes += _advise_on_superuser(changed, roles)
    known_conflicts = path_conflicts(roles.successors)
    for proposed in _proposals(accesses, named, roles):
        if path_conflicts(proposed.successors) - known_conflicts:
            continue
        forced = _to_force(accesses, proposed)
        if all(_keeps_rows(each, proposed, forced) for each in accesses):
            remedy = [*_advise_mapping(roles, proposed), *_advise_forcing(forced, kept)]
            return Assessment([*causes, *remedy], proposed.merged_into(roles.tenant))
    review = f"No simple remedy keeps these rows, so the policies need a review; see {_GUIDE}"
    return Assessment([*causes, review])


def option(old: str, new: str) -> str:
    """Return the option that maps a role, for a shell."""
    mapping = f"{old}={new}"
    return command(t"--role {mapping}")


def _tables(kept: Sequence[Entry]) -> dict[str, _Table]:
    policies: dict[str, dict[str, set[str]]] = defaultdict(dict)
    for each in kept:
        if each.kind == "POLICY":
            policies[each.part_of][each.id] = privileges.policy_roles(each)
    secured = {each.part_of for each in kept if each.kind == "ROW SECURITY"}
    return {
        each.id: _Table(each, each.has(" FORCE ROW LEVEL SECURITY"), policies[each.id])
        for each in kept
        if each.id in secured
    }


def _accesses(
    tables: Mapping[str, _Table], sessions: set[str], objects: Sequence[readers.Reader]
) -> Iterator[_Access]:
    for role in sorted(sessions):
        yield from (_Access(role, each, is_session=True) for each in tables.values())
    read_as: dict[str, set[str]] = defaultdict(set)
    for reader in objects:
        read_as[reader.entry.owner] |= reader.tables
    for role, read in read_as.items():
        yield from (_Access(role, tables[each], is_session=False) for each in sorted(read))


def _causes(
    changed: Sequence[_Access], objects: Sequence[readers.Reader], roles: Roles
) -> Iterator[str]:
    of_sessions: dict[str, list[Entry]] = defaultdict(list)
    of_owners: dict[str, list[Entry]] = defaultdict(list)
    for each in changed:
        by_role = of_sessions if each.is_session else of_owners
        by_role[each.role].append(each.table.entry)
    for role, tables in of_sessions.items():
        successor = "the Tenant's role" if roles.becomes_tenant(role) else "a login"
        yield f"the role {role}, which becomes {successor}, on {summary(tables)}"
    for reader in objects:
        owner = reader.entry.owner
        if tables := [each for each in of_owners[owner] if each.id in reader.tables]:
            verb = "reads" if reader.entry.kind == "VIEW" else "may read"
            yield f"{reader.entry}, which {verb} {summary(tables)} as {owner}"


def _proposals(accesses: Sequence[_Access], named: set[str], roles: Roles) -> Iterator[Roles]:
    """Yield the mappings to try, starting with the user's own.

    Only the Tenant's role can have an owner's exemption, or give a policy to a reader. Any other
    role keeps its policies to itself with a login of its own.
    """
    exempt = {each.role for each in accesses if each.is_session and each.before(roles) == _EXEMPT}
    reading = {each.role for each in accesses if not each.is_session}
    owners = (exempt | (reading & named)) - {DATABASE_OWNER}
    with_owners = {**roles.successors, **dict.fromkeys(owners, roles.tenant)}
    yield roles
    yield replace(roles, successors=with_owners)
    shares = Counter([roles.tenant, *with_owners.values()])
    apart = {old: new for old, new in with_owners.items() if old in owners or shares[new] == 1}
    yield replace(roles, successors=apart)


def _to_force(accesses: Sequence[_Access], roles: Roles) -> set[str]:
    """Return the IDs of the tables from whose policies a role or reader would become exempt."""
    bound = (each for each in accesses if each.before(roles) != _EXEMPT)
    return {each.table.entry.id for each in bound if each.after(roles) == _EXEMPT}


def _keeps_rows(access: _Access, roles: Roles, forced: Collection[str]) -> bool:
    """Forcing binds the sessions of a table's owner, which the advice states as its price."""
    before = access.before(roles)
    if access.is_session and before == _EXEMPT:
        return roles.becomes_tenant(access.role)
    return before == access.after(roles, forced)


def _advise_on_superuser(changed: Sequence[_Access], roles: Roles) -> Iterator[str]:
    """A database's owner is often a superuser, which an archive does not record."""
    owner = roles.database_owner
    remaining = [each for each in changed if not _is_harmless_if_superuser(each, roles)]
    premise = f"If {owner} was a superuser, no policy applied to it"
    if not remaining:
        yield f"{premise}: the flag alone is enough, so skip the following, which can hide rows."
    elif len(remaining) < len(changed):
        tables = dict.fromkeys(str(each.table.entry) for each in remaining)
        yield f"{premise}: the following is needed only for {', '.join(tables)}."


def _is_harmless_if_superuser(access: _Access, roles: Roles) -> bool:
    if access.role != roles.database_owner:
        return False
    if access.is_session:
        return roles.becomes_tenant(access.role)
    return access.after(roles) == _EXEMPT


def _advise_mapping(given: Roles, proposed: Roles) -> Iterator[str]:
    for old in sorted({*given.successors, *proposed.successors}):
        if old not in proposed.successors:
            yield (
                f"To keep the rows, give {old} a login of its own, which its applications must"
                f" use, and restore with {option(old, 'LOGIN')}"
            )
        elif proposed.becomes_tenant(old) and not given.becomes_tenant(old):
            yield f"To keep the rows, restore with {option(old, given.tenant)}"


def _advise_forcing(forced: Collection[str], kept: Sequence[Entry]) -> Iterator[str]:
    if not forced:
        return
    tables = (each for each in kept if each.id in forced)
    names = filter(None, (each.find(rf"CREATE [A-Z ]*TABLE ({NAME}\.{NAME})") for each in tables))
    statements = [statement(t"ALTER TABLE {each[1]:q} FORCE ROW LEVEL SECURITY") for each in names]
    statements += (s for e in kept if e.kind == "MATERIALIZED VIEW DATA" for s in e.statements)
    yield (
        "Forced row security keeps the policies in effect. But it also binds the application's"
        " reads and writes as the Tenant's role, and only a superuser can then dump the database;"
        f" {_GUIDE} has the alternatives. To force it, after the restore and before any"
        f" application connects, run as the Tenant's role: {'; '.join(statements)}"
    )

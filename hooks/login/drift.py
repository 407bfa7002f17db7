"""Compare what a login can do with its spec, and describe the differences."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from hooks.clients import Privileges
from hooks.clients.postgres.privileges.access import INCLUDED, Level
from hooks.clients.postgres.privileges.catalog import SAMPLE_NAMES
from hooks.clients.postgres.privileges.model import Grant, ObjectGroup, ViewDependency, quote
from hooks.core.errors import EffectError

_MAX_NAMES = SAMPLE_NAMES - 1  # one more shows that there are others
_MAX_SHOWN = 5
_MAX_LENGTH = 2000


@dataclass(frozen=True, slots=True)
class Difference:
    """A privilege that is missing or in excess.

    Attributes:
        statement: removes the difference; empty if no single statement is safe to suggest.
        runner: the role that must run it; empty for a superuser.
    """

    description: str
    statement: str = ""
    runner: str = ""


def excess(found: Privileges) -> Iterator[Difference]:
    """Yield what the role can do beyond its spec, now or on future objects."""
    for role in found.predefined_roles:
        yield Difference(f"membership in {role}")
    for group in found.groups:
        is_ignored = group.scope != "object" and (group.is_owned or group.included is None)
        if is_ignored or not group.is_visible:
            continue
        if group.is_owned:
            yield Difference(f"ownership of {_objects(group)}")
        elif group.included is not None:
            yield from _excess_grants(found, group, group.included)
        elif group.grants:
            yield Difference(f"EXECUTE on SECURITY DEFINER {_objects(group)}")


def _excess_grants(
    found: Privileges, group: ObjectGroup, included: frozenset[str]
) -> Iterator[Difference]:
    by_source: dict[tuple[str | None, str, bool], list[str]] = {}
    for grant in group.grants:
        is_included = grant.privilege in included or _is_customary(group, grant)
        if grant.is_grantable or not is_included:
            source = grant.grantee, found.revoker(group, grant), is_included
            by_source.setdefault(source, []).append(grant.privilege)
    for (grantee, revoker, option_only), privileges in by_source.items():
        option = " WITH GRANT OPTION" if option_only else ""
        description = f"{group.listed(privileges)}{option} on {_objects(group)}"
        if grantee == found.role:
            revoke = group.revoke(privileges, _names(group), grantee, option_only=option_only)
            yield _runnable(found, group, Difference(description, revoke, revoker))
        else:  # revoking it would affect other roles
            yield Difference(f"{description} through {quote(grantee)}")


def _is_customary(group: ObjectGroup, grant: Grant) -> bool:
    """Return whether PUBLIC may only look into a schema, or read another role's extension."""
    is_extension = group.scope == "object" and not (group.is_expected or group.column)
    is_read = grant.grantee is None and grant.privilege in INCLUDED["ReadOnly"][group.kind]
    return is_read and (group.kind == "SCHEMA" or is_extension)


def missing(found: Privileges) -> Iterator[Difference]:
    """Yield what the spec includes and the role lacks; a statement if the owner cannot grant it."""
    for group in found.groups:
        lacking = (group.included or frozenset()) - _usable(group.grants)
        if lacking and group.is_expected and not group.is_owned:
            description = f"{group.listed(lacking)} on {_objects(group)}"
            grant = "" if group.is_managed else group.grant(lacking, _names(group), found.role)
            yield _runnable(found, group, Difference(description, grant, group.owner))


def missing_for_types(found: Privileges) -> Iterator[Difference]:
    """Yield the schemas of extension types that the spec should list, each with its entry."""
    for schema in found.type_schemas:
        entry = f"{{schema: {_yaml(schema)}, tables: []}}"
        yield Difference(f"schema {quote(schema)} (add the entry {entry})")


def missing_for_views(found: Privileges) -> Iterator[Difference]:
    """Yield what the listed views need and the role lacks, with an entry or a statement for it."""
    if not isinstance(found.view_dependencies, EffectError):
        yield from (_view_dependency(found, each) for each in found.view_dependencies)


def _view_dependency(found: Privileges, used: ViewDependency) -> Difference:
    privileges = ", ".join(used.privileges)
    description = f"{privileges} on {used.kind} {used.identity} for {used.needed_by}"
    # A grant on a system object, such as pg_authid, can expose the whole server.
    if used.is_system or len(description) > _MAX_LENGTH:
        return Difference(description)
    if used.routine_owner:
        grant = f"GRANT EXECUTE ON ROUTINE {used.identity} TO {quote(found.role)}"
        return Difference(description, grant, used.routine_owner)
    level: Level = "ReadOnly" if used.privileges == ("SELECT",) else "ReadWrite"
    if found.access.covers(used.schema, used.name, level):  # `missing` has the fix
        return Difference(description)
    entry = f"{{schema: {_yaml(used.schema)}, tables: [{_yaml(used.name)}], access: {level}}}"
    return Difference(f"{description} (add the entry {entry})")


def _yaml(name: str) -> str:
    return json.dumps(name, ensure_ascii=False)


def _runnable(found: Privileges, group: ObjectGroup, difference: Difference) -> Difference:
    """Adapt a statement on objects in a schema that the database owner cannot use."""
    if group.closed_schema and difference.runner == group.owner:
        statement = f"{found.reopen(group)}; {difference.statement}"
        return replace(difference, statement=statement, runner=found.owner)
    if not group.is_managed and difference.runner == group.owner == found.owner:
        return replace(difference, runner="")
    return difference


def has_no_access(found: Privileges) -> bool:
    """Return whether the role can use none of its tables, or if there is none, no future one."""
    tables = [group for group in found.groups if group.kind == "TABLE" and group.included]
    exist = any(group.scope == "object" and group.is_expected for group in tables)
    can_connect = any("CONNECT" in _usable(group.grants) for group in found.groups)
    if not can_connect or not any(group.is_expected for group in tables):
        return not can_connect
    return not any(
        group.is_visible and (group.is_owned or _usable(group.grants))
        for group in tables
        if (group.scope == "object") == exist
        and (group.is_expected or group.column or found.direct(group))
    )


def has_grants_inside(found: Privileges) -> bool:
    """Return whether an ACL other than the database's own names the role."""
    return any(found.direct(group) for group in found.groups if group.kind != "DATABASE")


def open_schema(found: Privileges) -> str | None:
    """Return the problem and its fix if PUBLIC can create objects in a schema."""
    for group in found.groups:
        is_open = any((each.grantee, each.privilege) == (None, "CREATE") for each in group.grants)
        if is_open and (group.kind, group.scope) == ("SCHEMA", "object"):
            schema = group.names[0]
            # If the schema is another role's, REVOKE alone would lock the owner out too.
            take_over = f"a superuser run ALTER SCHEMA {schema} OWNER TO {quote(found.owner)};"
            return (
                f"PUBLIC can create objects in schema {schema} of database {found.database!r}, so"
                " the login could plant code that other roles run: have"
                f" {f'role {found.owner!r} run' if group.is_managed else take_over}"
                f" REVOKE CREATE ON SCHEMA {schema} FROM PUBLIC there"
            )
    return None


def describe(differences: Sequence[Difference]) -> str:
    """List the first differences, each with its statement and the role that must run it."""
    shown = [each.description[:_MAX_LENGTH] + _advice(each) for each in differences[:_MAX_SHOWN]]
    return "; ".join(shown) + ("; and more" if len(differences) > _MAX_SHOWN else "")


def _advice(difference: Difference) -> str:
    runner = f"role {difference.runner!r}" if difference.runner else "a superuser"
    return f" (as {runner}, run {difference.statement})" if difference.statement else ""


def _usable(grants: Iterable[Grant]) -> set[str]:
    return {grant.privilege for grant in grants if grant.is_inherited}


def _names(group: ObjectGroup) -> str:
    return ", ".join(group.names[:_MAX_NAMES])


def _objects(group: ObjectGroup) -> str:
    kind = group.kind.lower()
    names = _names(group) + (" and others" if len(group.names) > _MAX_NAMES else "")
    if group.scope == "object":
        return f"{kind} {names}"
    return f"future {kind}s" + (f" in schema {names}" if group.scope == "schema default" else "")

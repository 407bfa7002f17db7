"""Compare what a login can do with its spec, and describe the differences."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from hooks.clients import Privileges
from hooks.clients.postgres.privileges.access import INCLUDED
from hooks.clients.postgres.privileges.catalog import SAMPLE_NAMES
from hooks.clients.postgres.privileges.model import Grant, ObjectGroup, quote_grantee
from hooks.core.advice import in_database
from hooks.core.text import quote

_MAX_NAMES = SAMPLE_NAMES - 1  # one more shows that there are others
_MAX_SHOWN = 5
MAX_LENGTH = 2000


@dataclass(frozen=True, slots=True)
class Difference:
    """A privilege that is missing or in excess.

    Attributes:
        fix: the statement that removes it, and who must run it; empty if none is safe to suggest.
        is_shared: the statement affects every role.
    """

    description: str
    fix: str = ""
    is_shared: bool = False


def excess(found: Privileges) -> Iterator[Difference]:
    """Yield what the role can do beyond its spec, now or on future objects."""
    for role in found.predefined_roles:
        yield Difference(f"membership in {role}")
    if found.large_object_owners:
        yield Difference("ownership of large objects")
    for group in (*found.groups, *_called_without_usage(found)):
        is_ignored = group.scope != "object" and group.is_owned
        if is_ignored or group.included is None or is_manual(found, group):
            continue
        if not group.is_visible and (group.is_definer or group.kind != "ROUTINE"):
            continue
        if group.is_owned:
            yield Difference(f"ownership of {objects(group)}")
        else:
            yield from _excess_grants(found, group, group.included)


def is_manual(found: Privileges, group: ObjectGroup) -> bool:
    """Return whether the group has ordinary routines, for which the spec is not authoritative."""
    is_listed = found.access.is_authoritative and found.access.manages_functions
    return group.kind == "ROUTINE" and not (group.is_definer or is_listed)


def _called_without_usage(found: Privileges) -> Iterator[ObjectGroup]:
    """Yield the SECURITY DEFINER routines that the role can call only through a table or view."""
    for need in found.needs if isinstance(found.needs, tuple) else ():
        is_hidden = need.routine and not need.routine.is_visible and not need.privileges
        if need.routine and is_hidden and not found.access.lists_function(need.schema, need.name):
            yield replace(need.routine, is_visible=True)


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
        description = f"{group.listed(privileges)}{option} on {objects(group)}"
        if grantee != found.role:
            description += f" through {quote_grantee(grantee)}"
        if grantee == found.role or (grantee is None and group.is_definer):
            revoke = group.revoke(privileges, _names(group), grantee, option_only=option_only)
            fix = _fix_on(found, group, revoke, revoker)
            yield Difference(description, fix, is_shared=grantee is None)
        else:  # revoking it would affect other roles
            yield Difference(description)


def _is_customary(group: ObjectGroup, grant: Grant) -> bool:
    """Return whether PUBLIC may only use a schema or an ordinary routine, or read an extension."""
    if group.kind == "ROUTINE":
        return grant.grantee is None and not group.is_definer
    is_extension = group.scope == "object" and not (group.is_expected or group.column)
    is_read = grant.grantee is None and grant.privilege in INCLUDED["ReadOnly"][group.kind]
    return is_read and (group.kind == "SCHEMA" or is_extension)


def missing(found: Privileges) -> Iterator[Difference]:
    """Yield what the spec includes and the role lacks; a statement if the owner cannot grant it."""
    for group in found.groups:
        lacking = (group.included or frozenset()) - _usable(group.grants)
        if lacking and group.is_expected and not group.is_owned:
            description = f"{group.listed(lacking)} on {objects(group)}"
            grant = "" if group.is_managed else group.grant(lacking, _names(group), found.role)
            yield Difference(description, grant and _fix_on(found, group, grant, group.owner))


def large_objects(found: Privileges) -> Iterator[str]:
    """Yield a sentence, with both fixes, for each of the login's roles that owns large objects."""
    for role in found.large_object_owners:
        owned = (
            "FROM pg_catalog.pg_largeobject_metadata"
            f" WHERE pg_catalog.pg_get_userbyid(lomowner) = '{role}'"
        )
        # Each change takes a lock until it commits. The database can have set any search_path.
        transfer = (
            "DO $$ DECLARE o pg_catalog.oid; BEGIN SET search_path = pg_catalog;"
            f" FOR o IN SELECT oid {owned} LOOP EXECUTE"
            f" pg_catalog.format('ALTER LARGE OBJECT %s OWNER TO {quote(found.owner)}', o); EXECUTE"
            " pg_catalog.format('GRANT SELECT, UPDATE ON LARGE OBJECT %s"
            f" TO {quote(found.role)}', o);"
            " COMMIT; END LOOP; END $$"
        )
        delete = f"SET ROLE NONE; SELECT pg_catalog.lo_unlink(oid) {owned}"
        yield (
            f"The large objects of role {role!r} make the owner's pg_dump fail, and block the"
            " deletion of this login: give them to the owner, after which the login can still read"
            f" and write them, but not unlink them ({fix_as(found, '', transfer)});"
            f" or delete them ({fix_as(found, role, delete)})"
        )


def _fix_on(found: Privileges, group: ObjectGroup, statement: str, runner: str) -> str:
    """Advise a statement, adapted if the database owner cannot use the objects' schema."""
    if group.closed_schema and runner == group.owner:
        return fix_as(found, found.owner, f"{found.reopen(group)}; {statement}")
    needs_superuser = not group.is_managed and runner == group.owner == found.owner
    return fix_as(found, "" if needs_superuser else runner, statement)


def fix_as(found: Privileges, runner: str, statement: str) -> str:
    """Advise a role, or without one a superuser. Any but the team's own may be an administrator."""
    if runner in (found.owner, found.role, *found.large_object_owners):
        return f"as role {runner!r}, run {statement}"
    who = f"role {runner!r}" if runner else "a superuser"
    return in_database(found.database, statement, runner=who)


def has_no_access(found: Privileges) -> bool:
    """Return whether the role can use none of its tables and routines, or else no future table."""
    tables = [g for g in found.groups if g.kind in ("TABLE", "ROUTINE") and g.included]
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
            revoke = f"REVOKE CREATE ON SCHEMA {schema} FROM PUBLIC"
            if group.is_managed:
                fix = f"have role {found.owner!r} run {revoke} there"
            else:  # REVOKE alone would lock the owner out too
                grant = f"GRANT CREATE ON SCHEMA {schema} TO {quote(found.owner)}"
                fix = in_database(found.database, f"{grant}; {revoke}")
            return (
                f"PUBLIC can create objects in schema {schema} of database {found.database!r}, so"
                f" the login could plant code that other roles run: {fix}"
            )
    return None


def describe(differences: Sequence[Difference]) -> str:
    """List the first differences, each with its statement and the role that must run it."""
    shown = [each.description[:MAX_LENGTH] + _advice(each) for each in differences[:_MAX_SHOWN]]
    return "; ".join(shown) + ("; and more" if len(differences) > _MAX_SHOWN else "")


def _advice(difference: Difference) -> str:
    return f" ({difference.fix})" if difference.fix else ""


def _usable(grants: Iterable[Grant]) -> set[str]:
    return {grant.privilege for grant in grants if grant.is_inherited}


def _names(group: ObjectGroup) -> str:
    return ", ".join(group.names[:_MAX_NAMES])


def objects(group: ObjectGroup) -> str:
    """Name the first objects of a group."""
    kind = ("SECURITY DEFINER " if group.is_definer else "") + group.kind.lower()
    names = _names(group) + (" and others" if len(group.names) > _MAX_NAMES else "")
    if group.scope == "object":
        return f"{kind} {names}"
    return f"future {kind}s" + (f" in schema {names}" if group.scope == "schema default" else "")

"""Translate the grants and policies of an archive to the roles of a Tenant. Nothing is run."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME, PUBLIC, Entry, quote, unquote
from hooks.plugin.kubectl import Failure
from hooks.plugin.report import printable

_GRANT = re.compile(
    rf"(?:ALTER DEFAULT PRIVILEGES FOR ROLE ({NAME}) (IN SCHEMA {NAME} )?)?"
    r'(GRANT|REVOKE) ((?:"[^"]*"|[^" ])+) ON ((?:"[^"]*"|[^"])+?)'
    rf" (?:TO|FROM) ({NAME})( WITH GRANT OPTION)?"
)
_POLICY = re.compile(
    rf"(CREATE POLICY ({NAME} ON {NAME}\.{NAME})(?: AS RESTRICTIVE)?(?: FOR \w+)?)"
    rf"(?: TO ({NAME}(?:, {NAME})*))?((?: (?:USING|WITH CHECK) \(.*)?)",
    re.S,
)


@dataclass(frozen=True, slots=True)
class Grant:
    """A GRANT or REVOKE. The two roles are names, and the other fields SQL.

    Attributes:
        creator: the role whose default privileges it changes; empty for an existing object.
    """

    creator: str
    in_schema: str
    verb: str
    privileges: str
    on: str
    role: str
    option: str

    def __str__(self) -> str:
        default = f"ALTER DEFAULT PRIVILEGES {self.in_schema}" if self.creator else ""
        role = f"{'TO' if self.verb == 'GRANT' else 'FROM'} {quote(self.role)}"
        return f"{default}{self.verb} {self.privileges} ON {self.on} {role}{self.option};"

    @property
    def is_global_default(self) -> bool:
        """Whether it changes the default privileges for all schemas."""
        return bool(self.creator) and not self.in_schema


@dataclass(slots=True)
class Translation:
    """The statements to run before and after the objects are created, and what to tell the user."""

    before: list[str] = field(default_factory=list)
    after: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


def grants_of(entry: Entry) -> Iterator[Grant]:
    """Parse the statements of an ACL, or raise Failure."""
    for statement in entry.statements:
        creator, schema, verb, privileges, on, role, option = _parse(_GRANT, statement)
        yield Grant(unquote(creator), schema, verb, privileges, on.strip(), unquote(role), option)


def closes_to_public(entry: Entry) -> bool:
    """Return whether an ACL revokes from PUBLIC, other than to grant to it again."""
    return {each.verb for each in grants_of(entry) if each.role == PUBLIC} == {"REVOKE"}


def named_roles(entry: Entry) -> set[str]:
    """Return the owner of an entry, and the roles in its grants or its policy."""
    if entry.kind in ("ACL", "DEFAULT ACL"):
        matches = filter(None, map(_GRANT.fullmatch, entry.statements))
        return {entry.owner, *(unquote(each[6]) for each in matches)}
    listed = (each[3] or "" for each in map(_POLICY.fullmatch, entry.statements) if each)
    return {entry.owner, *map(unquote, re.findall(NAME, " ".join(listed)))}


def policies(entries: Iterable[Entry], roles: Mapping[str, str]) -> Iterator[str]:
    """Yield the statements of policies with the new roles. Raise Failure if one has none."""
    for statement in (each for entry in entries for each in entry.statements):
        head, name, listed, rest = _parse(_POLICY, statement)
        names = [unquote(each) for each in re.findall(NAME, listed or PUBLIC)]
        if unknown := [each for each in names if each not in roles]:
            raise Failure(
                f"policy {printable(name)} names the role {unknown[0]!r}: create a login for it in"
                " this Tenant, and map it with --role OLD=NEW"
            )
        mapped = dict.fromkeys(quote(roles[each]) for each in names)
        yield f"{head} TO {', '.join(mapped)}{rest};"


def translate(
    grants: Sequence[Grant], roles: Mapping[str, str], logins: Mapping[str, str], target: Database
) -> Translation:
    """Keep the grants to the Tenant's role, to PUBLIC, and to logins whose access is unchanged.

    Args:
        grants: of the archive.
        roles: the new name of each role that has one.
        logins: the access of each login, by its role.
        target: the database.
    """
    result = Translation()
    creators = {each.creator for each in grants if roles.get(each.creator) != target.role} - {""}
    own = [each for each in grants if each.creator not in creators]
    mapped = [replace(each, role=roles[each.role]) for each in own if each.role in roles]
    replayed = {target.role, PUBLIC}
    for role, access in sorted(logins.items()):
        kinds = _unchanged_defaults(role, mapped, target)
        if access != "Custom" and "TABLES" in kinds:
            # Its defaults would undo manual revokes. The archive's statements set them again.
            replayed.add(role)
            revoke = "ALTER DEFAULT PRIVILEGES REVOKE ALL ON {} FROM {};"
            result.before += (revoke.format(kind, quote(role)) for kind in kinds)
        else:
            what = "what its spec lists" if access == "Custom" else "every table"
            result.notes.append(f"{role} will read {what}, even if the archive did not grant it")
    for grant in mapped:
        if grant.role == PUBLIC:
            _add_for_public(grant, result)
        elif grant.role in replayed:
            result.after.append(str(grant))
    omitted = {each.role for each in own if roles.get(each.role) not in replayed}
    result.notes += (f"left out: the grants to {role}" for role in sorted(omitted))
    result.notes += (f"left out: the default privileges of {role}" for role in sorted(creators))
    return result


def _unchanged_defaults(role: str, grants: Sequence[Grant], target: Database) -> list[str]:
    """Return the kinds of objects for which the archive has the role's default privileges."""
    defaults = (each for each in grants if each.role == role and each.is_global_default)
    then = {(each.on, name) for each in defaults for name in each.privileges.split(",")}
    if ("SEQUENCES", "ALL") in then:
        then ^= {("SEQUENCES", name) for name in ("ALL", "SELECT", "UPDATE", "USAGE")}
    now = {(kind, name) for grantee, kind, name in target.defaults if grantee == role}
    return sorted({kind for kind, _ in now} - {kind for kind, _ in then ^ now})


def _add_for_public(grant: Grant, result: Translation) -> None:
    if grant.verb == "REVOKE" and grant.is_global_default:
        # The target may have this default too, which would close what the archive leaves open.
        result.before.append(str(replace(grant, verb="GRANT")))
    if grant.verb == "GRANT" and grant.on.startswith("SCHEMA") and grant.privileges != "USAGE":
        result.notes.append(f"left out: CREATE for PUBLIC on {grant.on}, which no login may have")
        if grant.privileges == "CREATE":
            return
        grant = replace(grant, privileges="USAGE")
    result.after.append(str(grant))


def _parse(pattern: re.Pattern[str], statement: str) -> tuple[str, ...]:
    if found := pattern.fullmatch(statement):
        return found.groups("")
    raise Failure(f"the archive has a statement that cannot be translated: {statement[:200]!r}")

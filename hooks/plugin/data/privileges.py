"""Translate the grants and policies of an archive to the roles of a Tenant. Nothing is run."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from hooks.core import advice
from hooks.core.text import quote, statement
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME, PUBLIC, Entry, plain, summary, unquote
from hooks.plugin.kubectl import Failure

_GRANT = re.compile(
    rf"(?:ALTER DEFAULT PRIVILEGES FOR ROLE ({NAME}) (IN SCHEMA {NAME} )?)?"
    r'(GRANT|REVOKE) ((?:"[^"]*"|[^" ])+) ON ((?:"[^"]*"|[^"])+?)'
    rf" (?:TO|FROM) ({NAME})( WITH GRANT OPTION)?"
)
"""Matches `GRANT SELECT(id) ON TABLE s.t TO api`, a REVOKE, and both for default privileges."""
_POLICY = re.compile(
    rf"(CREATE POLICY ({NAME} ON {NAME}\.{NAME})(?: AS RESTRICTIVE)?(?: FOR \w+)?)"
    rf"(?: TO ({NAME}(?:, {NAME})*))?((?: (?:USING|WITH CHECK) \(.*)?)",
    re.S,
)
"""Matches `CREATE POLICY own ON s.t FOR SELECT TO api, web USING (...)`."""
# A team can write anything into an archive. This admits one statement, which evaluates nothing and
# stays within the database.
_SAFE_REVOKE = re.compile(
    rf"REVOKE [A-Z]+(?:\({NAME}\))?(?:,[A-Z]+(?:\({NAME}\))?)*"
    rf" ON (?:FUNCTION|PROCEDURE|TABLE|SEQUENCE|TYPE|SCHEMA|LANGUAGE) {NAME}(?:\.{NAME})?"
    r'(?:\((?:"[^"]*"|[\w ,.\[\]])*\))? FROM "public";',
    re.ASCII,
)
"""Matches `REVOKE ALL ON FUNCTION s.f(integer) FROM "public";`."""
_REVOKE_RISK = "the Tenant's role and its logins lose this privilege too"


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
        default = t"ALTER DEFAULT PRIVILEGES {self.in_schema:q}" if self.creator else t""
        role = t"TO {self.role:i}" if self.verb == "GRANT" else t"FROM {self.role:i}"
        change = t"{self.verb:q} {self.privileges:q} ON {self.on:q} {role:q}{self.option:q}"
        return statement(t"{default:q}{change:q};")

    @property
    def is_on_routines(self) -> bool:
        """Whether it concerns EXECUTE, on one routine or by default."""
        return self.on.startswith(("FUNCTION", "PROCEDURE"))

    @property
    def is_global_default(self) -> bool:
        """Whether it changes the default privileges for all schemas."""
        return bool(self.creator) and not self.in_schema


@dataclass(slots=True)
class Translation:
    """The statements to run before and after the objects are created, and what to tell the user.

    Attributes:
        opens_functions: whether `before` lets PUBLIC execute new functions.
    """

    before: list[str] = field(default_factory=list)
    after: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    opens_functions: bool = False


def grants_of(entry: Entry) -> Iterator[Grant]:
    """Parse the statements of an ACL, or raise Failure."""
    for sql in entry.statements:
        creator, schema, verb, privileges, on, role, option = _parse(_GRANT, sql)
        yield Grant(unquote(creator), schema, verb, privileges, on.strip(), unquote(role), option)


def missing_revokes(entry: Entry, target: Database) -> list[str]:
    """Advise the revokes from PUBLIC on another role's object that are not in effect already."""
    of_public = [
        e for e in grants_of(entry) if e.role == PUBLIC and not e.on.startswith("DATABASE ")
    ]
    if any(each.verb == "GRANT" for each in of_public):  # it revokes only to grant again
        return []
    return [_advise(each, target) for each in of_public if not _is_in_effect(each, target)]


def _is_in_effect(revoke: Grant, target: Database) -> bool:
    held = target.public_privileges.get(plain(revoke.on))
    revoked = set(re.findall("[A-Z]+", revoke.privileges))
    return held is not None and not any(revoked & {"ALL", each} for each in held)


def _advise(revoke: Grant, target: Database) -> str:
    statement = str(revoke)
    if not (statement.isprintable() and _SAFE_REVOKE.fullmatch(statement)):
        return "a revoke from PUBLIC that is not safe to print: look it up in the source"
    fix = advice.in_database(target.name, statement, risk=_REVOKE_RISK)
    return f"a revoke from PUBLIC: once its object exists, and {fix}"


def named_roles(entry: Entry) -> set[str]:
    """Return the owner of an entry, and the roles in its grants or its policy."""
    if entry.kind in ("ACL", "DEFAULT ACL"):
        matches = filter(None, map(_GRANT.fullmatch, entry.statements))
        return {entry.owner, *(unquote(each[6]) for each in matches)}
    return {entry.owner, *policy_roles(entry)}


def policy_roles(entry: Entry) -> set[str]:
    """Return the roles that a policy applies to; none for any other entry."""
    matches = filter(None, map(_POLICY.fullmatch, entry.statements))
    return {role for each in matches for role in _listed_roles(each[3])}


def _listed_roles(listed: str | None) -> list[str]:
    return [unquote(each) for each in re.findall(NAME, listed or PUBLIC)]


def policies(
    entries: Iterable[Entry], roles: Mapping[str, str]
) -> tuple[list[str], dict[str, list[str]]]:
    """Return the statements of policies with the new roles, and the policies of each other role."""
    statements: list[str] = []
    unmapped: dict[str, list[str]] = defaultdict(list)
    for sql in (each for entry in entries for each in entry.statements):
        head, name, listed, rest = _parse(_POLICY, sql)
        names = _listed_roles(listed)
        for role in set(names) - roles.keys():
            unmapped[role].append(plain(name))
        mapped = dict.fromkeys(quote(roles[each]) for each in names if each in roles)
        statements.append(f"{head} TO {', '.join(mapped)}{rest};")
    return statements, unmapped


def translate(
    grants: Sequence[Grant], roles: Mapping[str, str], logins: Mapping[str, str], target: Database
) -> Translation:
    """Keep the grants to the Tenant's role, to PUBLIC, and to logins whose access is unchanged.

    A ReadWrite login also keeps EXECUTE, which its sync does not grant.

    Args:
        grants: the archive's grants and revokes, in their order.
        roles: the new name of each role that has one.
        logins: the access of each login, by its role.
        target: the database to restore into.
    """
    result = Translation()
    creators = {each.creator for each in grants if roles.get(each.creator) != target.role} - {""}
    own = [each for each in grants if each.creator not in creators]
    mapped = [replace(each, role=roles[each.role]) for each in own if each.role in roles]
    unchanged = _prepare_logins(mapped, logins, target, result)
    replayed = {target.role, PUBLIC, *unchanged}
    writers = {role for role, access in logins.items() if access == "ReadWrite"}
    for grant in mapped:
        if grant.role == PUBLIC:
            _add_for_public(grant, result)
        elif grant.role in replayed:
            result.after.append(str(grant))
        elif grant.is_on_routines and grant.role in writers:
            result.after.append(str(replace(grant, option="")))
    result.notes += _lost_functions(mapped, logins.keys() - writers - replayed)
    result.notes += _left_out(own, roles, replayed, creators)
    return result


def _prepare_logins(
    grants: Sequence[Grant], logins: Mapping[str, str], target: Database, result: Translation
) -> set[str]:
    """Return the logins whose access is unchanged. Suspend their defaults, and note the others."""
    unchanged = set()
    for role, access in sorted(logins.items()):
        kinds = _unchanged_defaults(role, grants, target)
        if access != "Custom" and "TABLES" in kinds:
            # Its defaults would undo manual revokes. The archive's statements set them again.
            unchanged.add(role)
            revoke = "ALTER DEFAULT PRIVILEGES REVOKE ALL ON {} FROM {};"
            result.before += (revoke.format(kind, quote(role)) for kind in kinds)
        else:
            what = "what its spec lists" if access == "Custom" else "every table"
            result.notes.append(f"{role} will read {what}, even if the archive did not grant it")
    return unchanged


def _left_out(
    grants: Sequence[Grant], roles: Mapping[str, str], replayed: set[str], creators: set[str]
) -> Iterator[str]:
    """Name the roles whose grants are not replayed, and the other roles with default privileges."""
    if grantees := {each.role for each in grants if roles.get(each.role) not in replayed}:
        yield f"left out: the grants to {summary(sorted(grantees), 20)}"
    if creators:
        yield f"left out: the default privileges of {summary(sorted(creators), 20)}"


def _lost_functions(grants: Sequence[Grant], logins: set[str]) -> Iterator[str]:
    """Name what these logins can no longer execute. It could write, so they do not keep it."""
    existing = [each for each in grants if each.is_on_routines and not each.creator]
    for_public = {each.on: each.verb for each in existing if each.role == PUBLIC}
    closed = [e for e in existing if e.verb == "GRANT" and for_public.get(e.on) == "REVOKE"]
    for role in sorted(logins):
        if lost := [plain(each.on) for each in closed if each.role == role]:
            fix = "if it needs that, grant it as the Tenant's role, or in functionGrants"
            yield f"left out: EXECUTE for {role} on {', '.join(lost)}; {fix}"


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
        result.opens_functions |= grant.is_on_routines
    if grant.verb == "GRANT" and grant.on.startswith("SCHEMA") and grant.privileges != "USAGE":
        result.notes.append(f"left out: CREATE for PUBLIC on {grant.on}, which no login may have")
        if grant.privileges == "CREATE":
            return
        grant = replace(grant, privileges="USAGE")
    result.after.append(str(grant))


def _parse(pattern: re.Pattern[str], statement: str) -> tuple[str, ...]:
    if parsed := pattern.fullmatch(statement):
        return parsed.groups("")
    raise Failure(f"the archive has a statement that cannot be translated: {statement[:200]!r}")

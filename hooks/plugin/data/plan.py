"""Decide which entries of an archive are restored, and in which order. Nothing is run."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from hooks.plugin.data import privileges, row_security, settings
from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME, PROPERTIES, PUBLIC, RELATIONS, Entry, quote, unquote
from hooks.plugin.kubectl import Failure
from hooks.plugin.report import printable

_OF_DATABASE = ("DATABASE", "DATABASE PROPERTIES")
_OF_OBJECT = ("ACL", "COMMENT", "SECURITY LABEL", "TABLE DATA", "SEQUENCE SET")
_ADMINISTRATIVE = (
    *("EVENT TRIGGER", "FOREIGN DATA WRAPPER", "PUBLICATION TABLES IN SCHEMA"),
    *("SUBSCRIPTION", "USER MAPPING"),  # with these two, a copy would use the source's passwords
)
_EXTENSION = rf"CREATE EXTENSION IF NOT EXISTS ({NAME}) WITH SCHEMA ({NAME})"
_LOCKS = dict.fromkeys(PROPERTIES, 0) | dict.fromkeys((*RELATIONS, "INDEX", "SEQUENCE"), 4)
_LOCKS |= {"SCHEMA": 1, "POLICY": 1, "COMMENT": 1}
"""The most that an entry adds. A table has a row type, and a TOAST table with an index."""


@dataclass(slots=True)
class Plan:
    """One transaction, which runs `before`, `objects`, `after` and `last`.

    Attributes:
        losses: the omissions that change an application's behaviour or lose rows.
        bypasses: how row security would stop applying, and the remedies.
        notes: the other omissions.
        locks: an estimate of how many it holds at its end.
    """

    before: list[str] = field(default_factory=list)
    objects: list[Entry] = field(default_factory=list)
    after: list[str] = field(default_factory=list)
    last: list[Entry] = field(default_factory=list)
    losses: list[str] = field(default_factory=list)
    bypasses: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    locks: int = 0


def build(
    archive: Archive, target: Database, logins: Mapping[str, str], mapped: Mapping[str, str]
) -> Plan:
    """Plan a restore, or raise Failure.

    Args:
        archive: what to restore.
        target: an empty database.
        logins: the access of each login, by its role.
        mapped: the options --role.
    """
    selection = _Selection(archive, target)
    plan, kept = selection.plan, selection.kept
    roles = {name: name for name in (PUBLIC, target.role, *logins)}
    roles |= {archive.owner: target.role, "pg_database_owner": target.role, **mapped}
    policies = {each.id: each for each in kept if each.kind == "POLICY"}
    grants: list[privileges.Grant] = []
    for entry in kept:
        if entry.kind in ("ACL", "DEFAULT ACL"):
            grants += privileges.grants_of(entry)
        elif entry.kind in ("BLOBS", "MATERIALIZED VIEW DATA") or policies.keys() & entry.parents:
            plan.last.append(entry)
        elif entry.id not in policies:
            plan.objects.append(entry)
    translated = privileges.translate(grants, roles, logins, target)
    plan.before += translated.before
    plan.after += [*privileges.policies(policies.values(), roles), *translated.after]
    known = {archive.owner, *mapped}.union(*map(privileges.named_roles, kept))
    becoming = sorted(e for e in known - {"", "pg_database_owner"} if roles.get(e) == target.role)
    plan.bypasses = row_security.bypasses(kept, becoming, archive.owner)
    plan.losses += settings.losses(archive, target)
    plan.notes += ["left out: the tablespaces"] * archive.has_tablespaces
    plan.notes += [*settings.notes(archive), *translated.notes]
    plan.locks = sum(_LOCKS.get(each.kind, 2) for each in kept)
    plan.locks += len({each.on for each in grants if each.on.startswith("LARGE OBJECT ")})
    return plan


class _Selection:
    """Sorts the entries into those that the Tenant's role can restore, and the others."""

    def __init__(self, archive: Archive, target: Database) -> None:
        self.plan = Plan()
        self.kept: list[Entry] = []
        self._archive, self._target = archive, target
        self._owned: set[str] = set()
        self._lost: set[str] = set()
        self._extensions = dict(target.extensions)
        self._prepare_extensions()
        for entry in archive.entries:
            self._add(entry)

    def _prepare_extensions(self) -> None:
        """CREATE EXTENSION IF NOT EXISTS would accept an extension in the wrong schema."""
        target, moved, problems = self._target, [], []
        for found in self._archive.matches("EXTENSION", _EXTENSION):
            name, schema = map(unquote, found.groups())
            if target.extensions.get(name) == schema:
                continue
            if name in target.own_extensions and target.available.get(name):
                moved.append(quote(name))
                del self._extensions[name]
            elif name in target.extensions or not target.available.get(name):
                problems.append(printable(_extension_problem(name, schema, target)))
        if problems:
            raise Failure("\n".join(problems))
        if moved:
            self.plan.before.append(f"DROP EXTENSION {', '.join(moved)};")

    def _add(self, entry: Entry) -> None:
        if entry.kind in _OF_OBJECT:
            self._add_to_object(entry)
        elif entry.kind == "SCHEMA":
            self._add_schema(entry)
        elif (found := entry.find(_EXTENSION)) and (name := unquote(found[1])) in self._extensions:
            self._owned |= {entry.id} if name in self._target.own_extensions else set()
        elif _is_administrative(entry) or self._lost.intersection(entry.parents):
            self._lost.add(entry.id)
            self.plan.losses.append(f"{entry.title}: if it is needed, have it created afterwards")
        elif entry.kind not in (*_OF_DATABASE, "STATISTICS DATA"):  # ANALYZE replaces those
            self._create(entry)

    def _create(self, entry: Entry) -> None:
        self.kept.append(entry)
        self._owned.add(entry.id)

    def _add_schema(self, entry: Entry) -> None:
        found = entry.find(rf"CREATE SCHEMA ({NAME})")
        name = unquote(found[1]) if found else "public"
        is_own = self._target.schemas.get(name)
        if is_own is None:
            self._create(entry)
        elif is_own and name not in ("public", *self._extensions.values()):
            self.plan.before.append(f"DROP SCHEMA {quote(name)};")
            self._create(entry)
        elif is_own:
            self._owned.add(entry.id)

    def _add_to_object(self, entry: Entry) -> None:
        """Add the rows, the comment or the ACL of an object, if the role will own that."""
        is_of_public = entry.title.startswith(f"{entry.kind} - SCHEMA public ")
        is_own = self._owned.intersection(entry.parents[:1])
        if is_own or (is_of_public and self._target.schemas.get("public")):
            self.kept.append(entry)
        elif entry.id in self._archive.extension_rows:
            fix = "these rows are in an extension's table, so have a superuser copy them"
            self.plan.losses.append(f"{entry.title}: {fix}")
        elif entry.title.startswith("ACL - DATABASE "):
            self.plan.notes.append("left out: the privileges on the database itself")
        elif entry.kind == "ACL" and privileges.closes_to_public(entry):
            revokes = (each for each in privileges.grants_of(entry) if each.role == PUBLIC)
            self.plan.losses += (f"a revoke: have a superuser run {each}" for each in revokes)
        elif entry.kind != "TABLE DATA":
            self.plan.notes.append(f"left out: {entry.title}")


def _is_administrative(entry: Entry) -> bool:
    return entry.kind in _ADMINISTRATIVE or bool(entry.find(rf"CREATE PUBLICATION {NAME} FOR ALL "))


def _extension_problem(name: str, schema: str, target: Database) -> str:
    if name not in target.available:
        return f"the server lacks the extension {name}: ask the Instance's administrator for it"
    statements = [f"CREATE EXTENSION {quote(name)} SCHEMA {quote(schema)}"]
    if name in target.extensions:
        statements.insert(0, f"DROP EXTENSION {quote(name)}")
    if schema not in target.schemas:
        owner = quote(target.role)
        statements.insert(0, f"CREATE SCHEMA IF NOT EXISTS {quote(schema)} AUTHORIZATION {owner}")
    return (
        f"the archive needs the extension {name} in the schema {schema}, where the Tenant's role"
        " cannot install it: see docs/guides/databases.md#untrusted-extensions, or have a superuser"
        f" run {'; '.join(statements)}"
    )

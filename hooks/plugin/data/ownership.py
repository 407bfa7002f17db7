"""Sort the entries of an archive by whether the Tenant's role will own them. Nothing is run."""

from collections.abc import Sequence

from hooks.core import advice
from hooks.core.text import quote, statement
from hooks.plugin.data import privileges
from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME, OF_DATABASE, Entry, plain, unquote
from hooks.plugin.data.extensions import Extension

_OF_OBJECT = ("ACL", "COMMENT", "SECURITY LABEL", "TABLE DATA", "SEQUENCE SET")
_AFTERWARDS = f"if it is needed, have it created afterwards; for a superuser, see {advice.CONNECT}"
_ADMINISTRATIVE = {
    "EVENT TRIGGER": (
        "it would run a function of the Tenant's role as whoever issues a statement, even a"
        " superuser, so have it recreated only with a function that an administrator owns"
    ),
    "FOREIGN DATA WRAPPER": _AFTERWARDS,
    "PUBLICATION TABLES IN SCHEMA": _AFTERWARDS,
    # With these two, a copy would use the source's passwords.
    "SUBSCRIPTION": f"it can run the code in its tables as its owner; {_AFTERWARDS}",
    "USER MAPPING": "if it is needed, create it afterwards as the Tenant's role",
}
_ROWS_RISK = "the extension will act on any row that the team inserts"


class Selection:
    """What is restored, and what is not.

    Attributes:
        before: the statements that make room for the archive's extensions and schemas.
        moved: the names of the extensions that those drop.
        losses: the omissions that change an application's behaviour or lose rows.
        omitted: the entries whose absence is harmless.
    """

    def __init__(self, archive: Archive, extensions: Sequence[Extension], target: Database) -> None:
        self.kept: list[Entry] = []
        self.losses: list[str] = []
        self.omitted: list[Entry] = []
        self._archive = archive
        self._target = target
        self._lost: set[str] = set()
        created = [e for e in extensions if e.is_installable(target) and not e.is_installed(target)]
        self.moved = [each.name for each in created if each.name in target.extensions]
        names = ", ".join(map(quote, self.moved))
        self.before = [statement(t"DROP EXTENSION {names:q};")] if names else []
        self._provided = {each.entry.id for each in extensions if each not in created}
        self._owned = {each.entry.id for each in extensions if each.name in target.own_extensions}
        self._occupied = {"public", *(schema for schema, _ in target.routines)}
        self._occupied |= {at for name, at in target.extensions.items() if name not in self.moved}
        for entry in archive.entries:
            self._add(entry)

    def _add(self, entry: Entry) -> None:
        if entry.kind in (*OF_DATABASE, "STATISTICS DATA") or entry.id in self._provided:
            return  # ANALYZE replaces the statistics
        if entry.kind in _OF_OBJECT:
            self._add_to_object(entry)
        elif entry.kind == "SCHEMA":
            self._add_schema(entry)
        elif _is_administrative(entry) or self._lost.intersection(entry.parents):
            self._lost.add(entry.id)
            self.losses.append(f"{entry}: {_ADMINISTRATIVE.get(entry.kind, _AFTERWARDS)}")
        else:
            self._create(entry)

    def _create(self, entry: Entry) -> None:
        self.kept.append(entry)
        self._owned.add(entry.id)

    def _add_schema(self, entry: Entry) -> None:
        created = entry.find(rf"CREATE SCHEMA ({NAME})")
        name = unquote(created[1]) if created else "public"
        is_own = self._target.schemas.get(name)
        if is_own is None:
            self._create(entry)
        elif is_own and name not in self._occupied:
            self.before.append(statement(t"DROP SCHEMA {name:i};"))
            self._create(entry)
        elif is_own:
            self._owned.add(entry.id)

    def _add_to_object(self, entry: Entry) -> None:
        """Add the rows, the comment or the ACL of an object, if the role will own that."""
        is_of_public = str(entry).startswith(f"{entry.kind} - SCHEMA public ")
        if entry.part_of in self._owned or (is_of_public and self._target.schemas.get("public")):
            self.kept.append(entry)
        elif entry.id in self._archive.extension_rows:
            self._add_extension_rows(entry)
        elif revokes := privileges.missing_revokes(entry, self._target):
            self.losses += revokes
        elif entry.kind != "TABLE DATA":
            self.omitted.append(entry)

    def _add_extension_rows(self, entry: Entry) -> None:
        """A superuser's INSERT could run a team's code, so the Tenant's role copies the rows.

        The advice names only a table from the catalog, because an archive can name any.
        """
        target = self._target
        fix = "have the extension installed and repeat, or add them later with its own functions"
        for schema, name, may_insert in target.extension_tables:
            if str(entry).startswith(plain(f"TABLE DATA {schema} {name} ")):
                if may_insert:
                    self.kept.append(entry)
                    return
                grant = statement(t"GRANT INSERT ON {schema:i}.{name:i} TO {target.role:i}")
                fix = advice.in_database(target.name, grant, risk=_ROWS_RISK)
        self.losses.append(f"{entry}: to restore these rows of an extension's table, {fix}")


def _is_administrative(entry: Entry) -> bool:
    return entry.kind in _ADMINISTRATIVE or bool(entry.find(rf"CREATE PUBLICATION {NAME} FOR ALL "))

"""Read what an archive contains, through pg_restore.

Its table of contents does not quote names, so a name that is used in SQL always comes from the
statements of an entry.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from hooks.plugin.data.workspace import Workspace
from hooks.plugin.kubectl import Failure

NAME = r'(?:(?:"[^"]*")+|\w+)'
"""The pattern of an identifier."""
PUBLIC = "public"
"""No role can have this name, and it means PUBLIC even in quotes."""

_BY_CATALOG = {
    "826": "DEFAULT ACL",
    "1259": "RELATION",
    "1262": "DATABASE",
    "2328": "FOREIGN DATA WRAPPER",
    "2613": "LARGE OBJECT",
    "2615": "SCHEMA",
    "2995": "LARGE OBJECT",
    "3079": "EXTENSION",
    "3256": "POLICY",
    "3466": "EVENT TRIGGER",
    "6100": "SUBSCRIPTION",
    "6104": "PUBLICATION",
    "6237": "PUBLICATION TABLES IN SCHEMA",
}
_WITHOUT_CATALOG = re.compile(
    "ACL|COMMENT|SECURITY LABEL|TABLE DATA|SEQUENCE SET|BLOBS|MATERIALIZED VIEW DATA|USER MAPPING"
    "|STATISTICS DATA|DATABASE PROPERTIES|ENCODING|STDSTRINGS|SEARCHPATH"
)
_INSPECTED = ("ACL", "DEFAULT ACL", "EXTENSION", "POLICY", "PUBLICATION", "SCHEMA")
_ENTRY = re.compile(r"^(\d+); (\d+) \d+ (.*)(?:\n;\tdepends on:(.*))?", re.M)
_TOKEN = re.compile(r"""--.*|\\.*|"[^"]*"|'[^']*'|[^-\\"';]+|.""")
_HEADING = re.compile(r"-- TOC entry (\d+) ")
_UNREADABLE = "cannot read the archive"
_DAMAGED = (
    "the archive is damaged, or of a newer pg_dump than the image's; copy or dump it again, or"
    " pass a newer --image"
)
_WITH_ROWS = r"""
for id; do
    echo "$id;" >list && pg_restore -L list -f rows archive || exit
    if sed -n '/^INSERT /p; / FROM stdin;$/{n;p;}' rows | grep -qvx '\\\.'; then echo "$id"; fi
done
"""
_TABLESPACES = """pg_restore -s -f - archive | sed -n "s/^SET default_tablespace = [^'].*/x/p" """


@dataclass(frozen=True, slots=True)
class Entry:
    """An entry of the table of contents.

    Attributes:
        kind: one that a restore treats specially; otherwise OBJECT, or PART if it creates none.
        title: its type, schema, name and owner, for display.
        parents: the IDs of what it depends on, which need not be in the archive.
        statements: only for the kinds that a restore examines.
    """

    id: str
    kind: str
    title: str
    parents: tuple[str, ...] = ()
    statements: tuple[str, ...] = ()

    def find(self, pattern: str) -> re.Match[str] | None:
        """Return the first match at the start of a statement."""
        return next(filter(None, (re.match(pattern, each) for each in self.statements)), None)


@dataclass(frozen=True, slots=True)
class Archive:
    """The contents of an archive.

    Attributes:
        encoding: of its text.
        extension_rows: the IDs of the entries that have rows for a table of an extension.
    """

    entries: tuple[Entry, ...]
    encoding: str = "UTF8"
    extension_rows: frozenset[str] = frozenset()
    has_tablespaces: bool = False

    def matches(self, kind: str, pattern: str) -> Iterator[re.Match[str]]:
        """Yield the statements of one kind of entry that start with a pattern."""
        found = (each for entry in self.entries if entry.kind == kind for each in entry.statements)
        return filter(None, (re.match(pattern, each) for each in found))

    @property
    def owner(self) -> str:
        """The owner of the source database; empty if the archive has none."""
        found = self.matches("DATABASE", rf"ALTER DATABASE {NAME} OWNER TO ({NAME})")
        return next((unquote(each[1]) for each in found), "")


def read(workspace: Workspace) -> Archive:
    """Verify and read the file `archive`."""
    workspace.run("pg_restore -f /dev/null archive").check(_DAMAGED)  # -l accepts truncated data
    entries = parse_contents(workspace.read("pg_restore -lvC archive", problem=_UNREADABLE))
    kinds = {each.kind for each in entries}
    if "TABLE DATA" in kinds and not kinds & {"RELATION", "EXTENSION"}:
        raise Failure("the archive has rows but no tables: dump it again without --data-only")
    workspace.save("list", as_list(each for each in entries if each.kind in _INSPECTED))
    script = workspace.read("pg_restore -vC -L list -f - archive", problem=_UNREADABLE)
    statements, ids = parse_script(script), {each.id for each in entries}
    encoding = re.search(r"^SET client_encoding = '(\w+)';", script, re.M)
    foreign = [e.id for e in entries if e.kind == "TABLE DATA" and ids.isdisjoint(e.parents[:1])]
    with_rows = workspace.read(_WITH_ROWS, *foreign, problem=_UNREADABLE) if foreign else ""
    return Archive(
        tuple(replace(each, statements=tuple(statements.get(each.id, ()))) for each in entries),
        encoding[1] if encoding else "UTF8",
        frozenset(with_rows.split()),
        bool(workspace.read(_TABLESPACES, problem=_UNREADABLE)),
    )


def parse_contents(text: str) -> list[Entry]:
    """Parse the output of `pg_restore --list --verbose`."""
    return [
        Entry(id_, _kind(catalog, title), title.strip(), tuple(parents.split()))
        for id_, catalog, title, parents in _ENTRY.findall(text)
    ]


def _kind(catalog: str, title: str) -> str:
    if catalog != "0":  # the title of a table in the schema DATA also starts with TABLE DATA
        return _BY_CATALOG.get(catalog, "OBJECT")
    return found[0] if (found := _WITHOUT_CATALOG.match(title)) else "PART"


def parse_script(text: str) -> dict[str, list[str]]:
    """Split verbose SQL without function bodies into statements, by the ID of their entry."""
    found: dict[str, list[str]] = defaultdict(list)
    entry, tokens = "", list[str]()
    for token in (each[0] for each in _TOKEN.finditer(text)):
        if heading := _HEADING.match(token):
            entry = heading[1]
        elif token == ";":  # noqa: S105  no password
            statement, tokens = "".join(tokens).strip(), []
            if not statement.startswith(("SET ", "RESET ", "SELECT pg_catalog.set_config(")):
                found[entry].append(statement)
        elif not token.startswith(("--", "\\")):
            tokens.append(token)
    return found


def as_list(entries: Iterable[Entry]) -> list[str]:
    """Return the lines of a file for `pg_restore --use-list`."""
    return [f"{each.id};" for each in entries]


def quote(name: str) -> str:
    """Return a name as an SQL identifier."""
    return '"' + name.replace('"', '""') + '"'


def unquote(identifier: str) -> str:
    """Return the name that an SQL identifier stands for."""
    is_quoted = identifier.startswith('"')
    return identifier[1:-1].replace('""', '"') if is_quoted else identifier.lower()

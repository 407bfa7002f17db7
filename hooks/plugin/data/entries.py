"""Parse the output of pg_restore into the entries of an archive. Nothing is run."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from hooks.core.text import printable

NAME = r'(?:(?:"[^"]*")+|\w+)'
"""The pattern of an identifier, such as `orders` or `"Order Items"`."""
PUBLIC = "public"
"""No role can have this name, and it means PUBLIC even in quotes."""
DATABASE_OWNER = "pg_database_owner"
"""The predefined role whose only member is the owner of the database."""
RELATIONS = ("TABLE", "FOREIGN TABLE", "VIEW", "MATERIALIZED VIEW")
ROUTINES = ("FUNCTION", "PROCEDURE", "AGGREGATE")
OF_DATABASE = ("DATABASE", "DATABASE PROPERTIES")
CONTENT = (
    *("TABLE DATA", "SEQUENCE SET", "STATISTICS DATA", "BLOBS", "LARGE OBJECT"),
    *("COMMENT", "SECURITY LABEL"),
)
"""The kinds whose statements are never read."""
PROPERTIES = (
    *CONTENT,
    *("ACL", "DEFAULT ACL", "ROW SECURITY", "MATERIALIZED VIEW DATA", "VIEW QUERY"),
    *("SEQUENCE OWNED BY", "TABLE ATTACH", "INDEX ATTACH"),
)
"""The kinds that are not objects with a name of their own."""

_NAMED_BY_TABLE = (
    *("CONSTRAINT", "CHECK CONSTRAINT", "FK CONSTRAINT"),
    *("DEFAULT", "POLICY", "RULE", "TRIGGER"),
)
_OF_TABLE = ("INDEX", "SEQUENCE", "STATISTICS", "PUBLICATION TABLE")
_LARGE_OBJECT_CATALOGS = ("2613", "2995")
_ENTRY = re.compile(r"^(\d+); (\d+) \d+ (.*)(?:\n;\tdepends on:(.*))?", re.M)
"""Matches `218; 1259 16390 TABLE public orders app`, and a next line with `depends on: 5 6`."""
_TOKEN = re.compile(
    r"""-- TOC entry (?P<id>\d+) .*|--.*|\\.*|"[^"]*"|'[^']*'"""
    r"""|(?P<body>\$\w*\$)(?s:.*?)(?:(?P=body)|\Z)|[^-\\"';$]+|."""
)
"""Splits SQL so that a `;` in a comment, a psql command, quotes or `$_$...$_$` ends nothing."""
_HEADING = re.compile(
    r"-- Name: (.*); Type: ([A-Z ]+); Schema: (.{,255}); Owner: (.*?)(?:; Tablespace: .*)?$"
)
"""Matches `-- Name: orders; Type: TABLE; Schema: public; Owner: app`."""


@dataclass(frozen=True, slots=True)
class Entry:
    """An entry of the table of contents.

    pg_restore replaces the line breaks in these names, so SQL takes its names from the statements.

    Attributes:
        kind: its type, as pg_restore calls it.
        title: its line in the table of contents, with its type, schema, name and owner.
        parents: the IDs of what it depends on, which need not be in the archive.
        statements: its SQL, without dollar-quoted function bodies.
        name: its name; that of a routine or an operator includes the types of its arguments.
        part_of: the ID of the object that it belongs to, as an index does to its table.
        table: the name of that object, if its own name is unique only there.
    """

    id: str
    kind: str
    title: str
    parents: tuple[str, ...] = ()
    statements: tuple[str, ...] = ()
    schema: str = ""
    name: str = ""
    owner: str = ""
    part_of: str = ""
    table: str = ""

    def __str__(self) -> str:
        schema = f"{self.schema}." if self.schema else ""
        name = f"{self.name} ON {schema}{self.table}" if self.table else schema + self.name
        return plain(self.title if self.kind in PROPERTIES else f"{self.kind} {name}")

    def find(self, pattern: str) -> re.Match[str] | None:
        """Return the first match at the start of a statement."""
        return next(filter(None, (re.match(pattern, each) for each in self.statements)), None)

    def has(self, keywords: str) -> bool:
        """Return whether a statement has these words outside of its names and strings."""
        return any(keywords in re.sub(r""""[^"]*"|'[^']*'""", "", e) for e in self.statements)


def parse_contents(text: str) -> list[Entry]:
    """Parse the output of `pg_restore --list --verbose`. Only CONTENT gets its kind from that."""
    return [
        Entry(id_, _kind(catalog, title), title.strip(), tuple(dict.fromkeys(parents.split())))
        for id_, catalog, title, parents in _ENTRY.findall(text)
    ]


def _kind(catalog: str, title: str) -> str:
    if catalog != "0":  # the title of a table in the schema DATA also starts with TABLE DATA
        return "LARGE OBJECT" if catalog in _LARGE_OBJECT_CATALOGS else ""
    return next((each for each in CONTENT if title.startswith(each)), "")


def parse_script(text: str) -> tuple[dict[str, list[str]], dict[str, tuple[str, ...]]]:
    """Split verbose SQL without rows into statements and headings, by the ID of their entry."""
    statements: dict[str, list[str]] = defaultdict(list)
    headings: dict[str, tuple[str, ...]] = {}
    entry = ""
    tokens: list[str] = []
    for token in _TOKEN.finditer(text):
        if token["id"]:
            entry = token["id"]
        elif heading := _HEADING.match(token[0]):
            headings[entry] = heading.groups()
        elif token[0] == ";":
            statement = "".join(tokens).strip()
            tokens = []
            if not statement.startswith(("SET ", "RESET ", "SELECT pg_catalog.set_config(")):
                statements[entry].append(statement)
        elif not token["body"] and not token[0].startswith(("--", "\\")):
            tokens.append(token[0])
    return statements, headings


def complete(listed: Iterable[Entry], script: str) -> tuple[Entry, ...]:
    """Add what the script shows. The entries that only set up a session have no heading there."""
    statements, headings = parse_script(script)
    entries = {
        each.id: each if each.kind else _described(each, headings[each.id], statements[each.id])
        for each in listed
        if each.kind or each.id in headings
    }
    entries = {id_: _attached(each, entries) for id_, each in entries.items()}
    # To break a cycle, pg_dump creates a placeholder for a view, and adds its query as a rule.
    for rule in list(entries.values()):
        if (rule.kind, rule.name) == ("RULE", "_RETURN") and (view := entries.get(rule.part_of)):
            entries[rule.id] = replace(rule, kind="VIEW QUERY")
            entries[view.id] = replace(view, parents=view.parents + rule.parents)
    return tuple(entries.values())


def _described(entry: Entry, heading: tuple[str, ...], statements: list[str]) -> Entry:
    name, kind, schema, owner = heading
    entry = replace(entry, kind=kind, owner=owner, statements=tuple(statements))
    if schema == "-":
        return replace(entry, name=name.removeprefix(f"{kind} "))
    if operands := entry.find(rf"ALTER OPERATOR {NAME}\.\S+ (\(.*\)) OWNER TO "):
        name += operands[1]
    return replace(entry, schema=schema, name=name)


def _attached(entry: Entry, entries: Mapping[str, Entry]) -> Entry:
    if entry.kind in PROPERTIES:
        return replace(entry, part_of=entry.parents[0]) if entry.parents else entry
    parents = (entries[each] for each in entry.parents if each in entries)
    tables = [each for each in parents if each.kind in (*RELATIONS, "DOMAIN")]
    if entry.kind in _OF_TABLE:
        return replace(entry, part_of=next((e.id for e in tables if e.kind != "DOMAIN"), ""))
    named = [e for e in tables if e.schema == entry.schema and entry.name.startswith(f"{e.name} ")]
    if entry.kind in _NAMED_BY_TABLE and named:
        table = max(named, key=lambda each: len(each.name))
        name = entry.name.removeprefix(f"{table.name} ")
        return replace(entry, part_of=table.id, table=table.name, name=name)
    return entry


def plain(text: str) -> str:
    """Return text for display and comparison, which --quote-all-identifiers does not change."""
    return printable(text.replace('"', ""))


def summary(items: Sequence[object], limit: int = 5) -> str:
    """Name the first items of a list, and count the others."""
    rest = f" and {len(items) - limit} more" if len(items) > limit else ""
    return ", ".join(map(str, items[:limit])) + rest


def unquote(identifier: str) -> str:
    """Return the name that an SQL identifier stands for."""
    is_quoted = identifier.startswith('"')
    return identifier[1:-1].replace('""', '"') if is_quoted else identifier.lower()

"""Estimate how many objects a restore has locked when it commits.

The weights are those of PostgreSQL 18.6, which locks each new relation, and each object that
another one refers to. Version 13 locks little more than the relations.
"""

import re
from collections import Counter
from collections.abc import Sequence

from hooks.plugin.data.entries import NAME, PROPERTIES, Entry

_CATALOGS = 25
_MARGIN = 1.05
_BY_KIND = {
    **dict.fromkeys(("TABLE", "FOREIGN TABLE", "VIEW"), 2),  # with its row type
    **dict.fromkeys(("TYPE", "DOMAIN"), 2),  # with its array type
    **dict.fromkeys(("INDEX", "SEQUENCE", "FK CONSTRAINT", "SCHEMA"), 1),
    "CONSTRAINT": 2,  # with its index
    "MATERIALIZED VIEW": 4,
    "MATERIALIZED VIEW DATA": 6,  # a refresh fills a second table
}
# An archive does not list the members of an extension.
_BY_EXTENSION = {"isn": 400, "btree_gist": 290, "btree_gin": 150, "ltree": 105, "citext": 55}
_BY_EXTENSION |= dict.fromkeys(
    ("fuzzystrmatch", "pgcrypto", "tablefunc", "unaccent", "uuid-ossp"), 10
)
_OTHER_EXTENSION = 75
_USED_MEMBERS = 10
_COLUMN = re.compile(rf"^    (?!CONSTRAINT ){NAME} (.*)", re.M)
"""Matches a line of CREATE TABLE such as `    id integer NOT NULL,`, and captures its type."""
_BOUNDED = re.compile(
    r"(?:(?:character|character varying|numeric)\((\d+)[,\d]*\)|smallint|integer|bigint|boolean"
    r"|real|double precision|date|uuid|time(?:stamp)?(?:\(\d\))? with(?:out)? time zone)(?:[ ,]|$)"
)
"""Matches a type of limited size, such as `uuid` or `character varying(40)`, with any length."""
_TOAST_BYTES = 2000


def estimate(kept: Sequence[Entry], others: int, installed: int) -> int:
    """Return an upper bound, given the numbers of other locks and of installed extensions."""
    referenced = {parent for each in kept if each.kind != "ACL" for parent in each.parents}
    partitions = _partitions(kept)
    total = _CATALOGS + others + _USED_MEMBERS * installed
    for entry in kept:
        is_referenced = entry.id in referenced and entry.kind not in PROPERTIES
        total += _BY_KIND.get(entry.kind, int(is_referenced)) + _implicit(entry)
        if entry.kind == "FK CONSTRAINT":  # each partition gets a copy of it, and of its triggers
            total += sum(partitions[each] for each in entry.parents)
        elif entry.kind == "TRIGGER":
            total += entry.has("CREATE CONSTRAINT ") + bool(partitions[entry.part_of])
    return int(total * _MARGIN)


def _implicit(entry: Entry) -> int:
    """Return the locks on objects that have no entry of their own."""
    match entry.kind:
        case "TABLE":
            return 2 * _may_have_toast(entry)
        case "TYPE":
            return 3 * entry.has(" AS RANGE ") + entry.has(" AS (")
        case "EXTENSION":
            return _BY_EXTENSION.get(entry.name, _OTHER_EXTENSION)
        case "COMMENT":
            return int(" CONSTRAINT " in entry.title or " LARGE OBJECT " in entry.title)
        case _:
            return 0


def _may_have_toast(table: Entry) -> bool:
    """A table whose rows can be long has a TOAST table with an index."""
    columns = _COLUMN.findall("\n".join(table.statements[:1]))
    types = (_BOUNDED.match(each.replace('"', "")) for each in columns)
    size = sum(24 + 4 * int(each[1] or 0) if each else _TOAST_BYTES for each in types)
    return size >= _TOAST_BYTES or table.has("\nINHERITS ") or table.has(" OF ")


def _partitions(kept: Sequence[Entry]) -> Counter[str]:
    """Weigh each partitioned table: 1 for each table below it, and 2 for each partitioned one."""
    tables = [each for each in kept if each.kind in ("TABLE", "FOREIGN TABLE")]
    weights = Counter({each.id: 2 for each in tables if each.has("\nPARTITION BY ")})
    for table in reversed(tables):
        for parent in weights.keys() & table.parents:
            weights[parent] += 1 + weights[table.id]
    return weights

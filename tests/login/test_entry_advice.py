"""The entry that is advised for a relation is the narrowest that the spec can express."""

import pytest

from hooks.clients.postgres.privileges.access import Access, ColumnEntry
from hooks.clients.postgres.privileges.model import Need, Privileges
from hooks.login import advice

WHOLE = ' (add the entry {schema: "s", tables: ["t"], access: %s})'
COLUMN_B = ' (add to spec.columnGrants: {schema: "s", table: "t", columns: ["b"]})'
UNNAMED = " (list the columns that it reads in spec.columnGrants)"
EXPOSES = " (only a ReadWrite entry gives that, which would expose the table's unlisted columns)"


@pytest.mark.parametrize(
    ("privilege", "lacking", "listed", "expected"),
    [
        ("SELECT", None, (), WHOLE % "ReadOnly"),
        ("SELECT", None, ("a",), UNNAMED),
        ("SELECT", ("b",), (), COLUMN_B),
        ("SELECT", ("a", "b"), ("a",), COLUMN_B),
        ("SELECT", ("a",), ("a",), ""),
        ("SELECT", (), (), " (list any one of its columns in spec.columnGrants)"),
        ("SELECT", tuple(f"c{n}" for n in range(101)), (), UNNAMED),
        ("SELECT", tuple(f"{n:063}" for n in range(40)), (), UNNAMED),
        ("UPDATE", (), (), WHOLE % "ReadWrite"),
        ("UPDATE", (), ("a",), EXPOSES),
    ],
)
def test_entry(privilege, lacking, listed, expected):
    access = Access("Custom", (), columns=(ColumnEntry("s", "t", listed),))
    need = Need(
        "table",
        "s.t",
        "s",
        "t",
        (privilege,),
        "view v",
        "views",
        is_system=False,
        routine=None,
        columns=lacking,
    )
    found = Privileges("reader", "db", "owner", access, (), needs=(need,))

    (difference,) = advice.missing_for(found, "views")

    assert difference.description == f"{privilege} on table s.t for view v{expected}"

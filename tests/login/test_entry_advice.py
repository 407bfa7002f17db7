"""The advice on what a view needs: for a relation, the narrowest entry that the spec can have."""

import pytest

from hooks.clients.postgres.privileges.access import Access, ColumnEntry
from hooks.clients.postgres.privileges.model import Need, ObjectGroup, Privileges
from hooks.login import advice

WHOLE = 'add the entry {schema: "s", tables: ["t"], access: %s}'
COLUMN_B = 'add to spec.columnGrants: {schema: "s", table: "t", columns: ["b"]}'
UNNAMED = "list the columns that it reads in spec.columnGrants"
EXPOSES = "only a ReadWrite entry suffices, which would expose the table's unlisted columns"


@pytest.mark.parametrize(
    ("privilege", "lacking", "listed", "expected"),
    [
        ("SELECT", None, (), WHOLE % "ReadOnly"),
        ("SELECT", None, ("a",), UNNAMED),
        ("SELECT", ("b",), (), COLUMN_B),
        ("SELECT", ("a", "b"), ("a",), COLUMN_B),
        ("SELECT", ("a",), ("a",), ""),
        ("SELECT", (), (), "list any one of its columns in spec.columnGrants"),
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

    assert difference.description == f"{privilege} on table s.t for view v"
    assert difference.edit == (f"for {privilege} on s.t, {expected}" if expected else "")


@pytest.mark.parametrize(("owner", "shown"), [("dba", "<admin role>"), ("other", "'other'")])
def test_owner_of_a_needed_function_is_named_unless_it_is_the_admin_role(owner, shown):
    need = Need(
        "routine",
        "s.f()",
        "s",
        "f",
        ("EXECUTE",),
        "view v",
        "views",
        is_system=False,
        routine=ObjectGroup("ROUTINE", {"s.f()": 1}, owner, frozenset()),
        columns=None,
    )
    found = Privileges("reader", "db", "owner", Access.everywhere("ReadOnly"), (), needs=(need,))

    (difference,) = advice.missing_for(found.for_messages("dba"), "views")

    assert f"have role {shown} run GRANT EXECUTE ON ROUTINE s.f()" in difference.fix

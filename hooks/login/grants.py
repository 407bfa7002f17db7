"""Parse and validate spec.access and spec.grants of a PostgreSQLLogin."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Annotated

from pydantic import ConfigDict, Field

from hooks.account.spec import Model
from hooks.clients import Access, LoginAccess
from hooks.clients.postgres.privileges.access import Entry, Level

MAX_ENTRIES = 100
MAX_TABLES = 100

_Name = Annotated[str, Field(min_length=1, max_length=63, pattern=r"^[^\x00]*$")]


class _Grant(Model):
    # Ignoring a misspelt or empty `tables` would grant the whole schema.
    model_config = ConfigDict(extra="forbid")

    schema_name: Annotated[_Name, Field(alias="schema")]
    tables: list[_Name] = Field(default_factory=list, min_length=1, max_length=MAX_TABLES)
    access: Level = "ReadOnly"


Grants = Annotated[list[_Grant], Field(min_length=1, max_length=MAX_ENTRIES)]


def problems(access: LoginAccess, grants: Grants | None) -> Iterator[str]:
    """Yield each problem as "path: problem and fix"."""
    if access == "Custom" and grants is None:
        yield "spec.grants: required with access Custom: list the schemas or tables"
    if access != "Custom" and grants is not None:
        yield f"spec.grants: not allowed with access {access}: set spec.access to Custom"
    for index, grant in enumerate(grants or ()):
        if grant.schema_name.startswith("pg_") or grant.schema_name == "information_schema":
            yield f"spec.grants.{index}.schema: {grant.schema_name!r} is a system schema: remove it"


def access_of(access: LoginAccess, grants: Grants | None) -> Access:
    """Return what the two fields specify."""
    if access != "Custom":
        return Access.everywhere(access)
    entries = (
        Entry(grant.access, grant.schema_name, table)
        for grant in grants or ()
        for table in grant.tables or (None,)
    )
    return Access(access, tuple(entries))

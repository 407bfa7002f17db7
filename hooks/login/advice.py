"""Describe what a login's tables, views and functions also need, with the entries to add."""

import json
from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import attrgetter

from hooks.clients import Privileges
from hooks.clients.postgres.privileges.access import Access, Level
from hooks.clients.postgres.privileges.catalog import MAX_GRANTED_FUNCTIONS
from hooks.clients.postgres.privileges.model import FunctionName, Need, ObjectGroup
from hooks.clients.postgres.privileges.raw_names import has_escape
from hooks.core.sql_names import escape_names
from hooks.core.text import quote
from hooks.login import drift
from hooks.login.drift import Difference
from hooks.login.grants import MAX_ENTRIES, MAX_NAMES, is_system_schema

_MAX_SUGGESTION = 10_000
"""Characters. The message must not be truncated within the list."""


def missing_for_types(privileges: Privileges) -> Iterator[Difference]:
    """Yield the schemas of extension types that the spec should list, each with its entry."""
    for schema in privileges.type_schemas:
        entry = f"{{schema: {_yaml(schema)}, tables: []}}"
        description = f"schema {escape_names(quote(schema))}"
        yield Difference(description, edit=f"for {description}, add the entry {entry}")


def missing_for(privileges: Privileges, origin: str) -> list[Difference]:
    """Return what the role lacks for its `tables`, `views` or `functions`."""
    lacking = [each for each in _needs(privileges) if each.privileges and each.origin == origin]
    is_suggested = bool(lacking and _function_grants(privileges))
    return [_missing(privileges, each, is_suggested=is_suggested) for each in lacking]


def _needs(privileges: Privileges) -> tuple[Need, ...]:
    return privileges.needs if isinstance(privileges.needs, tuple) else ()


def _missing(privileges: Privileges, need: Need, *, is_suggested: bool) -> Difference:
    lacking = ", ".join(need.privileges)
    description = f"{lacking} on {need.kind} {need.identity} for {need.needed_by}"
    # A grant on a system object, such as pg_authid, can expose the whole server.
    if need.is_system or len(description) > drift.MAX_LENGTH:
        return Difference(description)
    if need.routine:
        # For a listed function, `missing` has the fix.
        is_listed = privileges.access.lists_function(need.schema, need.name)
        if is_listed or (is_suggested and not is_system_schema(need.schema)):
            return Difference(description)
        return _manual_grant(privileges, need.routine, description)
    entry = _least_entry(privileges.access, need, drift.MAX_LENGTH - len(description))
    edit = f"for {lacking} on {escape_names(need.identity)}, {entry}" if entry else ""
    return Difference(description, edit=edit)


def _least_entry(access: Access, need: Need, max_length: int) -> str:
    """Advise the narrowest entry for a relation; nothing if it is listed, as `missing` reports."""
    level: Level = "ReadOnly" if need.privileges == ("SELECT",) else "ReadWrite"
    if access.covers(need.schema, need.name, level):
        return ""
    schema = _yaml(need.schema)
    table = _yaml(need.name)
    listed = access.listed_columns(need.schema, need.name)
    if level == "ReadWrite" and listed:
        return "only a ReadWrite entry suffices, which would expose the table's unlisted columns"
    if level == "ReadWrite" or (need.columns is None and not listed):
        return f"add the entry {{schema: {schema}, tables: [{table}], access: {level}}}"
    return _column_entry(need, listed, max_length)


def _column_entry(need: Need, listed: set[str], max_length: int) -> str:
    """Advise an entry of spec.columnGrants; nothing if the needed columns are all `listed`."""
    if need.columns == ():
        return "list any one of its columns in spec.columnGrants"
    names = [_yaml(each) for each in need.columns or () if each not in listed]
    if need.columns and not names:
        return ""
    schema = _yaml(need.schema)
    table = _yaml(need.name)
    entry = f"{{schema: {schema}, table: {table}, columns: [{', '.join(names)}]}}"
    fix = f"add to spec.columnGrants: {entry}"
    fits = 0 < len(names) <= MAX_NAMES and len(fix) <= max_length
    return fix if fits else "list the columns that it reads in spec.columnGrants"


def _manual_grant(privileges: Privileges, routine: ObjectGroup, description: str) -> Difference:
    """Advise a GRANT, unless a sync would revoke it or report it as excess."""
    if not drift.is_manual(privileges, routine):
        return Difference(f"{description} (list it in spec.functionGrants, with access Custom)")
    grant = routine.grant(["EXECUTE"], routine.names[0], privileges.role)
    return Difference(description, drift.fix_as(privileges, routine.owner, grant))


def on_functions(privileges: Privileges) -> Iterator[str]:
    """Yield the sentences on manual grants of EXECUTE, and on the functions to list."""
    manual = [
        Difference(drift.objects(group))
        for group in privileges.groups
        if drift.is_manual(privileges, group) and any(grant.grantee for grant in group.grants)
    ]
    if manual:
        yield f"Manual grants of EXECUTE are kept on {drift.describe(manual)}"
    if not (entries := _function_grants(privileges)):
        return
    if privileges.access.manages_functions:
        yield f"To allow what its tables and views call, add to spec.functionGrants: {entries}"
    else:
        yield (
            f"To list the functions that it needs or was granted, set spec.functionGrants:"
            f" {entries}. From then on, an unlisted EXECUTE is revoked"
        )


def _function_grants(privileges: Privileges) -> str:
    """Return the entries to add as YAML; nothing if there are none, or they cannot be shown.

    A first spec.functionGrants revokes what it omits, so it has every manual grant or is not shown.
    """
    access = privileges.access
    kept = () if access.manages_functions else privileges.granted_functions
    if not access.is_authoritative or len(kept) > MAX_GRANTED_FUNCTIONS:
        return ""
    if any(has_escape(each.schema) or has_escape(each.name) for each in kept):
        return ""
    needed = (
        FunctionName(need.schema, need.name)
        for need in _needs(privileges)
        # Without grants, it is only executable as its extension has installed it.
        if need.routine and (need.privileges or need.routine.grants)
        if not (is_system_schema(need.schema) or access.lists_function(need.schema, need.name))
    )
    entries = list(_entries({*kept, *needed}))
    text = f"[{', '.join(entries)}]"
    fits = len(entries) + len(access.functions) <= MAX_ENTRIES and len(text) <= _MAX_SUGGESTION
    return text if entries and fits else ""


def _entries(functions: Iterable[FunctionName]) -> Iterator[str]:
    for schema, members in groupby(sorted(functions), attrgetter("schema")):
        names = [_yaml(each.name) for each in members]
        for start in range(0, len(names), MAX_NAMES):
            listed = ", ".join(names[start : start + MAX_NAMES])
            yield f"{{schema: {_yaml(schema)}, functions: [{listed}]}}"


def _yaml(name: str) -> str:
    """Quote a name. YAML rejects or folds some unprintable characters that JSON leaves alone."""
    quoted = json.dumps(name, ensure_ascii=False)
    return "".join(each if each.isprintable() else f"\\U{ord(each):08x}" for each in quoted)

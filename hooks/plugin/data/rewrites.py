"""The tables that pg_dump saw as empty, because they were rewritten while it was starting.

pg_dump takes its snapshot before it locks the tables. That snapshot sees no row of a table that is
rewritten in between: by REPACK (CONCURRENTLY), by ALTER TABLE, by TRUNCATE and a reload in one
transaction, or by another table that takes its name. A queue that was truncated, and refilled by
later transactions, also has a new file and no rows in the archive, but it really was empty.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from hooks.core.text import statement
from hooks.plugin.data import archive, database
from hooks.plugin.data.workspace import Workspace

_TABLES = "pg_class c WHERE oid >= 16384 AND relkind = 'r' AND relpersistence <> 't'"
# pg_relation_size locks each table for a moment, so it waits for a rewrite that has begun.
# Another table can be filled during that wait, so the empty ones are found in a second pass.
_AWAIT = f"""
    DO $$ BEGIN
        PERFORM pg_relation_size(oid) FROM {_TABLES};
        PERFORM set_config('hooks.without_pages', coalesce((
            SELECT jsonb_object_agg(oid, true) FILTER (WHERE pg_relation_size(oid) = 0)
            FROM {_TABLES})::text, '{{}}'), false);
    END $$;
"""  # noqa: S608  constants
# The definition omits what TRUNCATE and VACUUM change.
_DESCRIBE = f"""
    SELECT oid, hashtextextended(relnamespace || '.' || relname, 0), relfilenode,
        hashtextextended(concat(
            to_jsonb(c) - '{{relfilenode, relpages, reltuples, relallvisible, relallfrozen,
                relfrozenxid, relminmxid}}'::text[],
            ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = c.oid ORDER BY attnum)), 0),
        coalesce((SELECT current_setting('hooks.without_pages', true)::jsonb) ? oid::text, false)
    FROM {_TABLES}
"""  # noqa: S608  constants
# The transaction that wrote the file also wrote the rows in pg_class of the table, its indexes and
# its TOAST table.
# The table is locked before those are read, so that all of them belong to the same file.
# Comparing ages would take a queue's rows for reloaded if their transaction began before TRUNCATE.
_WITH_REWRITTEN_ROWS = """
    DO $$ DECLARE t regclass; is_redefined boolean; has_rows boolean; lines text := ''; BEGIN
        FOREACH t IN ARRAY current_setting('hooks.changed')::oid[] LOOP
            CONTINUE WHEN coalesce(pg_relation_size(t), 0) = 0;
            EXECUTE format('LOCK ONLY %s IN ACCESS SHARE MODE', t);
            is_redefined := t = ANY (current_setting('hooks.redefined')::oid[]);
            EXECUTE format('SELECT EXISTS (SELECT FROM ONLY %s WHERE $1 OR xmin = ANY ($2))', t)
                INTO has_rows USING is_redefined, ARRAY(
                    SELECT xmin FROM pg_class WHERE oid = ANY (
                        t::oid || ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = t)
                        || (SELECT reltoastrelid FROM pg_class WHERE oid = t)));
            IF has_rows THEN
                lines := concat(lines, t::oid, ' ',
                    regexp_replace(t::text, '[[:cntrl:]]', '?', 'g'), chr(10));
            END IF;
        END LOOP;
        PERFORM set_config('hooks.rewritten', lines, false);
    END $$;
    SELECT current_setting('hooks.rewritten')
"""
_NAMED = re.compile(r"^(\d+) (.*)", re.M)
"""Matches `16390 public.orders`."""
_ROWS = re.compile(r"^(\d+); 0 (\d+) TABLE DATA ", re.M)
"""Matches `3456; 0 16390 TABLE DATA public orders app`, with the entry's ID and the table's OID."""
_PROBLEM = "cannot check whether a table was rewritten during the dump"


class Table(NamedTuple):
    """A table's OID, and tokens that change with its name, its file and its definition.

    Attributes:
        is_empty: its file had no page; only `await_tables` finds that out.
    """

    oid: str
    name: str
    file: str
    definition: str
    is_empty: bool = False


class Change(NamedTuple):
    """A table with another file.

    Attributes:
        dumped_oid: the OID by which an archive may know it.
        is_redefined: whether more than its file has changed, which a queue's TRUNCATE does not do.
    """

    dumped_oid: str
    oid: str
    is_redefined: bool


def await_tables(workspace: Workspace) -> list[Table]:
    """Wait for the rewrites that hold a table's lock, and then describe all tables."""
    return _read(workspace, _AWAIT + _DESCRIBE, problem="the dump failed")


def changes(before: Sequence[Table], after: Sequence[Table]) -> Iterator[Change]:
    """Yield the tables that are new or have a new file, or that have taken another's name."""
    by_oid = {each.oid: each for each in before}
    by_name = {each.name: each for each in before}
    for table in after:
        own = by_oid.get(table.oid)
        if own is None:
            yield Change(table.oid, table.oid, is_redefined=False)
        elif own.file != table.file:
            is_redefined = own.definition != table.definition
            # A staging table that is loaded at any time during the dump has lost nothing.
            if is_redefined or not own.is_empty:
                yield Change(table.oid, table.oid, is_redefined=is_redefined)
        namesake = by_name.get(table.name)
        if namesake and namesake.oid != table.oid:
            yield Change(namesake.oid, table.oid, is_redefined=True)


def emptied(workspace: Workspace, before: Sequence[Table]) -> list[str]:
    """Name the tables that were rewritten with rows, and have none in the file `archive`."""
    changed = list(changes(before, _read(workspace, _DESCRIBE, problem=_PROBLEM)))
    if not changed:
        return []
    # Only the archive's tables are read: the owner may lack access to others.
    dumped = {each.dumped_oid for each in changed}
    listed = workspace.read("pg_restore -l archive", problem=_PROBLEM)
    entries = {id_: oid for id_, oid in _ROWS.findall(listed) if oid in dumped}
    without_rows = entries.keys() - archive.with_rows(workspace, list(entries))
    empty = {entries[id_] for id_ in without_rows}
    suspects = [each for each in changed if each.dumped_oid in empty]
    return sorted(_with_rewritten_rows(workspace, suspects)) if suspects else []


def _read(workspace: Workspace, query: str, *, problem: str) -> list[Table]:
    lines = database.query(workspace, query, problem=problem).splitlines()
    rows = (line.split("|") for line in lines)
    return [Table(oid, name, file, form, empty == "t") for oid, name, file, form, empty in rows]


def _with_rewritten_rows(workspace: Workspace, changed: Sequence[Change]) -> list[str]:
    """Return the names of those tables whose rows can come from a rewrite."""
    oids = _array({each.oid for each in changed})
    redefined = _array({each.oid for each in changed if each.is_redefined})
    settings = statement(t"SET hooks.changed = {oids:l}; SET hooks.redefined = {redefined:l};")
    lines = database.query(workspace, settings + _WITH_REWRITTEN_ROWS, problem=_PROBLEM)
    return [name for _, name in _NAMED.findall(lines)]


def _array(oids: set[str]) -> str:
    return f"{{{','.join(sorted(oids))}}}"

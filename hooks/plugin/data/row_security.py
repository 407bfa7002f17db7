"""Find the policies that stop applying once the Tenant's role owns every object.

A table's owner is exempt from its policies, unless its row security is forced. Views, rules and
SECURITY DEFINER functions read as their owners.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from hooks.plugin.data.entries import NAME, ROUTINES, Entry

FLAG = "--allow-row-security-bypass"
_INVOKER = (
    rf"CREATE (?:OR REPLACE )?VIEW {NAME}\.{NAME} WITH \([^)]*"
    r"""security_invoker"?=['"]?(?i:t|on|y|1)"""
)


def bypasses(kept: Sequence[Entry], becoming: Collection[str], database_owner: str) -> list[str]:
    """Return the lines that name each bypass, followed by the remedies.

    Args:
        kept: what is restored.
        becoming: the source's roles that become the Tenant's role.
        database_owner: the role that pg_database_owner stood for.
    """

    def owner(entry: Entry) -> str:
        return database_owner if entry.owner == "pg_database_owner" else entry.owner

    secured = {each.part_of for each in kept if each.kind == "ROW SECURITY"}
    tables: dict[str, list[Entry]] = defaultdict(list)
    for each in kept:
        if each.id in secured and not each.has(" FORCE ROW LEVEL SECURITY"):
            tables[owner(each)].append(each)
    definers = [each for each in kept if each.kind in ROUTINES and each.has(" SECURITY DEFINER")]
    readers = _Readers(kept)
    causes: list[str] = []
    exposed: list[Entry] = []
    for role, owned in tables.items():
        of_all = [f"the role {e}, which becomes the Tenant's role" for e in becoming if e != role]
        of_all += (f"{e}, a SECURITY DEFINER of {e.owner}" for e in definers if owner(e) != role)
        causes += of_all
        for table in owned:
            others = [each for each in readers.of(table) if owner(each) != role]
            causes += (f"{each}, which reads {table} as {each.owner}" for each in others)
            exposed += [table] if of_all or others else []
    return [*dict.fromkeys(causes), *_remedies(exposed, kept)] if exposed else []


class _Readers:
    """The views and rules that read a table with their owner's privileges."""

    def __init__(self, kept: Sequence[Entry]) -> None:
        self._invokers = {each.part_of or each.id for each in kept if each.find(_INVOKER)}
        self._direct: Mapping[str, list[Entry]] = defaultdict(list)
        for entry in kept:
            if entry.kind in ("VIEW", "MATERIALIZED VIEW", "RULE"):
                for parent in entry.parents:
                    self._direct[parent].append(entry)

    def of(self, table: Entry) -> Iterator[Entry]:
        direct = self._direct[table.id]
        yield from (each for each in direct if each.id not in self._invokers)
        # Under a materialized view, the invoker is that view's owner.
        pending = [each.id for each in direct if each.id in self._invokers]
        seen = set(pending)
        while pending:
            for each in self._direct[pending.pop()]:
                if each.kind == "MATERIALIZED VIEW":
                    yield each
                elif each.id not in seen:
                    seen.add(each.id)
                    pending.append(each.id)


def _remedies(tables: Sequence[Entry], kept: Sequence[Entry]) -> Iterator[str]:
    names = filter(None, (each.find(rf"CREATE [A-Z ]*TABLE ({NAME}\.{NAME})") for each in tables))
    statements = [f"ALTER TABLE {each[1]} FORCE ROW LEVEL SECURITY" for each in names]
    statements += (s for e in kept if e.kind == "MATERIALIZED VIEW DATA" for s in e.statements)
    yield (
        "Forced row security keeps the policies in effect, but then only a superuser can dump the"
        " database; docs/guides/dump-restore.md#row-security has the alternatives. To force it,"
        " after the restore and before any application connects,"
        f" run as the Tenant's role: {'; '.join(statements)}"
    )

"""Find the objects that read tables with row security as their own owners. Nothing is run."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from hooks.plugin.data.entries import NAME, ROUTINES, Entry

_INVOKER = (
    rf"CREATE (?:OR REPLACE )?VIEW {NAME}\.{NAME} WITH \([^)]*"
    r"""security_invoker"?=['"]?(?i:t|on|y|1)"""
)
"""Matches `CREATE VIEW api.notes WITH (security_invoker='true')`."""


@dataclass(frozen=True, slots=True)
class Reader:
    """A view, rule or SECURITY DEFINER function, with the IDs of the tables that it may read."""

    entry: Entry
    tables: frozenset[str]


def find(kept: Sequence[Entry], secured: frozenset[str]) -> Iterator[Reader]:
    """Yield the readers of these tables. Bodies are not analyzed, so a function may read any."""
    graph = _Graph(kept, secured)
    for entry in kept:
        if tables := graph.tables_of(entry):
            yield Reader(entry, tables)


class _Graph:
    def __init__(self, kept: Sequence[Entry], secured: frozenset[str]) -> None:
        self._secured = secured
        self._views = {each.id: each.parents for each in kept if each.kind == "VIEW"}
        self._invokers = {each.part_of or each.id for each in kept if each.find(_INVOKER)}
        self._routines = {each.id for each in kept if each.kind in ROUTINES}
        self._used_by_policies: dict[str, list[str]] = defaultdict(list)
        for each in kept:
            if each.kind == "POLICY" and each.part_of in secured:
                self._used_by_policies[each.part_of] += each.parents

    def tables_of(self, entry: Entry) -> frozenset[str]:
        if entry.kind in ROUTINES and entry.has(" SECURITY DEFINER"):
            return self._secured
        if entry.kind == "MATERIALIZED VIEW":
            return self._of_refresh(entry)
        if entry.kind in ("VIEW", "RULE") and entry.id not in self._invokers:
            return self._with_subqueries(entry.parents)
        return frozenset()

    def _of_refresh(self, view: Entry) -> frozenset[str]:
        """The owner of a materialized view is the invoker of all views and functions below it."""
        below = _reachable(view.parents, lambda each: self._views.get(each, ()))
        if below & self._routines:
            return self._secured
        invoked = (parent for each in below & self._invokers for parent in self._views[each])
        return self._with_subqueries([*view.parents, *invoked])

    def _with_subqueries(self, relations: Iterable[str]) -> frozenset[str]:
        """A policy's subquery reads other tables as the role that the policy applies to."""
        return self._secured & _reachable(relations, lambda each: self._used_by_policies[each])


def _reachable(start: Iterable[str], following: Callable[[str], Iterable[str]]) -> set[str]:
    reached = set(start)
    pending = list(reached)
    while pending:
        new = set(following(pending.pop())) - reached
        reached |= new
        pending += new
    return reached

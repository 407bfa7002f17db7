"""The option --exclude: what it matches, what goes with that, and how to advise it."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from hooks.core.text import command
from hooks.plugin.data.entries import OF_DATABASE, PROPERTIES, Entry, plain, summary

UNDETECTED = "uses of an excluded object inside function bodies are not detected"
_NEVER_NAMED = (*PROPERTIES, "PUBLICATION TABLE")


class Dependencies:
    """What depends on each entry."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        attachments = {each.id for each in entries if each.kind == "INDEX ATTACH"}
        self._children: dict[str, list[Entry]] = defaultdict(list)
        for entry in entries:
            for parent in entry.parents:
                # A key to a partitioned table follows each partition's index, but needs none.
                is_only_order = entry.kind == "FK CONSTRAINT" and parent in attachments
                if not is_only_order:
                    self._children[parent].append(entry)

    def closure(self, roots: Sequence[Entry]) -> dict[str, Entry]:
        """Return, by ID, these entries and all that cannot be restored without them."""
        reached = {each.id: each for each in roots}
        pending = list(roots)
        while pending:
            for child in self._children[pending.pop().id]:
                if child.id not in reached:
                    reached[child.id] = child
                    pending.append(child)
        return reached

    def dependents(self, roots: Sequence[Entry]) -> list[Entry]:
        """Return the other objects of the closure, without each one's own parts."""
        closure = self.closure(roots)
        named = {each.id for each in roots}
        return [
            each
            for each in closure.values()
            if each.id not in named
            and each.kind not in _NEVER_NAMED
            and each.part_of not in closure
        ]

    def loses_rows(self, roots: Sequence[Entry]) -> bool:
        """Return whether a table is among these objects, or cannot be restored without them."""
        return bool(_tables(self.closure(roots).values()))

    def advice(self, roots: Sequence[Entry]) -> str:
        """Return the options that leave out these objects, and what depends on them."""
        dependents = self.dependents(roots)
        rest = f", and for the dependent objects, {options(dependents)}" if dependents else ""
        return options(roots) + rest


def options(entries: Sequence[Entry]) -> str:
    """Advise an option for each object. A policy gets none, as its loss can expose rows."""
    words = [command(t"--exclude {each}") for each in entries if each.kind != "POLICY"]
    policies = [str(each) for each in entries if each.kind == "POLICY"]
    steps = [f"change {', '.join(policies)} in the source"] if policies else []
    if words:
        steps.append(f"pass {' '.join(words)}")
    tables = _tables(entries)
    loss = f", which leaves out all rows of {summary(tables)} too" if tables else ""
    return " and ".join(steps) + loss


def _tables(entries: Iterable[Entry]) -> list[str]:
    return [plain(f"{each.schema}.{each.name}") for each in entries if each.kind == "TABLE"]


def match(entries: Iterable[Entry], values: Sequence[str]) -> tuple[list[Entry], list[str]]:
    """Return the objects that the options name, and the values that name none."""
    wanted = {plain(each) for each in values}
    named = [e for e in entries if e.kind not in (*PROPERTIES, *OF_DATABASE) and str(e) in wanted]
    matched = set(map(str, named))
    return named, [each for each in values if plain(each) not in matched]

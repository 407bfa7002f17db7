"""Order extensions by what they require. Nothing is run."""

from collections.abc import Iterable

from hooks.clients.postgres.values import Available


def with_required(names: Iterable[str], offered: Iterable[Available]) -> list[Available]:
    """Return the named extensions in their order, each after all those that it requires.

    For example, earthdistance gives cube and earthdistance. What is not offered is left out.
    """
    unvisited = {each.name: each for each in offered}
    ordered: list[Available] = []

    def visit(name: str) -> None:
        if extension := unvisited.pop(name, None):
            for required in extension.requires:
                visit(required)
            ordered.append(extension)

    for name in names:
        visit(name)
    return ordered

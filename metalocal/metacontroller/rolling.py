"""Rolling updates: children are updated one at a time, in the order of the response.

There are no ControllerRevisions, so the hook is called only with the latest spec.
"""

from typing import TYPE_CHECKING

from hooks.shared import manifests

if TYPE_CHECKING:
    from collections.abc import Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.strategy import Strategy, Task


def next_tasks(
    tasks: Sequence[Task], strategy: Strategy, checks: Sequence[Manifest]
) -> Sequence[Task]:
    """Return the tasks to run now: all creations, or else one update.

    Args:
        tasks: the children of one kind.
        strategy: determines which children are up to date.
        checks: the conditions that up-to-date children must meet before the next update.
    """
    missing = [task for task in tasks if task.observed is None]
    current = [task for task in tasks if task.observed and strategy.is_current(task)]
    if missing or not all(_is_healthy(task.observed or {}, checks) for task in current):
        return missing
    return [task for task in tasks if task not in current][:1]


def _is_healthy(child: Manifest, checks: Sequence[Manifest]) -> bool:
    return not manifests.deleting(child) and all(_meets(child, check) for check in checks)


def _meets(child: Manifest, check: Manifest) -> bool:
    found = manifests.condition(child, str(check.get("type")))
    wanted = {key: check[key] for key in ("status", "reason") if check.get(key)}
    return bool(found) and all(found.get(key) == value for key, value in wanted.items())

"""The problems that `metalocal conform` detects in a hook's responses.

FINDINGS.md explains each problem under a heading of the same name.
"""

import json
import re
import time
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING, Any

from hooks.shared import manifests

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.events import HookCalled

PAGE = Path(__file__).with_name("FINDINGS.md")
_OK = 200
_SEPARATE_FIELDS = frozenset({"children", "attachments", "resyncAfterSeconds"})
_TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d")
_MAX_VALUE_LENGTH = 60
_TIMESTAMP_RANGE = 24 * 3600.0
"""A number within this range of the current Unix time, in seconds or ms, is a timestamp."""


class Problem(Enum):
    """A problem, and its consequence in a real cluster."""

    NULL = "null", "Metacontroller crashes, which stops all controllers until the hook is fixed"
    FAILING = (
        "failing",
        "the response is not applied; Metacontroller retries with exponential backoff",
    )
    SLOW = "slow", "the call times out and Metacontroller retries it"
    HOT_LOOP = "hot-loop", "the loop puts constant load on the hook and the API server"
    CLOCK = "clock", "each new timestamp is written, and each write triggers another sync"
    RANDOM = "random", "every sync deletes the children and creates new ones"
    VANISHING = "vanishing", "Metacontroller deletes a child that the response omits"
    DIFFERENT = "different", "what is written depends on when the hook was called"
    FAILED_READ = "failed-read", "children are deleted or changed whenever the API server is down"
    UNLISTED = "unlisted", "Metacontroller creates the child, and never changes or deletes it"
    NAME_TAKEN = "name-taken", "the child is never created, and no error or Event reports it"
    NOT_REPEATABLE = "not-repeatable", "a transient fault leaves the object in a wrong state"
    UNSAFE_FINALIZE = "unsafe-finalize", "the object is deleted without being cleaned up"
    NEVER_FINALIZED = "never-finalized", "the object and its namespace stay Terminating"

    def __init__(self, slug: str, consequence: str) -> None:
        self.slug = slug
        self.consequence = consequence


@dataclass(frozen=True, slots=True)
class Finding:
    """One problem of one object; `text` describes what was observed."""

    problem: Problem
    subject: str
    text: str


@dataclass(frozen=True, slots=True)
class Difference:
    """One difference between two responses."""

    problem: Problem
    path: str
    text: str

    @property
    def is_in_child(self) -> bool:
        """Return whether the difference is in a child, whose path starts with a capital letter."""
        return self.path[:1].isupper()


def difference(
    before: HookCalled, after: HookCalled, ignored: Collection[str] = ()
) -> Difference | None:
    """Return the most serious difference between two responses, outside the ignored paths."""
    found = [each for each in differences(before, after) if each.path not in ignored]
    return min(found, key=lambda each: each.problem == Problem.CLOCK, default=None)


def differences(before: HookCalled, after: HookCalled) -> Iterator[Difference]:
    """Yield the differences between two responses to equivalent requests."""
    children, rest = _read(before)
    later, now = _read(after)
    removed = sorted(children.keys() - later.keys())
    added = sorted(later.keys() - children.keys())
    if removed and added:
        text = f"the hook returns {removed[0]}, then {added[0]} instead"
        yield Difference(Problem.RANDOM, removed[0].partition(" ")[0], text)
    elif removed or added:
        child = (removed or added)[0]
        yield Difference(
            Problem.VANISHING, child, f"one response includes {child}, another omits it"
        )
    both = children.keys() & later.keys()
    old, new = ({key: each[key] for key in both} for each in (children, later))
    for path, first, second in _diff_values(rest | old, now | new):
        problem = Problem.CLOCK if _is_time(first) and _is_time(second) else Problem.DIFFERENT
        yield Difference(problem, path, f"{path} is {_short(first)}, then {_short(second)}")


def _read(called: HookCalled) -> tuple[dict[str, Manifest], Manifest]:
    """Return the children of a response by kind and name, and its other applied fields."""
    if called.status != _OK:
        return {}, {"the HTTP status": called.status}
    children = {f"{child.get('kind')} {manifests.name(child)}": child for child in called.children}
    return children, {
        key: each for key, each in called.reply.items() if key not in _SEPARATE_FIELDS
    }


def _diff_values(old: Any, new: Any, path: str = "") -> Iterator[tuple[str, Any, Any]]:  # noqa: ANN401 - JSON values
    """Yield where two documents differ, with both values."""
    pairs: Mapping[Any, tuple[Any, Any]]
    if isinstance(old, dict) and isinstance(new, dict):
        pairs = {key: (old.get(key), new.get(key)) for key in (old | new)}
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        pairs = dict(enumerate(zip(old, new, strict=True)))
    else:
        if old != new:
            yield path, old, new
        return
    for key, (first, second) in pairs.items():
        yield from _diff_values(first, second, f"{path}.{key}".lstrip("."))


def _is_time(value: object) -> bool:
    if isinstance(value, str):
        return _TIME.match(value) is not None
    if isinstance(value, int | float):
        return any(abs(value / unit - time.time()) < _TIMESTAMP_RANGE for unit in (1, 1000))
    return False


def _short(value: object) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= _MAX_VALUE_LENGTH else f"{text[:_MAX_VALUE_LENGTH]}…"

"""Options of an object, set by annotations and declared as the fields of one dataclass per kind."""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, fields
from difflib import get_close_matches
from typing import Any, Self

from hooks.core.messages import sentences
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

PREFIX = "database.ddupan.top/"
MAX_VALUE = 16 * 1024
"""Maximum length of an annotation value, in characters."""
MAX_UNKNOWN = 5
"""Maximum number of unknown annotations that are reported."""
MAX_COMPARED = 100
"""Maximum number of unknown annotations that are checked for misspellings."""


def option[T](parse: Callable[[str], T], *, limit: int = MAX_VALUE, guesses: str = "") -> T | None:
    """Declare an option, which is None if its annotation is absent or invalid.

    The annotation has the field's name, with hyphens. `parse` raises ValueError with the fix.
    `guesses` is a regular expression for keys that count as misspellings, however much they differ.
    """
    return field(default=None, metadata={"parse": parse, "limit": limit, "guesses": guesses})


@dataclass(frozen=True, slots=True)
class Options:
    """The base of a kind's options.

    Attributes:
        problems: a message for each invalid value and unknown name.
        invalid: the fields whose annotation is invalid or misspelt. The user did not unset these,
            so whatever they configured before must be left as it is.
        notes: a message for each annotation that looks like a mistake, but changes no option.
    """

    problems: tuple[str, ...] = ()
    invalid: frozenset[str] = frozenset()
    notes: tuple[str, ...] = ()

    @classmethod
    def declared(cls) -> dict[str, Mapping[str, Any]]:
        """Return the declarations by annotation name, without the prefix."""
        return {each.name.replace("_", "-"): each.metadata for each in fields(cls) if each.metadata}

    @classmethod
    def of(cls, manifest: Manifest) -> Self:
        """Parse the annotations of an object."""
        declared = cls.declared()
        given = manifests.annotations(manifest)
        values = {}
        problems = []
        invalid = set()
        for name in filter(lambda name: PREFIX + name in given, declared):
            try:
                values[name.replace("-", "_")] = _parse(given[PREFIX + name], declared[name])
            except ValueError as error:
                problems.append(sentences(f"annotation {PREFIX}{name} is invalid", str(error)))
                invalid.add(name.replace("-", "_"))
        unknown = []
        for key in sorted(key for key in given if _is_unknown(key, declared))[:MAX_COMPARED]:
            meant = _guessed(key, declared) or _closest(key, declared)
            fix = "remove it, or find its name in docs/reference/annotations.md"
            if meant and PREFIX + meant not in given:
                fix = f"rename it to {PREFIX}{meant}"
                invalid.add(meant.replace("-", "_"))
            unknown.append(sentences(f"annotation {key} is unknown", fix))
        notes = tuple(_without_prefix(given, declared))
        return cls((*problems, *unknown[:MAX_UNKNOWN]), frozenset(invalid), notes, **values)

    @property
    def warnings(self) -> tuple[str, ...]:
        """Everything to report about the annotations."""
        return (*self.problems, *self.notes)


def _without_prefix(
    given: Mapping[str, str], declared: Mapping[str, Mapping[str, Any]]
) -> Iterator[str]:
    """Report the names of options that lack the prefix. Another tool may own such a key."""
    for name in declared:
        if name in given and not _is_unknown(name, declared):
            fix = "remove it" if PREFIX + name in given else f"rename it to {PREFIX}{name}"
            yield f"annotation {name} has no effect: {fix}"


def _parse(text: str, declaration: Mapping[str, Any]) -> object:
    if len(text) > declaration["limit"]:
        raise ValueError(f"shorten it to {declaration['limit']} characters")
    return declaration["parse"](text.strip())


def _guessed(key: str, declared: Mapping[str, Mapping[str, Any]]) -> str | None:
    guesses = ((name, each["guesses"]) for name, each in declared.items() if each["guesses"])
    return next((name for name, pattern in guesses if re.fullmatch(pattern, key.lower())), None)


def _closest(key: str, declared: Mapping[str, object]) -> str | None:
    name = key.rpartition("/")[2].lower()
    return next(iter(get_close_matches(name, declared, n=1, cutoff=0.7)), None)


def _is_unknown(key: str, declared: Mapping[str, Mapping[str, Any]]) -> bool:
    """Return whether a key is meant for this controller, but its name or its prefix is wrong."""
    prefix, _, name = key.rpartition("/")
    if key.startswith(PREFIX):
        return key.removeprefix(PREFIX) not in declared
    if re.search(r"^database\.d|dupan", prefix.lower()) and name in declared:
        return True
    return _guessed(key, declared) is not None

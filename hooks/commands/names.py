"""The parser with which every command names objects, as kubectl does."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from hooks.commands import kinds
from hooks.commands.kinds import CliKind

_NAME = re.compile(r"[^-/\s][^/\s]*")
"""Anything that cannot be taken for an option or a path."""
_WITH_NAMESPACE = re.compile(r"([^/\s]+)[/ ]([^/\s]*)/([^/\s]*)")
"""A type, a namespace and a name: `pgtenant team-a/orders` or `pgtenant/team-a/orders`."""


class Misnamed(ValueError):
    """The words do not name objects. The message gives the right form."""


class Named(NamedTuple):
    """An object that the command line names."""

    kind: CliKind
    name: str

    def __str__(self) -> str:
        return f"{self.kind.short}/{self.name}"


def parse(words: Sequence[str], accepted: Sequence[CliKind]) -> tuple[list[CliKind], list[Named]]:
    """Parse `TYPE/NAME...` or `TYPE[,TYPE] [NAME...]`, or raise Misnamed.

    Returns:
        The types that are given without a name, and the named objects. One of them is empty.
    """
    # A quoted "$(kubectl get -o name)" is one argument.
    words = [word for each in words for word in each.split() or [each]]
    if not words:
        return [], []
    if "/" in words[0]:
        pairs = (word.partition("/") for word in words)
        named = [_named(_kind(type_, accepted), name) for type_, _, name in pairs]
    else:
        types = [_kind(word, accepted) for word in words[0].split(",")]
        if len(words) == 1:
            return list(dict.fromkeys(types)), []
        named = [_named(kind, name) for kind in types for name in words[1:]]
    return [], list(dict.fromkeys(named))


def without_namespace(words: Sequence[str], namespace: str | None) -> tuple[list[str], str | None]:
    """Rewrite TYPE NAMESPACE/NAME, which `why` also takes, as kubectl's words and namespace."""
    if match := _WITH_NAMESPACE.fullmatch(" ".join(words)):
        type_, before, name = match.groups()
        if (kind := kinds.spelled(type_)) and kind.namespaced:
            return [type_, name], before or namespace
    return list(words), namespace


def _kind(word: str, accepted: Sequence[CliKind]) -> CliKind:
    kind = kinds.spelled(word, accepted)
    if kind is None or kind not in accepted:
        types = ", ".join(each.short for each in accepted)
        problem = f"this command takes no {kind.name}" if kind else f"unknown kind {word}"
        raise Misnamed(f"{problem}: use TYPE/NAME with one of {types}")
    return kind


def _named(kind: CliKind, name: str) -> Named:
    if not _NAME.fullmatch(name):  # a script's variable may have been empty
        namespace = " -n NAMESPACE" if kind.namespaced else ""
        raise Misnamed(f"'{name}' is not a name: use {kind.short}/NAME{namespace}")
    return Named(kind, name)

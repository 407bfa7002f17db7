"""The annotations of a PostgreSQLInstance: an administrator's policy for its accounts."""

from __future__ import annotations

from dataclasses import dataclass

from hooks.core.options import PREFIX, Options, option

ALLOWED_NAMESPACES = f"{PREFIX}allowed-namespaces"

_ANY_LENGTH = 256 * 1024
"""What Kubernetes allows for all annotations of an object."""


def _patterns(text: str) -> tuple[str, ...]:
    return tuple(map(str.strip, text.split(",")))


@dataclass(frozen=True, slots=True)
class InstanceOptions(Options):
    """The options of an Instance; see docs/annotations.md."""

    allowed_namespaces: tuple[str, ...] | None = option(_patterns, limit=_ANY_LENGTH)

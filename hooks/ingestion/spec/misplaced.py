"""Find the settings that Druid ignores, because they stand beside `spec` and not inside it.

Druid's export of a supervisor has each section in both places, so an equal copy is no mistake.
"""

from __future__ import annotations

from collections.abc import Iterator

from hooks.clients.druid.values import Document
from hooks.ingestion.spec.document import canonical

_SECTIONS = ("dataSchema", "ioConfig", "tuningConfig")
_MAX_KEYS = 10
_MAX_PATH = 100


def warnings(location: str, content: Document) -> Iterator[str]:
    """Yield a note that names the ignored keys, if any. Their values can be secret."""
    inner = content.get("spec")
    if not isinstance(inner, dict) or content.get("type") == "compact":  # it reads no `spec`
        return
    paths: list[str] = []
    for section in _SECTIONS:
        if content.get(section) is not None:
            paths += _differences(section, content[section], inner.get(section))
    if not paths:
        return
    names = ", ".join(map(repr, paths[:_MAX_KEYS]))
    if len(paths) > _MAX_KEYS:
        names += f" and {len(paths) - _MAX_KEYS} more"
    yield (
        f"{location}: Druid ignores {names} beside 'spec'. If the value inside 'spec' is right,"
        " nothing needs to change. To apply the outer one, move it inside 'spec', which submits"
        " the ingestion again"
    )


def _differences(path: str, outer: object, inner: object) -> Iterator[str]:
    """Yield the paths of the values in `outer` that `inner` lacks or contradicts."""
    if isinstance(outer, dict):
        members = inner if isinstance(inner, dict) else {}
        for key in sorted(outer):
            shortened = f"{path}.{key}"[:_MAX_PATH]
            yield from _differences(shortened, outer[key], members.get(key))
    elif canonical(outer) != canonical(inner):
        yield path

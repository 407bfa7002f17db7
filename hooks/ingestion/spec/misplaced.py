"""Find the settings that Druid ignores, because they stand on the wrong level.

Druid's exports have some keys in two places, so an equal copy is no mistake.
"""

from collections.abc import Iterator

from hooks.clients.druid.values import Document
from hooks.ingestion.spec import layouts
from hooks.ingestion.spec.document import canonical
from hooks.ingestion.spec.layouts import SECTIONS, Layout
from hooks.ingestion.spec.model import Type

_MAX_KEYS = 10
_MAX_PATH = 100


def warnings(location: str, content: Document, kind: Type) -> Iterator[str]:
    """Yield notes that name the ignored keys, if any. Their values can be secret."""
    if paths := list(_beside_spec(content)):
        yield (
            f"{location}: Druid ignores {_listed(paths)} beside 'spec'. If the value inside 'spec'"
            " is right, nothing needs to change. To apply the outer one, move it inside 'spec',"
            " which submits the ingestion again"
        )
    if keys := list(_on_another_level(content, layouts.of(content, kind))):
        yield (
            f"{location}: Druid ignores {_listed(keys)}. To apply such a key, move it, which"
            " submits the ingestion again"
        )


def _listed(names: list[str]) -> str:
    shown = ", ".join(names[:_MAX_KEYS])
    return f"{shown} and {len(names) - _MAX_KEYS} more" if len(names) > _MAX_KEYS else shown


def _beside_spec(content: Document) -> Iterator[str]:
    """Yield the keys of the sections beside `spec` that it lacks or contradicts."""
    inner = content.get("spec")
    if not isinstance(inner, dict) or content.get("type") == "compact":  # it reads no `spec`
        return
    for section in SECTIONS:
        if content.get(section) is not None:
            yield from map(repr, _differences(section, content[section], inner.get(section)))


def _on_another_level(content: Document, layout: Layout) -> Iterator[str]:
    """Yield each known key whose value is not where Druid reads it, with that place."""
    for prefix in _levels(layout):
        for key, home in layout.items():
            path = prefix + key
            value = _value_at(content, path)
            if value is None or path in SECTIONS:  # `_beside_spec` reports those
                continue
            if any(_differences(path, value, _value_at(content, home))):
                yield f"{path!r} (it belongs at {home!r})"


def _levels(layout: Layout) -> list[str]:
    """Return the prefixes of the paths to search. A context is not one, as it may have any key."""
    return ["", "spec.", *(f"{layout[section]}." for section in SECTIONS if section in layout)]


def _value_at(content: Document, path: str) -> object:
    value: object = content
    for key in path.split("."):
        value = value.get(key) if isinstance(value, dict) else None
    return value


def _differences(path: str, outer: object, inner: object) -> Iterator[str]:
    """Yield the paths of the values in `outer` that `inner` lacks or contradicts."""
    if isinstance(outer, dict):
        members = inner if isinstance(inner, dict) else {}
        for key in sorted(outer):
            shortened = f"{path}.{key}"[:_MAX_PATH]
            yield from _differences(shortened, outer[key], members.get(key))
    elif canonical(outer) != canonical(inner):
        yield path

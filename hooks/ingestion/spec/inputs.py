"""What a native or Hadoop batch reads."""

from collections.abc import Iterator

from hooks.clients.druid.values import Document


def adds_to_own_rows(io_config: Document, datasource: str) -> bool:
    """Return whether a batch combines the current rows of its datasource with other rows."""
    source = io_config.get("inputSource") or io_config.get("inputSpec")  # the latter is Hadoop's
    is_own = [_reads_current_rows(each, datasource) for each in _plain_sources(source)]
    return any(is_own) and not all(is_own)


def _plain_sources(source: object) -> Iterator[Document]:
    """Yield a source, or for one that only combines others, all the sources in it."""
    match source:
        case {"type": "combining", "delegates": [*parts]} | {"type": "multi", "children": [*parts]}:
            for part in parts:
                yield from _plain_sources(part)
        case dict():
            yield source
        case _:
            pass  # Druid rejects it


def _reads_current_rows(source: Document, datasource: str) -> bool:
    """Return whether a source reads whatever the datasource has when the task runs."""
    match source:
        case {"type": "druid"}:
            return source.get("dataSource") == datasource
        case {"type": "dataSource", "ingestionSpec": dict(selection)}:
            # Druid fails a Hadoop task whose listed segments were replaced, as by its first run.
            return selection.get("dataSource") == datasource and not selection.get("segments")
        case _:
            return False

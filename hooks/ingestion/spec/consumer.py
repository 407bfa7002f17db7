"""Find the mappings in a Kafka supervisor's consumerProperties that Druid does not resolve.

Druid converts every other value to a string, so Kafka would get `{type=environment, variable=X}`.
"""

from collections.abc import Iterator

from hooks.clients.druid.values import Document
from hooks.core.messages import few

_PROVIDER = "druid.dynamic.config.provider"
_RESOLVED = frozenset(
    {_PROVIDER, "ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"}
)
_MAX_KEY = 100


def warnings(location: str, content: Document) -> Iterator[str]:
    """Yield a note that names the keys of such mappings, if any. Their values can be secret."""
    if content.get("type") != "kafka":
        return
    names = [
        repr(key[:_MAX_KEY])
        for key, value in _properties(content).items()
        if isinstance(value, dict) and key not in _RESOLVED
    ]
    if names:
        yield (
            f"{location}: consumerProperties has a mapping under {few(names)}, which Druid passes"
            f" to Kafka as text. Write a string, or name a variable in {_PROVIDER!r}. See"
            " docs/guides/druid.md#log-in-to-kafka-with-sasl"
        )


def _properties(content: Document) -> Document:
    """Return the consumerProperties that Druid reads; empty if there are none."""
    value = content.get("spec") or content
    for key in ("ioConfig", "consumerProperties"):
        value = value.get(key) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}

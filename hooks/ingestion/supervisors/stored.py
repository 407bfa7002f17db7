"""What is known about the offsets that Druid stores for a supervisor, as status.storedOffsets.

Druid stores one set of offsets per supervisor ID, under the name of the stream that was first
committed. Only a reset changes that name, even if the supervisor is terminated.
"""

from dataclasses import dataclass

from hooks.clients.druid.parsing import string
from hooks.shared.manifests import Manifest

FIELD = "storedOffsets"
MAX_TOPICS = 500
"""The limit in the CRD."""


@dataclass(frozen=True, slots=True)
class StoredOffsets:
    """The conclusion from the evidence so far. Times are Druid's creation times of tasks.

    Attributes:
        supervisor: the supervisor's ID.
        stream: the topic, topic pattern or stream of the offsets; empty if none are known.
        topics: the topics whose offsets Druid stores under that name.
        continued_by: a later stream that included these topics, so that its tasks can publish.
        failed_at: the last task that failed on them; empty if they may have been reset since.
        checked_until: the tasks up to this one are accounted for.
    """

    supervisor: str = ""
    stream: str = ""
    topics: frozenset[str] = frozenset()
    continued_by: str = ""
    failed_at: str = ""
    checked_until: str = ""

    @classmethod
    def of(cls, status: Manifest) -> StoredOffsets:
        """Parse the field of a status, ignoring values of the wrong type."""
        entry = status.get(FIELD)
        if not isinstance(entry, dict):
            return cls()
        topics = entry.get("topics")
        return cls(
            supervisor=string(entry.get("supervisor")),
            stream=string(entry.get("stream")),
            topics=frozenset(map(string, topics if isinstance(topics, list) else ())),
            continued_by=string(entry.get("continuedBy")),
            failed_at=string(entry.get("failedAt")),
            checked_until=string(entry.get("checkedUntil")),
        )

    def to_status(self) -> Manifest | None:
        """Return the field of the status; None until a task has finished."""
        fields = {
            "supervisor": self.supervisor,
            "stream": self.stream,
            "topics": sorted(self.topics)[:MAX_TOPICS],
            "continuedBy": self.continued_by,
            "failedAt": self.failed_at,
            "checkedUntil": self.checked_until,
        }
        is_empty = not (self.stream or self.checked_until)
        return None if is_empty else {key: value for key, value in fields.items() if value}

    def is_within(self, topics: frozenset[str]) -> bool:
        """Return whether Druid merges the offsets of these topics into the stored ones."""
        return bool(self.topics) and self.topics <= topics

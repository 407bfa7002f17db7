"""Collect the Events of hooks that a test calls directly."""

from typing import NamedTuple

from hooks.shared import manifests


class RecordedEvent(NamedTuple):
    name: str
    reason: str
    message: str


class RecordedEvents:
    """Stands in for the recorder. Like the API server, it keeps one Event per occurrence."""

    def __init__(self):
        self.pending = []
        self.details = {}
        """What only the log would have, of the last Event with each reason."""
        self._seen = set()

    def __call__(self, subject, event):
        key = (manifests.uid(subject), event.reason, event.occurrence)
        if not (event.occurrence and key in self._seen):
            self.pending.append(RecordedEvent(manifests.name(subject), event.reason, event.message))
        self.details[event.reason] = event.details
        self._seen.add(key)

    def take(self):
        """Return the object's name, the reason and the message of each Event since last time."""
        taken, self.pending = self.pending, []
        return taken

    def take_reasons(self):
        return [event.reason for event in self.take()]

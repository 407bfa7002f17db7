"""The interface for running SQL in a container, and its errors.

No error quotes the SQL, its results or a server message.
"""

from typing import Protocol

from hooks.core.errors import EffectError, Unavailable


class NotFound(EffectError):
    """The API server reported that the object does not exist."""


class NotExecuted(Unavailable):
    """Nothing was executed; a later attempt may succeed."""


class ScriptFailed(EffectError):
    """A statement failed and the rest were not executed; earlier ones may have committed."""


class OutcomeUnknown(EffectError):
    """The script was sent but its result was not received; all of it may have been executed."""


class PodExec(Protocol):
    """Runs SQL in a container of a Pod."""

    def exec(self, namespace: str, pod: str, *, container: str, stdin: str) -> None:
        """Run the SQL on standard input with psql, and raise unless it succeeds.

        Raises:
            NotExecuted: nothing was executed.
            ScriptFailed: a statement failed.
            OutcomeUnknown: it may have been executed.
            EffectError: the container cannot be reached.
        """
        ...

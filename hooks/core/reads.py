"""The types that keep "was not read" apart from "does not exist" in the facts.

A fact that is always read is its value, None if that does not exist, or an EffectError:

    secret: Secret | EffectError | None

A fact that is read only sometimes is never None. It is UNREAD until then, and ABSENT if the read
found nothing:

    instance: Instance | EffectError | Absent | Unread = UNREAD

For example, a login's `instance` is:

    UNREAD          if the Tenant, which names the Instance, could not be read
    ABSENT          if the API server responded with 404
    an EffectError  if the API server did not respond, so the Instance may well exist
    an Instance     otherwise

mypy rejects both `instance is None` and `if instance:`, so a gate has to name the case that it
means. It would allow the latter for a value that can be false itself, so a str, bool or dict is
wrapped in Found.
"""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Final

from hooks.core.errors import EffectError, read_or_error


class _Marker(Enum):
    if not TYPE_CHECKING:  # mypy reports a test of truth only if it sees no such method

        def __bool__(self) -> bool:
            raise TypeError(f"{self.name} is neither true nor false")


class Unread(_Marker):
    """The fact was not read, so nothing is known about it."""

    UNREAD = "unread"


class Absent(_Marker):
    """The read succeeded, and found nothing."""

    ABSENT = "absent"


UNREAD: Final = Unread.UNREAD
ABSENT: Final = Absent.ABSENT


@dataclass(frozen=True, slots=True)
class Found[T]:
    """A value that was read, and that Python could take for false."""

    value: T


def read_or_absent[T](read: Callable[[], T | None]) -> T | Absent | EffectError:
    """Return the result of a read, ABSENT if it found nothing, or its error as a value."""
    result = read_or_error(read)
    return ABSENT if result is None else result

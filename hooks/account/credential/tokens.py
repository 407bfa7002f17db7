"""The values of rotate-now, called tokens: which are pending, and which the registry remembers."""

from collections.abc import Iterable
from dataclasses import replace

from hooks.account.server import ServerFacts
from hooks.clients import Rotation
from hooks.clients.openbao.store import is_later

_REMEMBERED = 100


def pending(record: Rotation, requested: str | None, undone: str = "") -> tuple[str, ...]:
    """Return the tokens that the next revocation handles, oldest first.

    Args:
        record: the registry's record, which can have a revocation that has begun.
        requested: the token in the annotation.
        undone: the token whose revocation a restore of the server has undone.
    """
    new = "" if requested in record.tokens else requested
    return tuple(dict.fromkeys(filter(None, (undone, record.revoking, new))))


def unrecorded(facts: ServerFacts) -> str:
    """Return the token that the status reports as handled, if the account's row lacks it."""
    row = facts.server.row
    token = facts.previous.handled_token
    return token if row is not None and token not in row.rotation.tokens else ""


def undone(facts: ServerFacts, stamps: Iterable[str]) -> str:
    """Return the unrecorded token, if the row predates one of these versions of the credential.

    A revocation writes a version and records it in the row. So a row that is not behind was
    registered after the revocation, by an adoption.
    """
    is_behind = any(is_later(stamp, facts.recorded_stamp) for stamp in stamps)
    return unrecorded(facts) if is_behind else ""


def latest(record: Rotation) -> str:
    """Return the token that was handled last, if any. Stored lists can have empty entries."""
    return next(filter(None, reversed(record.tokens)), "")


def with_handled(record: Rotation, tokens: Iterable[str]) -> Rotation:
    """Return the record with these tokens as the latest ones, unless it has them already."""
    new = [each for each in tokens if each and each not in record.tokens]
    return replace(record, tokens=(*record.tokens, *new)[-_REMEMBERED:])


def with_earlier(record: Rotation, token: str) -> Rotation:
    """Return the record with a token that was handled before all of those that it has."""
    is_new = token and token not in record.tokens
    return replace(record, tokens=(token, *record.tokens)) if is_new else record

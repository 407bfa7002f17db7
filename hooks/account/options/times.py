"""Parse the time at which a login expires."""

import re
from contextlib import suppress
from datetime import UTC, datetime

from hooks.clients import Expiry
from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_EXAMPLE = "2030-01-31T17:00:00Z"
_HOUR_AND_MINUTE = r"([01]\d|2[0-3]):[0-5]\d"
# `fromisoformat` alone also accepts a date without a time, a time without a zone, and week dates.
_RFC_3339 = re.compile(
    rf"\d{{4}}-\d\d-\d\d[T ]{_HOUR_AND_MINUTE}:\d\d(\.\d+)?(Z|[+-]{_HOUR_AND_MINUTE})",
    re.ASCII | re.IGNORECASE,
)
_FIRST = datetime(1970, 1, 1, tzinfo=UTC)
_LAST = datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)


def parse_expiry(text: str) -> Expiry:
    """Return the VALID UNTIL for a time in RFC 3339, without its fraction of a second."""
    if not _RFC_3339.fullmatch(text):
        raise ValueError(f"use a date, a time and a zone as in RFC 3339, such as {_EXAMPLE}")
    try:
        time = datetime.fromisoformat(text.upper()).replace(microsecond=0)
    except ValueError:
        raise ValueError(f"use a date and a time that exist, such as {_EXAMPLE}") from None
    if not _FIRST <= time <= _LAST:  # a Go template renders an unset time as the year 1
        raise ValueError(f"use a year from 1970 to 9999, such as {_EXAMPLE}")
    return Expiry.marked(time)


def annotated_expiry(login: Manifest) -> Expiry | None:
    """Return the time of a login's `expires-at`; None if that is absent or invalid."""
    with suppress(ValueError):
        return parse_expiry(manifests.annotations(login).get(f"{PREFIX}expires-at", "").strip())
    return None

"""Warn about role settings that are valid, and are applied, but rarely do what was meant."""

import json
import re
from collections.abc import Collection, Iterator

from hooks.clients.postgres.values import Settings
from hooks.core.messages import sentences

_MAX_HOURS = 167
"""PostgreSQL refuses a larger offset."""
# An unsigned number counts only after GMT or UTC: names such as EST5EDT mean what they give.
_POSIX_OFFSET = re.compile(r"[^-+0-9]+(?:(?=[-+])|(?<=GMT|UTC))([-+]?[0-9]+)", re.IGNORECASE)
"""Captures the hours: `+2` in `UTC+2`, `-8` in `Etc/GMT-8`, and `3` in `GMT3`."""
_OTHER_FORMATS = frozenset({"SQL", "Postgres", "German"})

# Zones without daylight saving time. Etc/GMT-8 and its like have the inverted sign themselves.
_ZONES = {
    -11: "Pacific/Pago_Pago",
    -10: "Pacific/Honolulu",
    -9: "Pacific/Gambier",
    -8: "Pacific/Pitcairn",
    -7: "America/Phoenix",
    -6: "America/Costa_Rica",
    -5: "America/Panama",
    -4: "America/Puerto_Rico",
    -3: "America/Cayenne",
    -2: "Atlantic/South_Georgia",
    -1: "Atlantic/Cape_Verde",
    1: "Africa/Lagos",
    2: "Africa/Johannesburg",
    3: "Africa/Nairobi",
    4: "Asia/Dubai",
    5: "Asia/Karachi",
    6: "Asia/Dhaka",
    7: "Asia/Bangkok",
    8: "Asia/Singapore",
    9: "Asia/Tokyo",
    10: "Australia/Brisbane",
    11: "Pacific/Noumea",
    12: "Pacific/Tarawa",
    13: "Pacific/Tongatapu",
    14: "Pacific/Kiritimati",
}


def setting_warnings(settings: Settings) -> Iterator[str]:
    """Yield a message with the fix for each such setting."""
    for zone in settings.get("TimeZone", ()):
        match = _POSIX_OFFSET.match(zone)
        if match and 0 < abs(hours := int(match[1])) <= _MAX_HOURS:
            names = (f"{_ZONES[each]} for {each:+03}" for each in (hours, -hours) if each in _ZONES)
            yield (
                f"TimeZone {zone} gives sessions the offset {-hours:+03}, because PostgreSQL counts"
                " hours west of Greenwich. Use the name of a time zone, such as"
                f" {' or '.join(names) or 'Europe/Berlin'}"
            )
    for name in settings.get("search_path", ())[-1:]:
        if name.endswith(";"):
            yield f"the semicolon in search_path is a part of the name {name!r}: remove it"
    for style in settings.get("DateStyle", ()):
        if _OTHER_FORMATS.intersection(style.split(", ")):
            yield (
                f"DateStyle {style} breaks psycopg and other drivers. Use the format ISO, and"
                " format dates with to_char"
            )


def case_warnings(settings: Settings, listed: Collection[str], folded: str) -> Iterator[str]:
    """Yield a message for each schema in the search path that may have lost its case.

    Args:
        settings: the settings that the role has.
        listed: the schemas that the Tenant lists.
        folded: the name that was written in quotes and still folded; empty if there is none.
    """
    path = settings.get("search_path", ())
    meant = {each.lower(): each for each in (folded, *listed) if each and each not in path}
    for number, name in enumerate(path):
        other = meant.get(name.lower())
        if other is None or (name in listed and other in listed):
            continue
        corrected = json.dumps([*path[:number], other, *path[number + 1 :]], ensure_ascii=False)
        if other == folded:
            problem = f"search_path has {name!r} and not {other!r}, because YAML removes the quotes"
            alternative = f"otherwise write {name} in lowercase"
        else:
            problem = f"search_path has {name!r}, but the Tenant lists the schema {other!r}"
            alternative = f"otherwise add {name} to the Tenant's annotation schemas"
        yield sentences(
            problem, f"if you mean {other!r}, write search_path: {corrected}", alternative
        )

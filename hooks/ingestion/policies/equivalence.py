"""Compare retention rules and compaction configs with what Druid returns for them.

Druid adds defaults, drops unknown fields and reformats values, so equal JSON is too strict a test.
"""

import re
from calendar import monthrange
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from decimal import Decimal

from hooks.clients.druid.values import Document

_NUMBER = re.compile(r"-?\d{1,30}(\.\d{1,30})?")
_PERIOD = re.compile(
    "P(?:{0}Y)?(?:{0}M)?(?:{0}W)?(?:{0}D)?(?:T(?:{0}H)?(?:{0}M)?(?:{0}S)?)?".format(
        r"(-?\d{1,12}(?:\.\d{1,9})?)"
    )
)
"""An ISO 8601 period, such as `P1M` or `P2DT1.5S`, with a group for each of its seven units."""
_DATE = re.compile(r"(\d{4})(?:-(\d\d?))?(?:-(\d\d?))?(?:T(.*))?")
"""A date whose later parts are optional, such as `2026`, `2026-3` or `2026-03-01T12:00Z`."""
_BYTES = re.compile(r"(\d{1,19})([KMGTP])(IB?)?")
"""A size in uppercase, such as `500M` (decimal) or `2GIB` (binary)."""
_GRANULARITIES = {
    "SECOND": "PT1S",
    "MINUTE": "PT1M",
    "FIVE_MINUTE": "PT5M",
    "TEN_MINUTE": "PT10M",
    "FIFTEEN_MINUTE": "PT15M",
    "THIRTY_MINUTE": "PT30M",
    "HOUR": "PT1H",
    "SIX_HOUR": "PT6H",
    "EIGHT_HOUR": "PT8H",
    "DAY": "P1D",
    "WEEK": "P1W",
    "MONTH": "P1M",
    "QUARTER": "P3M",
    "YEAR": "P1Y",
}
_COMPUTED = ("tuningConfig.type", "tuningConfig.forceGuaranteedRollup", "Granularity.origin")
"""Fields for which Druid returns its own value, whatever was sent."""
_SETS = frozenset({"values", "dimensionExclusions"})
"""Lists that Druid deduplicates and reorders."""


def difference(field: str, desired: object, actual: object) -> str:
    """Return the path of the first value that differs in Druid, or "" if none does.

    Args:
        field: "rules" or "compaction".
        desired: the value in the spec.
        actual: the value that Druid returns.
    """
    if isinstance(desired, list | tuple):
        desired = [_with_defaults(rule) for rule in desired]
    return next(_differences(field, desired, actual), "")


def _with_defaults(rule: Document) -> Document:
    """Add Druid's defaults to a rule: they decide which segments are loaded."""
    given = {key: value for key, value in rule.items() if value is not None}
    default_tier = _scalar(given.get("useDefaultTierForNull")) != "FALSE"
    replicas = {"_default_tier": 2} if default_tier else {}
    return {"includeFuture": True, "tieredReplicants": replicas, **given}


def _differences(path: str, desired: object, actual: object) -> Iterator[str]:
    key = path.rpartition(".")[2]
    if desired in (None, -1) or path.endswith(_COMPUTED):  # null and -1 select Druid's default
        return
    desired = _expanded(key, desired)
    actual = _expanded(key, actual)
    if isinstance(desired, dict) and isinstance(actual, dict):
        if key == "tieredReplicants" and desired.keys() != actual.keys():
            yield path
        for name in sorted(desired if key == "taskContext" else desired.keys() & actual.keys()):
            yield from _differences(f"{path}.{name}", desired[name], actual.get(name))
    elif isinstance(desired, list) and isinstance(actual, list) and len(desired) == len(actual):
        for index, pair in enumerate(zip(desired, actual, strict=True)):
            yield from _differences(f"{path}[{index}]", *pair)
    elif _scalar(desired) != _scalar(actual):
        yield path


def _expanded(key: str, value: object) -> object:
    """Return the long form of a value that has a shorthand."""
    if isinstance(value, list) and key in _SETS:
        return sorted(set(map(str, value)))
    if isinstance(value, dict) and value.get("type") in ("long", "float", "double"):
        # Numeric dimensions have no options.
        return {"type": value["type"], "name": value.get("name")}
    if not isinstance(value, str):
        return value
    if key.endswith("Granularity"):
        period = _GRANULARITIES.get(value.upper())
        return (
            {"type": "period", "period": period, "timeZone": "UTC"} if period else {"type": value}
        )
    if key.startswith(("interval", "skipIntervals")):
        return _interval(value.upper())
    return {"name": value} if key.startswith("dimensions[") else value


def _scalar(value: object) -> object:
    """Return a form in which all spellings of a number, size, period or enum are equal."""
    if value in (None, [], {}):
        return None
    text = str(value).upper()
    if _NUMBER.fullmatch(text):
        return Decimal(text)
    if size := _BYTES.fullmatch(text):
        base = 1024 if size[3] else 1000
        exponent = "KMGTP".index(size[2]) + 1
        return int(size[1]) * base**exponent
    return _period(text) or text


def _period(text: str) -> tuple[int, float] | None:
    """Return an ISO 8601 period as months and seconds, or None if the text is not one."""
    match = _PERIOD.fullmatch(text)
    if match is None:
        return None
    years, months, weeks, days, hours, minutes, seconds = map(float, match.groups("0"))
    total_minutes = ((weeks * 7 + days) * 24 + hours) * 60 + minutes
    return int(years * 12 + months), total_minutes * 60 + seconds


def _interval(text: str) -> str:
    """Return an ISO 8601 interval as two UTC instants; unchanged if it cannot be parsed."""
    start, _, end = text.partition("/")
    try:
        before = _period(start)
        after = _period(end)
        first = _shifted(_instant(end), -before[0], -before[1]) if before else _instant(start)
        last = _shifted(first, *after) if after else _instant(end)
    except ValueError, OverflowError:
        return text
    return f"{first.timestamp()}/{last.timestamp()}"


def _instant(text: str) -> datetime:
    if date := _DATE.fullmatch(text):
        year = max(int(date[1]), 1)  # Druid accepts the year 0000, Python does not
        text = f"{year:04}-{date[2] or 1:0>2}-{date[3] or 1:0>2}T{date[4] or '00'}"
    moment = datetime.fromisoformat(text)
    return moment.astimezone(UTC) if moment.tzinfo else moment.replace(tzinfo=UTC)


def _shifted(moment: datetime, months: int, seconds: float) -> datetime:
    year, month = divmod(moment.year * 12 + moment.month - 1 + months, 12)
    day = min(moment.day, monthrange(year, month + 1)[1])
    return moment.replace(year, month + 1, day) + timedelta(seconds=seconds)

"""Durations such as 30d or 1h30m."""

import re

_UNITS = {"d": 86400, "h": 3600, "m": 60, "s": 1}
_DURATION = re.compile("".join(f"(?:([0-9]{{1,10}}){unit})?" for unit in _UNITS))
"""One group per unit, in order: `1h30m` gives None, "1", "30" and None."""
_GO_UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}
GO_AMOUNT = rf"(\d+(?:\.\d+)?)({'|'.join(_GO_UNITS)})"
"""One number of a Go duration, with its unit, such as `1.5h`."""


def go_seconds(text: str) -> float:
    """Return the seconds of a valid Go duration, such as 1.5h or 1m500ms."""
    return sum(float(number) * _GO_UNITS[unit] for number, unit in re.findall(GO_AMOUNT, text))


def parse(text: str) -> int | None:
    """Return the seconds, or None if the text is not a duration."""
    match = _DURATION.fullmatch(text) if text else None
    if match is None:
        return None
    return sum(int(n) * size for n, size in zip(match.groups("0"), _UNITS.values(), strict=True))


def describe(seconds: float, *, units: int = len(_UNITS)) -> str:
    """Format a duration, using at most `units` of its largest units."""
    parts = []
    rest = max(0, int(seconds))
    for unit, size in _UNITS.items():
        count, rest = divmod(rest, size)
        if count:
            parts.append(f"{count}{unit}")
    return "".join(parts[:units]) or "0s"

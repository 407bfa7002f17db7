"""Quantities as the API server stores them: 1000m is 1, and 1024Mi is 1Gi.

Only built-in kinds have quantities. In a custom resource, the same text is an ordinary string.
"""

import re
from fractions import Fraction

_QUANTITY_MAPS = frozenset({"limits", "requests", "hard", "capacity"})
_QUANTITY = re.compile(r"([+-]?(?:\d+\.?\d*|\.\d+))(n|u|m|k|Ki|[MGTPE]i?|[eE][+-]?\d+)?")
_DECIMAL = ("n", "u", "m", "", "k", "M", "G", "T", "P", "E")
_BINARY = ("", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei")
_ONE = _DECIMAL.index("")


def canonicalize_all(value: object) -> None:
    """Convert all quantities in a document to canonical form, in place."""
    if isinstance(value, list):
        for each in value:
            canonicalize_all(each)
    elif isinstance(value, dict):
        for key, each in value.items():
            if key in _QUANTITY_MAPS and isinstance(each, dict):
                value[key] = {name: canonical(found) for name, found in each.items()}
            else:
                canonicalize_all(each)


def canonical(quantity: object) -> object:
    """Return a quantity in its shortest form without a fraction; other values are unchanged."""
    match = _QUANTITY.fullmatch(str(quantity))
    if match is None or isinstance(quantity, bool):
        return quantity
    number = Fraction(match[1])
    suffix = match[2] or ""
    if suffix in _BINARY[1:]:
        number *= 1024 ** _BINARY.index(suffix)
        if abs(number) >= 1024 and number.denominator == 1:  # noqa: PLR2004  the base
            return _format(number, _BINARY, 1024, 0)
    elif suffix[:1] in "eE" and suffix not in ("", "E"):
        return quantity  # exponent notation is kept
    elif suffix:
        number *= Fraction(1000) ** (_DECIMAL.index(suffix) - _ONE)
    return _format(number, _DECIMAL, 1000, _ONE)


def _format(number: Fraction, suffixes: tuple[str, ...], base: int, one: int) -> str:
    """Format a number with the largest suffix that keeps it an integer, rounding up to nano."""
    for at in reversed(range(len(suffixes))):
        part = number / Fraction(base) ** (at - one)
        if part.denominator == 1 and (part or at == one):
            return f"{part}{suffixes[at]}"
    smallest = number / Fraction(base) ** -one
    return f"{-(-smallest.numerator // smallest.denominator)}{suffixes[0]}"

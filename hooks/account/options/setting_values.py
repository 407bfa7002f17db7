"""Parse the annotation role-settings. Each ValueError names the fix.

A parameter that is added to `ALLOWED` also needs a value in `session_settings.py`, so that it does
not apply to the controller's own sessions.
"""

import re
from collections.abc import Callable, Mapping
from decimal import Decimal
from difflib import get_close_matches

import yaml

from hooks.account.options import yaml_fixes
from hooks.clients.postgres.values import Settings, SettingValue

_MAX_INTEGER = 2**31 - 1
_MAX_NAME_BYTES = 63
_MAX_SCHEMAS = 64
_MAX_WORKERS = 1024
_NUMBER = r"[0-9]{1,10}(?:\.[0-9]{1,6})?"
_MILLISECONDS = {"ms": 1, "s": 1000, "min": 60_000, "h": 3_600_000, "d": 86_400_000}
_KILOBYTES = {"kB": 1, "MB": 2**10, "GB": 2**20, "TB": 2**30}
_BOOLEANS = {"true": "on", "yes": "on", "1": "on", "false": "off", "no": "off", "0": "off"}
_DATE_STYLES = ("ISO", "SQL", "Postgres", "German", "DMY", "MDY", "YMD")

_QUOTED = r'"(?:[^"]|"")*"'
"""A quoted identifier, such as `"Sales Data"`, in which a quote is doubled."""
_SCHEMA = rf"""{_QUOTED}|[^\s,"']+"""
"""One name in a search path: `app`, `$user` or a quoted identifier."""
_SCHEMAS = (
    'schema names separated by commas, such as app, "Sales Data", public. Write a single name'
    ' that needs quotes as a list: ["Sales Data"]'
)
_QUOTED_FIRST = re.compile(
    rf"""(?im)^(\ufeff?search_path[ \t]*:[ \t]+)({_QUOTED}(?:[ \t]*,[ \t]*(?:{_SCHEMA}))+)"""
    r"(?<!;)(?=(?:[ \t]+#.*)?[ \t\r]*$)"
)
"""A line such as `search_path: "$user", public`, which is valid in SQL but not in YAML."""
_YAML_ERRORS = (yaml.YAMLError, RecursionError, ValueError, OverflowError)  # or a bad \U escape
_WITH_DOT = (
    "the controller cannot set a parameter with a dot. The owner can set most parameters of an"
    " extension, after calling one of its functions in the same session, but rotation and restore"
    " can then wait for a superuser. The other parameters need a superuser. See"
    " docs/reference/extensions.md#set-a-parameter"
)


def _one_of(*words: str) -> Callable[[str], str]:
    def parse(text: str) -> str:
        word = " ".join(text.lower().split())
        word = _BOOLEANS.get(word, word)
        if word not in words:
            raise ValueError(f"one of {', '.join(words)}")
        return word

    return parse


def _amount(text: str, units: Mapping[str, int], least: int) -> str | None:
    """Return a number and its unit as PostgreSQL spells it; None if it is out of range."""
    match = re.fullmatch(rf"({_NUMBER}) *([a-z]*)", text.lower())
    spellings = {"": next(iter(units))} | {unit.lower(): unit for unit in units}
    if match is None or match[2] not in spellings:
        return None
    number = Decimal(match[1])  # PostgreSQL reads 010 as octal
    unit = spellings[match[2]]
    return f"{number}{unit}" if least <= number * units[unit] <= _MAX_INTEGER else None


def _timeout(text: str) -> str:
    text = re.sub("m$", "min", text.lower())
    if re.fullmatch("0 *(ms|s|min|h|d)?", text):
        return "0"
    # Without a unit, 30 means milliseconds, which no application intends.
    if (amount := _amount(text, _MILLISECONDS, least=100)) is None:
        raise ValueError("0, or a time from 100ms to 24d with a unit, such as 30s or 5min")
    return amount


def _memory(text: str) -> str:
    if (amount := _amount(text, _KILOBYTES, least=64)) is None:
        raise ValueError("a size from 64kB to 2047GB in kB, MB or GB, such as 64MB")
    return amount


def _cost(text: str) -> str:
    if not re.fullmatch(_NUMBER, text):
        raise ValueError("a number, such as 1.1")
    return str(Decimal(text))


def _workers(text: str) -> str:
    if not re.fullmatch("[0-9]{1,4}", text) or int(text) > _MAX_WORKERS:
        raise ValueError(f"a number from 0 to {_MAX_WORKERS}")
    return str(int(text))


def _time_zone(text: str) -> str:
    # PostgreSQL would read +02:00 in the POSIX way, as two hours west of Greenwich.
    if not re.fullmatch("[A-Za-z][-+A-Za-z0-9_/]{0,63}", text):
        raise ValueError("the name of a time zone, such as UTC or Europe/Berlin")
    return text


def _date_style(text: str) -> str:
    spellings = {word.lower(): word for word in _DATE_STYLES}
    words = [word.strip() for word in text.lower().split(",", 1)]
    if not spellings.keys() >= set(words):
        raise ValueError(f"a format, an order or both, from {', '.join(_DATE_STYLES)}")
    return ", ".join(spellings[word] for word in words)


_SCALARS: Mapping[str, Callable[[str], str]] = {
    "TimeZone": _time_zone,
    "DateStyle": _date_style,
    "IntervalStyle": _one_of("postgres", "postgres_verbose", "sql_standard", "iso_8601"),
    "statement_timeout": _timeout,
    "lock_timeout": _timeout,
    "idle_in_transaction_session_timeout": _timeout,
    "idle_session_timeout": _timeout,
    "transaction_timeout": _timeout,
    "default_transaction_isolation": _one_of(
        "read committed", "repeatable read", "serializable", "read uncommitted"
    ),
    "default_transaction_read_only": _one_of("on", "off"),
    "synchronous_commit": _one_of("on", "off", "local", "remote_write", "remote_apply"),
    "work_mem": _memory,
    "maintenance_work_mem": _memory,
    "random_page_cost": _cost,
    "jit": _one_of("on", "off"),
    "plan_cache_mode": _one_of("auto", "force_generic_plan", "force_custom_plan"),
    "max_parallel_workers_per_gather": _workers,
}

ALLOWED = ("search_path", *_SCALARS)
"""The parameters that may be set, spelt as PostgreSQL stores them."""


def parse_settings(text: str) -> Settings:
    """Parse a YAML mapping from parameters to their values."""
    settings = {}
    for number, (key, node) in enumerate(_entries(text), 1):
        name = _parameter(_text(key), number, has_value=bool(node.value))
        if name in settings:
            raise ValueError(f"list {name} only once")
        try:
            settings[name] = _value(name, node)
        except ValueError as error:
            raise ValueError(f"set {name} to {error}") from None
    return settings


def folded_schema(text: str) -> str:
    """Return the `Sales` of `search_path: "Sales"` in a valid annotation; empty for any other path.

    YAML takes those quotes, so the name is folded. In JSON, quotes say nothing.
    """
    for key, node in _entries(text):
        name = _text(node)
        is_path = _text(key).lower() == "search_path"
        is_only_quoted_part = _has_double_quotes(node) and not _has_double_quotes(key)
        if (
            is_path
            and is_only_quoted_part
            and re.search("[A-Z]", name)
            and not re.search('[,"]', name)
        ):
            return name
    return ""


def _has_double_quotes(node: yaml.Node) -> bool:
    return isinstance(node, yaml.ScalarNode) and node.style == '"'


def _as_yaml(text: str) -> str:
    """Quote a search path that begins with a quoted name, unless the text is valid YAML already."""
    if _QUOTED_FIRST.search(text):
        try:
            yaml.compose(text, yaml.BaseLoader)
        except _YAML_ERRORS:
            return _QUOTED_FIRST.sub(_with_yaml_quotes, text)
    return text


def _with_yaml_quotes(line: re.Match[str]) -> str:
    escaped = line[2].replace("'", "''")
    return f"{line[1]}'{escaped}'"


def _entries(text: str) -> list[tuple[yaml.Node, yaml.Node]]:
    """Return the entries of the mapping as they are written: `off` and `1.1` stay text."""
    text = _as_yaml(text)
    try:
        root = yaml.compose(text, yaml.BaseLoader)
    except _YAML_ERRORS as error:
        if isinstance(error, yaml.composer.ComposerError) and "undefined alias" in str(
            error.problem
        ):
            raise ValueError(yaml_fixes.OUTER_ANCHORS) from None
        raise ValueError(yaml_fixes.syntax(error, text)) from None
    if not isinstance(root, yaml.MappingNode | None):
        raise ValueError(yaml_fixes.SYNTAX)  # noqa: TRY004  the text is invalid, not its type
    return root.value if root else []


def _text(node: yaml.Node) -> str:
    """Return the text of a scalar. Null and any other node are empty, which is never valid."""
    if not isinstance(node, yaml.ScalarNode):
        return ""
    is_null = not node.style and node.value in ("~", "null")
    return "" if is_null else node.value.strip()


def _parameter(key: str, number: int, *, has_value: bool) -> str:
    spellings = {name.lower(): name for name in ALLOWED}
    if name := spellings.get(key.lower()):
        return name
    shown = key if re.fullmatch(r"[-\w.]{1,63}", key, re.ASCII) else f"entry {number}"
    if not has_value:  # YAML reads {search_path: app, public} as two entries
        raise ValueError(f"remove {shown}, or quote the value before it if it is part of that")
    if "." in key:
        raise ValueError(f"remove {shown}: {_WITH_DOT}")
    if close := get_close_matches(key.lower(), spellings, n=1, cutoff=0.85):
        raise ValueError(f"rename {shown} to {spellings[close[0]]}")
    raise ValueError(f"remove {shown}. The allowed parameters are {', '.join(ALLOWED)}")


def _value(name: str, node: yaml.Node) -> SettingValue:
    if name in _SCALARS:
        return (_SCALARS[name](_text(node)),)
    if isinstance(node, yaml.SequenceNode):
        names = tuple(_listed_schema(_text(each)) for each in node.value)
    else:
        names = _search_path(_text(node))
    if not (0 < len(names) <= _MAX_SCHEMAS and all(map(_is_schema_name, names))):
        raise ValueError(
            f"between 1 and {_MAX_SCHEMAS} schema names of up to {_MAX_NAME_BYTES} bytes"
        )
    return names


def _search_path(text: str) -> tuple[str, ...]:
    """Split a search path as PostgreSQL does: a name that is not quoted is folded to lowercase."""
    if not re.fullmatch(rf"(?:{_SCHEMA})(?:\s*,\s*(?:{_SCHEMA}))*", text):
        raise ValueError(_SCHEMAS)
    return tuple(
        _unquoted(name) if name.startswith('"') else re.sub("[A-Z]", lambda c: c[0].lower(), name)
        for name in re.findall(_SCHEMA, text)
    )


def _listed_schema(text: str) -> str:
    """Return the name in an item of a YAML list, which keeps its case and needs no quotes."""
    if re.fullmatch(_QUOTED, text):
        return _unquoted(text)
    if "," in text:
        raise ValueError("a list with one schema in each item")
    return text


def _unquoted(name: str) -> str:
    return name[1:-1].replace('""', '"')


def _is_schema_name(name: str) -> bool:
    return name.isprintable() and 0 < len(name.encode()) <= _MAX_NAME_BYTES

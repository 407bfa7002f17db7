"""The patterns by which the status of a DruidIngestion and metalocal's recordings are masked."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress

MASK = "***"
SECRET_KEY = re.compile(
    r"(?i)passw|passphrase|secret|credential|jaas|token|(access|api|private|storage)[_.\-]?key"
)
"""Occurs in keys such as `password`, `sasl.jaas.config` and `accessKeyId`."""
PROVIDER_KEYS = ("type", "variable")
"""Inside a secret object, these only refer to a provider."""

FREE_FORM_MAP = re.compile(r"(?i).*(properties|headers)|(client)?config")
"""The keys of maps with arbitrary content, such as `consumerProperties`."""
FREE_FORM_LIST = re.compile("parameters")
"""The keys of lists of such maps. Any parameter of a query can be a credential."""
HARMLESS_KEY = re.compile(
    r"""(?ix) type | variables?
    | bootstrap\.servers | (client|group)\.id | client\.(rack|dns\.lookup) | security\.protocol
    | auto\.offset\.reset | enable\.auto\.commit | isolation\.level | .*\.(ms|bytes|records)
    | sasl\.(mechanism|kerberos\.service\.name) | (.*\.)?ssl\.(key|trust)store\.(location|type)
    | ssl\.(protocol|enabled\.protocols|endpoint\.identification\.algorithm)
    | accept | content-type | user-agent | protocol | region | assumeRoleArn
    """
)
"""The keys that keep their values in a free-form map of an ingestion spec, such as `group.id`."""

JSON_TOKEN = re.compile(
    r'(?P<string>"(?:[^"\\\n{]|\\.|\{(?!\s*+"\w))*+"?)(?:\s*+(?P<colon>:)(?=\s*+(?P<opens>\{)|))?'
    r"|(?P<number>-?\d[\d.eE+-]*+)|[{}\[\],]"
)
"""A token of JSON that may be embedded in SQL: `{"port": 1}` has `{`, `"port":`, `1` and `}`.

A string ends where an object begins, so that a stray quote in the SQL cannot hide its keys.
"""

_AFTER_SCHEME = re.compile(r'(?<=://)(?:(?!://)[^\s"])++')
"""The `host/path` of `https://host/path`."""
_USER_INFO = re.compile(r"([^/:\[]*+:(?!\d++(?![\w@:+=-]))\S*|[^/?]*)@")
"""A password may contain an unescaped slash, unless it looks like a port: this finds `user:a/b` in
`user:a/b@host`, and nothing in `host:8080/a@b`."""
QUERY_VALUE = r"(?:(?!&){0})++"
PROPERTY_VALUE = r"(?:(?!;[\w.-]++=){0})++"
"""A value in a query ends at an ampersand, and a JDBC property at the next property. Format them
with the pattern of one character. They match the `a` of `a&b`, and the `a;b` of `a;b;user=c`."""
BEFORE_CLOSING_QUOTE = r"(?:[^']|''|'(?=\w))"
"""After an apostrophe in the text, a value also ends at what looks like the closing one.
Repeated, this matches the `it's` of `it's')`."""

_GAP = r"(?:\s|--[^\n]{0,200}+|/\*(?:\*(?!/))*+[^*]*+\*++/){0,200}+"
_OPENING = rf"(?:{_GAP}\w{{0,20}}+\s{{0,20}}+\(){{0,20}}+{_GAP}[\w&]{{0,20}}+"
"""What stands before the first quote of a value, such as the `U&` of `U&'`, or `(CAST(`."""
_ARGUMENT = re.compile(rf"""\b(\w++)["']?{_GAP}=>{_OPENING}(["'])""")
"""A named argument up to the opening quote of its value, as in `password => '`."""
_JOINT = re.compile(rf"'(?:[\s)]{{0,200}}+{_GAP}\|\||{_GAP},)?{_OPENING}'")
"""What stands between two parts of a value, such as `''`, `' || '` or the `', '` of CONCAT."""
_LITERAL = re.compile(rf"(?:[^']|{_JOINT.pattern})++")
"""The content of an SQL literal, in which a quote is doubled, and which may continue in another."""
_IDENTIFIER = re.compile(r"""(?:(?!\b\w++\s*+=>\s*+')[^"]|"")++""")
"""The content of a value in double quotes. Druid takes it for a column, which its error names.

It ends before another argument, which a stray quote in a comment must not swallow.
"""


def secret_arguments(text: str) -> Iterator[tuple[int, int]]:
    """Yield the span of each credential in a named argument, such as `password => 'abc'`."""
    position = 0
    while argument := _ARGUMENT.search(text, position):
        name, quote = argument.groups()
        position = argument.end() - 1
        is_secret = SECRET_KEY.search(name) or FREE_FORM_MAP.fullmatch(name)
        is_reference = name.lower() == "passwordenvvar"
        content = _LITERAL if quote == "'" else _IDENTIFIER
        if is_secret and not is_reference and (value := content.match(text, argument.end())):
            yield value.span()
            position = value.end()


def forms_of_literal(literal: str) -> list[str]:
    """Return a quoted text as it is written, its value in either quotes, and each of its parts."""
    value = _JOINT.sub(lambda joint: "'" if joint[0] == "''" else "", literal)
    identifier = literal.replace('""', '"')
    return [literal, value, identifier, *_JOINT.split(literal)]


def user_infos(text: str) -> Iterator[tuple[int, int]]:
    """Yield the span of the user information in each URL."""
    for url in _AFTER_SCHEME.finditer(text):
        if user_info := _USER_INFO.match(text, *url.span()):
            yield user_info.span(1)


def decoded(literal: str) -> str:
    """Return the value of a JSON string, even if it is malformed."""
    if "\\" in literal:
        with suppress(ValueError):
            return str(json.loads(literal, strict=False))
    return literal.strip('"')

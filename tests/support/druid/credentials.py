"""Ingestion specs with credentials under unrevealing keys, in URLs and in SQL."""

import json
from copy import deepcopy

from hypothesis import strategies as st

from hooks.shared.masking import MASK

MARKER = "m4rk3r"
NUMBER = 471108150042


def with_credentials(kafka):
    """Return a Kafka supervisor's spec with a schema registry and more consumer properties."""
    document = deepcopy(kafka)
    io_config = document["spec"]["ioConfig"]
    io_config["consumerProperties"] |= {"security.protocol": "SSL", "vendor.login": f"{MARKER}-1"}
    io_config["inputFormat"] = {
        "type": "avro_stream",
        "avroBytesDecoder": {
            "type": "schema_registry",
            "urls": [f"https://me:{MARKER}-2@registry:8081/?tenant={MARKER}-3"],
            "config": {"basic.auth.user.info": f"me:{MARKER}-4"},
            "headers": {"Authorization": f"Basic {MARKER}-5", "X-Account": NUMBER},
        },
    }
    return document


_SECRET_KEYS = (
    *("dbPasswd", "PASSPHRASE", "clientSecret", "credentials", "sasl.jaas.config", "sessionToken"),
    *("accessKeyId", "api_key", "private.key", "storage-key"),
)
_MAPS = ("properties", "consumerProperties", "requestHeaders", "config", "clientConfig")
_PLACES = {
    **{key: lambda value, key=key: {key: value, "topic": "a"} for key in _SECRET_KEYS},
    **{key: lambda value, key=key: {key: {"login": value}, "topic": "a"} for key in _MAPS},
    "secret object": lambda value: {"password": {"type": "a", "variable": "B", "value": value}},
    "secret list": lambda value: {"tokens": [value, value], "topic": "a"},
    "after an object": lambda value: {"tokens": [{"type": "a"}, value]},
    "after a harmless list": lambda value: {"config": {"accept": ["a"], "login": value}},
    "after a harmless object": lambda value: {"config": {"variables": {"a": "B"}, "login": value}},
    "key that begins like a harmless one": lambda value: {"config": {"region.login": value}},
    "beside a Secret's name": lambda value: {"config": {"secretName": "", "login": value}},
    "parameter without a name": lambda value: {"uris": [f"https://a?={value}"]},
    "query parameter": lambda value: {"parameters": [{"type": "VARCHAR", "value": value}], "a": 1},
    "array parameter": lambda value: {"parameters": [{"type": "ARRAY", "value": [value]}, None]},
    "parameter without its list": lambda value: {"parameters": {"type": "VARCHAR", "value": value}},
    "beside other values": lambda value: {"config": "a", "rows": 5, "secret": "", "token": value},
}
POSITIONS = {
    **{name: (place(MARKER), place(MASK)) for name, place in _PLACES.items()},
    "numbers": ({"config": {"pins": [NUMBER, 7, -1.5e-9]}}, {"config": {"pins": [MASK] * 3}}),
    "numeric parameter": ({"parameters": [{"value": NUMBER}]}, {"parameters": [{"value": MASK}]}),
}
"""Documents with a credential, each with its masked form."""
IRREGULAR_JSON = {
    "cut off": ('{"token": "ab', '{"token": "***"'),
    "spaces": ('{"config"  :  {"a": "b"}}', '{"config"  :  {"a": "***"}}'),
    "no spaces": ('{"config":{"a":"b"}}', '{"config":{"a":"***"}}'),
    "escaped key": (r'{"t\u006fken": "a"}', r'{"t\u006fken": "***"}'),
    "escaped URL": (r'["s3:\/\/a?sig=b"]', '["s3://a?sig=***"]'),
    "escaped URL and a raw tab": ('["\ts3:\\/\\/a?sig=b"]', r'["\ts3://a?sig=***"]'),
    "invalid escape": (r'{"token": "a\q\"b"}', '{"token": "***"}'),
    "brace in a value": ('{"token": "a{b{"}', '{"token": "***"}'),
    "exponent": ('{"config": {"a": 1E+5}}', '{"config": {"a": "***"}}'),
    "stray bracket": ('] {"token": "a"}', '] {"token": "***"}'),
    "stray quote": (
        '5" {"token": "a"} 5" {  "token": "a"}',
        '5" {"token": "***"} 5" {  "token": "***"}',
    ),
    "stray quote on the line before": ('5"\n"token": "a"', '5"\n"token": "***"'),
}
"""Texts that `json.dumps` would not write, each with its masked form."""

S3 = {
    "type": "s3",
    "uris": ["s3://lake/a.json"],
    "properties": {
        "accessKeyId": f"{MARKER}-id",
        "secretAccessKey": {"type": "default", "password": f"{MARKER}/it's"},
    },
}
_STATEMENT = 'INSERT INTO "a" SELECT {} * FROM TABLE({}) PARTITIONED BY ALL'


def literal(text):
    """Return a text as an SQL string."""
    return "'{}'".format(text.replace("'", "''"))


def extern(source, before="", indent=None):
    """Return a statement that reads an input source."""
    arguments = f"{literal(json.dumps(source, indent=indent))}, {literal('{}')}"
    return _STATEMENT.format(before, f"EXTERN({arguments})")


def with_parameter(value):
    """Return a query that has a value as its parameter."""
    query = _STATEMENT.format("", "EXTERN(?, '{}')")
    return {"query": query, "parameters": [{"type": "VARCHAR", "value": value}]}


def in_double_quotes(password):
    """Return a query that quotes a password as if it were a name."""
    return {"query": _STATEMENT.format("", f'http(password => "{password}")')}


def _joined(*pieces):
    return st.lists(st.sampled_from(pieces), max_size=3).map("".join)


_names = _joined("a", "X-Amz", "[", "]", "$", "+", ":", "~", "%5B", "/", "é")
_values = _joined("a", "=", "?", "/", ":", "@", ";", "#", ",", "'", "%26", "https://h/", "[", "é")
_parameters = st.lists(
    st.builds(f"{{}}={MARKER}{{}}{MARKER}".format, _names, _values), min_size=1, max_size=3
)
urls = st.builds(
    lambda base, form, parameters: base + form[0] + form[1].join(parameters),
    st.sampled_from(["https://h", "http://h:80/a", f"s3a://me:{MARKER}@h/a", "jdbc:x://[::1]:1"]),
    st.sampled_from(["?&", "?;", "#&", ";;"]),
    _parameters,
)
"""URLs with the marker at both ends of each parameter's value."""

sources = st.one_of(
    st.just(S3),
    urls.map(lambda url: {"type": "http", "uris": [url]}),
    st.text(max_size=4).map(lambda text: {"httpAuthenticationPassword": MARKER + text + MARKER}),
    st.sampled_from([MARKER, NUMBER, [MARKER]]).map(lambda one: {"requestHeaders": {"X-A": one}}),
)
NAMED_ARGUMENTS = {
    name: (f"FROM TABLE(http({text.format(MARKER)}))", f"FROM TABLE(http({text.format(MASK)}))")
    for name, text in {
        "a password": "userName => 'bob', password => '{}', format => 'csv'",
        "no spaces": "PASSWORD=>'{}'",
        "a quoted name": "\"secretAccessKey\"\n => '{}'",
        "a comment": "password => /* new */ -- it's secret\n '{}'",
        "in parentheses": "password /* x */ => ('{}')",
        "a prefix": "password => U&'{}'",
        "a cast": "sessionToken => cast('{}' AS VARCHAR)",
        "a cast in parentheses": "password => (CAST('{}' AS VARCHAR))",
        "a comment with asterisks": "password => /** new **/ /**/ '{}'",
        "after an empty one": "password => '', accessKeyId => '{}'",
        "after a stray quote": "-- a => 'b\n password => '{}'",
        "beside a variable's name": "passwordEnvVar => 'LOGIN', password => '{}'",
        "double quotes": 'userName => "bob", password => "{}", format => "csv"',
        "double quotes without spaces": 'password=>"{}"',
        "double quotes in a cast": 'password => /* new */ (CAST("{}" AS VARCHAR))',
        "double quotes before a quoted name": 'token => "{0}", "secretKey" => \'{0}\'',
        "after empty double quotes": 'password => "", accessKeyId => "{}"',
    }.items()
} | {
    "quotes": (
        f"http(password => 'a''b\"{MARKER}', a => 'b')",
        f"http(password => '{MASK}', a => 'b')",
    ),
    "both quotes in double quotes": (
        f'http(password => "a""b\'{MARKER}", a => "b")',
        f'http(password => "{MASK}", a => "b")',
    ),
    "double quotes that are not closed": (f'http(token => "{MARKER}', f'http(token => "{MASK}'),
    "after a stray double quote": (
        f"http(/* password => \" */ secretKey => 'a\"{MARKER}')",
        f"http(/* password => \"{MASK}secretKey => '{MASK}')",
    ),
    "a continued literal": (f"http(password => 'a'\n'{MARKER}')", f"http(password => '{MASK}')"),
    "a concatenation": (f"http(password => 'a' || '{MARKER}')", f"http(password => '{MASK}')"),
    "a concatenation with a comment": (
        f"http(password => ('a') -- b\n || ('{MARKER}'), a => 'b')",
        f"http(password => ('{MASK}'), a => 'b')",
    ),
    "a function": (
        f"http(password => CONCAT('a', '{MARKER}')), 'b'",
        f"http(password => CONCAT('{MASK}')), 'b'",
    ),
    "not closed": (f"http(password => '{MARKER}", f"http(password => '{MASK}"),
    "headers": (f"""http(headers => '{{"X-Auth": "{MARKER}"}}')""", f"http(headers => '{MASK}')"),
}
"""Statements with a credential in a named argument, and their masked forms."""

statements = st.builds(
    extern,
    sources,
    _joined("'\"',", '"it\'s",', "-- don't\n", '/* 5" */', "'{',", "a[1],", "'{\"a\":',"),
    st.sampled_from([None, 1]),
) | urls.map(lambda url: _STATEMENT.format("", f"http(uris => ARRAY[{literal(url)}])"))
"""Statements with a credential, some after a quote or a bracket that is never closed."""

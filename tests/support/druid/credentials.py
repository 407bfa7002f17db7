"""Ingestion specs with credentials under unrevealing keys, in URLs and in SQL."""

import json
from copy import deepcopy

from hypothesis import strategies as st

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
statements = st.builds(
    extern,
    sources,
    _joined("'\"',", '"it\'s",', "-- don't\n", '/* 5" */', "'{',", "a[1],", "'{\"a\":',"),
    st.sampled_from([None, 1]),
) | urls.map(lambda url: _STATEMENT.format("", f"http(uris => ARRAY[{literal(url)}])"))
"""Statements with a credential, some after a quote or a bracket that is never closed."""

"""The spelling of names that are not UTF-8."""

import json
import random

from hooks.clients.postgres.privileges import raw_names
from tests.support.tables import rows

_PARTS = (b"\\", b"x", b"5c", b"f6", b"22", b'"', b"'", b"\n", b"\xf6", b"\xc3", b"\xb6")
_SURROGATE_IN_UTF8 = b"\xed\xb3\xb6"


def random_names():
    generator = random.Random(1)  # noqa: S311
    parts = (*_PARTS, _SURROGATE_IN_UTF8)
    return [b"".join(generator.choices(parts, k=generator.randint(1, 8))) for _ in range(3000)]


@rows(
    ("name", "spelled"),
    {
        "ASCII": (b"orders", "orders"),
        "UTF-8": ("größe".encode(), "größe"),
        "LATIN1": ("größe".encode("latin1"), r"gr\xf6\xdfe"),
        "a backslash": (rb"a\b", r"a\b"),
        "a backslash before such a byte": (b"\\\xf6", r"\\xf6"),
        "the text of an escape": (rb"\xf6", r"\x5cxf6"),
        "the code of a quote": (rb"\x22", r"\x22"),
    },
)
def test_only_bytes_outside_utf8_and_their_look_alikes_are_escaped(name, spelled):
    assert raw_names.escape(name) == spelled
    assert raw_names.unescape(spelled) == name


def test_every_name_is_text_that_returns_to_its_bytes():
    for name in random_names():
        text = raw_names.escape(name).encode().decode()
        assert raw_names.unescape(text) == name


def test_name_has_the_same_spelling_in_json():
    for name in random_names():
        document = json.dumps([name.decode("latin1")], ensure_ascii=False).encode("latin1")
        assert json.loads(raw_names.escape(document, is_json=True)) == [raw_names.escape(name)]

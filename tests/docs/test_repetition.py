"""The manual gives each block of several commands once, and links to it from elsewhere."""

import re
import textwrap
from collections import defaultdict

import pytest

from tests.support.docs.pages import DOCS

BLOCK = re.compile(r"^ *```(sh|sql)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)
# Shell commands end at a line break that is not continued; SQL ends at ";" or a psql command.
COMMAND_END = {"sh": r"(?<![\\|&])\n", "sql": r";|\\[a-z].*"}


def commands(language, block):
    parts = re.split(COMMAND_END[language], block)
    words = (part.replace("\\\n", " ").split() for part in parts)
    return tuple(" ".join(each) for each in words if each and not each[0].startswith("#"))


def repeated(pages):
    """Return the pages of each block of several commands that occurs more than once."""
    places = defaultdict(list)
    for name, text in pages.items():
        for language, block in BLOCK.findall(text):
            places[commands(language, block)].append(name)
    return {block: names for block, names in places.items() if len(block) > 1 and len(names) > 1}


def test_no_block_of_several_commands_appears_twice():
    pages = {
        str(page.relative_to(DOCS)): page.read_text()
        for page in sorted(DOCS.rglob("*.md"))
        if page.parent.name != "reference"
    }
    assert pages
    assert repeated(pages) == {}


@pytest.mark.parametrize(
    ("block", "found"),
    [
        ("```sh\nmake\nmake test\n```", True),
        ("```sh\nmake \\\n  test |\n  less\n```", False),
        ("```sql\nSELECT 1; SELECT 2;\n```", True),
        ("```sql\nSELECT 1\nFROM t;\n```", False),
    ],
)
def test_a_copy_is_found_at_any_indentation_unless_it_is_one_command(block, found):
    assert bool(repeated({"a.md": block, "b.md": textwrap.indent(block, "   ")})) is found

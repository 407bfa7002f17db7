"""The hooks of the manual's site that need no MkDocs. `make site-check` runs all of them."""

import pytest

from docgen.site import github, navigation
from tests.support.docs.pages import DOCS, text


@pytest.mark.parametrize(
    ("written", "converted"),
    [
        ("1. a\n\n   b\n2. c", "\n1. a\n\n    b\n\n2. c"),
        ("10. a\n\n    b", "\n10. a\n\n    b"),
        ("- a\n  - b\n    c", "\n- a\n\n    - b\n        c"),
        ("1. a\n\n   ```yaml\n   - b\n   ```", "\n1. a\n\n    ```yaml\n    - b\n    ```"),
        ("```yaml\n- a:\n  b:\n```", "```yaml\n- a:\n  b:\n```"),
    ],
)
def test_list_items_are_separated_and_indented_by_four_spaces(written, converted):
    assert github.on_page_markdown(written) == converted


def test_pipes_are_unescaped_only_in_tables():
    html = github.on_page_content(r"<td><code>a\|b</code></td><code>a\|b</code>")
    assert html == r"<td><code>a|b</code></td><code>a\|b</code>"


def test_navigation_follows_the_headings_of_the_index():
    lines = (
        "[a](x/a.md)",
        "## Common tasks",
        "[c](x/c.md)",
        "## Start",
        "[c](x/c.md#task) [b](y/b.md) [a](x/a.md) [d](../D.md)",
        "## Teams",
        "### Problems",
        "[c](x/c.md)",
        "## Without pages",
    )
    assert navigation.sections("\n".join(lines)) == [
        {"Start": ["y/b.md", "x/a.md"]},
        {"Teams": [{"Problems": ["x/c.md"]}]},
    ]


def groups(entries):
    """Yield a list of the navigation, and each list inside it."""
    yield entries
    for entry in entries:
        if isinstance(entry, dict):
            yield from groups(*entry.values())


def test_navigation_has_each_page_once_in_groups_of_at_most_twelve():
    found = list(groups(navigation.sections(text(DOCS / "README.md"))))
    listed = [DOCS / entry for group in found for entry in group if isinstance(entry, str)]
    assert sorted(listed) == sorted(DOCS.glob("*/*.md"))
    assert [group for group in found if len(group) > 12] == []


def test_generated_page_starts_with_its_title():
    assert navigation.on_page_markdown("<!-- Generated. -->\n\n# API\n") == "# API\n"

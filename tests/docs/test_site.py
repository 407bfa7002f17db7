"""The hooks of the manual's site that need no MkDocs. `make site-check` runs all of them."""

import pytest

from docgen.site import github, navigation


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


def test_navigation_has_each_page_once_in_the_order_of_the_index():
    index = "[a](start/a.md#task) [b](start/b.md) [a](start/a.md) [b](start/b.md) [c](../C.md)"
    assert navigation.sections(index) == {"Start": ["start/b.md", "start/a.md"]}


def test_generated_page_starts_with_its_title():
    assert navigation.on_page_markdown("<!-- Generated. -->\n\n# API\n") == "# API\n"

"""Makes Python-Markdown, which MkDocs uses, read a page as GitHub does."""

import re

from markdown_it import MarkdownIt

from docgen.markdown import slug

_INDENT = 4
_MARKER = re.compile(r"\S+ *")
_CELL = re.compile(r"<td.*?</td>")


def anchor(title: str, _separator: str) -> str:
    """Return GitHub's anchor for a heading."""
    return slug(title)


def on_page_markdown(markdown: str, **_: object) -> str:
    """Indent the content of each list item by four spaces, and put a blank line before the item.

    GitHub aligns that content with the text after the marker. Python-Markdown would end the list
    there, and it takes an item that directly follows a paragraph for more of that paragraph.
    """
    lines = markdown.split("\n")
    tokens = MarkdownIt().parse(markdown)
    items = [token.map for token in tokens if token.type == "list_item_open" and token.map]
    for first, end in items:
        marker = _MARKER.findall(lines[first])[0]
        padding = " " * (_INDENT - len(marker))
        for number in range(first + 1, end):
            if lines[number]:
                lines[number] = padding + lines[number]
        lines[first] = "\n" + lines[first]
    return "\n".join(lines)


def on_page_content(html: str, **_: object) -> str:
    """Unescape the pipes in table cells, where Python-Markdown keeps the backslash in code."""
    return _CELL.sub(lambda cell: cell[0].replace(r"\|", "|"), html)

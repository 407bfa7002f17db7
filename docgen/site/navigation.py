"""Derives the navigation from the index, so that the pages are listed only once."""

import re
from pathlib import Path
from typing import Any

_INDEX = "README.md"
_PAGE = re.compile(r"\]\((\w+/[\w-]+\.md)\)")
_LEADING_COMMENT = re.compile(r"\A<!--.*?-->\s*", re.S)


def sections(index: str) -> dict[str, list[str]]:
    """Return the pages that the index links to without an anchor, by folder and in its order."""
    pages: dict[str, list[str]] = {}
    for page in dict.fromkeys(_PAGE.findall(index)):
        title = Path(page).parent.name.capitalize()
        pages.setdefault(title, []).append(page)
    return pages


def on_config(config: dict[str, Any]) -> None:
    """Set the navigation."""
    index = Path(config["docs_dir"], _INDEX).read_text(encoding="utf-8")
    folders = [{title: pages} for title, pages in sections(index).items()]
    config["nav"] = [{"Contents": _INDEX}, *folders]


def on_page_markdown(markdown: str, **_: object) -> str:
    """Remove the comment above a generated page's heading, so that MkDocs finds the title."""
    return _LEADING_COMMENT.sub("", markdown)

"""Derives the navigation from the index, so that the pages are listed only once."""

import re
from pathlib import Path
from typing import Any

_INDEX = "README.md"
_SHORTCUTS = "Common tasks"
_PAGE = re.compile(r"\]\((\w+/[\w-]+\.md)\)")
_LEADING_COMMENT = re.compile(r"\A<!--.*?-->\s*", re.S)

Entry = str | dict[str, list["Entry"]]
"""The path of a page, or a group of entries under its title."""


def sections(index: str) -> list[Entry]:
    """Return the index's headings, each with the pages that it links to without an anchor."""
    return [entry for entry in _entries(index, "##") if isinstance(entry, dict)]


def _entries(text: str, marks: str) -> list[Entry]:
    introduction, *parts = text.split(f"\n{marks} ")
    entries: list[Entry] = _PAGE.findall(introduction)
    for part in parts:
        title = part.partition("\n")[0]
        group = _entries(part, f"{marks}#")
        if group and title != _SHORTCUTS:
            entries.append({title: group})
    return entries


def on_config(config: dict[str, Any]) -> None:
    """Set the navigation."""
    index = Path(config["docs_dir"], _INDEX).read_text(encoding="utf-8")
    config["nav"] = [{"Contents": _INDEX}, *sections(index)]


def on_page_markdown(markdown: str, **_: object) -> str:
    """Remove the comment above a generated page's heading, so that MkDocs finds the title."""
    return _LEADING_COMMENT.sub("", markdown)

"""Ranks Troubleshooting higher, so that a search for a message finds its fix."""

from mkdocs.structure.pages import Page

_BOOST = 4


def on_page_markdown(_markdown: str, page: Page, **_: object) -> None:
    """Set the boost here, because GitHub would display it as a page's front matter."""
    if page.file.name.startswith("troubleshooting"):
        page.meta["search"] = {"boost": _BOOST}

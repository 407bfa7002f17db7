"""Adds the files outside docs that the manual links to, such as the changelog and the examples."""

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel

from docgen import ROOT

_DOCS = ROOT / "docs"
_LINK = re.compile(r"(?<=\]\()[\w.][\w./-]*(?=[#)])")
_SHOWN_AS_IS = (".md", ".png", ".svg")


def _location(path: Path) -> str:
    """Return the path of a repository's file among the site's sources."""
    if path.is_relative_to(_DOCS):
        return str(path.relative_to(_DOCS))
    suffix = "" if path.suffix in _SHOWN_AS_IS else ".md"
    return f"repository/{path.relative_to(ROOT)}{suffix}"


def _content(path: Path) -> str | bytes:
    """Return a page or an image unchanged, and any other file as a page with one code block."""
    if path.suffix in _SHOWN_AS_IS:
        return path.read_bytes()
    language = path.suffix.removeprefix(".")
    text = path.read_text(encoding="utf-8")
    return f"# {path.relative_to(ROOT)}\n\n````{language}\n{text}\n````\n"


def _add(path: Path, files: Files, config: MkDocsConfig) -> None:
    file = File.generated(
        config, _location(path), content=_content(path), inclusion=InclusionLevel.NOT_IN_NAV
    )
    files.append(file)
    if path.suffix == ".md":
        _follow_links(path, files, config)


def _follow_links(page: Path, files: Files, config: MkDocsConfig) -> None:
    """Add the files that a page links to, and point its links at their place in the site."""

    def follow(link: re.Match[str]) -> str:
        target = (page.parent / link[0]).resolve()
        if not target.is_file() or not target.is_relative_to(ROOT):
            return link[0]  # MkDocs reports it
        if _location(target) not in files.src_uris:
            _add(target, files, config)
        return os.path.relpath(_location(target), Path(_location(page)).parent)

    file = files.src_uris[_location(page)]
    file.content_string = _LINK.sub(follow, file.content_string)


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Follow the links of every page."""
    for file in files.documentation_pages():
        _follow_links(_DOCS / file.src_uri, files, config)

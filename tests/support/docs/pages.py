"""Reads the documentation: its headings, links, code blocks and tables."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from docgen.markdown import slug

ROOT = Path(__file__).parents[3]
DOCS = ROOT / "docs"
CLOUDNATIVEPG = DOCS / "guides" / "cloudnativepg.md"
CRUNCHY_PGO = DOCS / "guides" / "crunchy-pgo.md"
DATABASES = DOCS / "guides" / "databases.md"
GITOPS = DOCS / "operate" / "gitops.md"
INGESTION = DOCS / "guides" / "druid.md"
INIT_SQL = DOCS / "guides" / "init-sql.md"
INSTALL = DOCS / "start" / "install.md"
KUSTOMIZE = DOCS / "operate" / "kustomize.md"
MANAGED_SERVICES = DOCS / "guides" / "managed-services.md"
METALOCAL = ROOT / "metalocal" / "README.md"
OPERATIONS = DOCS / "operate" / "operations.md"
POSTGRESQL = DOCS / "start" / "postgresql.md"
SHARED_SERVERS = DOCS / "guides" / "shared-servers.md"
TROUBLESHOOTING = DOCS / "operate" / "troubleshooting.md"
TRY = DOCS / "start" / "try.md"
UNINSTALL = DOCS / "operate" / "uninstall.md"
PREREQUISITES = "Install Metacontroller and External Secrets"
"""The section of INSTALL that uses the charts of other projects."""

_FENCE = re.compile(r"^( *)```(\w*)\n(.*?)^\1```$", re.M | re.S)
_SPAN = re.compile(r"`([^`]+)`")
_LINK = re.compile(r"\[[^\]]+\]\(([^)\s]+)\)")
_HEADING = re.compile(r"^#{1,6} (.+)$", re.M)


@dataclass(frozen=True, slots=True)
class Block:
    """A fenced block of code."""

    language: str
    text: str


@cache
def pages() -> tuple[Path, ...]:
    """Return every page."""
    return (*sorted(ROOT.glob("*.md")), *sorted(DOCS.rglob("*.md")), METALOCAL)


@cache
def text(page: Path) -> str:
    """Return the text of a page."""
    return page.read_text(encoding="utf-8")


def label(page: Path) -> str:
    """Return the path of a page relative to the repository root."""
    return str(page.relative_to(ROOT))


def blocks(page: Path, *languages: str) -> list[Block]:
    """Return the code blocks of a page in these languages, or all, without their indentation."""
    return fenced(text(page), *languages)


def fenced(source: str, *languages: str) -> list[Block]:
    """Return the code blocks of a part of a page."""
    found = []
    for indent, language, body in _FENCE.findall(source):
        if not languages or language in languages:
            lines = (line.removeprefix(indent) for line in body.splitlines())
            found.append(Block(language, "\n".join(lines) + "\n"))
    return found


@cache
def prose(page: Path) -> str:
    """Return a page without its code blocks."""
    return _FENCE.sub("", text(page))


def spans(page: Path) -> list[str]:
    """Return the inline code spans of a page."""
    return [" ".join(span.split()) for span in _SPAN.findall(prose(page))]


def code(page: Path) -> Iterator[str]:
    """Yield the inline code, and the shell and text blocks of a page."""
    yield from spans(page)
    yield from (block.text for block in blocks(page, "sh", "text"))


def links(page: Path) -> list[str]:
    """Return the link targets of a page."""
    return _LINK.findall(prose(page))


@cache
def headings(page: Path) -> tuple[str, ...]:
    """Return the headings of a page."""
    return tuple(_HEADING.findall(prose(page)))


def anchors(page: Path) -> list[str]:
    """Return the anchors of a page's headings."""
    return [slug(title) for title in headings(page)]


@cache
def section(page: Path, title: str) -> str:
    """Return a page from a heading to the next of the same or a higher level."""
    return part_of(text(page), title)


def part_of(source: str, title: str) -> str:
    """Return the first section with this heading in a part of a page."""
    start = re.search(rf"^(#+) {re.escape(title)}$", source, re.M)
    assert start is not None, title
    rest = source[start.end() :]
    # A comment in a block of code looks like a heading.
    blank = _FENCE.sub(lambda block: re.sub(r"[^\n]", " ", block[0]), rest)
    end = re.search(rf"^#{{1,{len(start[1])}}} ", blank, re.M)
    return rest[: end.start()] if end else rest


def sql_blocks(title: str) -> list[str]:
    """Return the SQL of a section of the manual."""
    return [block.text for block in fenced(section(page_with_heading(title), title), "sql")]


def commands(title: str, page: Path | None = None) -> list[str]:
    """Return the shell blocks of a section; `page` is needed if the title is ambiguous."""
    return [block.text for block in fenced(section(page or page_with_heading(title), title), "sh")]


def split_commands(script: str) -> list[str]:
    """Return the commands of a shell script: its lines, each with its continuation lines."""
    return re.findall(r"(?:.*\\\n)*.+\n", script)


def page_with_heading(title: str) -> Path:
    """Return the only page that has this heading."""
    (found,) = (page for page in pages() if title in headings(page))
    return found


def rows(part: str) -> list[list[str]]:
    """Return the cells of the body of every table in a part of a page."""
    lines = [line for line in part.splitlines() if line.startswith("|")]
    cells = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]
    rules = {index for index, line in enumerate(lines) if set(line) <= set("|- ")}
    return [row for index, row in enumerate(cells) if index not in rules and index + 1 not in rules]

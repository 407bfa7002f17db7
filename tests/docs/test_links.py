"""Pages, headings, files, make targets and commands named in the documentation exist."""

import re
from difflib import get_close_matches
from pathlib import Path

import pytest

from hooks.__main__ import main
from hooks.plugin.__main__ import main as plugin
from metalocal import cli as metalocal
from tests.support import history
from tests.support.docs import changelog
from tests.support.docs.pages import (
    DOCS,
    ROOT,
    anchors,
    code,
    label,
    links,
    pages,
    text,
)

_PATH = re.compile(r"(?<![\w./$:~-])([\w.-]+)((?:/[\w./*-]*\w)?)")
_TARGET = re.compile(r"\bmake ([a-z][\w-]*)")
_COMMAND = re.compile(
    r"(?m)(?:^|^\$ |-m |&& |\| |/bin/)(hooks|kubectl hooks|metalocal) ([a-z][\w-]*)"
)
_PROGRAMS = {"hooks": main, "kubectl hooks": plugin, "metalocal": metalocal.main}
_FOLDERS = (".ci", "bench", "charts", "crds", "docgen", "docs", "examples", "hooks", "hooks_demo")
_FOLDERS += ("metacontroller", "metalocal", "samples", "tests")
_FILES = ("Makefile", "Dockerfile", "LICENSE", "pyproject.toml", "requirements.txt", "README.md")
_FILES += ("CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")


def local_links(page: Path) -> list[str]:
    return [link for link in links(page) if "://" not in link]


@pytest.mark.parametrize("page", pages(), ids=label)
def test_local_links_resolve_to_page_and_anchor(page: Path) -> None:
    broken = []
    for link in local_links(page):
        file, _, anchor = link.partition("#")
        target = (page.parent / file).resolve() if file else page
        if not target.is_file() or (anchor and anchor not in anchors(target)):
            broken.append(link)
    assert broken == []


def link_targets() -> set[str]:
    """Return every page and heading, written as the product prints them."""
    sections = {f"{label(page)}#{anchor}" for page in pages() for anchor in anchors(page)}
    return sections | {label(page) for page in pages()}


def test_doc_links_in_code_and_manifests_resolve() -> None:
    shipped = ("charts", "crds", "examples", "hooks", "metacontroller", "samples")
    files = [file for name in shipped for file in (ROOT / name).rglob("*") if file.is_file()]
    named = {
        found
        for file in files
        if file.suffix in {".py", ".txt", ".yaml"}
        for found in re.findall(r"\bdocs/[\w/-]+\.md(?:#[\w-]+)?", file.read_text())
    }
    assert named
    assert named - link_targets() == set()


def test_links_that_releases_print_still_resolve() -> None:
    """Installed controllers, plugins, alerts and charts keep printing them."""
    printed = set(Path(__file__).with_name("released-links.txt").read_text().split())
    assert printed
    assert printed - link_targets() == set()


def test_each_release_has_the_same_headings() -> None:
    found = re.findall(r"^(#{2,3}) (.*)", (ROOT / "CHANGELOG.md").read_text(), re.M)
    outline = "".join(title if level == "###" else "|" for level, title in found)
    assert re.fullmatch(r"(\|(Upgrade steps)?(Added)?(Changed)?(Fixed)?(Security)?)+", outline)


def test_steps_of_each_release_are_in_the_phases_that_the_upgrade_page_names() -> None:
    page = text(DOCS / "operate/upgrade.md")
    for release in changelog.releases_after(history.OLDEST):
        phases = re.findall(r"^#### (.*)", release, re.M)
        assert phases == [each for each in changelog.PHASES if each in phases]
    assert tuple(re.findall(r'under "([^"]+)"', page)) == changelog.PHASES


@pytest.mark.parametrize("page", [each for each in pages() if each.stem != "CHANGELOG"], ids=label)
def test_anchors_are_unique_per_page(page: Path) -> None:
    found = anchors(page)
    assert sorted(set(found)) == sorted(found)


def missing_files(piece: str) -> list[str]:
    """Return the paths and patterns that resemble one in the repository, but match nothing."""
    return [
        first + rest
        for first, rest in _PATH.findall(piece)
        if get_close_matches(first, _FOLDERS if rest else _FILES, cutoff=0.85 if rest else 0.9)
        and not first.endswith(".io")  # the prefix of an annotation or a finalizer
        and not any(ROOT.glob(first + rest))
    ]


def unknown_commands(piece: str) -> list[str]:
    unknown = []
    for program, command in sorted(set(_COMMAND.findall(piece))):
        with pytest.raises(SystemExit) as ended:
            _PROGRAMS[program]([command, "--help"])
        unknown += [f"{program} {command}"] if ended.value.code else []
    return unknown


def test_misspelt_files_and_commands_are_detected() -> None:
    files = ["doc/install.md", "docs/instal.md", "Makefle", "CONTRIBUTNG.md"]
    assert missing_files(" ".join([*files, "docs/start/install.md", "team-a/orders"])) == files
    typed = "hooks adpot team-a\npython -m hooks why\n$ metalocal replya calls\nkubectl hooks serve"
    assert unknown_commands(typed) == ["hooks adpot", "kubectl hooks serve", "metalocal replya"]


def test_pattern_must_match_a_file() -> None:
    assert missing_files("docs/start/inst*.md docs/start/*.txt") == ["docs/start/*.txt"]


@pytest.mark.parametrize("page", pages(), ids=label)
def test_referenced_files_exist(page: Path) -> None:
    assert missing_files("\n".join(code(page))) == []


@pytest.mark.parametrize("page", pages(), ids=label)
def test_referenced_make_targets_exist(page: Path) -> None:
    targets = set(re.findall(r"^([a-z][\w-]*):", (ROOT / "Makefile").read_text(), re.M))
    named = {target for piece in code(page) for target in _TARGET.findall(piece)}
    assert named - targets == set()


@pytest.mark.parametrize("page", pages(), ids=label)
def test_referenced_commands_exist(page: Path) -> None:
    assert unknown_commands("\n".join(code(page))) == []


def test_index_links_to_every_page() -> None:
    index = DOCS / "README.md"
    linked = {index, *((DOCS / link).resolve() for link in local_links(index))}
    assert set(DOCS.rglob("*.md")) - linked == set()

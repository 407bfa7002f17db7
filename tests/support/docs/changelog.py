"""Reads the upgrade steps of the changelog, in which each release repeats the same headings."""

import re

from tests.support.docs.pages import ROOT, fenced, part_of, text

PHASES = ("Security first", "Before the upgrade", "After the upgrade", "For a rollback")


def releases_after(commit: str) -> list[str]:
    """Return the sections of the releases that follow the one with this commit, oldest first."""
    _, *sections = re.split(r"(?m)^## ", text(ROOT / "CHANGELOG.md"))
    (own,) = (index for index, each in enumerate(sections) if f"\nCommit {commit}" in each)
    return sections[:own][::-1]


def commands_of(phase: str, commit: str) -> list[str]:
    """Return the shell blocks of a phase for a user of this commit, from every later release."""
    releases = [each for each in releases_after(commit) if f"\n#### {phase}\n" in each]
    if phase == "For a rollback":
        releases.reverse()
    return [block.text for each in releases for block in fenced(part_of(each, phase), "sh")]

"""Selects tests by their tier, as docs/develop/testing.md describes.

By default, pytest runs the tests without a tier's marker, and all tests of a file that the command
line names. An option -m that names such a marker replaces this default. `.ci/run` narrows the
slow suites with --only and the lists in .ci/tests.
"""

import re
from pathlib import Path

import pytest

TIERS = ("e2e", "exhaustive", "release")


def pytest_addoption(parser):
    parser.addoption("--skip-release", action="store_true", help="leave out the tier release")
    parser.addoption("--only", type=Path, help="leave out the tests that this file does not list")


def read_list(path):
    """Return the directories, files and test functions that a file lists, one on each line."""
    return {line.partition("#")[0].strip() for line in path.read_text().splitlines()} - {""}


def _is_listed(item, listed):
    file = item.path.relative_to(item.config.rootpath)
    return bool(listed & {*map(str, file.parents), str(file), f"{file}::{item.originalname}"})


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem():
    """Apply the marker `variants`, which always leaves a case in the function's own tier."""
    made = yield
    if isinstance(made, list) and made:
        for marker in made[0].iter_markers("variants"):
            _mark_variants(made, *marker.args, **marker.kwargs)
    return made


def _mark_variants(cases, tier, keep=None):
    cases = [each for each in cases if not each.get_closest_marker(tier)]
    kept = [e for e in cases if re.search(keep, e.name.partition("[")[2])] if keep else cases[:1]
    assert kept, f"variants: no case matches {keep}"
    for each in set(cases) - set(kept):
        each.add_marker(tier)


def _is_default(config):
    return not re.search(rf"\b({'|'.join(TIERS)}|matrix)\b", config.option.markexpr)


def pytest_ignore_collect(collection_path, config):
    """Save every worker from importing the end-to-end suites. Named paths are never ignored."""
    return (_is_default(config) and collection_path == config.rootpath / "tests" / "e2e") or None


def pytest_collection_modifyitems(config, items):
    start = config.invocation_params.dir
    named = {(start / each.partition("::")[0]).resolve() for each in config.args}
    skipped = TIERS if _is_default(config) else ("release",) * config.option.skip_release
    dropped = {
        each
        for each in items
        if each.path not in named and any(map(each.get_closest_marker, skipped))
    }
    if config.option.only:
        listed = read_list(config.option.only)
        dropped |= {each for each in items if not _is_listed(each, listed)}
    config.hook.pytest_deselected(items=list(dropped))
    items[:] = [each for each in items if each not in dropped]
    if hasattr(config, "workerinput") and not config.option.matrix:
        # The modules without servers are short, so the workers end together if those come last.
        slow = {each.path for each in items if each.get_closest_marker("servers")}
        items.sort(key=lambda each: each.path not in slow)

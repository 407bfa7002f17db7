"""The whole program with real servers behind it, and people who do not trust each other."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hooks_demo.world import started
from tests.demo.test_life import Live, shared


@pytest.fixture(scope="session")
def shared_env(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Live]:
    """One program and one shared server for all attackers; every test has names of its own."""
    directory = tmp_path_factory.mktemp("env")
    with started(directory, live=False, CONNECT_KEEPERS="exporter") as world:
        made = Live(world)
        made.apply(shared())
        yield made

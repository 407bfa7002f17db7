"""Fixtures: the complete controller with real servers and mutually untrusted users."""

from collections.abc import Iterator

import pytest

from hooks_demo.sandbox import started
from tests.support.demo import DemoEnvironment, shared


@pytest.fixture(scope="session")
def shared_env(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DemoEnvironment]:
    """One controller and one server for all tests, each of which uses its own names."""
    directory = tmp_path_factory.mktemp("env")
    with started(directory, live=False, CONNECT_KEEPERS="exporter") as sandbox:
        environment = DemoEnvironment(sandbox)
        environment.apply(shared())
        yield environment

"""A Druid and a namespace for each test."""

from collections.abc import Iterator

import pytest

from tests.support.druid.environment import IngestionEnvironment


@pytest.fixture
def env() -> Iterator[IngestionEnvironment]:
    with IngestionEnvironment() as environment:
        yield environment

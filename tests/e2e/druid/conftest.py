"""Fixtures for ingestions on a real Druid."""

import secrets
from collections.abc import Iterator

import pytest

from tests.e2e.druid.source import HeldSource
from tests.e2e.druid.specs import ROWS
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.kafka import KafkaBroker
from tests.support.druid.real.server import DruidServer


@pytest.fixture
def server(real_druid: DruidServer) -> DruidServer:
    return real_druid


@pytest.fixture(scope="session")
def kafka(
    shared_druid: DruidServer,  # noqa: ARG001  it stops with its Druid
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[KafkaBroker]:
    with KafkaBroker(tmp_path_factory.mktemp("kafka")) as broker:
        yield broker


@pytest.fixture
def env(server: DruidServer) -> RealIngestionEnvironment:
    return RealIngestionEnvironment(druid=server)


@pytest.fixture
def datasource() -> str:
    """A unique datasource name."""
    return f"docks_{secrets.token_hex(4)}"


@pytest.fixture
def held() -> Iterator[HeldSource]:
    """An input source that serves its rows when the test releases it."""
    with HeldSource(ROWS) as source:
        yield source

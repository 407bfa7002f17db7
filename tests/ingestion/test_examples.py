"""Objects like those that druid-operator publishes work as they are."""

from collections.abc import Iterator

import pytest

from hooks.shared.manifests import Manifest
from hooks_demo.druid.server import Behaviour
from tests.support.druid.environment import NAMESPACE, IngestionEnvironment
from tests.support.druid.examples import BATCHES, STREAMS, example, router
from tests.support.manifests.files import problems, schema, unknown_fields


@pytest.fixture(params=["27.0.0", "33.0.0"])
def env(request: pytest.FixtureRequest) -> Iterator[IngestionEnvironment]:
    with IngestionEnvironment(Behaviour(version=request.param)) as found:
        found.routers = [router(NAMESPACE)]
        yield found


def apply_example(env: IngestionEnvironment, ingestion: Manifest) -> None:
    """Create the object, assert that the CRD accepts all of its fields, and reconcile it."""
    created = env.make()
    created["spec"] = example(ingestion)
    assert problems(created) == []
    assert unknown_fields(created, schema("DruidIngestion")) == []
    env.settle()


@pytest.mark.parametrize("name", BATCHES)
def test_druid_operator_batch_example_succeeds(env: IngestionEnvironment, name: str) -> None:
    apply_example(env, BATCHES[name])
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")


@pytest.mark.parametrize("name", STREAMS)
def test_druid_operator_stream_example_runs_with_compaction_and_rules(
    env: IngestionEnvironment, name: str
) -> None:
    apply_example(env, STREAMS[name])
    assert env.condition() == ("True", "SupervisorRunning")
    assert list(env.druid.supervisors) == ["lift-loads"]
    assert env.druid.coordinator.rules["lift-loads"] == STREAMS[name]["rules"]
    assert list(env.druid.coordinator.compaction) == ["lift-loads"]

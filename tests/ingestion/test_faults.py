"""The final state is the same when any write is interrupted, lost, rejected or duplicated.

A run without faults counts the writes of a scenario. Each write then fails in each way.
"""

import functools
import inspect
import json
from collections.abc import Callable

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import DruidUnavailable
from hooks_demo.druid.specs import supervisor
from tests.support.druid.environment import (
    BATCH,
    KAFKA,
    SQL,
    A,
    B,
    IngestionEnvironment,
    edited,
    text_of,
)
from tests.support.faults import FAULTS, READS, Fault, FaultInjector, Killed

RULES = [{"type": "loadForever", "tieredReplicants": {"_default_tier": 1}}]


def test_every_port_method_is_classified_as_read_or_write() -> None:
    methods = {
        name
        for name, _ in inspect.getmembers(Cluster, inspect.isfunction)
        if not name.startswith("_")
    }
    assert methods - READS == {
        "submit",
        "shut_down",
        "suspend",
        "resume",
        "terminate",
        "set_compaction",
        "delete_compaction",
        "set_rules",
    }


def finish(env: IngestionEnvironment) -> None:
    """Let the running tasks succeed and the supervisors start, then sync."""
    for id_ in env.running:
        env.druid.tasks.succeed(id_)
    env.druid.supervisors.settle()
    env.settle()


def other_stream(name: str) -> str:
    return edited(KAFKA, "spec", "dataSchema", "dataSource", value=name)


def batch(env: IngestionEnvironment) -> None:
    env.make(BATCH, ingestion={"rules": RULES, "compaction": {"skipOffsetFromLatest": "P1D"}})


def sql(env: IngestionEnvironment) -> None:
    env.make(SQL, "sql")


def explicit_id(env: IngestionEnvironment) -> None:
    env.make(text_of(9))


def update(env: IngestionEnvironment) -> None:
    env.start(A)
    env.edit(B)


def stream(env: IngestionEnvironment) -> None:
    env.make(KAFKA, "kafka")


def stream_update(env: IngestionEnvironment) -> None:
    stream(env)
    env.settle()
    env.edit(edited(KAFKA, "spec", "ioConfig", "taskDuration", value="PT10M"))


def stream_moved(env: IngestionEnvironment) -> None:
    stream(env)
    env.settle()
    env.edit(other_stream("clicks_2"))


def stream_suspended(env: IngestionEnvironment) -> None:
    stream(env)
    env.settle()
    env.edit(suspend=True)


def stream_resumed(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka", suspend=True)
    env.edit(suspend=False)


def deleted_batch(env: IngestionEnvironment) -> None:
    batch(env)
    env.settle()
    env.delete()


def deleted_stream(env: IngestionEnvironment) -> None:
    stream(env)
    env.settle()
    env.delete()


Scenario = Callable[[IngestionEnvironment], None]
SCENARIOS: dict[Scenario, tuple[str, ...]] = {
    batch: ("submit", "set_rules", "set_compaction"),
    sql: ("submit",),
    explicit_id: ("submit",),
    update: ("shut_down", "submit"),
    stream: ("submit",),
    stream_update: ("submit",),
    stream_moved: ("submit", "terminate"),
    stream_suspended: ("suspend",),
    stream_resumed: ("resume",),
    deleted_batch: ("shut_down", "delete_compaction"),
    deleted_stream: ("terminate",),
}
CASES = [(scenario, at) for scenario, writes in SCENARIOS.items() for at in range(len(writes))]


def sync_once(env: IngestionEnvironment, injector: FaultInjector) -> None:
    """Sync with a fault; a killed request has no response."""
    try:
        env.sync(wrap=injector.services)
    except Killed:
        env.wait(2)


def run_scenario(env: IngestionEnvironment, scenario: Scenario, injector: FaultInjector) -> None:
    """Set up a scenario, sync with faults, and then without faults until it is complete."""
    scenario(env)
    for _ in range(6):
        if "load" in env.parents:
            sync_once(env, injector)
            env.wait(10)
    for _ in range(4):
        if "load" in env.parents:
            env.wait(200)
            env.settle()
    if "load" in env.parents:
        finish(env)


def final_state(env: IngestionEnvironment) -> object:
    """Return the final state, without what may differ between runs: times and request counts."""
    druid = env.druid
    kept = {
        "tasks": {task.id: task.state for task in druid.tasks.values()},
        "supervisors": {one.id: one.spec for one in druid.supervisors.values()},
        "compaction": druid.coordinator.compaction,
        "rules": {name: rules for name, rules in druid.coordinator.rules.items() if rules},
    }
    if "load" not in env.parents:
        return kept
    status = env.status()
    history = [(entry["id"], entry["state"]) for entry in status["history"]]
    return kept | {"conditions": env.conditions(), "taskId": status["taskId"], "history": history}


@functools.cache
def run_without_faults(scenario: Scenario) -> object:
    """Return the final state of a scenario without faults."""
    with IngestionEnvironment() as env:
        run_scenario(env, scenario, FaultInjector())
        return final_state(env)


@pytest.mark.exhaustive
@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.__name__)
def test_fault_cases_cover_every_write_of_scenario(
    env: IngestionEnvironment, scenario: Scenario
) -> None:
    injector = FaultInjector()
    run_scenario(env, scenario, injector)
    assert tuple(injector.writes) == SCENARIOS[scenario]


@pytest.mark.exhaustive
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize(
    ("scenario", "at"), CASES, ids=[f"{scenario.__name__}-{at}" for scenario, at in CASES]
)
def test_fault_at_any_write_converges_to_same_state(
    scenario: Scenario, at: int, fault: Fault
) -> None:
    with IngestionEnvironment() as env:
        injector = FaultInjector(fault, at, error=DruidUnavailable)
        run_scenario(env, scenario, injector)
        assert len(injector.writes) > at
        actual = final_state(env)
        expected = run_without_faults(scenario)
        assert actual == expected
        tasks = [one.id for one in env.druid.submissions if one.endpoint != "supervisor"]
        assert len(set(tasks)) == len(tasks)


@settings(
    deadline=None,
    suppress_health_check=list(HealthCheck),
)
@given(
    steps=st.lists(
        st.sampled_from([A, B, "suspend", "go on", "finish", "fail", "lose", "delete"]),
        min_size=2,
        max_size=5,
    ),
    at=st.integers(0, 4),
    fault=st.sampled_from(FAULTS),
)
def test_no_sequence_causes_concurrent_or_duplicate_tasks(
    steps: list[str], at: int, fault: Fault
) -> None:
    with IngestionEnvironment() as env:
        injector = FaultInjector(fault, at, error=DruidUnavailable)
        env.make(A)
        for step in steps:
            perform(env, step)
            for _ in range(3):
                if "load" in env.parents:
                    sync_once(env, injector)
                    env.wait(70)
                    assert len(env.running) <= 1
        assert len(set(env.runs)) == len(env.runs)
        for _ in range(5):
            if "load" in env.parents:
                env.wait(200)
                env.settle()
        assert len(env.running) <= ("load" in env.parents)


def perform(env: IngestionEnvironment, step: str) -> None:
    """Perform one step of a random sequence."""
    if "load" not in env.parents:
        return
    match step:
        case "suspend" | "go on":
            env.edit(suspend=step == "suspend")
        case "finish" | "fail" | "lose":
            for id_ in env.running:
                if step == "finish":
                    env.druid.tasks.succeed(id_)
                elif step == "fail":
                    env.druid.tasks.fail(id_, "no luck")
                else:
                    env.parents["load"].pop("status", None)
        case "delete":
            env.delete()
        case text:
            env.edit(text)


def duration(text: str) -> str:
    return edited(KAFKA, "spec", "ioConfig", "taskDuration", value=text)


STREAM_STEPS = {
    "ten minutes": duration("PT10M"),
    "an hour": duration("PT1H"),
    "moved": other_stream("clicks_2"),
    "back": KAFKA,
}


@pytest.mark.exhaustive
@settings(deadline=None, suppress_health_check=list(HealthCheck))
@given(
    steps=st.lists(
        st.sampled_from([*STREAM_STEPS, "suspend", "go on", "terminated by hand"]),
        min_size=1,
        max_size=5,
    ),
    at=st.integers(0, 4),
    fault=st.sampled_from(FAULTS),
    looks=st.integers(1, 3),
)
def test_every_sequence_converges_to_desired_supervisor(
    steps: list[str], at: int, fault: Fault, looks: int
) -> None:
    with IngestionEnvironment() as env:
        injector = FaultInjector(fault, at, error=DruidUnavailable)
        env.make(KAFKA, "kafka", drift="Restore")
        for step in steps:
            if step in STREAM_STEPS:
                env.edit(STREAM_STEPS[step])
            elif step == "terminated by hand":
                env.terminate_by_hand()
            else:
                env.edit(suspend=step == "suspend")
            for _ in range(looks):
                sync_once(env, injector)
                env.wait(5)
        for _ in range(15):
            env.sync()
            env.wait(60)
            env.druid.supervisors.settle()
        env.settle()
        spec = env.parents["load"]["spec"]
        (only,) = env.druid.supervisors.values()
        other = supervisor(json.loads(spec["ingestion"]["spec"]), own_id="")
        assert only.suspended is spec["suspend"]
        assert only.spec["ioConfig"]["taskDuration"] == other["ioConfig"]["taskDuration"]
        assert only.id == other["dataSchema"]["dataSource"]
        assert env.condition().status == "True"

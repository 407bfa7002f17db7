"""The runner treats hooks as Metacontroller does, including its harmful behaviour."""

import threading
from typing import TYPE_CHECKING

import pytest

from hooks.shared.manifests import Manifest
from metalocal.cluster.kinds import CONFIG_MAP
from metalocal.metacontroller.config import BadController, read
from metalocal.metacontroller.events import SyncStarted, WriteCompleted
from metalocal.metacontroller.runner import ApplyStrategy, Runner
from metalocal.metacontroller.state import NotSettled, SyncError
from metalocal.tests.composite import controller
from metalocal.tests.helpers import (
    PART,
    THING,
    HookResponse,
    RunnerEnvironment,
    config_map,
    owned,
    part,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from metalocal.cluster.interface import Change


@pytest.fixture
def env() -> Iterator[RunnerEnvironment]:
    environment = RunnerEnvironment(controller)
    yield environment
    environment.close()


def orphan(obj: Manifest, **labels: str) -> Manifest:
    return obj | {"metadata": {"namespace": "a", "labels": labels} | obj["metadata"]}


def owners(obj: Manifest) -> list[str]:
    return [reference["uid"] for reference in obj["metadata"].get("ownerReferences", ())]


def test_request_has_all_keys_and_empty_group_per_kind(env: RunnerEnvironment) -> None:
    thing = env.thing()
    rule = {"apiVersion": "v1", "resource": "secrets", "namespace": "b", "names": ["x"]}
    env.set_response("customize", {"relatedResources": [rule]})
    env.runner("sync", "customize").settle()
    manifest = controller("sync", "customize")
    assert env.hooks.requests_to("customize") == [{"controller": manifest, "parent": thing}]
    assert env.hooks.requests_to("sync")[0] == {
        "controller": manifest,
        "parent": thing,
        "children": {"ConfigMap.v1": {}, "Part.example.com/v1": {}},
        "related": {"Secret.v1": {}},
        "finalizing": False,
    }


def test_runner_reports_sync_triggers_and_child_writes(env: RunnerEnvironment) -> None:
    env.thing()
    env.set_response("sync", {"children": [part()]})
    events = env.events
    env.runner().settle()
    env.cluster.delete(PART, "a", "p")
    env.runner().settle()
    assert [event.why for event in events if isinstance(event, SyncStarted)] == [
        ("Metacontroller started",),
        ("Part p was created", "it has a new status"),
        ("Part p was deleted",),
        ("Part p was created",),
    ]
    assert [
        event.what
        for event in events
        if isinstance(event, WriteCompleted) and event.part == "child"
    ] == [
        "created Part p",
        "created Part p",
    ]


def test_sync_coalesces_all_triggers_before_it_starts(env: RunnerEnvironment) -> None:
    env.thing()
    env.set_response("sync", {"children": [part()]})
    runner = env.runner()
    runner.settle()
    process = runner._running()  # noqa: SLF001  between a worker's two steps
    env.change(THING, "t", spec={"size": 2})
    item = process.next(0)
    env.cluster.delete(PART, "a", "p")
    env.events.clear()
    process.process(item)
    runner.settle()
    reasons = [event.why for event in env.events if isinstance(event, SyncStarted)]
    assert reasons[0] == ("it was changed", "Part p was deleted")
    assert [why for why in reasons[1:] if "Part p was deleted" in why or not why] == []


def test_request_carries_bearer_token(env: RunnerEnvironment) -> None:
    env.thing()
    env.runner().settle()
    assert env.hooks.tokens == {"Bearer token-1"}


def test_concurrent_status_write_is_overwritten(env: RunnerEnvironment) -> None:
    def hook(_: Manifest) -> HookResponse:
        live = env.get(THING, "t")
        if "status" not in live:
            env.cluster.replace_status(live | {"status": {"phase": "Theirs"}})
        return {"status": {"phase": "Ours"}}

    env.set_response("sync", hook)
    env.thing()
    env.runner().settle()
    assert env.get(THING, "t")["status"]["phase"] == "Ours"


def _labelled(label: str) -> Manifest:
    selector = {"matchLabels": {label: "yes"}}
    return {"apiVersion": "example.com/v1", "resource": "things", "labelSelector": selector}


@pytest.mark.parametrize("strategy", ["dynamic-apply", "server-side-apply"])
def test_full_resync_writes_nothing(env: RunnerEnvironment, strategy: ApplyStrategy) -> None:
    env.strategy = strategy
    children = [part(), config_map(v="1")]
    env.set_response("sync", {"status": {"phase": "Up"}, "children": children})
    env.thing()
    env.thing("u", "b")
    runner = env.runner("sync", "finalize")
    runner.settle()
    before = runner.statistics.writes
    runner.resync()
    syncs = runner.settle()
    assert syncs == 2
    assert runner.statistics.writes == before
    assert runner.statistics.of("a", "t") == {"sync": 3, "parent": 1, "child": 2, "status": 1}


def test_counter_in_status_causes_hot_loop(env: RunnerEnvironment) -> None:
    numbers = iter(range(1000))
    env.set_response("sync", lambda _: {"status": {"phase": str(next(numbers))}})
    env.thing()
    with pytest.raises(NotSettled, match="more than 20 syncs, the last of Thing a/t"):
        env.runner().settle(20)


def test_only_matching_orphans_are_adopted(env: RunnerEnvironment) -> None:
    thing = env.thing()
    other = env.thing("other")
    uid = thing["metadata"]["uid"]
    mine = {"controller-uid": uid}
    env.cluster.create(owned(part("owned"), thing, **mine))
    env.cluster.create(owned(part("unlabelled"), thing))
    env.cluster.create(orphan(part("adopted"), **mine))
    env.cluster.create(orphan(part("stranger")))
    env.cluster.create(owned(part("others"), other, **mine))
    elsewhere = orphan(part("elsewhere"), **mine)
    elsewhere["metadata"]["namespace"] = "b"
    env.cluster.create(elsewhere)
    env.set_response("sync", (503, {}, ""))
    with pytest.raises(SyncError):
        env.runner().sync(THING, "a", "t")
    seen = env.hooks.requests_to("sync")[0]["children"]["Part.example.com/v1"]
    assert sorted(seen) == ["a/adopted", "a/owned"]
    found = {obj["metadata"]["name"]: owners(obj) for obj in env.cluster.list(PART)}
    assert found == {
        "adopted": [uid],
        "elsewhere": [],
        "others": [other["metadata"]["uid"]],
        "owned": [uid],
        "stranger": [],
        "unlabelled": [],
    }


def test_children_in_finalized_response_are_not_created(env: RunnerEnvironment) -> None:
    changes: list[str] = []

    def note(change: Change, obj: Manifest, /) -> None:
        changes.append(f"{change} {obj['kind']}")

    env.set_response("finalize", {"finalized": True, "children": [part()]})
    env.thing()
    env.runner("sync", "finalize").settle()
    unsubscribe = env.cluster.subscribe(note)
    env.cluster.delete(THING, "a", "t")
    env.runner().settle()
    unsubscribe()
    assert changes == ["MODIFIED Thing", "DELETED Thing"]
    assert env.errors() == []


def test_deselected_parent_is_finalized_and_children_are_applied(
    env: RunnerEnvironment,
) -> None:
    env.thing(labels={"chosen": "yes"})
    runner = env.runner("sync", "finalize", parentResource=_labelled("chosen"))
    runner.settle()
    env.set_response("finalize", {"finalized": True, "children": [part()]})
    meta = env.get(THING, "t")["metadata"]
    env.change(THING, "t", metadata={**meta, "labels": {}})
    runner.settle()
    sent = env.hooks.requests_to("finalize")
    assert [body["finalizing"] for body in sent] == [True]
    assert "deletionTimestamp" not in sent[0]["parent"]["metadata"]
    assert "finalizers" not in env.get(THING, "t")["metadata"]
    assert env.names(PART) == ["p"]


def rules(env: RunnerEnvironment, *rules: Manifest) -> Runner:
    env.set_response("customize", {"relatedResources": list(rules)})
    return env.runner("sync", "customize")


def test_related_object_create_update_and_delete_trigger_sync(env: RunnerEnvironment) -> None:
    rule = {"apiVersion": "v1", "resource": "configmaps", "namespace": "b", "names": ["x"]}
    env.thing()
    runner = rules(env, rule)
    runner.settle()
    meta = {"namespace": "b", "name": "x"}
    created = env.cluster.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta})
    syncs = runner.settle()
    assert syncs == 1
    env.cluster.replace(created | {"data": {"k": "v"}})
    syncs = runner.settle()
    assert syncs == 1
    env.cluster.delete(CONFIG_MAP, "b", "x")
    syncs = runner.settle()
    assert syncs == 1
    meta["name"] = "y"
    env.cluster.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta})
    syncs = runner.settle()
    assert syncs == 0


def test_customize_response_is_cached_until_expiry_or_spec_change(env: RunnerEnvironment) -> None:
    env.thing()
    runner = rules(env)
    runner.settle()
    runner.resync()
    runner.settle()
    assert len(env.hooks.requests_to("customize")) == 1
    env.change(THING, "t", spec={"size": 2})
    runner.settle()
    assert len(env.hooks.requests_to("customize")) == 2
    runner.settle(within=1201)
    runner.resync()
    runner.settle()
    assert len(env.hooks.requests_to("customize")) == 3


def test_resync_after_seconds_triggers_one_sync(env: RunnerEnvironment) -> None:
    responses: Iterator[Manifest] = iter([{"resyncAfterSeconds": 30.5}, {}, {}])
    env.set_response("sync", lambda _: next(responses))
    env.thing()
    runner = env.runner()
    syncs = runner.settle()
    assert syncs == 2
    syncs = runner.settle(within=30)
    assert syncs == 0
    syncs = runner.settle(within=1)
    assert syncs == 1


def test_resync_period_triggers_sync_of_all_parents(env: RunnerEnvironment) -> None:
    env.thing()
    env.thing("u")
    runner = env.runner(resyncPeriodSeconds=60)
    runner.settle()
    syncs = runner.settle(within=59)
    assert syncs == 0
    syncs = runner.settle(within=121)
    assert syncs == 6


def test_failed_sync_backs_off_but_change_syncs_immediately(env: RunnerEnvironment) -> None:
    env.set_response("sync", (500, {}, ""))
    env.thing()
    runner = env.runner(resyncPeriodSeconds=1800)
    syncs = runner.settle()
    assert syncs == 1
    syncs = runner.settle(within=0.08)
    assert syncs == 4
    syncs = runner.settle(within=1000)
    assert syncs == 13
    env.set_response("sync", {"status": {"phase": "Up"}})
    env.change(THING, "t", spec={"size": 2})
    runner.settle()
    assert env.get(THING, "t")["status"] == {"phase": "Up", "observedGeneration": 2}


def test_429_honours_retry_after_without_error_event(env: RunnerEnvironment) -> None:
    env.set_response("sync", (429, {"Retry-After": "7"}, ""))
    env.thing()
    runner = env.runner()
    syncs = runner.settle()
    assert syncs == 1
    syncs = runner.settle(within=6)
    assert syncs == 0
    syncs = runner.settle(within=1)
    assert syncs == 1
    assert env.errors() == []


def test_ignore_status_changes_suppresses_sync(env: RunnerEnvironment) -> None:
    env.set_response("sync", {"status": {"phase": "Up"}})
    parent = {"apiVersion": "example.com/v1", "resource": "things", "ignoreStatusChanges": True}
    env.thing()
    syncs = env.runner(parentResource=parent).settle()
    assert syncs == 1


def test_stale_parent_is_sent_once_then_resynced(env: RunnerEnvironment) -> None:
    env.set_response(
        "sync", lambda request: {"status": {"phase": str(request["parent"]["spec"]["size"])}}
    )
    env.thing()
    runner = env.runner()
    runner.settle()
    env.change(THING, "t", spec={"size": 2})
    runner.fault_injector.inject("stale_parent")
    runner.settle()
    sizes = [body["parent"]["spec"]["size"] for body in env.hooks.requests_to("sync")]
    assert sizes == [1, 1, 1, 2, 2]
    assert env.get(THING, "t")["status"] == {"phase": "2", "observedGeneration": 2}


def test_stale_child_cache_causes_no_error_or_change(env: RunnerEnvironment) -> None:
    env.set_response("sync", {"children": [part()]})
    env.thing()
    runner = env.runner()
    runner.settle()
    created = env.get(PART, "p")
    runner.fault_injector.inject("stale_children")
    runner.resync()
    runner.settle()
    seen = [sorted(b["children"]["Part.example.com/v1"]) for b in env.hooks.requests_to("sync")]
    assert seen == [[], ["a/p"], [], ["a/p"]]
    assert env.get(PART, "p") == created
    assert env.errors() == []


def test_duplicate_call_fault_sends_same_request_twice(env: RunnerEnvironment) -> None:
    env.thing()
    env.runner().fault_injector.inject("duplicate_call")
    env.runner().settle()
    first, second, *_ = env.hooks.requests_to("sync")
    assert first == second


def test_sync_is_retried_after_lost_response(env: RunnerEnvironment) -> None:
    env.set_response("sync", {"children": [part()]})
    env.thing()
    runner = env.runner()
    runner.fault_injector.inject("lost_response")
    syncs = runner.settle()
    assert syncs == 1
    assert env.names(PART) == []
    runner.settle(within=1)
    assert env.names(PART) == ["p"]
    assert env.errors() == ["Sync error: sync hook failed: http error: Client.Timeout exceeded"]


def test_hook_timeout_fails_sync(env: RunnerEnvironment) -> None:
    hold = threading.Event()

    def slow(_: Manifest) -> HookResponse:
        hold.wait()
        return {}

    env.set_response("sync", slow)
    env.thing()
    webhook = {"url": "http://hooks.example/sync?rev=1", "timeout": "50ms"}
    runner = env.runner(hooks={"sync": {"version": "v2", "webhook": webhook}})
    env.set_response("sync?rev=1", slow)
    try:
        with pytest.raises(SyncError, match="no response within"):
            runner.sync(THING, "a", "t")
    finally:
        hold.set()


@pytest.mark.parametrize("strategy", ["dynamic-apply", "server-side-apply"])
def test_restart_resyncs_without_changing_objects(
    env: RunnerEnvironment, strategy: ApplyStrategy
) -> None:
    env.strategy = strategy
    env.set_response("sync", {"status": {"phase": "Up"}, "children": [part()]})
    env.thing()
    runner = env.runner("sync", "customize")
    runner.settle()
    thing_before = env.get(THING, "t")
    part_before = env.get(PART, "p")
    runner.restart()
    syncs = runner.settle()
    assert syncs == 1
    assert env.get(THING, "t") == thing_before
    assert env.get(PART, "p") == part_before
    assert len(env.hooks.requests_to("customize")) == 2


def test_started_runner_syncs_in_background(env: RunnerEnvironment) -> None:
    ready = threading.Event()

    def note(_: Change, obj: Manifest, /) -> None:
        if obj.get("status", {}).get("phase") == "Up":
            ready.set()

    env.set_response("sync", {"status": {"phase": "Up"}, "children": [part()]})
    env.cluster.subscribe(note)
    runner = env.runner()
    runner.start()
    env.thing()
    assert ready.wait(120), "the runner hangs"
    runner.stop()
    assert env.names(PART) == ["p"]


@pytest.mark.parametrize(
    ("change", "why"),
    [
        pytest.param({"hooks": {}}, "no sync hook", id="no-hook"),
        pytest.param({"hooks": {"sync": {"version": "v3"}}}, "unknown version v3", id="version"),
        pytest.param(
            {"childResources": [{"apiVersion": "v1", "resource": "unicorns"}]},
            "can't find",
            id="kind",
        ),
    ],
)
def test_invalid_controller_is_rejected(env: RunnerEnvironment, change: Manifest, why: str) -> None:
    with pytest.raises(BadController, match=why):
        read(controller("sync", **change), env.cluster)

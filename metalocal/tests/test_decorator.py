"""The runner treats the hooks of a DecoratorController as Metacontroller does."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from hooks.shared.manifests import LAST_APPLIED, Manifest
from metalocal.cluster.kinds import CONFIG_MAP
from metalocal.metacontroller.queue import Time
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.webhook import HookConnection
from metalocal.tests.decorator import controller
from metalocal.tests.helpers import PART, THING, RunnerEnvironment, owned

if TYPE_CHECKING:
    from collections.abc import Iterator

FINALIZER = "metacontroller.io/decoratorcontroller-things"
SIGNED = "metacontroller.k8s.io/decorator-controller"


@pytest.fixture
def env() -> Iterator[RunnerEnvironment]:
    environment = RunnerEnvironment(controller)
    yield environment
    environment.close()


def config_map(name: str = "c", **fields: Any) -> Manifest:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}} | fields


def requested_parents(env: RunnerEnvironment) -> list[str]:
    return [request["object"]["metadata"]["name"] for request in env.hooks.requests_to("sync")]


def test_sync_request_contains_object_attachments_and_related(env: RunnerEnvironment) -> None:
    rule = {"apiVersion": "example.com/v1", "resource": "parts", "namespace": "a"}
    env.set_response("customize", {"relatedResources": [rule]})
    part = env.thing("p", kind=PART)
    env.set_response("sync", {"attachments": [config_map()]})
    env.runner("sync", "customize")
    thing = env.thing()

    env.runner().settle()

    created = env.get(CONFIG_MAP, "c")
    assert env.hooks.requests_to("customize") == [
        {"controller": controller("sync", "customize"), "parent": thing}
    ]
    assert env.hooks.requests_to("sync")[-1] == {
        "controller": controller("sync", "customize"),
        "object": thing,
        "attachments": {"ConfigMap.v1": {"a/c": created}},
        "related": {"Part.example.com/v1": {"a/p": part}},
        "finalizing": False,
    }


@pytest.mark.parametrize(
    ("rule", "chosen"),
    [
        pytest.param(
            {"labelSelector": {"matchLabels": {"on": "yes"}}}, ["both", "label"], id="label"
        ),
        pytest.param(
            {"annotationSelector": {"matchAnnotations": {"on": "yes"}}},
            ["both", "note"],
            id="annotation",
        ),
        pytest.param(
            {
                "labelSelector": {"matchLabels": {"on": "yes"}},
                "annotationSelector": {"matchAnnotations": {"on": "yes"}},
            },
            ["both"],
            id="label-and-annotation",
        ),
    ],
)
def test_objects_are_selected_by_labels_and_annotations(
    env: RunnerEnvironment, rule: Manifest, chosen: list[str]
) -> None:
    on = {"on": "yes"}
    env.thing("both", labels=on, annotations=on)
    env.thing("label", labels=on)
    env.thing("note", annotations=on)
    env.thing("neither")

    resource = {"apiVersion": "example.com/v1", "resource": "things"}
    env.runner(resources=[resource | rule]).settle()

    assert sorted(set(requested_parents(env))) == chosen


def test_each_resource_kind_uses_its_own_selector(env: RunnerEnvironment) -> None:
    things = {"apiVersion": "example.com/v1", "resource": "things"}
    parts = things | {"resource": "parts", "labelSelector": {"matchLabels": {"on": "yes"}}}
    env.runner(resources=[things, parts])
    env.thing("same")
    env.thing("same", kind=PART)
    env.thing("other", kind=PART, labels={"on": "yes"})

    env.runner().settle()

    objects = [request["object"] for request in env.hooks.requests_to("sync")]
    found = {(one["kind"], one["metadata"]["name"]) for one in objects}
    assert sorted(found) == [("Part", "other"), ("Thing", "same")]


def test_attachment_has_owner_reference_and_controller_annotation(env: RunnerEnvironment) -> None:
    env.set_response("sync", {"attachments": [config_map(data={"k": "v"})]})
    thing = env.thing()

    env.runner().settle()

    metadata = env.get(CONFIG_MAP, "c")["metadata"]
    uid = thing["metadata"]["uid"]
    assert metadata["ownerReferences"] == [
        {
            "apiVersion": "example.com/v1",
            "kind": "Thing",
            "name": "t",
            "uid": uid,
            "controller": True,
            "blockOwnerDeletion": True,
        }
    ]
    assert metadata.get("labels") is None
    assert metadata["annotations"][SIGNED] == "things"
    applied = json.loads(metadata["annotations"][LAST_APPLIED])
    assert applied == {
        **config_map(data={"k": "v"}),
        "metadata": {"name": "c", "namespace": "a", "annotations": {SIGNED: "things"}},
    }


def test_unmanaged_objects_are_not_sent_or_modified(env: RunnerEnvironment) -> None:
    thing = env.thing()
    foreign = env.cluster.create(owned(config_map("foreign"), thing))
    orphan = env.cluster.create(config_map(metadata={"name": "orphan", "namespace": "a"}))

    env.runner().settle()

    assert env.hooks.requests_to("sync")[-1]["attachments"] == {"ConfigMap.v1": {}}
    assert env.get(CONFIG_MAP, "foreign") == foreign
    assert env.get(CONFIG_MAP, "orphan") == orphan


def test_attachment_omitted_from_response_is_deleted(env: RunnerEnvironment) -> None:
    env.set_response("sync", {"attachments": [config_map("c"), config_map("d")]})
    env.thing()
    env.runner().settle()

    env.set_response("sync", {"attachments": [config_map("d")]})
    env.runner().resync()
    env.runner().settle()

    assert env.names(CONFIG_MAP) == ["d"]


def test_labels_and_annotations_are_merged_and_null_removes_key(env: RunnerEnvironment) -> None:
    env.set_response(
        "sync", {"labels": {"new": "1", "old": None}, "annotations": {"new": "2", "old": None}}
    )
    env.thing(labels={"old": "x", "kept": "y"}, annotations={"old": "x", "kept": "y"})

    env.runner().settle()

    meta = env.get(THING, "t")["metadata"]
    assert meta["labels"] == {"new": "1", "kept": "y"}
    assert meta["annotations"] == {"new": "2", "kept": "y"}


@pytest.mark.parametrize(
    "response", [pytest.param({}, id="absent"), pytest.param({"status": None}, id="null")]
)
def test_absent_or_null_status_keeps_existing_status(
    env: RunnerEnvironment, response: Manifest
) -> None:
    env.set_response("sync", {**response, "labels": {"new": "1"}})
    thing = env.thing()
    env.cluster.replace_status(thing | {"status": {"phase": "theirs"}})

    env.runner().settle()

    assert env.get(THING, "t")["status"] == {"phase": "theirs"}


def test_status_is_replaced_verbatim(env: RunnerEnvironment) -> None:
    env.set_response("sync", {"status": {"observedGeneration": 7}})
    thing = env.thing()
    env.cluster.replace_status(thing | {"status": {"phase": "theirs"}})

    env.runner().settle()

    assert env.get(THING, "t")["status"] == {"observedGeneration": 7}


def test_concurrent_status_write_is_kept_and_sync_is_retried(env: RunnerEnvironment) -> None:
    def sync(request: Manifest) -> Manifest:
        if len(env.hooks.requests_to("sync")) == 1:
            env.cluster.replace_status(env.get(THING, "t") | {"status": {"phase": "theirs"}})
        status = request["object"].get("status", {})
        return {
            "status": {**status, "observedGeneration": 7},
            "attachments": [config_map()],
        }

    env.set_response("sync", sync)
    env.thing()
    env.runner().sync(THING, "a", "t")
    first_status = env.get(THING, "t")["status"]
    first_attachments = env.names(CONFIG_MAP)

    env.runner().settle()

    assert first_status == {"phase": "theirs"}
    assert first_attachments == []
    assert env.get(THING, "t")["status"] == {"phase": "theirs", "observedGeneration": 7}
    assert env.names(CONFIG_MAP) == ["c"]


def test_resync_of_converged_object_writes_nothing(env: RunnerEnvironment) -> None:
    response = {"labels": {"l": "1"}, "status": {"phase": "p"}, "attachments": [config_map()]}
    env.set_response("sync", response)
    env.thing()
    env.runner().settle()
    before = env.runner().statistics.writes

    env.runner().resync()
    env.runner().settle()

    assert env.runner().statistics.writes == before


def test_finalizer_name_includes_controller_type(env: RunnerEnvironment) -> None:
    env.thing()

    env.runner("sync", "finalize").settle()

    assert env.get(THING, "t")["metadata"]["finalizers"] == [FINALIZER]


def test_deleted_object_is_removed_once_finalized(env: RunnerEnvironment) -> None:
    env.set_response("sync", {"attachments": [config_map()]})
    env.set_response(
        "finalize",
        lambda request: {"finalized": request["attachments"] == {"ConfigMap.v1": {}}},
    )
    env.thing()
    env.runner("sync", "finalize").settle()

    env.cluster.delete(THING, "a", "t")
    env.runner().settle()

    assert env.names(THING) == []
    assert env.names(CONFIG_MAP) == []


def test_deselected_object_is_finalized_but_not_deleted(env: RunnerEnvironment) -> None:
    selector = {"labelSelector": {"matchLabels": {"on": "yes"}}}
    resource = {"apiVersion": "example.com/v1", "resource": "things"} | selector
    env.set_response("sync", {"attachments": [config_map()]})
    env.set_response("finalize", {"finalized": True})
    env.runner("sync", "finalize", resources=[resource])
    env.thing(labels={"on": "yes"})
    env.runner().settle()

    env.change(THING, "t", metadata=env.get(THING, "t")["metadata"] | {"labels": {}})
    env.runner().settle()

    assert "finalizers" not in env.get(THING, "t")["metadata"]
    assert env.names(THING) == ["t"]
    assert env.names(CONFIG_MAP) == []
    assert env.hooks.requests_to("finalize")[-1]["finalizing"] is True


def test_attachments_in_finalized_response_are_applied(env: RunnerEnvironment) -> None:
    """Unlike a CompositeController, a decorator still uses the object with its finalizer."""
    env.set_response("finalize", {"finalized": True, "attachments": [config_map("farewell")]})
    env.thing(finalizers=["example.com/other"])
    env.runner("sync", "finalize").settle()

    env.cluster.delete(THING, "a", "t")
    env.runner().settle()

    assert env.get(THING, "t")["metadata"]["finalizers"] == ["example.com/other"]
    assert env.names(CONFIG_MAP) == ["farewell"]


def test_composite_and_decorator_with_same_name_are_independent(env: RunnerEnvironment) -> None:
    composite = {
        "apiVersion": "metacontroller.k8s.io/v1alpha1",
        "kind": "CompositeController",
        "metadata": {"name": "things"},
        "spec": {
            "parentResource": {"apiVersion": "example.com/v1", "resource": "parts"},
            "generateSelector": True,
            "hooks": {"sync": {"version": "v2", "webhook": {"url": "http://hooks/composite"}}},
        },
    }
    env.set_response("composite", {"status": {"phase": "composed"}})
    env.set_response("sync", {"labels": {"decorated": "yes"}})
    env.thing()
    env.thing("p", kind=PART)
    runner = Runner(
        env.cluster,
        [composite, controller("sync")],
        connect=HookConnection(env.hooks.url),
        time=Time(lambda: 0.0),
    )

    runner.settle()
    runner.stop()

    assert env.get(THING, "t")["metadata"]["labels"] == {"decorated": "yes"}
    assert env.get(PART, "p")["status"] == {"phase": "composed", "observedGeneration": 1}

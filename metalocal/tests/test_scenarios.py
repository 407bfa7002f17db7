"""Metacontroller behaviour visible to hooks, shared by the simulator and the real controller.

The e2e suite has these tests once more, on a real API server and with the real Metacontroller.
"""

import json
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from email.utils import format_datetime

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import LAST_APPLIED, Manifest
from metalocal.cluster.kinds import CONFIG_MAP, SECRET, ApiKind
from metalocal.metacontroller.runner import ApplyStrategy
from metalocal.tests.api_server_environment import ApiServerEnvironment, MetacontrollerProcess
from metalocal.tests.environment import PLAIN, ROOM, InMemoryEnvironment, ScenarioEnvironment
from metalocal.tests.helpers import PART, THING, HookResponse, config_map, part
from tests.support.tools.programs import path_from_env

pytestmark = pytest.mark.matrix

both = pytest.mark.parametrize("strategy", ["dynamic-apply", "server-side-apply"])
DEPLOYMENT = ApiKind("apps/v1", "Deployment", "deployments", namespaced=True)


@pytest.fixture
def strategy() -> ApplyStrategy:
    return "dynamic-apply"


@pytest.fixture(scope="module")
def programs(kubeconfig):
    """The real Metacontroller for each strategy, if METACONTROLLER_BIN names one."""
    if kubeconfig is None or path_from_env("METACONTROLLER_BIN") is None:
        yield {}
        return
    created = {
        each: MetacontrollerProcess(each, kubeconfig)
        for each in ("dynamic-apply", "server-side-apply")
    }
    yield created
    for program in created.values():
        if program.process is not None:
            program.process.stop()


@pytest.fixture
def stage(strategy: ApplyStrategy, real_cluster, programs) -> Iterator[ScenarioEnvironment]:
    if real_cluster is None:
        created = InMemoryEnvironment(strategy)
    else:
        created = ApiServerEnvironment(real_cluster, programs.get(strategy), strategy)
    yield created
    created.close()


# Children and status


@both
def test_parent_is_synced_until_children_are_observed(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"status": {"phase": "Up"}, "children": [part()]})
    parent = stage.parent()
    stage.composite()
    stage.settle()
    created = stage.get(PART, "p")
    (owner,) = created["metadata"]["ownerReferences"]
    assert stage.seen() == [("sync",), ("sync", f"{stage.home.replace(f'-{stage.id}', '')}/p")]
    assert created["metadata"]["labels"] == {"controller-uid": manifests.uid(parent)}
    assert owner["uid"] == manifests.uid(parent)
    assert owner["controller"] is True
    assert stage.get(THING)["status"] == {"phase": "Up", "observedGeneration": 1}
    assert stage.errors() == []


def test_child_has_last_applied_annotation(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"children": [part()]})
    parent = stage.parent()
    stage.composite()
    stage.settle()
    labels = {"controller-uid": manifests.uid(parent)}
    desired = part(metadata={"name": "p", "namespace": stage.home, "labels": labels})
    applied = stage.get(PART, "p")["metadata"]["annotations"][LAST_APPLIED]
    assert json.loads(applied) == desired


@pytest.mark.parametrize("response", [{}, {"children": None}, b"null"])
def test_empty_response_deletes_children_and_clears_status(
    stage: ScenarioEnvironment, response: HookResponse
) -> None:
    stage.set_response("sync", {"status": {"phase": "Up"}, "children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.set_response("sync", response)
    stage.refresh()
    stage.settle()
    status = stage.get(THING)["status"]
    assert stage.names(PART) == []
    assert status.keys() == {"observedGeneration"}


@both
@pytest.mark.parametrize(
    ("method", "data", "same_object"),
    [
        pytest.param("InPlace", {"v": "2"}, True, id="in-place"),
        pytest.param("OnDelete", {"v": "1"}, True, id="on-delete"),
        pytest.param("Recreate", {"v": "2"}, False, id="recreate"),
    ],
)
def test_changed_child_follows_update_strategy(
    stage: ScenarioEnvironment, method: str, data: Manifest, same_object: object
) -> None:
    stage.set_response("sync", {"children": [config_map(v="1")]})
    stage.parent()
    stage.composite(children=(CONFIG_MAP,), method=method)
    stage.settle()
    before = stage.get(CONFIG_MAP, "c")
    stage.set_response("sync", {"children": [config_map(v="2")]})
    stage.refresh()
    stage.settle()
    after = stage.get(CONFIG_MAP, "c")
    same = manifests.uid(after) == manifests.uid(before)
    assert after["data"] == data
    assert same == same_object


@both
def test_omitted_field_is_removed_and_unmanaged_field_is_kept(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"children": [part(spec={"ours": 1, "old": 1})]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.change(PART, "p", spec={"ours": 1, "old": 1, "theirs": 1})
    stage.set_response("sync", {"children": [part(spec={"ours": 1})]})
    stage.refresh()
    stage.settle()
    assert stage.get(PART, "p")["spec"] == {"ours": 1, "theirs": 1}


@both
def test_unmanaged_list_items_are_kept(stage: ScenarioEnvironment) -> None:
    ours = {"name": "ours", "size": 1}
    old, theirs = {"name": "old", "size": 1}, {"name": "theirs", "size": 1}
    stage.set_response("sync", {"children": [part(spec={"items": [ours, old]})]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.change(PART, "p", spec={"items": [ours, old, theirs]})
    stage.set_response("sync", {"children": [part(spec={"items": [ours | {"size": 2}]})]})
    stage.refresh()
    stage.settle()
    assert stage.get(PART, "p")["spec"] == {"items": [ours | {"size": 2}, theirs]}


def test_child_quantities_are_canonicalized(stage: ScenarioEnvironment) -> None:
    limits = {"cpu": "1000m", "memory": "1024Mi"}
    container = {"name": "c", "image": "x", "resources": {"limits": limits}}
    labels = {"app": "x"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "d"},
        "spec": {"selector": {"matchLabels": labels}, "template": template},
    }
    stage.set_response("sync", {"children": [deployment]})
    stage.parent()
    stage.composite(children=(DEPLOYMENT,))
    stage.settle()
    (created,) = stage.get(DEPLOYMENT, "d")["spec"]["template"]["spec"]["containers"]
    assert created["resources"]["limits"] == {"cpu": "1", "memory": "1Gi"}


def test_child_drift_is_corrected(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.change(PART, "p", spec={"size": 7})
    stage.settle()
    assert stage.get(PART, "p")["spec"] == {"size": 1}


def test_unmanaged_object_with_child_name_is_unchanged_without_error(
    stage: ScenarioEnvironment,
) -> None:
    meta = {"name": "p", "namespace": stage.home}
    foreign = stage.cluster.create(part(metadata=meta, spec={"size": 9}))
    stage.set_response("sync", {"children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    assert stage.get(PART, "p") == foreign
    assert stage.errors() == []


def test_matching_orphan_is_adopted(stage: ScenarioEnvironment) -> None:
    parent = stage.parent()
    labels = {"controller-uid": manifests.uid(parent)}
    meta = {"name": "p", "namespace": stage.home, "labels": labels}
    stage.cluster.create(part(metadata=meta))
    stage.set_response("sync", {"children": [part()]})
    stage.composite()
    stage.settle()
    (owner,) = stage.get(PART, "p")["metadata"]["ownerReferences"]
    assert owner["uid"] == manifests.uid(parent)


def test_selector_mismatch_blocks_all_children_and_status(stage: ScenarioEnvironment) -> None:
    wrong = part("wrong", metadata={"name": "wrong", "labels": {"controller-uid": "other"}})
    stage.set_response("sync", {"status": {"phase": "Up"}, "children": [part(), wrong]})
    stage.parent()
    stage.composite()
    stage.settle()
    assert stage.names(PART) == []
    assert "status" not in stage.get(THING)


def test_invalid_child_does_not_block_other_children_or_status(
    stage: ScenarioEnvironment,
) -> None:
    children = [part("Bad_Name"), part(), {"apiVersion": "v9", "kind": "No", "metadata": {}}]
    stage.set_response("sync", {"status": {"phase": "Up"}, "children": children})
    stage.parent()
    stage.composite()
    stage.settle()
    assert stage.names(PART) == ["p"]
    assert stage.get(THING)["status"]["phase"] == "Up"


@pytest.mark.parametrize(
    "kind",
    [
        pytest.param(PLAIN, id="without the subresource status"),
        pytest.param(CONFIG_MAP, id="no CRD"),
    ],
)
def test_composite_controller_with_unsupported_parent_kind_is_ignored(
    stage: ScenarioEnvironment, kind: ApiKind
) -> None:
    stage.parent(kind)
    stage.composite(parent=kind)
    stage.settle(calls=False)
    assert stage.hooks.requests == []


# Responses


@pytest.mark.parametrize(
    "response",
    [
        pytest.param({"children": [], "extra": 1}, id="unknown key"),
        pytest.param(b'{"children":[],"children":[]}', id="the same key twice"),
        pytest.param({"children": {}}, id="children that are no list"),
        pytest.param({"children": [{"metadata": {"name": "x"}}]}, id="a child without a kind"),
        pytest.param(b"", id="no body"),
        pytest.param((500, {}, "oops"), id="500"),
        pytest.param((204, {}, ""), id="204"),
    ],
)
def test_invalid_response_changes_nothing_and_records_event(
    stage: ScenarioEnvironment, response: HookResponse
) -> None:
    stage.set_response("sync", {"status": {"phase": "Up"}, "children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    status_before = stage.get(THING)["status"]
    part_before = stage.get(PART, "p")
    stage.set_response("sync", response)
    stage.refresh()
    stage.settle()
    assert stage.get(THING)["status"] == status_before
    assert stage.get(PART, "p") == part_before
    assert len(stage.errors()) == 1


def test_v1_ignores_unknown_response_key(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"status": {"phase": "Up"}, "extra": 1})
    stage.parent()
    stage.composite(version="v1")
    stage.settle()
    assert stage.get(THING)["status"]["phase"] == "Up"


@pytest.mark.parametrize("code", [301, 302, 303])
def test_redirect_that_switches_to_get_fails_sync(stage: ScenarioEnvironment, code: int) -> None:
    """The redirected request is a GET, which the hook server does not accept."""
    stage.set_response("sync", (code, {"Location": "/moved"}, ""))
    stage.set_response("moved", {"status": {"phase": "Up"}})
    stage.parent()
    stage.composite()
    stage.settle()
    assert "status" not in stage.get(THING)
    assert len(stage.errors()) == 1


@pytest.mark.parametrize("code", [307, 308])
def test_method_preserving_redirect_is_followed(stage: ScenarioEnvironment, code: int) -> None:
    stage.set_response("sync", (code, {"Location": "/moved"}, ""))
    stage.set_response("moved", {"status": {"phase": "Up"}})
    stage.parent()
    stage.composite()
    stage.settle()
    assert stage.get(THING)["status"]["phase"] == "Up"


@pytest.mark.parametrize("as_date", [False, True], ids=["seconds", "date"])
def test_429_with_retry_after_is_retried_without_error_event(
    stage: ScenarioEnvironment, *, as_date: bool
) -> None:
    def busy_once(_: Manifest) -> HookResponse:
        if len(stage.hooks.requests) > 1:
            return {"status": {"phase": "Up"}}
        soon = datetime.now(UTC) + timedelta(seconds=2)  # noqa: TID251  the header is a real time
        return 429, {"Retry-After": format_datetime(soon, usegmt=True) if as_date else "2"}, ""

    stage.set_response("sync", busy_once)
    stage.parent()
    stage.composite()
    stage.settle()
    stage.settle()
    assert stage.get(THING)["status"]["phase"] == "Up"
    assert stage.errors() == []


def test_null_child_crashes_metacontroller(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"children": [None]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.set_response("sync", {"children": [part()]})
    had_crashed = stage.restart_after_crash()
    assert had_crashed
    stage.settle()
    assert stage.names(PART) == ["p"]


# Deletion


def test_children_are_deleted_before_finalizer_is_removed(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"children": [part()]})
    stage.set_response(
        "finalize", lambda request: {"finalized": not request["children"]["Part.example.com/v1"]}
    )
    stage.parent()
    stage.composite("sync", "finalize")
    stage.settle()
    stage.cluster.delete(THING, stage.home, f"t-{stage.id}")
    stage.settle()
    assert [call for call in stage.seen() if call[0] == "finalize"] == [
        ("finalize", "home/p"),
        ("finalize",),
    ]
    assert stage.names(THING) == []
    assert stage.names(PART) == []


def test_finalizer_is_added_before_first_sync(stage: ScenarioEnvironment) -> None:
    stage.parent()
    stage.composite("sync", "finalize")
    stage.settle()
    finalizers = stage.hooks.requests_to("sync")[0]["parent"]["metadata"]["finalizers"]
    assert finalizers == [f"metacontroller.io/compositecontroller-stage-{stage.id}"]


def test_deselected_parent_is_finalized(stage: ScenarioEnvironment) -> None:
    stage.parent()
    stage.composite("sync", "finalize")
    stage.settle()
    meta = stage.get(THING)["metadata"]
    stage.change(THING, metadata={**meta, "labels": {}})
    stage.settle()
    sent = stage.hooks.requests_to("finalize")
    assert [body["finalizing"] for body in sent] == [True]
    assert "finalizers" not in stage.get(THING)["metadata"]


# Related objects


def secrets(stage: ScenarioEnvironment) -> None:
    """Create the Secrets home/x and away/y with a label, and away/x without."""
    for namespace, name, labels in (
        (stage.home, "x", {"l": stage.id}),
        (stage.away, "x", {}),
        (stage.away, "y", {"l": stage.id}),
    ):
        meta = {"namespace": namespace, "name": name, "labels": labels}
        stage.cluster.create({"apiVersion": "v1", "kind": "Secret", "metadata": meta})


@pytest.mark.parametrize(
    ("rule", "selected"),
    [
        pytest.param({"namespace": "AWAY", "names": ["x"]}, ["away/x"], id="one"),
        pytest.param({"namespace": "AWAY"}, ["away/x", "away/y"], id="a namespace"),
        pytest.param(
            {"labelSelector": {"matchLabels": {"l": "ID"}}}, ["away/y", "home/x"], id="label"
        ),
        pytest.param(
            {"namespaceSelector": {"matchLabels": {"team": "AWAY"}}},
            ["away/x", "away/y"],
            id="by the labels of namespaces",
        ),
    ],
)
def test_rules_select_related_objects(
    stage: ScenarioEnvironment, rule: Manifest, selected: list[str]
) -> None:
    secrets(stage)
    stage.parent()
    relate(stage, rule)
    related = stage.hooks.requests_to("sync")[0]["related"]["Secret.v1"]
    assert sorted(name.replace(f"-{stage.id}", "") for name in related) == selected


def relate(stage: ScenarioEnvironment, rule: Manifest, version: str = "v2") -> None:
    text = json.dumps({"apiVersion": "v1", "resource": "secrets"} | rule)
    rule = json.loads(text.replace("AWAY", stage.away).replace("ID", stage.id))
    stage.set_response("customize", {"relatedResources": [rule]})
    stage.composite("sync", "customize", version=version)
    stage.settle()


@pytest.mark.parametrize(
    "rule",
    [
        pytest.param({"names": ["x"], "labelSelector": {}}, id="names and labels"),
        pytest.param({"names": "x"}, id="names that are no list"),
        pytest.param({"labelSelector": {"app": "x"}}, id="labels without matchLabels"),
        pytest.param({"resource": "nothings"}, id="an unknown kind"),
    ],
)
def test_invalid_related_resource_rule_fails_sync(
    stage: ScenarioEnvironment, rule: Manifest
) -> None:
    stage.parent()
    relate(stage, rule)
    assert stage.hooks.requests_to("sync") == []
    assert len(stage.errors()) == 1


def test_related_object_triggers_parent_sync(stage: ScenarioEnvironment) -> None:
    stage.parent()
    relate(stage, {"namespace": "AWAY", "names": ["x"]})
    secrets(stage)
    stage.settle()
    (related,) = stage.hooks.requests_to("sync")[-1]["related"]["Secret.v1"]
    assert related == f"{stage.away}/x"


# Version 1


def test_v1_request_keys_objects_by_name_within_parent_namespace(
    stage: ScenarioEnvironment,
) -> None:
    secrets(stage)
    stage.set_response("sync", {"children": [part()]})
    stage.parent()
    relate(stage, {}, version="v1")
    seen = stage.hooks.requests_to("sync")[-1]
    assert list(seen["children"]["Part.example.com/v1"]) == ["p"]
    assert list(seen["related"]["Secret.v1"]) == ["x"]


def test_v1_cross_namespace_rule_fails_sync(stage: ScenarioEnvironment) -> None:
    stage.parent()
    relate(stage, {"namespace": "AWAY", "names": ["x"]}, version="v1")
    assert stage.hooks.requests_to("sync") == []
    assert len(stage.errors()) == 1


@pytest.mark.parametrize("hook_version", ["v1", "v2"])
def test_cluster_scoped_parent_can_have_namespaced_children(
    stage: ScenarioEnvironment, hook_version: str
) -> None:
    child = part(metadata={"name": "p", "namespace": stage.home})
    stage.set_response("sync", {"children": [child]})
    stage.parent(ROOM)
    stage.composite(parent=ROOM, version=hook_version)
    stage.settle()
    assert stage.seen()[-1] == ("sync", "home/p")


# Decorators


def test_decorator_adds_metadata_status_and_attachments(stage: ScenarioEnvironment) -> None:
    stage.set_response(
        "sync",
        {
            "labels": {"new": "yes"},
            "annotations": {"note": "hello", "gone": None},
            "status": {"phase": "Up"},
            "attachments": [part()],
        },
    )
    stage.parent()
    stage.decorator()
    stage.settle()
    thing = stage.get(THING)
    assert thing["metadata"]["labels"] == {"stage": stage.id, "new": "yes"}
    assert thing["metadata"]["annotations"] == {"note": "hello"}
    assert thing["status"] == {"phase": "Up"}
    assert stage.names(PART) == ["p"]
    assert stage.seen() == [("sync",), ("sync", "home/p")]


def test_decorator_writes_status_without_status_subresource(stage: ScenarioEnvironment) -> None:
    stage.set_response(
        "sync", {"labels": {"new": "yes"}, "status": {"phase": "Up"}, "attachments": [part()]}
    )
    stage.parent(PLAIN)
    stage.decorator(parent=PLAIN)
    stage.settle()
    plain = stage.get(PLAIN)
    assert plain["metadata"]["labels"]["new"] == "yes"
    assert plain["status"] == {"phase": "Up"}
    assert stage.names(PART) == ["p"]


def test_decorator_finalizes_deselected_object(stage: ScenarioEnvironment) -> None:
    stage.set_response("sync", {"attachments": [part()]})
    stage.set_response("finalize", {"attachments": [], "finalized": True})
    stage.parent()
    stage.decorator("sync", "finalize")
    stage.settle()
    meta = stage.get(THING)["metadata"]
    stage.change(THING, metadata={**meta, "labels": {}})
    stage.settle()
    assert "finalizers" not in stage.get(THING)["metadata"]
    assert stage.names(PART) == []


def test_secret_child_with_string_data_is_created(stage: ScenarioEnvironment) -> None:
    """Its stringData is never read back, so it is written at every sync."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}
    stage.set_response("sync", {"children": [secret | {"stringData": {"k": "v"}}]})
    stage.parent()
    stage.composite(children=(SECRET,))
    stage.settle()
    assert stage.get(SECRET, "s")["data"] == {"k": "dg=="}

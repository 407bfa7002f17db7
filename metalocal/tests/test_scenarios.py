"""What Metacontroller does, as far as a hook can tell: true of the runner and of the real one.

The e2e suite has these tests once more, on a real API server and with the real Metacontroller.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from email.utils import format_datetime

import pytest

from metalocal import manifests
from metalocal.cluster.kinds import CONFIG_MAP, SECRET, Kind
from metalocal.manifests import LAST_APPLIED, Manifest
from metalocal.metacontroller.runner import ApplyStrategy
from metalocal.tests.hooked import PART, THING, Answer, config_map, part
from metalocal.tests.stage import PLAIN, ROOM, RunnerStage, Stage

both = pytest.mark.parametrize("strategy", ["dynamic-apply", "server-side-apply"])
DEPLOYMENT = Kind("apps/v1", "Deployment", "deployments", namespaced=True)


@pytest.fixture
def strategy() -> ApplyStrategy:
    return "dynamic-apply"


@pytest.fixture
def stage(strategy: ApplyStrategy) -> Iterator[Stage]:
    made = RunnerStage(strategy)
    yield made
    made.close()


# Children and status


@both
def test_a_parent_is_synced_until_its_children_are_seen(stage: Stage) -> None:
    stage.answers("sync", {"status": {"phase": "Up"}, "children": [part()]})
    parent = stage.parent()
    stage.composite()
    stage.settle()
    made = stage.get(PART, "p")
    (owner,) = made["metadata"]["ownerReferences"]
    assert stage.seen() == [("sync",), ("sync", f"{stage.home.replace(f'-{stage.id}', '')}/p")]
    assert made["metadata"]["labels"] == {"controller-uid": manifests.uid(parent)}
    assert (owner["uid"], owner["controller"]) == (manifests.uid(parent), True)
    assert stage.get(THING)["status"] == {"phase": "Up", "observedGeneration": 1}
    assert stage.errors() == []


def test_what_was_applied_is_written_into_the_child(stage: Stage) -> None:
    stage.answers("sync", {"children": [part()]})
    parent = stage.parent()
    stage.composite()
    stage.settle()
    labels = {"controller-uid": manifests.uid(parent)}
    desired = part(metadata={"name": "p", "namespace": stage.home, "labels": labels})
    applied = stage.get(PART, "p")["metadata"]["annotations"][LAST_APPLIED]
    assert json.loads(applied) == desired


@pytest.mark.parametrize("answer", [{}, {"children": None}, b"null"])
def test_an_empty_answer_deletes_all_children_and_the_status(stage: Stage, answer: Answer) -> None:
    stage.answers("sync", {"status": {"phase": "Up"}, "children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.answers("sync", answer)
    stage.refresh()
    stage.settle()
    status = stage.get(THING)["status"]
    assert (stage.names(PART), status.keys()) == ([], {"observedGeneration"})


@both
@pytest.mark.parametrize(
    ("method", "data", "same_object"),
    [
        pytest.param("InPlace", {"v": "2"}, True, id="in-place"),
        pytest.param("OnDelete", {"v": "1"}, True, id="on-delete"),
        pytest.param("Recreate", {"v": "2"}, False, id="recreate"),
    ],
)
def test_a_changed_child_is_updated_by_its_method(
    stage: Stage, method: str, data: Manifest, same_object: object
) -> None:
    stage.answers("sync", {"children": [config_map(v="1")]})
    stage.parent()
    stage.composite(children=(CONFIG_MAP,), method=method)
    stage.settle()
    before = stage.get(CONFIG_MAP, "c")
    stage.answers("sync", {"children": [config_map(v="2")]})
    stage.refresh()
    stage.settle()
    after = stage.get(CONFIG_MAP, "c")
    same = manifests.uid(after) == manifests.uid(before)
    assert (after["data"], same) == (data, same_object)


@both
def test_a_field_that_is_dropped_goes_and_a_foreign_one_stays(stage: Stage) -> None:
    stage.answers("sync", {"children": [part(spec={"ours": 1, "old": 1})]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.change(PART, "p", spec={"ours": 1, "old": 1, "theirs": 1})
    stage.answers("sync", {"children": [part(spec={"ours": 1})]})
    stage.refresh()
    stage.settle()
    assert stage.get(PART, "p")["spec"] == {"ours": 1, "theirs": 1}


@both
def test_what_others_add_to_a_list_stays(stage: Stage) -> None:
    ours = {"name": "ours", "size": 1}
    old, theirs = {"name": "old", "size": 1}, {"name": "theirs", "size": 1}
    stage.answers("sync", {"children": [part(spec={"items": [ours, old]})]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.change(PART, "p", spec={"items": [ours, old, theirs]})
    stage.answers("sync", {"children": [part(spec={"items": [ours | {"size": 2}]})]})
    stage.refresh()
    stage.settle()
    assert stage.get(PART, "p")["spec"] == {"items": [ours | {"size": 2}, theirs]}


def test_a_quantity_that_the_server_spells_otherwise_is_as_it_was_wanted(stage: Stage) -> None:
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
    stage.answers("sync", {"children": [deployment]})
    stage.parent()
    stage.composite(children=(DEPLOYMENT,))
    stage.settle()
    (made,) = stage.get(DEPLOYMENT, "d")["spec"]["template"]["spec"]["containers"]
    assert made["resources"]["limits"] == {"cpu": "1", "memory": "1Gi"}


def test_drift_of_a_child_is_put_right(stage: Stage) -> None:
    stage.answers("sync", {"children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.change(PART, "p", spec={"size": 7})
    stage.settle()
    assert stage.get(PART, "p")["spec"] == {"size": 1}


def test_a_foreign_object_of_that_name_is_left_alone_without_an_error(stage: Stage) -> None:
    meta = {"name": "p", "namespace": stage.home}
    foreign = stage.cluster.create(part(metadata=meta, spec={"size": 9}))
    stage.answers("sync", {"children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    assert (stage.get(PART, "p"), stage.errors()) == (foreign, [])


def test_an_orphan_that_matches_is_adopted(stage: Stage) -> None:
    parent = stage.parent()
    labels = {"controller-uid": manifests.uid(parent)}
    meta = {"name": "p", "namespace": stage.home, "labels": labels}
    stage.cluster.create(part(metadata=meta))
    stage.answers("sync", {"children": [part()]})
    stage.composite()
    stage.settle()
    (owner,) = stage.get(PART, "p")["metadata"]["ownerReferences"]
    assert owner["uid"] == manifests.uid(parent)


def test_a_child_that_does_not_match_the_selector_stops_children_and_status(stage: Stage) -> None:
    wrong = part("wrong", metadata={"name": "wrong", "labels": {"controller-uid": "other"}})
    stage.answers("sync", {"status": {"phase": "Up"}, "children": [part(), wrong]})
    stage.parent()
    stage.composite()
    stage.settle()
    assert (stage.names(PART), "status" in stage.get(THING)) == ([], False)


def test_one_child_that_cannot_be_made_stops_neither_the_others_nor_the_status(
    stage: Stage,
) -> None:
    children = [part("Bad_Name"), part(), {"apiVersion": "v9", "kind": "No", "metadata": {}}]
    stage.answers("sync", {"status": {"phase": "Up"}, "children": children})
    stage.parent()
    stage.composite()
    stage.settle()
    assert (stage.names(PART), stage.get(THING)["status"]["phase"]) == (["p"], "Up")


@pytest.mark.parametrize(
    "kind",
    [
        pytest.param(PLAIN, id="without the subresource status"),
        pytest.param(CONFIG_MAP, id="no CRD"),
    ],
)
def test_a_composite_controller_for_such_parents_is_ignored(stage: Stage, kind: Kind) -> None:
    stage.parent(kind)
    stage.composite(parent=kind)
    stage.settle(calls=False)
    assert stage.hooks.requests == []


# Answers


@pytest.mark.parametrize(
    "answer",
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
def test_an_answer_that_cannot_be_used_changes_nothing_but_is_an_event(
    stage: Stage, answer: Answer
) -> None:
    stage.answers("sync", {"status": {"phase": "Up"}, "children": [part()]})
    stage.parent()
    stage.composite()
    stage.settle()
    before = stage.get(THING)["status"], stage.get(PART, "p")
    stage.answers("sync", answer)
    stage.refresh()
    stage.settle()
    assert (stage.get(THING)["status"], stage.get(PART, "p")) == before
    assert len(stage.errors()) == 1


def test_an_unknown_key_does_not_matter_to_version_1(stage: Stage) -> None:
    stage.answers("sync", {"status": {"phase": "Up"}, "extra": 1})
    stage.parent()
    stage.composite(version="v1")
    stage.settle()
    assert stage.get(THING)["status"]["phase"] == "Up"


@pytest.mark.parametrize("code", [301, 302, 303])
def test_a_redirect_of_the_old_kind_loses_the_request(stage: Stage, code: int) -> None:
    """It becomes a GET, which no hook answers."""
    stage.answers("sync", (code, {"Location": "/moved"}, ""))
    stage.answers("moved", {"status": {"phase": "Up"}})
    stage.parent()
    stage.composite()
    stage.settle()
    assert ("status" in stage.get(THING), len(stage.errors())) == (False, 1)


@pytest.mark.parametrize("code", [307, 308])
def test_a_redirect_of_the_new_kind_is_followed(stage: Stage, code: int) -> None:
    stage.answers("sync", (code, {"Location": "/moved"}, ""))
    stage.answers("moved", {"status": {"phase": "Up"}})
    stage.parent()
    stage.composite()
    stage.settle()
    assert stage.get(THING)["status"]["phase"] == "Up"


@pytest.mark.parametrize("as_date", [False, True], ids=["seconds", "date"])
def test_a_hook_that_asks_for_time_gets_it_and_it_is_no_event(
    stage: Stage, *, as_date: bool
) -> None:
    def busy_once(_: Manifest) -> Answer:
        if len(stage.hooks.requests) > 1:
            return {"status": {"phase": "Up"}}
        soon = datetime.now(UTC) + timedelta(seconds=2)  # noqa: TID251  the header is a real time
        return 429, {"Retry-After": format_datetime(soon, usegmt=True) if as_date else "2"}, ""

    stage.answers("sync", busy_once)
    stage.parent()
    stage.composite()
    stage.settle()
    stage.settle()
    assert (stage.get(THING)["status"]["phase"], stage.errors()) == ("Up", [])


def test_a_null_child_is_the_end_of_metacontroller(stage: Stage) -> None:
    stage.answers("sync", {"children": [None]})
    stage.parent()
    stage.composite()
    stage.settle()
    stage.answers("sync", {"children": [part()]})
    assert stage.has_crashed()
    stage.settle()
    assert stage.names(PART) == ["p"]


# Deletion


def test_children_go_before_the_finalizer_does(stage: Stage) -> None:
    stage.answers("sync", {"children": [part()]})
    stage.answers(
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
    assert (stage.names(THING), stage.names(PART)) == ([], [])


def test_the_finalizer_is_there_before_the_first_sync(stage: Stage) -> None:
    stage.parent()
    stage.composite("sync", "finalize")
    stage.settle()
    finalizers = stage.hooks.asked("sync")[0]["parent"]["metadata"]["finalizers"]
    assert finalizers == [f"metacontroller.io/compositecontroller-stage-{stage.id}"]


def test_a_live_parent_that_stops_matching_is_finalized(stage: Stage) -> None:
    stage.parent()
    stage.composite("sync", "finalize")
    stage.settle()
    meta = stage.get(THING)["metadata"]
    stage.change(THING, metadata={**meta, "labels": {}})
    stage.settle()
    asked = stage.hooks.asked("finalize")
    assert [body["finalizing"] for body in asked] == [True]
    assert "finalizers" not in stage.get(THING)["metadata"]


# Related objects


def secrets(stage: Stage) -> None:
    """Create x in both namespaces, and y in the second; x at home and y have a label."""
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
def test_rules_select_related_objects(stage: Stage, rule: Manifest, selected: list[str]) -> None:
    secrets(stage)
    stage.parent()
    relate(stage, rule)
    related = stage.hooks.asked("sync")[0]["related"]["Secret.v1"]
    assert sorted(name.replace(f"-{stage.id}", "") for name in related) == selected


def relate(stage: Stage, rule: Manifest, version: str = "v2") -> None:
    text = json.dumps({"apiVersion": "v1", "resource": "secrets"} | rule)
    rule = json.loads(text.replace("AWAY", stage.away).replace("ID", stage.id))
    stage.answers("customize", {"relatedResources": [rule]})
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
def test_a_bad_rule_fails_the_sync(stage: Stage, rule: Manifest) -> None:
    stage.parent()
    relate(stage, rule)
    assert (stage.hooks.asked("sync"), len(stage.errors())) == ([], 1)


def test_a_related_object_wakes_the_parent(stage: Stage) -> None:
    stage.parent()
    relate(stage, {"namespace": "AWAY", "names": ["x"]})
    secrets(stage)
    stage.settle()
    (related,) = stage.hooks.asked("sync")[-1]["related"]["Secret.v1"]
    assert related == f"{stage.away}/x"


# Version 1


def test_a_hook_of_version_1_sees_objects_from_their_parent(stage: Stage) -> None:
    secrets(stage)
    stage.answers("sync", {"children": [part()]})
    stage.parent()
    relate(stage, {}, version="v1")
    seen = stage.hooks.asked("sync")[-1]
    assert (list(seen["children"]["Part.example.com/v1"]), list(seen["related"]["Secret.v1"])) == (
        ["p"],
        ["x"],
    )


def test_a_rule_of_version_1_does_not_leave_the_namespace(stage: Stage) -> None:
    stage.parent()
    relate(stage, {"namespace": "AWAY", "names": ["x"]}, version="v1")
    assert (stage.hooks.asked("sync"), len(stage.errors())) == ([], 1)


@pytest.mark.parametrize("version", ["v1", "v2"])
def test_a_parent_without_a_namespace_has_children_in_any(stage: Stage, version: str) -> None:
    child = part(metadata={"name": "p", "namespace": stage.home})
    stage.answers("sync", {"children": [child]})
    stage.parent(ROOM)
    stage.composite(parent=ROOM, version=version)
    stage.settle()
    assert stage.seen()[-1] == ("sync", "home/p")


# Decorators


def test_a_decorator_adds_to_what_is_there(stage: Stage) -> None:
    stage.answers(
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
    assert (thing["status"], stage.names(PART)) == ({"phase": "Up"}, ["p"])
    assert stage.seen() == [("sync",), ("sync", "home/p")]


def test_a_decorator_writes_a_status_that_is_no_subresource(stage: Stage) -> None:
    stage.answers(
        "sync", {"labels": {"new": "yes"}, "status": {"phase": "Up"}, "attachments": [part()]}
    )
    stage.parent(PLAIN)
    stage.decorator(parent=PLAIN)
    stage.settle()
    plain = stage.get(PLAIN)
    assert (plain["metadata"]["labels"]["new"], plain["status"]) == ("yes", {"phase": "Up"})
    assert stage.names(PART) == ["p"]


def test_a_decorator_finalizes_what_it_no_longer_selects(stage: Stage) -> None:
    stage.answers("sync", {"attachments": [part()]})
    stage.answers("finalize", {"attachments": [], "finalized": True})
    stage.parent()
    stage.decorator("sync", "finalize")
    stage.settle()
    meta = stage.get(THING)["metadata"]
    stage.change(THING, metadata={**meta, "labels": {}})
    stage.settle()
    assert "finalizers" not in stage.get(THING)["metadata"]
    assert stage.names(PART) == []


def test_a_secret_may_be_a_child(stage: Stage) -> None:
    """Its stringData is never read back, so it is written at every sync."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}
    stage.answers("sync", {"children": [secret | {"stringData": {"k": "v"}}]})
    stage.parent()
    stage.composite(children=(SECRET,))
    stage.settle()
    assert stage.get(SECRET, "s")["data"] == {"k": "dg=="}

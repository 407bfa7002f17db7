"""The DecoratorController contract, and rejection of requests of the wrong controller type."""

import json

import pytest

from hooks.clients import Services
from hooks.core import contract
from hooks.core.contract import BadRequest, Decoration, Request, Response, UnsafeResponse
from hooks.core.deadline import Deadline
from hooks.serving.app import respond
from hooks.shared.manifests import LAST_APPLIED, Manifest
from tests.support.server.stubs import services as nowhere
from tests.support.tables import rows

KINDS = frozenset({("batch/v1", "Job")})
JOB: Manifest = {
    "apiVersion": "batch/v1",
    "kind": "Job",
    "metadata": {"name": "a", "namespace": "team-a"},
}
OBJECT: Manifest = {"metadata": {"name": "hippo", "namespace": "team-a"}}


def body(**members: object) -> bytes:
    return json.dumps({"object": OBJECT, "attachments": {}, "finalizing": False} | members).encode()


def rendered(decoration: Decoration, *, finalizing: bool = False) -> object:
    return json.loads(contract.render(decoration, kinds=KINDS, finalizing=finalizing))


def test_object_and_attachments_parse_as_parent_and_children() -> None:
    attachments = {"Job.batch/v1": {"team-a/a": JOB}}
    assert contract.parse(body(attachments=attachments)) == Request(
        parent=OBJECT, children=attachments, decorates=True
    )


def test_object_without_name_is_rejected() -> None:
    with pytest.raises(BadRequest):
        contract.parse(body(object={"metadata": {}}))


@rows(
    ("decoration", "document"),
    {
        "nothing": (Decoration(), {"attachments": []}),
        "all": (
            Decoration((JOB,), {"a": "b", "gone": None}, {"x": 1}, recheck=3.0),
            {
                "attachments": [JOB],
                "annotations": {"a": "b", "gone": None},
                "status": {"x": 1},
                "resyncAfterSeconds": 3.0,
            },
        ),
        "a-status-that-is-empty": (Decoration(status={}), {"attachments": [], "status": {}}),
        "no-recheck": (Decoration(recheck=0), {"attachments": []}),
    },
)
def test_response_omits_unset_fields(decoration: Decoration, document: object) -> None:
    assert rendered(decoration) == document


def test_finalized_is_allowed_only_in_finalize() -> None:
    assert rendered(Decoration(finalized=True), finalizing=True) == {
        "attachments": [],
        "finalized": True,
    }
    with pytest.raises(UnsafeResponse):
        rendered(Decoration(finalized=True))


@rows(
    "decoration",
    {
        "twice": Decoration((JOB, JOB)),
        "unlisted-kind": Decoration((JOB | {"kind": "Pod"},)),
        "null": Decoration((JOB | {"spec": None},)),
        "null-in-status": Decoration(status={"x": None}),
    },
)
def test_unsafe_decoration_raises_bad_reply(decoration: Decoration) -> None:
    with pytest.raises(UnsafeResponse):
        rendered(decoration)


class Either:
    """A composite or a decorator controller, depending on the type of its fixed response."""

    resource = "either"
    children = KINDS

    def __init__(self, reply: Response | Decoration) -> None:
        self._reply = reply
        self.decorates = isinstance(reply, Decoration)
        self.was_called = False

    def sync(self, _request: Request, _services: Services) -> Response | Decoration:
        self.was_called = True
        return self._reply

    def finalize(self, request: Request, services: Services) -> Response | Decoration:
        return self.sync(request, services)

    def customize(self, _request: Request) -> list[Manifest]:
        return []


@rows(
    ("reply", "decorates"),
    {
        "decorator-at-a-composites-path": (Response({}), True),
        "composite-at-a-decorators-path": (Decoration(), False),
    },
)
def test_wrong_controller_type_is_rejected_before_sync(
    reply: Response | Decoration,
    decorates: bool,  # noqa: FBT001  a column of the table
) -> None:
    request = Request(parent=OBJECT, decorates=decorates)
    either = Either(reply)
    with pytest.raises(BadRequest):
        respond(either, "sync", request, lambda: nowhere(Deadline()))
    assert not either.was_called


def test_unchanged_children_returns_last_applied_attachments() -> None:
    shown = JOB | {"metadata": JOB["metadata"] | {"annotations": {LAST_APPLIED: json.dumps(JOB)}}}
    request = contract.parse(body(attachments={"Job.batch/v1": {"team-a/a": shown}}))
    assert contract.unchanged_children(request) == (JOB,)

"""Parsing of Metacontroller requests, and rendering and validation of responses."""

import json

import pytest

from hooks.core import contract
from hooks.core.contract import BadRequest, Request, Response, UnsafeResponse
from hooks.shared.manifests import LAST_APPLIED, Manifest
from tests.support.tables import rows

KINDS = frozenset({("external-secrets.io/v1", "ExternalSecret")})


def child(name: str = "a", **extra: object) -> Manifest:
    return {
        "apiVersion": "external-secrets.io/v1",
        "kind": "ExternalSecret",
        "metadata": {"name": name, "namespace": "team-a"},
        **extra,
    }


@rows(
    ("body", "problem"),
    {
        "cut-off": (b"{", "the body is not JSON"),
        "not-utf8": (b"\xff", "the body is not JSON"),
        "too-deep": (b"[" * 100_000, "the body is not JSON"),
        "list": (b"[]", "the body is not a JSON object"),
        "empty": (b"{}", "parent is missing or not an object with metadata"),
        "no-metadata": (b'{"parent":{}}', "parent is missing or not an object with metadata"),
        "no-name": (b'{"parent":{"metadata":{}}}', "parent.metadata.name is missing"),
        "finalizing-text": (
            b'{"parent":{"metadata":{"name":"a"}},"finalizing":"yes"}',
            "finalizing is not a boolean",
        ),
        "null-child": (
            b'{"parent":{"metadata":{"name":"a"}},"children":{"A.v1":{"a":null}}}',
            "children is not a map of kinds to maps of objects",
        ),
        "children-list": (
            b'{"parent":{"metadata":{"name":"a"}},"related":[]  ,"children":[1]}',
            "children is not a map of kinds to maps of objects",
        ),
    },
)
def test_malformed_request_is_rejected(body: bytes, problem: str) -> None:
    with pytest.raises(BadRequest, match=problem):
        contract.parse(body)


def test_request_is_parsed_with_grouped_children() -> None:
    body = {
        "controller": {"metadata": {"name": "tenants"}},
        "parent": {"metadata": {"name": "a"}},
        "children": {"ExternalSecret.external-secrets.io/v1": {"team-a/a": child()}},
        "related": None,
        "finalizing": True,
    }
    assert contract.parse(json.dumps(body).encode()) == Request(
        parent={"metadata": {"name": "a"}},
        children={"ExternalSecret.external-secrets.io/v1": {"team-a/a": child()}},
        related={},
        finalizing=True,
        controller={"metadata": {"name": "tenants"}},
    )


def test_response_has_four_keys_in_fixed_order() -> None:
    response = Response({"phase": "Ready"}, (child(),), recheck=2.0, finalized=False)
    assert contract.render(response, kinds=KINDS, finalizing=True) == (
        b'{"children":[{"apiVersion":"external-secrets.io/v1","kind":"ExternalSecret",'
        b'"metadata":{"name":"a","namespace":"team-a"}}],"finalized":false,'
        b'"resyncAfterSeconds":2.0,"status":{"phase":"Ready"}}'
    )


def test_sync_response_omits_finalized_and_unset_resync() -> None:
    response = contract.render(Response({}, ()), kinds=KINDS, finalizing=False)
    assert json.loads(response) == {"status": {}, "children": []}


@rows(
    ("response", "problem"),
    {
        "null-in-status": (Response({"a": [{"b": None}]}), r"status\.a\[0\]\.b is null"),
        "null-in-child": (Response({}, (child(spec={"x": None}),)), r"\.spec\.x is null"),
        "twice": (Response({}, (child(), child())), "is listed twice"),
        "a-secret": (
            Response({}, ({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}},)),
            "is of a kind that the controller does not list",
        ),
        "nameless": (Response({}, (child(""),)), "has no name"),
        "too-large": (Response({}, (child(spec={"x": "y" * 256_000}),)), "is larger than"),
        "finalized": (Response({}, finalized=True), "finalized outside of finalize"),
    },
)
def test_unsafe_response_raises_bad_reply(response: Response, problem: str) -> None:
    with pytest.raises(UnsafeResponse, match=problem):
        contract.render(response, kinds=KINDS, finalizing=False)


def observed(**metadata: object) -> Request:
    seen = child(spec={"target": {"name": "a"}, "gone": None}, status={"conditions": []})
    seen["metadata"] |= {"uid": "u", "resourceVersion": "7", **metadata}
    group = {"team-a/a": seen}
    return Request({"metadata": {"name": "a"}}, {"ExternalSecret.external-secrets.io/v1": group})


def test_unchanged_children_returns_last_applied_child() -> None:
    applied = child(spec={"target": {"name": "a"}})
    request = observed(annotations={LAST_APPLIED: json.dumps(applied)})
    assert contract.unchanged_children(request) == (applied,)


@rows(
    "annotation",
    {
        "server-side-apply": None,
        "cut-off": "{",
        "a-list": "[]",
        "of-another-object": '{"metadata":{"name":"other"}}',
    },
)
def test_unchanged_children_strips_server_fields_without_last_applied(
    annotation: str | None,
) -> None:
    notes = {"force-sync": "v1"} | ({LAST_APPLIED: annotation} if annotation else {})
    held = contract.unchanged_children(observed(annotations=notes))
    expected = child(spec={"target": {"name": "a"}})
    expected["metadata"]["annotations"] = {"force-sync": "v1"}
    assert held == (expected,)


def test_unchanged_children_keeps_fields_outside_spec() -> None:
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}]
    meta = {"name": "a", "namespace": "team-a"}
    role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role"}
    seen = role | {"metadata": meta | {"uid": "u"}, "rules": rules}
    request = Request({"metadata": {"name": "a"}}, {"Role": {"team-a/a": seen}})
    assert contract.unchanged_children(request) == (role | {"metadata": meta, "rules": rules},)


@rows(
    ("metadata", "expected"),
    {
        "live": ({"finalizers": ["metacontroller.io/compositecontroller-c"]}, False),
        "not-ours": ({"deletionTimestamp": "t", "finalizers": ["other"]}, False),
        "deleting-and-ours": (
            {"deletionTimestamp": "t", "finalizers": ["metacontroller.io/compositecontroller-c"]},
            True,
        ),
    },
)
def test_finalize_requires_deleting_parent_with_own_finalizer(
    metadata: Manifest,
    expected: bool,  # noqa: FBT001  a table's column
) -> None:
    request = Request(
        {"metadata": {"name": "a", **metadata}}, controller={"metadata": {"name": "c"}}
    )
    assert contract.must_finalize(request) is expected

"""`metalocal conform` reports the defect of each faulty hook, with no false positives."""

import itertools
import threading
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
import requests

from hooks.shared.manifests import Manifest
from metalocal import child_status
from metalocal.__main__ import main
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.conform.findings import PAGE, Problem
from metalocal.conform.lifecycle import Setup
from metalocal.conform.suite import Report, run_suite
from metalocal.metacontroller.webhook import HookConnection
from metalocal.tests.composite import controller
from metalocal.tests.helpers import NOW, PART, THING, Handler, HookResponse, HookServer, crd, part

Hooks = dict[str, Handler]
EXAMPLE = Path(__file__).parents[1] / "example"


class Place:
    """An API server with the Thing t."""

    def __init__(self) -> None:
        self.cluster = MemoryCluster([crd(THING), crd(PART)], lambda: NOW, namespaces=("a",))
        self.api = ApiServer(self.cluster)
        self.add("t")

    def add(self, name: str) -> None:
        meta = {"name": name, "namespace": "a"}
        head = {"apiVersion": "example.com/v1", "kind": "Thing", "metadata": meta}
        self.cluster.create(head | {"spec": {}})

    def reads(self) -> bool:
        """Read the API server as a hook does, and return whether the request succeeded."""
        url = f"{self.api.url}/apis/example.com/v1/namespaces/a/things"
        return requests.get(
            url, headers={"Authorization": f"Bearer {self.api.token}"}, timeout=60
        ).ok

    def conform(
        self,
        hooks: Hooks,
        /,
        *,
        log: Callable[[str], None] = print,
        **spec: Any,
    ) -> Report:
        """Run the conformance suite on these hook functions, with both apply strategies."""
        with HookServer() as server:
            server.handlers.update(hooks)
            setup = Setup(
                self.cluster,
                [controller(*hooks, **spec)],
                HookConnection(server.url),
                api=self.api,
                pause=0,
                finalize_pauses=1,
                log=log,
            )
            return run_suite(setup)


@pytest.fixture
def place() -> Iterator[Place]:
    created = Place()
    with created.api:
        yield created


def problems(verdict: Report) -> dict[str, str]:
    assert {finding.subject for finding in verdict.findings} <= {"Thing a/t"}
    return {finding.problem.slug: finding.text for finding in verdict.findings}


def good(_: Manifest) -> HookResponse:
    return {"status": {"phase": "Up"}, "children": [part()]}


def gone(_: Manifest) -> HookResponse:
    return {"finalized": True}


def test_correct_hooks_have_no_findings(place: Place) -> None:
    verdict = place.conform({"sync": good, "finalize": gone})
    assert problems(verdict) == {}
    assert verdict.objects == 1


def test_varying_resync_delay_and_unknown_phase_have_no_findings(place: Place) -> None:
    """A hook may vary resyncAfterSeconds, and report Unknown when a read fails."""
    numbers = itertools.count(100)

    def sync(_: Manifest) -> HookResponse:
        known = "Up" if place.reads() else "Unknown"
        return phase(known, children=[part()], resyncAfterSeconds=next(numbers))

    verdict = place.conform({"sync": sync})
    assert problems(verdict) == {}


@pytest.mark.exhaustive
def test_conform_waits_for_asynchronous_finalization(place: Place) -> None:
    gone_elsewhere = threading.Event()

    def log(text: str) -> None:
        if "waiting until finalize" in text:
            gone_elsewhere.set()

    def finalize(_: Manifest) -> HookResponse:
        return {"finalized": gone_elsewhere.is_set(), "resyncAfterSeconds": 20}

    hooks: Hooks = {"sync": good, "finalize": finalize}
    verdict = place.conform(hooks, log=log)
    assert problems(verdict) == {}


def test_slow_hook_is_reported_after_three_calls(place: Place) -> None:
    done = threading.Event()

    def sync(_: Manifest) -> HookResponse:
        done.wait()
        return {}

    webhook = {"url": "http://hooks/sync", "timeout": "50ms"}
    try:
        verdict = place.conform({"sync": sync}, hooks={"sync": {"webhook": webhook}})
    finally:
        done.set()
    assert list(problems(verdict)) == ["slow"]
    assert verdict.calls == 3


@pytest.mark.exhaustive
def test_server_side_apply_only_finding_names_strategy(place: Place) -> None:
    """Server-side apply does not recreate a child whose spec changes."""

    def sync(request: Manifest) -> HookResponse:
        return phase(
            "Up", children=[part(spec={"size": len(request["parent"].get("status") or {})})]
        )

    rule = {"apiVersion": "example.com/v1", "resource": "parts"}
    children = [rule | {"updateStrategy": {"method": "Recreate"}}]
    found = problems(place.conform({"sync": sync}, childResources=children))
    assert list(found) == ["failing"]
    assert found["failing"].endswith(", with --apply-strategy=server-side-apply")


def phase(text: str, **more: object) -> HookResponse:
    return {"status": {"phase": text}, **more}


def counting() -> Hooks:
    numbers = itertools.count()
    return {"sync": lambda _: phase(f"call {next(numbers)}")}


def naming() -> Hooks:
    numbers = itertools.count()
    return {"sync": lambda _: {"children": [part(f"p-{next(numbers)}")]}}


def creating_only_what_is_missing() -> Hooks:
    def sync(request: Manifest) -> HookResponse:
        parts = request["children"]["Part.example.com/v1"]
        return {"children": [] if parts else [part()]}

    return {"sync": sync}


def making_one_more_at_each_call() -> Hooks:
    created: list[str] = []

    def sync(request: Manifest) -> HookResponse:
        if not request["children"]["Part.example.com/v1"]:
            created.append("bucket")
        return phase(f"{len(created)} buckets", children=[part()])

    def finalize(_: Manifest) -> HookResponse:
        created.clear()
        return {"finalized": True}

    return {"sync": sync, "finalize": finalize}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("hooks", "problem", "text"),
    [
        pytest.param(
            {"sync": lambda _: {"children": [None]}}, Problem.NULL, "null item", id="null"
        ),
        pytest.param(
            {"sync": lambda _: phase("Up", childs=[])}, Problem.FAILING, "childs", id="a typo"
        ),
        pytest.param(
            {"sync": lambda _: b"no JSON"}, Problem.FAILING, "can't unmarshal", id="no JSON"
        ),
        pytest.param(
            {"sync": lambda _: {"children": ["p"]}}, Problem.FAILING, "not an object", id="a name"
        ),
        pytest.param(
            {"sync": lambda _: (429, {"Retry-After": "0"}, "busy")},
            Problem.HOT_LOOP,
            "the hook always returns 429",
            id="busy without a pause",
        ),
        pytest.param(
            {"sync": lambda _: {"status": {"phase": 1}}},
            Problem.FAILING,
            "phase",
            id="a bad status",
        ),
        pytest.param(
            {"sync": lambda _: phase(f"{datetime.now(UTC)}")},  # noqa: TID251  the bad hook's own
            Problem.CLOCK,
            "status.phase is",
            id="a clock",
        ),
        pytest.param(naming(), Problem.RANDOM, "Part p-", id="names drawn at random"),
        pytest.param(
            creating_only_what_is_missing(), Problem.VANISHING, "Part p", id="only what is missing"
        ),
        pytest.param(
            {
                "sync": lambda _: {
                    "children": [{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}]
                }
            },
            Problem.UNLISTED,
            "Secret.v1 is not in childResources",
            id="a kind that is not listed",
        ),
        pytest.param(counting(), Problem.HOT_LOOP, 'status.phase is "call ', id="a counter"),
        pytest.param(
            {"sync": lambda _: {"resyncAfterSeconds": 0.01}},
            Problem.HOT_LOOP,
            "resyncAfterSeconds is 0.01",
            id="no pause",
        ),
        pytest.param(
            {"sync": good, "finalize": lambda _: {"finalized": False}},
            Problem.NEVER_FINALIZED,
            "10 minutes after its deletion",
            id="never finalized",
        ),
        pytest.param(
            making_one_more_at_each_call(),
            Problem.NOT_REPEATABLE,
            'when calls are duplicated: status.phase is "1 buckets", then "2 buckets"',
            id="one more at each call",
        ),
    ],
)
def test_faulty_hook_gets_only_expected_finding(
    place: Place, hooks: Hooks, problem: Problem, text: str
) -> None:
    found = problems(place.conform(hooks))
    assert list(found) == [problem.slug]
    assert text in found[problem.slug]


@pytest.mark.exhaustive
def test_hook_waiting_for_pods_is_tested_through_rolling_update(place):
    """The hook adds each Pod only after the previous one is running."""
    child_status.simulate(place.cluster, [], lambda: NOW)
    template = {"spec": {"containers": [{"name": "c", "image": "i"}]}}
    place.cluster.replace(place.cluster.list(THING)[0] | {"spec": {"template": template}})
    seen = set()

    def sync(request):
        pods = request["children"]["Pod.v1"].values()
        ready = sum(pod.get("status", {}).get("phase") == "Running" for pod in pods)
        wanted = {"apiVersion": "v1", "kind": "Pod", **request["parent"]["spec"]["template"]}
        restarted = "annotations" in wanted.get("metadata", {})
        seen.add((ready, restarted))
        names = [f"p-{number}" for number in range(min(ready + 1, 2))]
        meta = wanted.pop("metadata", {})
        return {"children": [wanted | {"metadata": {**meta, "name": name}} for name in names]}

    pods = {"apiVersion": "v1", "resource": "pods", "updateStrategy": {"method": "RollingRecreate"}}
    verdict = place.conform({"sync": sync, "finalize": gone}, childResources=[pods])
    assert problems(verdict) == {}
    assert {(2, False), (1, True), (2, True)} <= seen


def test_child_name_conflict_is_reported(place: Place) -> None:
    place.cluster.create(part() | {"metadata": {"name": "p", "namespace": "a"}})
    verdict = place.conform({"sync": good, "finalize": gone})
    text = "Part p was not created: it already exists and is owned by no controller"
    assert problems(verdict) == {"name-taken": text}


@pytest.mark.exhaustive
def test_ignoring_failed_api_read_is_reported(place: Place) -> None:
    verdict = place.conform(
        {
            "sync": lambda _: phase("Up", children=[part()] if place.reads() else []),
            "finalize": lambda _: {"finalized": place.reads() or True},
        },
    )
    assert problems(verdict) == {
        "failed-read": "when the API server cannot be read,"
        " one response includes Part p, another omits it",
        "unsafe-finalize": "the hook returned finalized: true without access to the API server",
    }


@pytest.mark.exhaustive
def test_finalize_that_waits_on_failed_read_has_no_findings(place: Place) -> None:
    verdict = place.conform({"sync": good, "finalize": lambda _: {"finalized": place.reads()}})
    assert problems(verdict) == {}


@pytest.mark.exhaustive
def test_findings_are_reported_for_every_object(place: Place) -> None:
    place.add("u")

    def sync(request: Manifest) -> HookResponse:
        name = request["parent"]["metadata"]["name"]
        return {"children": [None]} if name == "t" else phase("Up", child=[])

    found = place.conform({"sync": sync}).findings
    assert [(each.subject, each.problem) for each in found] == [
        ("Thing a/t", Problem.NULL),
        ("Thing a/u", Problem.FAILING),
    ]


def test_every_problem_has_documentation_section() -> None:
    headings = [line[3:] for line in PAGE.read_text().splitlines() if line.startswith("## ")]
    assert headings == [problem.slug for problem in Problem]


def test_conform_prints_consequence_and_documentation_link(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with HookServer() as server:
        server.handlers["sync"] = lambda _: {"children": [None]}
        code = main(["conform", str(EXAMPLE), "--hook", server.url])
    lines = capsys.readouterr().out.splitlines()
    assert code == 1
    assert lines[0] == "Greeting default/first: null"
    assert Problem.NULL.consequence in lines[2]
    assert lines[3].endswith("FINDINGS.md#null")
    assert lines[-1].startswith("tested: 1 object in 1 call, problems: 1")

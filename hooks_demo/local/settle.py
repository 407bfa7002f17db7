"""`--settle`: repeat a call as Metacontroller would, until the object's work has ended."""

from dataclasses import dataclass, replace
from functools import partial

from hooks.commands.request_files import InvalidInput
from hooks.core.conditions import READY
from hooks.ingestion.reasons import SUSPENDED
from hooks.initsql import status as initsql
from hooks.initsql.gates import DEFERRED_TO_OPERATOR
from hooks.serving.app import Hook
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.local import call, fixture, objects
from hooks_demo.local.call import Log
from hooks_demo.local.environment import LocalEnvironment
from hooks_demo.local.fixture import POSTGRES_CLUSTER, Fixture
from hooks_demo.local.servers import Servers
from metalocal.metacontroller import decorator
from metalocal.metacontroller.claim import CONTROLLER_UID
from metalocal.metacontroller.writes import controller_reference

MAX_CALLS = 20
NO_JOBS = "a local run starts no Job and runs no init SQL"


@dataclass(frozen=True, slots=True)
class Settled:
    """The end of a series of calls.

    Attributes:
        response: that of the last call.
        fixture: the input of one further sync, or that of the last finalize.
    """

    response: Manifest
    fixture: Fixture


def run(servers: Servers, resource: str, hook: Hook, given: Fixture, log: Log) -> Settled:
    """Repeat a call, and log the effects of each and why it was the last.

    Raises:
        InvalidInput: The fixture cannot be used.
        NoResponse: The hook failed, or its response could not be applied.
    """
    if hook == "customize":
        raise InvalidInput("only sync and finalize can settle")
    setup = partial(log, "setup")
    lacks_hook = hook == "finalize" and given.parent["kind"] == POSTGRES_CLUSTER
    if lacks_hook or objects.missing_label(given.parent):
        only = call.run(servers, resource, hook, given, setup)
        only.report(log)
        log("result", f"stopped, because Metacontroller would not make this call; {NO_JOBS}")
        return Settled(only.response, given)
    with call.prepared(servers, hook, given, setup) as (environment, request):
        first = fixture.from_request(request, time=environment.now)
        _claim_children(environment, first)
        last = _repeat(environment, first, log)
        final = fixture.from_request(last.request)
        if hook == "sync":
            final = _as_stored(environment, final.parent)
        settled = replace(
            first, parent=final.parent, children=final.children, related=environment.inputs
        )
        return Settled(last.response, settled)


def is_unfinished(result: call.Call) -> bool:
    """Return whether a call leaves work for later ones."""
    if "finalized" in result.response:
        return not result.response["finalized"]
    ready = _ready_after(result)
    is_idle = ready.get("reason") in (SUSPENDED, DEFERRED_TO_OPERATOR)
    return ready.get("status") == "Unknown" and not is_idle


def _claim_children(environment: LocalEnvironment, first: Fixture) -> None:
    """Add the metadata by which Metacontroller finds children, which hand-written ones lack."""
    for child in first.children or ():
        metadata = child["metadata"]
        metadata["ownerReferences"] = [controller_reference(first.parent)]
        if first.parent["kind"] == POSTGRES_CLUSTER:
            annotations = metadata.setdefault("annotations", {})
            annotations[decorator.ANNOTATION] = manifests.name(first.controller or {})
        else:
            labels = metadata.setdefault("labels", {})
            labels[CONTROLLER_UID] = manifests.uid(first.parent)
        objects.load(environment.cluster, child)


def _repeat(environment: LocalEnvironment, first: Fixture, log: Log) -> call.Call:
    """Return the last call."""
    controller_name = manifests.name(first.controller or {})
    previous = None
    for number in range(1, MAX_CALLS + 1):
        log("call", str(number))
        environment.forget_effects()
        environment.reconcile(first.parent, controller_name)
        current = call.completed(environment)
        current.report(log)
        if outcome := _outcome(current, previous):
            break
        if not first.finalizing:
            _complete_tasks(environment, log)
        previous = current
    else:
        outcome = f"is unfinished after the limit of {MAX_CALLS} calls"
    log("result", f"{manifests.title(first.parent)} {outcome}")
    return current


def _outcome(current: call.Call, previous: call.Call | None) -> str:
    """Return why no call follows this one; empty if one does."""
    if current.response.get("finalized"):
        return "is finalized"
    ready = _ready_after(current)
    is_sync = not current.request["finalizing"]
    is_cluster = current.parent["kind"] == POSTGRES_CLUSTER
    is_stuck = previous is not None and _is_repetition(current, previous)
    if is_sync and ready.get("status") == "True":
        return "has had its init SQL applied" if is_cluster else "is Ready"
    if ready.get("status") == "False":
        # The failure of the request stays in the status while its repair is in progress.
        is_new = ready.get("message") != _ready(current.parent).get("message")
        if is_stuck or (is_sync and is_new):
            return f"has failed with {ready.get('reason')}"
    if not is_stuck:
        return ""
    if is_cluster and is_unfinished(current):
        return f"makes no progress: {NO_JOBS}"
    return f"makes no progress: {ready.get('message', 'there is nothing to do')}"


def _is_repetition(current: call.Call, previous: call.Call) -> bool:
    return current.response == previous.response and current.effects in ([], previous.effects)


def _ready_after(result: call.Call) -> Manifest:
    """Return the Ready condition that the parent has once the response is applied."""
    annotations = {**manifests.annotations(result.parent), **result.response.get("annotations", {})}
    changes = {"metadata": {"annotations": annotations}, "status": result.response.get("status")}
    return _ready(result.parent | changes)


def _ready(obj: Manifest) -> Manifest:
    """Return the Ready condition, or its equivalent for init SQL; empty if there is none."""
    if obj["kind"] != POSTGRES_CLUSTER:
        return manifests.condition(obj, READY)
    state = manifests.annotations(obj).get(initsql.STATE)
    return initsql.ready(state) if state else {}


def _complete_tasks(environment: LocalEnvironment, log: Log) -> None:
    tasks = environment.druid.tasks
    for task in tasks.values():
        if task.state == "RUNNING":
            tasks.succeed(task.id)
            log("simulated", f"task {task.id} succeeded without running; it may fail in Druid")


def _as_stored(environment: LocalEnvironment, parent: Manifest) -> Fixture:
    """Return a parent and its children as the cluster has them now."""
    cluster = environment.cluster
    stored = [each for kind in cluster.kinds for each in cluster.list(kind)]
    uid = manifests.uid(parent)
    children = [each for each in stored if manifests.controller_uid(each) == uid]
    kind = objects.kind_of(cluster, parent)
    current = cluster.get(kind, manifests.namespace(parent), manifests.name(parent))
    return Fixture(current or parent, children)

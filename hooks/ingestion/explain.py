"""The diagnosis and the next commands that `hooks why` shows for a DruidIngestion."""

from collections.abc import Iterator
from dataclasses import replace

from hooks import diagnosis
from hooks.clients import Kubernetes, druid
from hooks.clients.druid import streams
from hooks.core.conditions import READY, ready_from_status
from hooks.core.contract import Request
from hooks.core.errors import Remedy
from hooks.core.text import command
from hooks.diagnosis import Diagnosis, ExplainedKind, Step, kubectl
from hooks.ingestion import gates, reasons, status
from hooks.ingestion.batch.gates import adopt_command, describe_wait
from hooks.ingestion.connection import router
from hooks.ingestion.connection.secrets import ResolvedConnection
from hooks.ingestion.facts import Facts
from hooks.ingestion.runs import from_status
from hooks.ingestion.spec.model import INGESTIONS, Invalid
from hooks.ingestion.supervisors.gates import OUT_OF_RANGE_PAGE
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

CONDITIONS = (
    ("Accepted", "The spec is valid, and the Router's Service and all referenced Secrets exist."),
    ("Submitted", "Druid has accepted the ingestion spec."),
    (READY, "The batch has succeeded, or the supervisor is healthy and matches the spec."),
)
"""The conditions in the order in which they are met, each with its requirement."""

_WAITING_BATCH_PAGE = "docs/operate/troubleshooting-druid.md#a-batch-does-not-start"

_SPEC_REASONS = (
    reasons.INVALID_SPEC,
    reasons.UNSUPPORTED_TYPE,
    reasons.IMMUTABLE_FIELD,
    reasons.SUBMISSION_REJECTED,
    reasons.STREAM_CHANGE_NOT_ALLOWED,
    reasons.OFFSETS_CONFLICT,
    reasons.ID_CONFLICT,
    reasons.HADOOP_REMOVED,
    reasons.TASK_FAILED,
    reasons.ROWS_REJECTED,
    reasons.COMPACTION_REJECTED,
    reasons.RULES_REJECTED,
)
_DRUID_REASONS = (
    druid.values.DruidUnavailable.reason,
    druid.values.NoLeader.reason,
    druid.values.TooManyRequests.reason,
    reasons.SUBMISSION_FAILED,
    reasons.SUPERVISOR_UNHEALTHY,
)


def request(ingestion: Manifest, kubernetes: Kubernetes) -> Request:
    """Return the request that Metacontroller would send now, with the Routers' Services."""
    namespace = manifests.namespace(ingestion)
    services = kubernetes.labelled(router.SERVICES, namespace, "component=router")
    return Request(ingestion, related={"Service.v1": services})


def by_facts(ingestion: Manifest, facts: Facts | Invalid) -> Diagnosis:
    """Diagnose an object from its observed state."""
    if isinstance(facts, Invalid):
        return diagnosis.invalid(facts.reason, [facts.message])
    decision = gates.evaluate(facts)
    applicable = gates.of(facts)
    steps = diagnosis.gate_steps(applicable, decision)
    if decision.inconclusive and facts.druid_error:
        steps = _steps_without_druid(facts)
    updated = {**ingestion, "status": status.build(facts, decision, ingestion)}
    why = replace(by_status(updated), steps=steps, remedy=decision.remedy)
    if why.ready.reason == reasons.TASK_RUNNING and facts.task and not describe_wait(facts):
        why = replace(why, pages=())
    return diagnosis.with_next_attempt(why, decision, ingestion)


def _steps_without_druid(facts: Facts) -> tuple[Step, ...]:
    """Return steps that stop at the connection to Druid, since later gates were not evaluated."""
    named = [(gate.name, gate.requirement) for gate in gates.of(facts)]
    index = [name for name, _ in named].index("RouterFound") + 1
    where = (
        f" at {facts.connection.router.url}"
        if isinstance(facts.connection, ResolvedConnection)
        else ""
    )
    named.insert(index, ("DruidAnswers", f"Druid responds{where} and accepts the credentials."))
    return diagnosis.steps(named, index)


def by_status(ingestion: Manifest) -> Diagnosis:
    """Diagnose an object from the status of its last sync."""
    ready = diagnosis.ready_of(ingestion)
    if not ready.get("reason"):
        return diagnosis.never_synced()
    if manifests.deleting(ingestion):
        return Diagnosis(ready_from_status(ready))
    met = [manifests.condition(ingestion, type_).get("status") == "True" for type_, _ in CONDITIONS]
    steps = diagnosis.steps(CONDITIONS, [*met, False].index(False))
    details = _accepted_notes(ingestion) | _warning(ingestion, ready)
    why = Diagnosis(ready_from_status(ready), steps, details=details)
    if ready["reason"] == reasons.SUPERVISOR_UNHEALTHY:
        return _with_supervisor_errors(why, ingestion)
    if ready["reason"] == reasons.TASK_RUNNING:  # no field of the status shows whether it waits
        return replace(why, pages=(_WAITING_BATCH_PAGE,))
    return why


def _with_supervisor_errors(why: Diagnosis, ingestion: Manifest) -> Diagnosis:
    """Add Druid's errors. An unavailable offset leads to its page instead of to Druid's Pods."""
    supervisor = ingestion["status"].get("supervisor") or {}
    errors = supervisor.get("errors", ())
    why = replace(why, notes=tuple(f"Druid: {error}" for error in errors))
    if not streams.has_unavailable_offset(supervisor.get("state", ""), errors):
        return why
    describe = command(t"{kubectl(ingestion):q} describe druidin {manifests.name(ingestion)}")
    return replace(why, commands=(describe,), pages=(OUT_OF_RANGE_PAGE,))


def _warning(ingestion: Manifest, ready: Manifest) -> dict[str, str]:
    """Return the warning as the details of a diagnosis, unless Ready's message repeats it."""
    message = str(ready.get("message")).lower()
    reported = diagnosis.reported_warning(ingestion)
    return {key: text for key, text in reported.items() if text.lower() not in message}


def _accepted_notes(ingestion: Manifest) -> dict[str, str]:
    """Return the notes on an accepted spec, as the details of a diagnosis."""
    accepted = manifests.condition(ingestion, "Accepted")
    message = accepted.get("message") or status.NO_NOTES
    warning = diagnosis.reported_warning(ingestion).get("warning")  # which is shown too
    has_notes = accepted.get("status") == "True" and message not in (status.NO_NOTES, warning)
    return {"accepted": str(message)} if has_notes else {}


def next_steps(ingestion: Manifest, why: Diagnosis, controller_namespace: str) -> Iterator[str]:  # noqa: ARG001  part of the interface
    """Yield the commands to run next."""
    name = manifests.name(ingestion)
    here = kubectl(ingestion)
    reason = why.ready.reason
    if reason == druid.values.Unauthorized.reason:
        yield from _fix_credentials(ingestion)
        return
    if why.remedy is Remedy.EDIT:
        yield command(t"{here:q} edit druidin {name}")
        return
    runs = from_status(manifests.status(ingestion))
    if reason == reasons.PREVIOUS_RUN_FOUND and runs:
        yield adopt_command(manifests.namespace(ingestion), name, runs[0].id)
        return
    cluster = (ingestion.get("spec") or {}).get("druidCluster")
    patch = command(t"{here:q} patch druidin {name} --type=merge -p")
    known = {
        **dict.fromkeys(reasons.IN_FLIGHT, command(t"{here:q} get druidin {name} --watch")),
        **dict.fromkeys(_SPEC_REASONS, command(t"{here:q} edit druidin {name}")),
        **dict.fromkeys(
            _DRUID_REASONS,
            command(t"{here:q} get pods,endpointslices -l druid_cr={cluster}"),
        ),
        reasons.SPEC_NOT_FOUND: f"{here} describe configmaps",
        reasons.ROUTER_NOT_FOUND: f"{here} get services --show-labels",
        reasons.ROUTER_NOT_ALLOWED: f"{here} get services -o wide",
        reasons.SECRET_NOT_FOUND: f"{here} describe secrets",
        reasons.SECRET_KEY_MISSING: f"{here} describe secrets",
        reasons.DRIFTED: f"""{patch} '{{"spec":{{"drift":"Restore"}}}}'""",
        reasons.SUPERVISOR_LOST: f"""{patch} '{{"spec":{{"drift":"Restore"}}}}'""",
        reasons.SUSPENDED: f"""{patch} '{{"spec":{{"suspend":false}}}}'""",
    }
    yield known.get(reason, command(t"{here:q} describe druidin {name}"))


def _fix_credentials(ingestion: Manifest) -> Iterator[str]:
    auth = ingestion["spec"].get("auth") or {}
    secret = auth.get("secretRef") or {}
    if not secret.get("name"):
        yield command(t"{kubectl(ingestion):q} edit druidin {manifests.name(ingestion)}")
        return
    where = secret.get("namespace") or manifests.namespace(ingestion)
    user = auth.get("usernameKey") or "OperatorUserName"
    password = auth.get("passwordKey") or "OperatorPassword"
    yield from diagnosis.replace_credentials(where, secret["name"], user, password)


def _page(reason: str) -> str:
    return f"docs/reference/druid-reasons.md#{reason.lower()}"


KIND = ExplainedKind(
    "DruidIngestion", "druidin", INGESTIONS, next_steps, page=_page, by_status=by_status
)

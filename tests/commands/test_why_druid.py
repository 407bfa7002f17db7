"""`hooks why` diagnoses a DruidIngestion and suggests the next command."""

import shlex
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hooks.commands import why
from hooks.commands.why import json_output
from hooks.commands.why.observation import NOT_ALLOWED
from hooks.ingestion.explain import KIND as INGESTION
from hooks_demo.druid.server import DruidServer
from hooks_demo.servers.certificates import Authority
from hooks_demo.shipped import crds
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.http_server import Fault
from tests.support.druid.environment import BATCH, KAFKA, START, IngestionEnvironment, edited
from tests.support.druid.errors import EXPIRED_OFFSET
from tests.support.druid.supervisors import CLICKS
from tests.support.server.process import run_why

HOME = "database-hooks"


def diagnose(env: IngestionEnvironment) -> str:
    """Return the output of `hooks why` on one line, so that wrapping does not matter."""
    found = env.parents["load"]
    seen = env.hooks.explain(found, env.services())
    return " ".join(why.text(INGESTION, found, seen, HOME).split())


def next_from_status(env):
    """Return the next steps for a user who cannot run `why` in the controller's Pod."""
    found = env.parents["load"]
    return why.text(INGESTION, found, INGESTION.by_status(found), HOME).partition("Next:")[2]


@pytest.fixture
def env() -> Iterator[IngestionEnvironment]:
    with IngestionEnvironment() as environment:
        yield environment


def no_druid(env: IngestionEnvironment) -> None:
    env.make()
    env.druid.close()
    env.sync()


def failed_task(env: IngestionEnvironment) -> None:
    env.start()
    env.druid.tasks.fail(env.task(), "Max parse exceptions[0] exceeded")
    env.settle()


def suspended_in_druid(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka")
    env.suspend_by_hand(env.status()["taskId"])
    env.settle()


def unhealthy_supervisor(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka")
    env.druid.supervisors.lose_stream(env.status()["taskId"], "Kafka cannot be reached")
    env.settle()


@pytest.mark.parametrize(
    ("trouble", "gate", "expected", "command"),
    [
        (
            no_druid,
            "DruidAnswers",
            "at http://druid-router.team-a.svc:8888 and accepts the credentials. DruidUnavailable:",
            "kubectl -n team-a get pods,endpointslices -l druid_cr=tiny",
        ),
        (
            failed_task,
            "Succeeded",
            "failed: Max parse exceptions[0] exceeded",
            "kubectl -n team-a edit druidin load",
        ),
        (
            unhealthy_supervisor,
            "Healthy",
            "see status.supervisor.errors Druid: Kafka cannot be reached",
            "kubectl -n team-a get pods,endpointslices -l druid_cr=tiny",
        ),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_why_shows_failed_gate_cause_and_next_command(
    env: IngestionEnvironment,
    trouble: Callable[[IngestionEnvironment], None],
    gate: str,
    expected: str,
    command: str,
) -> None:
    trouble(env)
    shown = diagnose(env)
    assert f"-> {gate} Needed: " in shown
    assert expected in shown
    assert f"Next: {command}" in shown


@pytest.mark.parametrize(
    ("state", "errors", "is_offset"),
    [
        ("UNHEALTHY_SUPERVISOR", ["Timeout expired", EXPIRED_OFFSET], True),
        ("CREATING_TASKS", [EXPIRED_OFFSET], True),
        ("UNHEALTHY_SUPERVISOR", [EXPIRED_OFFSET, "Timeout expired"], False),
        ("UNHEALTHY_SUPERVISOR", [], False),
        ("UNHEALTHY_TASKS", [EXPIRED_OFFSET], False),
    ],
    ids=["newest error", "first run", "older error", "no error", "tasks fail after the repair"],
)
def test_expired_offset_leads_to_its_page_instead_of_the_pods(env, state, errors, is_offset):
    env.start(KAFKA, "kafka")
    supervisor = env.druid.supervisors[CLICKS]
    supervisor.state = supervisor.detailed_state = state
    supervisor.healthy = not state.startswith("UNHEALTHY")
    supervisor.errors.extend(errors)
    env.sync()
    assert env.condition() == ("False", "SupervisorUnhealthy")
    assert ("#an-offset-is-out-of-range" in env.message()) is is_offset
    for steps in (diagnose(env).partition("Next:")[2], next_from_status(env)):
        assert ("#an-offset-is-out-of-range" in steps) is is_offset
        assert ("get pods" in steps) is not is_offset


@pytest.mark.parametrize(
    ("runner_state", "waits"), [("PENDING", True), ("WAITING", True), ("RUNNING", False)]
)
def test_unfinished_batch_links_its_page_unless_it_is_seen_running(env, runner_state, waits):
    page = "docs/operate/troubleshooting-druid.md#a-batch-does-not-start"
    env.start()
    env.druid.tasks[env.task()].runner_state = runner_state
    env.sync()
    assert (page in diagnose(env)) is waits
    assert page in next_from_status(env)


def test_why_suggests_adopting_the_task_that_holds_a_batch(env: IngestionEnvironment) -> None:
    env.start(edited(BATCH, "spec", "ioConfig", "appendToExisting", value=True))
    env.rebuild_cluster()
    env.settle()
    shown = diagnose(env)
    assert "-> NotHeld Needed: " in shown
    adopt = f"annotate druidin load --overwrite druid.apache.org/adopt-id={env.task()}"
    assert f"Next: kubectl -n team-a {adopt} --field-manager=flux-client-side-apply" in shown


def test_json_keeps_the_released_names_of_renamed_gates(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka")
    found = env.parents["load"]
    seen = env.hooks.explain(found, env.services())
    document = json_output.document(INGESTION, found, seen, HOME)
    assert [gate["name"] for gate in document["gates"]] == [
        *("NotTaken", "Unchanged", "RouterFound", "IdFree", "SubmissionRecorded", "Submitted"),
        *(
            "StopsRequested",
            "PoliciesWritten",
            "AsAsked",
            "OthersEnded",
            "Healthy",
            "PoliciesTaken",
        ),
    ]
    assert "ok InSync" in diagnose(env)


def test_why_is_read_only(env: IngestionEnvironment) -> None:
    env.make()
    sent = env.requests_of(lambda: diagnose(env))
    assert [request for request in sent if not request.startswith("GET ")] == []
    assert env.runs == []
    assert env.effects == []
    assert "status" not in env.parents["load"]


def test_why_shows_pending_action_until_ready(env: IngestionEnvironment) -> None:
    suspended_in_druid(env)
    env.edit(drift="Restore")
    assert "The next sync tries again: resuming supervisor" in diagnose(env)
    env.settle()
    shown = diagnose(env)
    assert "is Ready" in shown
    assert "SupervisorRunning: supervisor checkout_clicks is running" in shown


def test_drift_that_no_sync_has_seen_shows_how_to_sync(env):
    env.start(KAFKA, "kafka")
    env.edit(drift="Restore")
    env.settle()
    env.suspend_by_hand(env.status()["taskId"])
    shown = diagnose(env)
    assert "sync is needed, which starts with: resuming supervisor" in shown
    assert "Next: kubectl -n team-a annotate druidin load sync-requested-at=" in shown


def test_name_in_suggested_command_is_quoted_and_sanitized(env: IngestionEnvironment) -> None:
    env.make(druidCluster="$(reboot); \x1b]0;")
    down = {"type": "Ready", "status": "False", "reason": "DruidUnavailable", "message": "down"}
    env.parents["load"]["status"] = {"conditions": [down]}
    found = env.parents["load"]
    shown = why.text(INGESTION, found, INGESTION.by_status(found), HOME)
    (line,) = (line for line in shown.splitlines() if "kubectl" in line)
    assert shlex.split(line)[-1] == "druid_cr=$(reboot);  ]0;"


@pytest.mark.exhaustive
def test_why_in_pod_queries_druid(authority: Authority, tmp_path: Path) -> None:
    cluster = MemoryCluster(crds(), lambda: START, namespaces=("team-a",))
    certificate = authority.issue("kubernetes", ips=["127.0.0.1"])
    api = ApiServer(cluster, tls=certificate.context(), ca_file=authority.ca_file)
    with api, DruidServer() as druid:
        meta = {"name": "load", "namespace": "team-a"}
        port = {"name": "http", "port": druid.port}
        router = {"type": "ExternalName", "externalName": "localhost", "ports": [port]}
        labels = {"druid_cr": "tiny", "component": "router"}
        cluster.create(
            {
                "apiVersion": "v1",
                "kind": "Service",
                "metadata": {**meta, "labels": labels},
                "spec": router,
            }
        )
        ingestion = {"type": "native-batch", "spec": BATCH}
        cluster.create(
            {
                "apiVersion": "druid.apache.org/v1alpha1",
                "kind": "DruidIngestion",
                "metadata": meta,
                "spec": {"druidCluster": "tiny", "ingestion": ingestion},
            }
        )
        token = tmp_path / "token"
        token.write_text("hook-token")
        environment = {
            "CONTROLLER_NAMESPACE": HOME,
            "DRUID_ROUTER_HOSTS": "localhost",
            "HOOK_TOKEN_FILES": str(token),
            "KUBECONFIG": str(api.kubeconfig(tmp_path / "kubeconfig")),
            "SERVE_DRUID": "true",
            "SERVE_POSTGRESQL": "false",
        }
        code, shown = run_why("druidin", "team-a/load", environment)
        assert code == 1
        assert "-> SubmissionRecorded" in shown
        assert druid.seen != []
        api.faults.append(Fault("GET", "/services", times=9, status=403))
        code, shown = run_why("druidin", "team-a/load", environment)
    assert code == 1
    assert shown.splitlines()[-1] == NOT_ALLOWED

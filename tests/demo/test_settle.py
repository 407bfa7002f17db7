"""`hooks sync|finalize --local --settle`."""

import json
from contextlib import nullcontext
from typing import NamedTuple

import pytest

from hooks.__main__ import main
from hooks.shared import manifests
from hooks_demo.local import command, replay, settle
from hooks_demo.local.servers import Servers
from hooks_demo.shipped import ROOT
from metalocal.recording import read
from tests.support.tables import rows

pytestmark = pytest.mark.servers


class Run(NamedTuple):
    code: int
    response: dict
    lines: list[str]

    @property
    def ready(self):
        return manifests.condition(self.response, "Ready")

    def labelled(self, label):
        return [line.partition(": ")[2] for line in self.lines if line.startswith(f"{label}: ")]


@pytest.fixture(scope="module")
def servers():
    with Servers() as running:
        yield running


@pytest.fixture
def hooks(servers, monkeypatch, tmp_path, capsys):
    """Run the command on a text or a request, with servers that are already running."""
    for module in (command, replay):
        monkeypatch.setattr(module, "temporary_servers", lambda: nullcontext(servers))

    def run(hook, resource, given, *options):
        file = tmp_path / "input"
        file.write_text(given if isinstance(given, str) else json.dumps({"request": given}))
        code = main([hook, resource, "--local", str(file), *options])
        out, err = capsys.readouterr()
        return Run(code, json.loads(out or "{}"), err.splitlines())

    return run


def sample(name):
    return (ROOT / "samples" / f"{name}.yaml").read_text()


def request_of(name):
    return read(ROOT / "tests" / "fixtures" / "calls" / f"{name}.call.json").request


BATCH = sample("druidingestion-native-batch")
CLUSTER = sample("postgrescluster-minimal")


@pytest.mark.variants("exhaustive")
@rows(
    ("resource", "name"),
    {
        "batch": ("ingestion", "druidingestion-native-batch"),
        "supervisor": ("ingestion", "druidingestion-kafka"),
        "Instance": ("instance", "postgresqlinstance-full"),
        "Tenant": ("tenant", "postgresqltenant-full"),
        "login": ("login", "postgresqllogin-minimal"),
    },
)
def test_recording_of_a_settled_sample_is_ready_and_replays(hooks, tmp_path, resource, name):
    path = tmp_path / "ready.call.json"
    run = hooks("sync", resource, sample(name), "--settle", f"--record={path}")
    assert run.ready["status"] == "True"
    assert manifests.condition(read(path).request["parent"], "Ready")["status"] == "True"
    code = main(["test", str(path)])
    assert code == 0


def test_effects_are_listed_by_call_with_the_simulated_success(hooks):
    run = hooks("sync", "ingestion", BATCH, "--settle")
    task = run.response["status"]["taskId"]
    assert run.lines[run.lines.index("call: 1") :] == [
        "call: 1",
        "effect: none",
        "call: 2",
        f"effect: task submitted: id={task}",
        f"simulated: task {task} succeeded without running; it may fail in Druid",
        "call: 3",
        "effect: none",
        "result: DruidIngestion druid/ferry-boardings is Ready",
    ]


@pytest.mark.exhaustive
def test_finalize_continues_until_the_database_is_dropped(hooks):
    run = hooks("finalize", "tenant", request_of("tenant-finalize-delete-started"), "--settle")
    assert run.response["finalized"] is True
    assert "database dropped: database=orders" in run.labelled("effect")


@pytest.mark.exhaustive
def test_finalizer_of_a_renamed_controller_is_served_and_recorded(hooks, tmp_path):
    request = request_of("ingestion-finalize-terminate")
    request["controller"]["metadata"]["name"] = "own"
    request["parent"]["metadata"]["finalizers"] = ["metacontroller.io/compositecontroller-own"]
    path = tmp_path / "last.call.json"
    run = hooks("finalize", "ingestion", request, "--settle", f"--record={path}")
    assert run.labelled("effect")[0] == "supervisor terminated: id=gate_events"
    assert read(path).answer["finalized"] is True


def test_failure_ends_the_calls(hooks):
    run = hooks("sync", "ingestion", request_of("ingestion-router-missing"), "--settle")
    assert run.code == 0
    assert run.labelled("call") == ["1"]
    assert run.lines[-1].endswith("has failed with RouterNotFound")


@pytest.mark.exhaustive
def test_failure_that_is_being_repaired_does_not_end_the_calls(hooks):
    request = request_of("tenant-ready")
    ready = manifests.condition(request["parent"], "Ready")
    ready |= {"status": "False", "reason": "CredentialProjectionFailed"}
    request["children"] = {}
    run = hooks("sync", "tenant", request, "--settle")
    assert run.ready["status"] == "True"


def test_waiting_object_ends_the_calls(hooks):
    request = request_of("ingestion-first-sync")
    request["parent"]["spec"]["suspend"] = True
    run = hooks("sync", "ingestion", request, "--settle")
    assert "makes no progress: spec.suspend is true" in run.lines[-1]


def test_number_of_calls_is_limited(hooks, monkeypatch):
    monkeypatch.setattr(settle, "MAX_CALLS", 2)
    run = hooks("sync", "ingestion", BATCH, "--settle")
    assert run.ready["reason"] == "TaskRunning"
    assert run.lines[-1].endswith("is unfinished after the limit of 2 calls")


@rows("text", {"labelled": CLUSTER, "unlabelled": CLUSTER.replace("init-sql: enabled", "a: b")})
def test_init_sql_stops_at_its_job(hooks, text):
    run = hooks("sync", "initsql", text, "--settle")
    assert "Job" in [each["kind"] for each in run.response["attachments"]]
    assert run.lines[-1].endswith("starts no Job and runs no init SQL")


def test_cluster_that_is_being_deleted_gets_the_response_of_a_single_call(hooks):
    request = request_of("initsql-first-sync")
    request["object"]["metadata"]["deletionTimestamp"] = "2000-01-01T00:00:00Z"
    single = hooks("sync", "initsql", request)
    run = hooks("sync", "initsql", request, "--settle")
    assert run.response["attachments"] == single.response["attachments"]


def test_child_without_an_owner_belongs_to_the_parent_of_its_request(hooks):
    request = request_of("initsql-applied")
    for job in request["attachments"]["Job.batch/v1"].values():
        del job["metadata"]["ownerReferences"]
    run = hooks("sync", "initsql", request, "--settle")
    assert run.lines[-1].endswith("has had its init SQL applied")


@pytest.mark.exhaustive
def test_external_secret_without_an_owner_belongs_to_its_tenant(hooks):
    request = request_of("tenant-ready")
    for child in request["children"]["ExternalSecret.external-secrets.io/v1"].values():
        del child["metadata"]["ownerReferences"]
        del child["metadata"]["labels"]
    run = hooks("sync", "tenant", request, "--settle")
    assert run.ready["status"] == "True"


@pytest.mark.exhaustive
@rows(
    ("hook", "name", "count"),
    {
        "in progress": ("sync", "ingestion-first-sync", 1),
        "Job requested": ("sync", "initsql-first-sync", 1),
        "not finalized": ("finalize", "tenant-finalize-delete-started", 1),
        "Ready": ("sync", "ingestion-ready", 0),
        "failed": ("sync", "ingestion-router-missing", 0),
        "finalized": ("finalize", "ingestion-finalize-terminate", 0),
        "customize": ("customize", "initsql-applied", 0),
    },
)
def test_single_call_mentions_the_flag_only_if_work_is_unfinished(hooks, hook, name, count):
    run = hooks(hook, name.partition("-")[0], request_of(name))
    assert run.code == 0
    assert sum("--settle" in line for line in run.lines) == count


def test_crash_of_a_hook_is_reported(hooks, monkeypatch):
    monkeypatch.setattr("hooks.initsql.hooks.evaluate", lambda _: 1 / 0)
    run = hooks("sync", "initsql", CLUSTER, "--settle")
    assert run.code == 1
    assert "ZeroDivisionError: division by zero" in run.lines


def test_customize_cannot_settle(hooks):
    run = hooks("customize", "ingestion", BATCH, "--settle")
    assert run.code == 2
    assert run.lines[-1].endswith("only sync and finalize can settle")


def test_flag_requires_local(capsys):
    code = main(["sync", "tenant", "--settle"])
    assert code == 2
    assert "require --local" in capsys.readouterr().err

"""The recorder of Events. tests/e2e/apiserver/test_events.py runs it on a real API server."""

import json
import threading
from pathlib import Path
from typing import NamedTuple

import pytest
from structlog.testing import capture_logs

from hooks import application
from hooks.clients.kubernetes import connect
from hooks.clients.kubernetes.recorder import Recorder
from hooks.core.events import Event
from hooks.settings import Settings
from metalocal.cluster.kinds import EVENT
from metalocal.http_server import Response
from tests.support.accounts.controller import INSTANCES
from tests.support.api_server import TOKEN
from tests.support.demo import shared
from tests.support.server.process import environ, kubeconfig, until
from tests.support.server.stubs import bearer

LAST = Event("Last", "written after the others")


class Recorded(NamedTuple):
    stored: list
    logs: list


def subject(name="orders", namespace="shop", uid="u-1"):
    meta = {"name": name, "namespace": namespace, "uid": uid}
    return {"apiVersion": "example.org/v1", "kind": "Thing", "metadata": meta}


@pytest.fixture
def record(server, cluster, tmp_path):
    """Record Events, and return those that the server stored and the logged problems."""
    recorder = Recorder(connect(server.kubeconfig(tmp_path / "kubeconfig")))

    def run(*events):
        with capture_logs() as logs:
            for each in (*events, (subject(), LAST)):
                recorder(*each)
            until(lambda: any(each["reason"] == LAST.reason for each in cluster.list(EVENT)))
        stored = [each for each in cluster.list(EVENT) if each["reason"] != LAST.reason]
        return Recorded(stored, logs)

    return run


def test_occurrence_is_written_once_for_each_object(record):
    once = Event("NotReady", "", "noon")
    always = Event("PasswordChanged", "")
    stored, logs = record(
        *[(subject(), once), (subject(), always)] * 2, (subject(uid="recreated"), once)
    )
    assert sorted((each["involvedObject"]["uid"], each["type"]) for each in stored) == [
        ("recreated", "Warning"),
        ("u-1", "Normal"),
        ("u-1", "Normal"),
        ("u-1", "Warning"),
    ]
    assert logs == []


def test_longest_name_and_message_fit(record):
    name = f"{'a' * 235}-{'b' * 17}"
    (stored,) = record((subject(name), Event("Long", "x" * 5000))).stored
    assert stored["involvedObject"]["name"] == name
    assert len(stored["message"]) == 1024
    shortened_name, _, _ = stored["metadata"]["name"].partition(".")
    assert shortened_name == "a" * 235


def test_command_that_does_not_fit_is_left_out(record):
    message = "run " + "; ".join(["REVOKE a FROM b"] * 100)
    (stored,) = record((subject(), Event("Long", message))).stored
    assert stored["message"] == "run ... (truncated)"


def test_deleted_namespace_is_no_problem(record):
    stored, logs = record((subject(namespace="deleted"), Event("RoleDropped", "")))
    assert stored == []
    assert logs == []


def test_caller_does_not_wait_and_a_refusal_is_logged(bare, tmp_path):
    released = threading.Event()
    received = []

    def refuse(request):
        released.wait()
        received.append(json.loads(request.body)["reason"])
        return Response.of({"message": TOKEN}, 403)

    bare.respond = refuse
    recorder = Recorder(connect(Path(kubeconfig(tmp_path, bare.url, token=TOKEN))))
    with capture_logs() as logs:
        recorder(subject(), Event("First", ""))
        recorder(subject(), Event("Second", ""))
        assert logs == []
        released.set()
        until(lambda: len(logs) == 2)
    assert received == ["First", "Second"]
    assert logs[0] == {
        "event": "event_not_recorded",
        "log_level": "warning",
        "kind": "Thing",
        "namespace": "shop",
        "name": "orders",
        "reason": "First",
        "problem": "Kubernetes: no RBAC permission to create events in namespace shop (403)",
    }


def test_details_are_only_in_the_log(server, cluster, tmp_path):
    recorder = Recorder(connect(server.kubeconfig(tmp_path / "kubeconfig")), logs_events=True)
    with capture_logs() as logs:
        recorder(subject(), Event("Ended", "Ended it", details={"applications": ["billing"]}))
        until(lambda: cluster.list(EVENT))
    assert logs == [
        {
            "event": "event",
            "log_level": "info",
            "kind": "Thing",
            "namespace": "shop",
            "name": "orders",
            "reason": "Ended",
            "message": "Ended it",
            "applications": ["billing"],
        }
    ]
    assert "billing" not in json.dumps(cluster.list(EVENT))


def test_server_logs_the_events_of_a_request(server, cluster, tmp_path):
    cluster.load({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "default"}})
    was_ready = {"type": "Ready", "status": "True", "reason": "Ready", "message": ""}
    was_ready["lastTransitionTime"] = "2026-01-01T00:00:00Z"
    cluster.load(shared() | {"status": {"conditions": [was_ready]}})
    parent = cluster.get(INSTANCES, None, "shared")
    variables = environ(tmp_path) | {"KUBECONFIG": str(server.kubeconfig(tmp_path / "kubeconfig"))}
    client = application.build(Settings.from_env(variables)).wsgi.test_client()
    with capture_logs() as logs:
        client.post("/instance/sync", json={"parent": parent}, headers=bearer())
        until(lambda: cluster.list(EVENT))
    (stored,) = cluster.list(EVENT)
    (logged,) = [each for each in logs if each["event"] == "event"]
    assert logged["name"] == "shared"
    assert logged["reason"] == "NotReady"
    assert logged["message"] == stored["message"]


def test_control_characters_are_escaped(record):
    event = Event("Ended", 'Terminated 1 session, first on public."a\x1b[2J\nb", by\x07 force')
    (stored,) = record((subject(), event)).stored
    assert (
        stored["message"] == r'Terminated 1 session, first on public.U&"a\001B[2J\000Ab", by  force'
    )

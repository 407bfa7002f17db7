"""`metalocal replay` resends recorded calls and shows how the responses differ."""

import json
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
import yaml

from metalocal.__main__ import main
from metalocal.processes import free_port
from metalocal.recording import read
from metalocal.tests.helpers import HookServer
from tests.support.tools.programs import PYTHON

pytestmark = pytest.mark.servers

PARENT = {
    "apiVersion": "example.com/v1",
    "kind": "Thing",
    "metadata": {"name": "t", "namespace": "a", "uid": "u-1"},
    "spec": {"size": 1},
}


READER = """
import json, os, sys
from http.server import BaseHTTPRequestHandler, HTTPServer
import requests, yaml

config = yaml.safe_load(open(os.environ["KUBECONFIG"]))
url = config["clusters"][0]["cluster"]["server"]
headers = {"Authorization": "Bearer " + config["users"][0]["user"]["token"]}

def get(path):
    return requests.get(url + path, headers=headers)

class Hook(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        answer = {
            "size": get("/apis/example.com/v1/namespaces/a/things/t").json()["spec"],
            "data": get("/api/v1/namespaces/a/configmaps/c").json()["data"],
            "other": get("/api/v1/namespaces/a/configmaps/other").status_code,
        }
        body = json.dumps({"status": answer}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

HTTPServer(("127.0.0.1", int(sys.argv[1])), Hook).serve_forever()
"""


@pytest.fixture
def hooks() -> Iterator[HookServer]:
    with HookServer() as server:
        server.handlers["sync"] = lambda request: {"status": {"size": request["parent"]["spec"]}}
        yield server


@pytest.fixture
def call(tmp_path: Path) -> Path:
    """A recorded call whose response matches that of the test hook."""
    path = tmp_path / "a.call.json"
    response = {"status": {"size": {"size": 1}}}
    path.write_text(
        json.dumps({"path": "/sync", "request": {"parent": PARENT}, "answer": response})
    )
    return path


def test_replay_passes_when_response_is_unchanged(hooks: HookServer, call: Path) -> None:
    code = main(["replay", str(call.parent), "--hook", hooks.url])
    assert code == 0
    assert hooks.requests_to("sync") == [{"parent": PARENT}]


def test_changed_response_is_diffed_reported_and_saved_by_update(
    hooks: HookServer, call: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    hooks.handlers["sync"] = lambda _: {"status": {"size": {"size": 2}}}
    report = call.parent / "report.xml"
    command = ["replay", str(call), "--hook", hooks.url]
    code = main([*command, "--junit", str(report)])
    assert code == 1
    changed = [line for line in capsys.readouterr().out.splitlines() if line[:1] in "-+"]
    assert [line.replace(" ", "") for line in changed] == [
        "---expected",
        "+++actual",
        '-"size":1',
        '+"size":2',
    ]
    suite = ET.parse(report).getroot()  # noqa: S314  our own
    assert suite.get("tests") == "1"
    assert suite.get("failures") == "1"
    code = main([*command, "--update"])
    assert code == 0
    assert read(call).answer == {"status": {"size": {"size": 2}}}
    code = main(command)
    assert code == 0


def test_update_masks_what_an_earlier_release_recorded(hooks, call):
    def with_url(url):
        request = {"parent": PARENT | {"spec": url}}
        return {"path": "/sync", "request": request, "answer": {"status": {"size": url}}}

    call.write_text(json.dumps(with_url("https://token@example.com")))
    command = ["replay", str(call), "--hook", hooks.url]
    code = main(command)
    assert code == 0
    code = main([*command, "--update"])
    assert code == 0
    assert json.loads(call.read_text()) == with_url("https://***@example.com")
    code = main(command)
    assert code == 0


def test_hook_error_fails_replay(hooks: HookServer, call: Path) -> None:
    hooks.handlers["sync"] = lambda _: (500, {}, "boom")
    code = main(["replay", str(call), "--hook", hooks.url])
    assert code == 1


def test_api_server_serves_objects_from_recording_and_files(call: Path, tmp_path: Path) -> None:
    """The hook is a program of its own, started with a KUBECONFIG."""
    extra = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c", "namespace": "a"}}
    (tmp_path / "more.yaml").write_text(yaml.safe_dump({**extra, "data": {"k": "v"}}))
    program = tmp_path / "hook.py"
    program.write_text(READER)
    recorded = json.loads(call.read_text())
    recorded["answer"] = {"status": {"size": {"size": 1}, "data": {"k": "v"}, "other": 404}}
    call.write_text(json.dumps(recorded))
    port = free_port()
    start = f"{PYTHON} {program} {port}"
    url = f"http://127.0.0.1:{port}"
    code = main(["replay", str(tmp_path), "--hook", url, "--start", start])
    assert code == 0


def test_recordings_from_release_0_1_are_replayed(hooks, capsys):
    recorded = Path(__file__).parents[2] / "tests" / "stored" / "3fb8a7e" / "calls"
    response = json.loads((recorded / "tenant-customize.json").read_text())["answer"]
    hooks.handlers["tenant/customize"] = lambda _: response
    code = main(["replay", str(recorded), "--hook", hooks.url])
    assert code == 0
    assert capsys.readouterr().out.splitlines()[-1].endswith("1 calls, 0 different")


def test_invalid_recording_is_reported_and_others_are_replayed(hooks, call, capsys):
    (call.parent / "0.call.json").write_text("{")
    code = main(["replay", str(call.parent), "--hook", hooks.url])
    assert code == 1
    lines = [line[10:] for line in capsys.readouterr().out.splitlines()]
    assert lines[0].startswith(f"{call.parent}/0.call.json: cannot be replayed: it is not JSON")
    assert lines[1:] == [
        f"{call}: ok",
        "1 calls, 0 different, 1 cannot be replayed",
    ]


def test_manifest_files_are_read_once_for_all_recordings(hooks, call, monkeypatch):
    for number in range(5):
        (call.parent / f"{number}.call.json").write_text(call.read_text())
    (call.parent / "more.yaml").write_text(yaml.safe_dump(PARENT))
    reads = []
    read_bytes = Path.read_bytes
    monkeypatch.setattr(
        Path, "read_bytes", lambda path: reads.append(path.name) or read_bytes(path)
    )
    main(["replay", str(call.parent), "--hook", hooks.url])
    assert reads.count("more.yaml") == 1


def test_unreachable_hook_and_failed_start_are_reported(
    call: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    code = main(["replay", str(call), "--hook", "http://127.0.0.1:1"])
    assert code == 2
    assert "http://127.0.0.1:1/sync: connection refused" in capsys.readouterr().err
    code = main(["replay", str(call), "--start", "false"])
    assert code == 2
    assert "the --start command exited with code 1 before it listened" in capsys.readouterr().err

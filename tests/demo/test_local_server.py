"""`hooks serve --local`, with the real curl."""

import json
import select
import signal
import socket
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest

from hooks.__main__ import main
from hooks.commands.request_files import MAX_BYTES
from hooks_demo.local import objects, replay
from hooks_demo.servers.postgres import default_programs
from metalocal.recording import read
from tests.support.docs.pages import ROOT, commands
from tests.support.local_server import local_server, shell
from tests.support.missing import require
from tests.support.server.process import children_of, until
from tests.support.tables import rows
from tests.support.variables import wrong_variables

pytestmark = pytest.mark.servers

HOOKS = (sys.executable, "-m", "hooks")
CALLS = ROOT / "tests" / "fixtures" / "calls"
CALL, TENANT = CALLS / "initsql-first-sync.call.json", CALLS / "tenant-first-sync.call.json"
SAMPLE = "samples/postgrescluster-minimal.yaml"
STDIN = ("--data-binary", "@-")


@pytest.fixture(scope="module")
def users_server():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


@pytest.fixture(scope="module")
def server(tmp_path_factory, users_server):
    default_programs()  # the server cannot download them through its wrong proxy
    settings = {
        "OPENBAO_ADDRESS": f"http://127.0.0.1:{users_server.getsockname()[1]}",
        **wrong_variables(),
        "PAUSED": "true",
    }
    with local_server(HOOKS, tmp_path_factory.mktemp("s"), PYTHONPATH=ROOT, **settings) as running:
        yield running


def difference(path, body):
    recording = replace(read(path), state=None)
    return recording.diff(replay.with_response(recording, json.loads(body)), replay.mask)


def test_request_is_one_call_by_default(server):
    body = server.curl("/tenant/sync", "-d", f"@{TENANT}").body
    assert difference(TENANT, body) == ""
    assert "add ?settle=true" in server.log.read_text().splitlines()[-1]


@pytest.mark.exhaustive
def test_curl_of_the_readme_ends_with_a_ready_tenant_and_logs_the_effects(server):
    script = "".join(commands("Test a hook locally", ROOT / "README.md"))
    (curl,) = (line for line in script.splitlines() if line.startswith("curl"))
    before = len(server.log.read_text())
    body = shell(curl.replace("8080", str(server.port)))
    assert objects.is_ready(json.loads(body))
    assert "effect: database created: database=orders" in server.log.read_text()[before:]


def test_log_has_only_readable_lines(server):
    before = len(server.log.read_text())
    server.curl("/healthz")
    server.curl("/missing")
    server.curl("/healthz", "--request", "NOT HTTP")
    lines = server.log.read_text()[before:].splitlines()
    assert [line.partition(":")[0] for line in lines] == ["error", "error"]


@pytest.mark.exhaustive
def test_every_recorded_call_gets_its_answer(server):
    for path in sorted(CALLS.glob("*.call.json")):
        body = server.curl(read(path).path, "-d", f"@{path}").body
        assert difference(path, body) == "", path.name


@pytest.mark.exhaustive
def test_concurrent_requests_each_start_from_empty_servers(server):
    before = server.log.read_text().count("effect: role created")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda _: server.curl("/tenant/sync", "-d", f"@{TENANT}"), range(2)))
    assert server.log.read_text().count("effect: role created") == before + 2


@pytest.mark.exhaustive
def test_address_in_the_input_is_not_contacted(server, users_server):
    request = read(TENANT).request
    (instance,) = request["related"]["PostgreSQLInstance.database.ddupan.top/v1alpha1"].values()
    host, port = users_server.getsockname()
    instance["spec"]["endpoint"] |= {"host": "localhost", "hostaddr": host, "port": port}
    body = server.curl("/tenant/sync", *STDIN, stdin=json.dumps(request).encode()).body
    assert json.loads(body)["status"]["database"] == "orders"
    connected, _, _ = select.select([users_server], [], [], 0)
    assert connected == []


@rows(
    ("options", "stdin"),
    {
        "JSON": (("-H", "Content-Type: application/json", "-d", f"@{CALL}"), None),
        "chunked": (("-X", "POST", "-T", "-"), CALL.read_bytes()),
        "form": (("-F", f"file=@{CALL}"), None),
        "UTF-16 with CRLF": (STDIN, CALL.read_text().replace("\n", "\r\n").encode("utf-16")),
        "byte order mark": (("-d", "@-"), CALL.read_text().encode("utf-8-sig")),
        "large": (STDIN, CALL.read_bytes() + b" " * 2**20),
    },
)
def test_body_is_accepted_as_curl_sends_it(server, options, stdin):
    body = server.curl("/initsql/sync", *options, stdin=stdin).body
    assert difference(CALL, body) == ""


@rows(
    ("path", "options", "expected", "message"),
    {
        "no body": ("/tenant/sync", ("-X", "POST"), 400, "the input is empty"),
        "broken JSON": ("/tenant/sync", ("-d", '{"parent": '), 400, "line 1, column 12"),
        "no @": ("/initsql/sync", ("-d", SAMPLE), 400, "--data-binary @FILE"),
        "YAML in one line": ("/initsql/sync", ("-d", f"@{SAMPLE}"), 400, "--data-binary @FILE"),
        "other kind": ("/login/sync", ("-d", f"@{CALL}"), 400, "expected a PostgreSQLLogin"),
        "other name": ("/initsql/sync?name=x", ("-d", f"@{CALL}"), 400, "named x"),
        "settle": ("/initsql/sync?settle=x", ("-d", f"@{CALL}"), 400, "true or false"),
        "other hook": ("/tenant/finalize", ("-d", f"@{TENANT}"), 400, '"finalizing" is false'),
        "unknown path": ("/sync", ("-d", "{}"), 404, "/tenant/sync"),
        "GET": ("/tenant/sync", (), 405, "send a POST request"),
        "Host": ("/tenant/sync", ("-d", "{}", "-H", "Host: localhost.example"), 403, "Host"),
        "Origin": ("/tenant/sync", ("-d", "{}", "-H", "Origin: http://localhost:1"), 403, "Origin"),
        "opaque Origin": ("/tenant/sync", ("-d", "{}", "-H", "Origin: null"), 403, "Origin"),
    },
)
def test_bad_request_is_explained(server, path, options, expected, message):
    status, body = server.curl(path, *options)
    assert status == expected
    assert message in body


def test_oversized_body_is_refused(server):
    response = server.curl("/tenant/sync", *STDIN, stdin=b"x" * (MAX_BYTES + 1))
    assert response.status == 400
    assert response.body == "the input is larger than 10 MiB\n"


def test_other_addresses_are_not_served(server):
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.2", server.port))


def test_taken_port_is_reported(users_server, capsys):
    code = main(["serve", "--local", f"--port={users_server.getsockname()[1]}"])
    assert code == 2
    assert "choose another with --port" in capsys.readouterr().err


def test_production_server_refuses_the_port_option(capsys):
    code = main(["serve", "--port=1"])
    assert code == 2
    assert "--port requires --local" in capsys.readouterr().err


@pytest.mark.exhaustive
def test_interrupt_during_a_request_leaves_no_process_or_file(tmp_path):
    require("curl")
    with tempfile.TemporaryDirectory() as temporary, ThreadPoolExecutor() as pool:
        Path(temporary).chmod(0o755)  # as root, PostgreSQL runs as another user
        with local_server(HOOKS, tmp_path, PYTHONPATH=ROOT, TMPDIR=temporary) as server:
            children = children_of(server.process.pid)
            pool.submit(shell, server.example)
            until(lambda: "request:" in server.log.read_text())
            server.process.send_signal(signal.SIGINT)
            code = server.process.wait()
        assert code == 0
        assert list(Path(temporary).iterdir()) == []
    assert [pid for pid in children if Path(f"/proc/{pid}").exists()] == []

"""The documented ways to run the Flask application without `hooks serve`."""

import json
import os
import re
import shlex
import socket
import subprocess
import sys
from pathlib import Path

import pytest
import requests

from hooks_demo.servers.certificates import Authority
from tests.support.docs.pages import blocks
from tests.support.server.process import ROOT, environ, kubeconfig
from tests.support.server.stubs import bearer
from tests.support.tables import rows

pytestmark = pytest.mark.servers

PAGE = ROOT / "docs/operate/gunicorn.md"
REQUEST = {
    "parent": {
        "apiVersion": "database.ddupan.top/v1alpha1",
        "kind": "PostgreSQLTenant",
        "metadata": {"name": "orders", "namespace": "a", "uid": "u-1", "generation": 1},
        "spec": {"instanceRef": "main"},
    }
}


@pytest.fixture
def settings(tmp_path: Path) -> dict[str, str]:
    paths = {"KUBECONFIG": kubeconfig(tmp_path), "PYTHONPATH": str(ROOT), "PATH": os.defpath}
    return environ(tmp_path) | paths


def test_gunicorn_serves_hooks_with_tls_and_token(settings: dict[str, str], tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    authority.issue("tls", ips=["127.0.0.1"]).cert.rename(tmp_path / "tls.crt")
    (block,) = blocks(PAGE, "sh")
    with socket.create_server(("127.0.0.1", 0)) as bound, requests.Session() as client:
        command = block.text.replace("\\\n", "").replace("0.0.0.0:8080", f"fd://{bound.fileno()}")
        arguments = [sys.executable, "-m", *shlex.split(command)]
        server = subprocess.Popen(arguments, cwd=tmp_path, env=settings, pass_fds=[bound.fileno()])
        url = f"https://127.0.0.1:{bound.getsockname()[1]}/tenant/customize"
        client.trust_env = False
        client.verify = str(authority.ca_file)
        try:
            statuses = [
                client.post(url, json=REQUEST, headers=headers, timeout=60).status_code
                for headers in (bearer(), bearer("wrong"), {})
            ]
        finally:
            client.close()
            server.terminate()
            server.wait(60)
    assert statuses == [200, 401, 401]


GUNICORN = "gunicorn hooks.wsgi:app --bind 127.0.0.1:0 --no-control-socket"
FLASK = "flask --app hooks.wsgi run --port 0"


@pytest.mark.exhaustive
@rows(
    ("command", "kept", "problem"),
    {
        "gunicorn": (GUNICORN, "PATH", "hooks: HOOK_TOKEN_FILES: is required"),
        "flask": (FLASK, "PATH", "hooks: OPENBAO_ADDRESS: is required"),
        "no cluster": (FLASK, "(?!KUBECONFIG)", "hooks: Kubernetes"),
    },
)
def test_server_exits_with_what_is_missing(settings, tmp_path, command, kept, problem):
    env = {name: value for name, value in settings.items() if re.match(kept, name)}
    env["HOME"] = str(tmp_path)
    arguments = [sys.executable, "-m", *command.split()]
    result = subprocess.run(
        arguments, cwd=ROOT, env=env, capture_output=True, text=True, check=False
    )
    assert result.returncode == 4
    assert problem in result.stderr
    assert "run hooks serve --local" in result.stderr
    assert "Traceback" not in result.stderr


@pytest.mark.exhaustive
def test_flask_test_client_runs_hook_and_warns_of_ignored_setting(
    settings: dict[str, str], tmp_path: Path
) -> None:
    (tmp_path / "request.json").write_text(json.dumps(REQUEST))
    (block,) = blocks(PAGE, "python")
    env = settings | {"LISTEN_ADDRESS": "127.0.0.1:8080"}
    output = subprocess.check_output([sys.executable, "-c", block.text], cwd=tmp_path, env=env)
    warning, *_, status = output.decode().splitlines()
    problem = json.loads(warning)["problem"]
    assert problem == "LISTEN_ADDRESS is ignored: use the WSGI server's options"
    assert status == "200 OK"

"""`--local` works from the installed wheel, in another directory, with an empty environment."""

import json
import subprocess
import sys

import pytest

from tests.e2e.package.virtualenv import VirtualEnv
from tests.support.local_server import local_server, shell
from tests.support.server.process import ROOT

CALLS = ROOT / "tests" / "fixtures" / "calls"


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """A directory with the installed wheel."""
    home = tmp_path_factory.mktemp("installed")
    build = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", home]
    subprocess.run(build, cwd=ROOT, check=True)
    VirtualEnv(home / "venv").pip("install", "--no-deps", *home.glob("*.whl"))
    return home


@pytest.fixture
def sync(home):
    """A function that runs `hooks sync --local`."""

    def run(resource, request):
        command = [home / "venv/bin/hooks", "sync", resource, "--local"]
        return json.loads(
            subprocess.check_output(command, input=request, text=True, cwd=home, env={})
        )

    return run


@pytest.mark.variants("release", keep="edited")
@pytest.mark.parametrize("secret_name", ["orders-database", "edited"])
def test_tenant_fixture_yields_external_secret_with_secret_name(sync, secret_name):
    fixture = (CALLS / "tenant-first-sync.call.json").read_text()
    fixture = fixture.replace('"secretName": "orders-database"', f'"secretName": "{secret_name}"')
    (child,) = sync("tenant", fixture)["children"]
    assert child["kind"] == "ExternalSecret"
    assert child["spec"]["target"]["name"] == secret_name


def test_postgres_cluster_fixture_yields_job(sync):
    response = sync("initsql", (CALLS / "initsql-first-sync.call.json").read_text())
    (job,) = (each for each in response["attachments"] if each["kind"] == "Job")
    assert job["metadata"]["name"].startswith("hippo-init-sql-")


def test_curl_command_that_the_server_prints_works(home):
    with local_server([home / "venv/bin/hooks"], home) as server:
        response = json.loads(shell(server.example, cwd="/"))
    assert [each["kind"] for each in response["children"]] == ["ExternalSecret"]

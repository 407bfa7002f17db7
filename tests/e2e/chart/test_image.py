"""Builds the Dockerfile with buildah, and runs the image as its own user."""

import os
import subprocess
from datetime import UTC, datetime

import pytest
import requests

from hooks.shared import manifests
from hooks_demo.samples import LocalServer, localized
from hooks_demo.shipped import crds
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.processes import Process, free_port
from tests.support.images import bases
from tests.support.images.buildah import temporary_store
from tests.support.images.context import copy_context
from tests.support.manifests.files import ROOT, SAMPLES, load
from tests.support.results import CommandResult

IMAGE = "localhost/database-hooks:test"
CONTAINER = "database-hooks"
NAMESPACE = "database-hooks"
TOKEN = "a-token"


@pytest.fixture(scope="module")
def buildah(tmp_path_factory):
    """A store with the image, built from a checkout with umask 077, and a container of it."""
    checkout = copy_context(tmp_path_factory.mktemp("checkout"))
    for path in checkout.rglob("*"):
        path.chmod(path.stat().st_mode & ~0o077)
    with temporary_store(tmp_path_factory.mktemp("buildah")) as buildah:
        bases.add_python(buildah)
        buildah.build(IMAGE, checkout / "Dockerfile", checkout)
        buildah("from", "--pull-never", "--name", CONTAINER, IMAGE)
        yield buildah


def inside(buildah, *command):
    """Run a command in the container; return its exit code and output."""
    argv = buildah.run_argv(CONTAINER, "--", *command)
    ended = subprocess.run(argv, capture_output=True, text=True, check=False)
    return CommandResult(ended.returncode, ended.stdout + ended.stderr)


@pytest.fixture
def cluster():
    return MemoryCluster(crds(), clock=lambda: datetime.now(UTC), namespaces=(NAMESPACE,))  # noqa: TID251  the simulator's clock


@pytest.fixture
def url(buildah, cluster, authority, tmp_path):
    """Start the image's own command, and return its URL."""
    address = f"127.0.0.1:{free_port()}"
    settings = {
        "LISTEN_ADDRESS": address,
        "CONTROLLER_NAMESPACE": NAMESPACE,
        "HOOK_TOKEN_FILES": "/mnt/token",
        "KUBECONFIG": "/mnt/kubeconfig",
        "POSTGRES_CA_FILE": "/mnt/ca.crt",
        "OPENBAO_ADDRESS": "http://127.0.0.1:1",
        "OPENBAO_AUTH": "token",
        "OPENBAO_TOKEN_FILE": "/mnt/token",
        "SECRET_STORE_NAME": "openbao",
    }
    volume = tmp_path / "volume"
    argv = buildah.run_argv(
        f"--volume={volume}:/mnt:ro",
        *(f"--env={name}={value}" for name, value in settings.items()),
        CONTAINER,
        "--",
        *buildah.entrypoint_and_command(IMAGE),
    )
    with ApiServer(cluster) as api:
        volume.mkdir()
        api.kubeconfig(volume / "kubeconfig")
        (volume / "token").write_text(TOKEN)
        (volume / "ca.crt").write_text(authority.ca_file.read_text())
        for path in (volume, *volume.iterdir()):
            path.chmod(0o755)  # for the image's user
        server = Process(argv, log=tmp_path / "log", env=os.environ)  # noqa: TID251  for buildah only
        try:
            server.wait_until(
                lambda: requests.get(f"http://{address}/readyz", timeout=5).ok,
                despite=(requests.RequestException,),
            )
            yield f"http://{address}"
        finally:
            server.kill()  # the process group: on SIGTERM, buildah would leave the worker running


def test_image_syncs_instance_to_ready(url, cluster, postgres):
    sample = load(SAMPLES / "postgresqlinstance-minimal.yaml")
    secret, instance = localized(sample, LocalServer.of(postgres), NAMESPACE)
    cluster.create(secret)
    parent = cluster.create(instance)
    response = requests.post(
        f"{url}/instance/sync",
        json={"controller": {}, "parent": parent, "children": {}, "finalizing": False},
        headers={"Authorization": f"Bearer {TOKEN}"},
        timeout=60,
    )
    assert response.status_code == 200, response.text
    ready = manifests.condition(response.json(), "Ready")
    assert ready["status"] == "True", ready


def test_image_runs_as_its_own_user(buildah):
    code, output = inside(buildah, "id")
    assert code == 0, output
    assert output == "uid=65532(hooks) gid=65532(hooks) groups=65532(hooks)\n"


def test_image_has_the_license(buildah):
    _, output = inside(buildah, "cat", "/app/LICENSE")
    assert output == (ROOT / "LICENSE").read_text()


def test_image_reports_missing_setting_and_exits(buildah):
    code, output = inside(buildah, *buildah.entrypoint_and_command(IMAGE))
    assert code != 0
    assert "HOOK_TOKEN_FILES: is required" in output


def test_code_is_read_only_for_runtime_user(buildah):
    code, output = inside(buildah, "find", "/app", "/venv", "-writable", "-o", "-user", "hooks")
    assert code == 0, output
    assert output == ""


def test_start_compiles_no_module(buildah):
    code, output = inside(buildah, "python", "-v", "-c", "import hooks.application")
    loaded = [line for line in output.splitlines() if line.startswith("# code object from")]
    assert code == 0, output
    assert loaded
    assert [line for line in loaded if line.endswith(".py")] == []

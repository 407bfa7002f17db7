"""The real servers that tests share: started once, on loopback, with TLS."""

import gc
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

from hooks_demo import variables
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer, VaultServer
from hooks_demo.servers.postgres import PostgresServer

pytest_plugins = [
    "tests.support.postgres.fixtures",
    "tests.support.accounts.restore",
    "tests.support.providers.fixtures",
    "tests.support.druid.real.fixtures",
]

TMPFS, TMPFS_BYTES = Path("/dev/shm"), 12 << 30  # noqa: S108  used with mkdtemp

# The number of random sequences; --hypothesis-profile=e2e runs more, and CI has fewer.
settings.register_profile(
    "test",
    max_examples=20,
    derandomize=True,
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.register_profile("e2e", settings.get_profile("test"), max_examples=200)
settings.register_profile("few", settings.get_profile("test"), max_examples=5)
settings.load_profile("test")


def pytest_configure():
    variables.isolate()


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Keep the garbage collector from scanning the modules and tests, which live until the end."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def pytest_itemcollected(item):
    # The fixture of every real server depends on the certificate authority.
    if {"authority", "openbao_or_vault"} & set(item.fixturenames):
        item.add_marker(pytest.mark.servers)
    if _uses_vault(item):  # its download has 400 MB
        item.add_marker(pytest.mark.exhaustive)


def _uses_vault(item):
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    servers = [parameters.get("server"), parameters.get("openbao_or_vault")]
    return "vault" in (*item.fixturenames, *servers)


@pytest.fixture(scope="session", autouse=True)
def _cheap_postgres_servers():
    """Run initdb once, make logins cheap, and keep the data on tmpfs if one has room."""
    root = TMPFS if TMPFS.is_dir() and shutil.disk_usage(TMPFS).free > TMPFS_BYTES else None
    with (
        tempfile.TemporaryDirectory(prefix="postgres-templates-", dir=root) as templates,
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.setattr(PostgresServer, "data_root", root)
        patch.setattr(PostgresServer, "template_root", Path(templates))
        patch.setattr(PostgresServer, "scram_iterations", 1)
        patch.setattr(PostgresServer, "superuser_ssl_mode", "disable")
        yield


@pytest.fixture(scope="session", autouse=True)
def _cheap_openbao_servers():
    """One thread and fewer garbage collections save a third of a request's processor time."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(OpenBaoServer, "go_runtime", {"GOMAXPROCS": "1", "GOGC": "400"})
        yield


@pytest.fixture(scope="session", autouse=True)
def _no_kuberc():
    """A developer's own must change neither kubectl nor the plugin."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KUBERC", "off")
        yield


@pytest.fixture(scope="session")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="session")
def openbao(
    authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[OpenBaoServer]:
    with OpenBaoServer.start(tmp_path_factory.mktemp("openbao"), authority) as server:
        yield server


@pytest.fixture(scope="session")
def vault(authority: Authority, tmp_path_factory: pytest.TempPathFactory) -> Iterator[VaultServer]:
    with VaultServer.start(tmp_path_factory.mktemp("vault"), authority) as server:
        yield server


@pytest.fixture(params=["openbao", "vault"])
def openbao_or_vault(request: pytest.FixtureRequest) -> OpenBaoServer:
    """Run the test once on each server."""
    return request.getfixturevalue(request.param)

"""conda-forge downloads handle concurrency, interruption and network failure."""

import os
import signal
import socket
import stat
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from hooks_demo.servers.programs import NotDownloaded, programs
from metalocal.processes import free_port
from tests.support.server.process import ROOT

pytestmark = pytest.mark.servers

PACKAGE = "lz4-c=1.10.0"  # a small one, which PostgreSQL needs too


@pytest.fixture
def proxied(tmp_path, monkeypatch):
    """Return a function that sends all downloads to a loopback port."""

    def use(port):
        monkeypatch.setenv("HTTPS_PROXY", f"http://127.0.0.1:{port}")
        monkeypatch.setenv("NO_PROXY", "localhost")
        monkeypatch.setenv("RATTLER_CACHE_DIR", str(tmp_path / "rattler"))

    return use


def version(found: Path) -> str:
    return subprocess.check_output([found / "lz4", "--version"], text=True)


@pytest.mark.exhaustive
def test_concurrent_downloads_share_one_installation(tmp_path: Path) -> None:
    with ThreadPoolExecutor(4) as pool:
        found = set(pool.map(lambda _: programs(PACKAGE, tmp_path), range(4)))
    assert found == {tmp_path / "lz4-c-1.10.0" / "bin"}
    assert "v1.10.0" in version(*found)


@pytest.mark.exhaustive
def test_interrupted_download_is_discarded(tmp_path: Path) -> None:
    unfinished = tmp_path / "unfinished"
    (unfinished / "bin").mkdir(parents=True)
    (unfinished / "bin" / "half").touch()
    found = programs(PACKAGE, tmp_path)
    assert "v1.10.0" in version(found)
    assert not (found / "half").exists()


def test_network_failure_reports_remediation(tmp_path, proxied):
    proxied(free_port())
    with pytest.raises(NotDownloaded) as caught:
        programs(PACKAGE, tmp_path)
    assert str(caught.value) == (
        "lz4-c=1.10.0 could not be downloaded from conda-forge: check the network, and try again"
        " (Connection refused (os error 111))"
    )


@pytest.fixture
def silent_proxy(proxied):
    """A proxy that never responds, as if the network dropped packets."""
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        proxied(proxy.getsockname()[1])
        yield proxy


@pytest.mark.exhaustive
@pytest.mark.usefixtures("silent_proxy")
def test_download_gives_up_without_a_response(tmp_path):
    with pytest.raises(NotDownloaded, match="timed out"):
        programs(PACKAGE, tmp_path)


DEMO_WITHOUT_POSTGRES = """
import pathlib, sys
from hooks.__main__ import main
from hooks_demo.servers import postgres, programs
postgres.installed = lambda: None
programs.cache_directory = lambda: pathlib.Path(sys.argv[1])
sys.exit(main(["demo", "--once"]))
"""


@pytest.fixture
def demo(silent_proxy, tmp_path):
    """A demo that is downloading PostgreSQL, and its connection to the proxy."""
    command = [sys.executable, "-c", DEMO_WITHOUT_POSTGRES, tmp_path]
    streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    with subprocess.Popen(command, cwd=ROOT, start_new_session=True, **streams) as process:
        connection, _ = silent_proxy.accept()
        with connection:
            yield process, connection


@pytest.mark.exhaustive
def test_interrupted_demo_does_not_blame_the_network(demo):
    process, _ = demo
    os.killpg(process.pid, signal.SIGINT)
    _starting, message = process.communicate()[0].splitlines()
    assert message.endswith("interrupted")
    assert process.returncode == 130


@pytest.mark.exhaustive
def test_demo_without_any_postgresql_names_the_package(demo, silent_proxy):
    process, connection = demo
    silent_proxy.close()
    connection.close()
    _starting, message = process.communicate()[0].splitlines()
    assert "install the package postgresql" in message
    assert process.returncode == 2


@pytest.mark.exhaustive
@pytest.mark.skipif(os.geteuid() != 0, reason="only root runs PostgreSQL as another user")
def test_download_of_root_is_readable_despite_the_umask(tmp_path, monkeypatch):
    monkeypatch.setenv("RATTLER_CACHE_DIR", str(tmp_path / "rattler"))
    previous = os.umask(0o077)
    try:
        directory = programs(PACKAGE, tmp_path / "cache")
    finally:
        os.umask(previous)
    paths = (tmp_path / "cache", directory.parent, directory, directory / "lz4")
    assert [each for each in paths if not each.stat().st_mode & stat.S_IXOTH] == []

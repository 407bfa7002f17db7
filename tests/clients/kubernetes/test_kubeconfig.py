"""For the same kubeconfig, `hooks why` and metalocal send what the real kubectl sends."""

import base64
import json
import os
import ssl
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
import yaml

from hooks.clients.kubernetes import connect_as_user
from hooks.core.deadline import Deadline
from hooks.core.errors import Misconfigured, Unavailable
from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from metalocal.cluster.kinds import ApiError
from metalocal.remote.client import KubeClient
from tests.support.tables import rows
from tests.support.tools.programs import program

pytestmark = pytest.mark.servers

SECRETS = {"name": "secrets", "kind": "Secret", "namespaced": True, "verbs": ["get"]}
RESPONSES = {
    "api": {"versions": ["v1"]},
    "apis": {"groups": []},
    "v1": {"groupVersion": "v1", "resources": [SECRETS]},
    "it": {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "it"}},
}
PLUGIN = """#!/bin/sh
echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",' \\
  '"status": {"token": "'"$1$SUFFIX-in-$(basename "$(pwd -P)")"'"}}'
"""
EXEC = {
    "apiVersion": "client.authentication.k8s.io/v1",
    "interactiveMode": "Never",
    "command": "./plugin",
    "args": ["issued"],
    "env": [{"name": "SUFFIX", "value": "-token"}],
}
CERTIFICATE = {"client-certificate": "client.pem", "client-key": "client.key"}
REMOTE = {"server": "https://cluster.test:6443"}


class Recorder(BaseHTTPRequestHandler):
    """An API server with one Secret, and a proxy that refuses. It records the last request."""

    def do_GET(self) -> None:
        self._record(self.connection.getpeercert())
        body = json.dumps(RESPONSES.get(self.path.partition("?")[0].rpartition("/")[2])).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_CONNECT(self) -> None:
        self._record(None)
        self.send_error(403)

    def _record(self, certificate: object) -> None:
        names = ("authorization", "proxy-authorization", "impersonate-")
        headers = [(name.lower(), value) for name, value in self.headers.items()]
        identity = sorted(each for each in headers if each[0].startswith(names))
        self.server.seen[:] = [self.command, self.path, identity, certificate]

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def recording(seen: list[object], tls: ssl.SSLContext | None = None) -> Iterator[str]:
    with ThreadingHTTPServer(("127.0.0.1", 0), Recorder) as server:
        server.seen, server.handle_error = seen, lambda *_: None
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.02,))
        thread.start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()


class Workstation:
    """A directory with credentials, in which tests write kubeconfigs, and the three clients."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.seen, self.addresses = directory, [], {}
        authority = Authority(directory)
        authority.issue("client", dns=["client.test"])
        served = authority.issue("server", dns=["kubernetes.test"])
        self.tls = served.context(authority.ca_file)
        self.tls.verify_mode = ssl.CERT_OPTIONAL
        (directory / "token").write_text("from-a-file\n")
        (directory / "plugin").write_text(PLUGIN)
        (directory / "plugin").chmod(0o755)

    def expand(self, text: str) -> str:
        for name, value in self.addresses.items():
            text = text.replace(name, value)
        return text

    def write(self, name: str, document: Manifest | None, encoding: str = "utf-8") -> Path:
        file = self.directory / name
        file.parent.mkdir(exist_ok=True)
        file.write_text(self.expand(yaml.safe_dump(document)) if document else "", encoding)
        return file

    def kubectl(self, *options: str) -> list[object]:
        command = [program("kubectl"), "get", "secret", "it", *options]
        subprocess.run(command, capture_output=True, check=False, stdin=subprocess.DEVNULL)
        return self._last_request()

    def hooks(self, context: str = "") -> list[object]:
        server = connect_as_user(context)
        with suppress(Unavailable):
            server.bind(Deadline()).secret(server.account.namespace, "it")
        return self._last_request()

    def metalocal(self, file: Path) -> list[object]:
        client = KubeClient(file)
        with suppress(ApiError):
            client.request("GET", f"/api/v1/namespaces/{client.namespace}/secrets/it")
        return self._last_request()

    def _last_request(self) -> list[object]:
        seen, self.seen[:] = self.seen[:], []
        assert seen
        return seen


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Workstation]:
    here = Workstation(tmp_path_factory.mktemp("kubeconfigs"))
    with recording(here.seen, here.tls) as server, recording(here.seen) as proxy:
        ca = base64.b64encode((here.directory / "ca.pem").read_bytes()).decode()
        here.addresses = {"SERVER": server, "PROXY": proxy, "CA-DATA": ca}
        yield here


@pytest.fixture
def here(shared: Workstation, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workstation:
    program("kubectl")  # downloads it before the environment changes
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:  # noqa: TID251  the test's own
        monkeypatch.delenv(name)
    monkeypatch.setenv("KUBECONFIG", str(shared.directory / "config"))
    monkeypatch.setenv("HOME", str(shared.directory))
    monkeypatch.setenv("KUBECACHEDIR", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    return shared


def config(name="a", *, cluster=None, user=None, context=None, current=None) -> Manifest:
    """Return a kubeconfig. The server's path and the token show which entries a client used."""
    usual = {
        "server": f"https://SERVER/clusters/{name}",
        "certificate-authority-data": "CA-DATA",
        "tls-server-name": "kubernetes.test",
    }
    return {
        "current-context": name if current is None else current,
        "contexts": [{"name": name, "context": {"cluster": name, "user": name} | (context or {})}],
        "clusters": [{"name": name, "cluster": usual | (cluster or {})}],
        "users": [{"name": name, "user": {"token": name} if user is None else user}],
    }


@rows(
    ("document", "variables"),
    {
        "the context's namespace": (config(context={"namespace": "shop"}), {}),
        "relative files and empty fields": (
            config(
                cluster={"certificate-authority": "ca.pem", "certificate-authority-data": ""},
                user=CERTIFICATE | {"token": "", "as": "", "exec": None},
            ),
            {},
        ),
        "a token file": (config(user={"tokenFile": "token", "token": "outdated"}), {}),
        "a plugin": (config(user={"exec": EXEC}), {}),
        "a certificate and a plugin": (config(user=CERTIFICATE | {"exec": EXEC}), {}),
        "proxy-url": (
            config(cluster={"proxy-url": "http://me:p%40ss@PROXY"}),
            {"NO_PROXY": "*"},
        ),
        "a proxy's user alone": (config(cluster={"proxy-url": "http://%C3%A9%E2%82%AC@PROXY"}), {}),
        "the environment's proxy": (config(cluster=REMOTE), {"HTTPS_PROXY": "PROXY"}),
        "variables in both cases": (
            config(cluster=REMOTE),
            {"HTTPS_PROXY": "PROXY", "https_proxy": "socks5://PROXY"},
        ),
        "no proxy for loopback": (config(), {"HTTPS_PROXY": "socks5://PROXY"}),
    },
)
def test_one_file_means_what_it_means_to_kubectl(here, monkeypatch, document, variables):
    for name, value in variables.items():
        monkeypatch.setenv(name, here.expand(value))
    file = here.write("config", document)
    assert here.hooks() == here.metalocal(file) == here.kubectl()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_file_with_byte_order_mark_is_read(here, encoding):
    file = here.write("config", config(), encoding)
    assert here.hooks() == here.metalocal(file) == here.kubectl()


@rows(
    ("documents", "context"),
    {
        "the first current context": ([config("a"), config("b")], ""),
        "no current context": ([config("a", current=""), config("b"), config("c", current="")], ""),
        "an empty file": ([None, config("b")], ""),
        "the first entry of a name": ([config(), config(user={"token": "second"})], ""),
        "a selected context": ([config("a"), config("b", context={"namespace": "shop"})], "b"),
        "paths from the user's file": (
            [config(context={"user": "b"}), config("b", user={"exec": EXEC})],
            "",
        ),
    },
)
def test_files_are_merged_as_by_kubectl(here, monkeypatch, documents, context):
    files = [
        here.write(name, each) for name, each in zip(("sub/1", "2", "3"), documents, strict=False)
    ]
    monkeypatch.setenv("KUBECONFIG", os.pathsep.join(["missing", "", *map(str, files)]))
    assert here.hooks(context) == here.kubectl(f"--context={context}")


def test_empty_variable_selects_the_default_file(here, monkeypatch):
    here.write(".kube/config", config("home"))
    monkeypatch.setenv("KUBECONFIG", "")
    assert here.hooks() == here.kubectl()


def test_hooks_impersonates_and_metalocal_refuses(here):
    other = {"as": "ann", "as-uid": "7", "as-groups": ["a", "b"], "as-user-extra": {"x/y": ["z"]}}
    file = here.write("config", config(user={"token": "mine"} | other))
    assert here.hooks() == here.kubectl()
    with pytest.raises(ApiError, match="impersonation"):
        here.metalocal(file)


@rows(
    ("document", "words"),
    {
        "SOCKS": (config(cluster={"proxy-url": "socks5://PROXY"}), "SOCKS proxies are not supp"),
        "a failing plugin": (config(user={"exec": EXEC | {"command": "false"}}), "no credentials"),
        "an unknown provider": (config(user={"auth-provider": {"name": "x"}}), "no credentials"),
        "no server": (config(cluster={"server": ""}), "cannot be used"),
        "no current context": (config(current=""), "cannot be used"),
        "a malformed entry": (config() | {"users": ["a"]}, "cannot be used"),
        "an empty file": (None, "cannot be used"),
    },
)
def test_unusable_kubeconfig_is_reported(here, document, words):
    file = here.write("config", document)
    with pytest.raises(Misconfigured, match=words):
        here.hooks()
    with pytest.raises(ApiError, match=words):
        here.metalocal(file)

"""OpenBao policies, a fault-injecting proxy, and tokens for the Kubernetes auth method."""

import base64
import copy
import json
import os
import ssl
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import requests
from hvac.exceptions import VaultError

from hooks.commands.onboard import controller_policy
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer, VaultServer
from metalocal.http_server import HttpServer, Request, Response
from metalocal.processes import Process, free_port
from tests.support.postgres.relay import Relay
from tests.support.results import CommandResult

BASE = "postgres"
KV1_MOUNT = "old"
MISSING_MOUNT = "missing"
RULES = "".join(controller_policy(mount, BASE) for mount in (MOUNT, KV1_MOUNT, MISSING_MOUNT))


class ReplicationRelay(Relay):
    """Relays the replication traffic from the active server to the standby."""

    def _accept(self) -> None:
        while self._listener.fileno() >= 0:
            super()._accept()  # returns if the standby is not listening yet


def fault_proxy(server: OpenBaoServer, tls: ssl.SSLContext | None = None) -> HttpServer:
    """Return a proxy in front of the real server, into which tests inject faults."""

    def forward(request: Request) -> Response:
        headers = {key: text for key, text in request.headers.items() if key.startswith("X-")}
        real = requests.request(
            request.method,
            server.address + request.target,
            headers=headers,
            data=request.body,
            verify=str(server.ca_file),
            timeout=60,
        )
        return Response(real.status_code, real.content)

    return HttpServer(forward, tls=tls)


@contextmanager
def in_namespace(server: OpenBaoServer, directory: Path) -> Iterator[OpenBaoServer]:
    """Yield the server behind Vault Proxy, which puts every request into a new namespace."""
    listener = f"127.0.0.1:{free_port()}"
    namespace = f"n{free_port()}"
    server.client(server.root_token).sys.create_namespace(namespace)
    upstream = {"address": server.address, "ca_cert": str(server.ca_file), "namespace": namespace}
    configuration = {
        "vault": upstream,
        "api_proxy": {"prepend_configured_namespace": True},
        "listener": [{"tcp": {"address": listener, "tls_disable": True}}],
    }
    file = directory / "proxy.json"
    file.write_text(json.dumps(configuration))
    command = [VaultServer.executable(), "proxy", f"-config={file}"]
    proxy = Process(command, log=directory / "proxy.log", env={"PATH": os.defpath})
    proxied = copy.copy(server)
    proxied.address = f"http://{listener}"
    root = proxied.client(server.root_token)
    errors = (VaultError, requests.RequestException)
    try:
        proxy.wait_until(lambda: bool(root.sys.read_seal_status()), despite=errors)
        root.sys.enable_secrets_engine("kv", path=MOUNT, options={"version": "2"})
        proxy.wait_until(lambda: bool(root.secrets.kv.v2.read_configuration(MOUNT)), despite=errors)
        yield proxied
    finally:
        proxy.stop()


def jwt(name: str, *audiences: str, namespace: str = "hooks") -> str:
    """Return a ServiceAccount token with an invalid signature, which the tests never verify."""
    account = {"namespace": namespace, "serviceaccount": {"name": name, "uid": f"uid-{name}"}}
    claims = {
        "iss": "kubernetes/serviceaccount",
        "sub": f"system:serviceaccount:{namespace}:{name}",
        "kubernetes.io": account,
        "aud": audiences,
    }
    parts = [json.dumps({"alg": "RS256", "typ": "JWT"}).encode(), json.dumps(claims).encode(), b"x"]
    return ".".join(base64.urlsafe_b64encode(part).decode().rstrip("=") for part in parts)


def accept_any_token(request: Request) -> Response:
    """Respond to a TokenReview as an API server that accepts every token."""
    review = json.loads(request.body)
    payload = review["spec"]["token"].split(".")[1]
    claims = json.loads(base64.urlsafe_b64decode(payload + "=" * (-len(payload) % 4)))
    uid = claims["kubernetes.io"]["serviceaccount"]["uid"]
    user = {"username": claims["sub"], "uid": uid, "groups": ["system:serviceaccounts"]}
    status = {"authenticated": True, "user": user, "audiences": claims["aud"]}
    return Response.of({**review, "status": status}, 201)


def shell_of(server: OpenBaoServer, home: Path) -> Mapping[str, str]:
    """Return the environment of an administrator who has only this server's own CLI."""
    return {
        "PATH": f"{Path(server.executable()).parent}:{os.defpath}",
        "HOME": str(home),
        "VAULT_ADDR": server.address,
        "VAULT_CACERT": str(server.ca_file),
        "VAULT_TOKEN": server.root_token,
    }


def run_script(shell: Mapping[str, str], script: str) -> CommandResult:
    """Run a shell script; return its exit code and output."""
    ended = subprocess.run(
        ["/bin/sh"], input=script, env=shell, text=True, capture_output=True, check=False
    )
    return CommandResult(ended.returncode, ended.stdout)

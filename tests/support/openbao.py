"""OpenBao policies, a fault-injecting proxy, and tokens for the Kubernetes auth method."""

from __future__ import annotations

import base64
import json
import os
import ssl
import subprocess
from collections.abc import Mapping
from pathlib import Path

import requests

from hooks.commands.onboard import controller_policy
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from metalocal.http_server import HttpServer, Request, Response
from tests.support.results import CommandResult

BASE = "postgres"
KV1_MOUNT = "old"
MISSING_MOUNT = "missing"
RULES = "".join(controller_policy(mount, BASE) for mount in (MOUNT, KV1_MOUNT, MISSING_MOUNT))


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

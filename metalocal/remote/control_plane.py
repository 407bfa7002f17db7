"""Run a temporary etcd and kube-apiserver on loopback.

The binaries are those that `setup-envtest` installs, found in KUBEBUILDER_ASSETS or else in PATH.
As in envtest, no controllers run: the children of a deleted parent are not garbage-collected, and a
deleted namespace is never removed.
"""

import os
import secrets
import shutil
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import requests
import yaml

from metalocal.processes import Process, free_port

ASSETS = "KUBEBUILDER_ASSETS"


class NoControlPlane(Exception):
    """A control plane binary is not installed."""


@contextmanager
def started(directory: Path) -> Iterator[Path]:
    """Start etcd and kube-apiserver, and yield an administrator's kubeconfig.

    Args:
        directory: for data, logs and keys; must exist and be readable only by its owner.

    Raises:
        NoControlPlane: A binary is not installed.
    """
    programs = {name: _program(name) for name in ("etcd", "kube-apiserver")}
    with etcd(programs["etcd"], directory) as storage:
        token = secrets.token_urlsafe(24)
        port = free_port()
        flags = _flags(directory, token) | {"etcd-servers": storage, "secure-port": port}
        with running(programs["kube-apiserver"], flags, directory) as server:
            url = f"https://127.0.0.1:{port}"
            authority = directory / "apiserver.crt"
            server.wait_until(
                lambda: _is_ready(f"{url}/readyz", token=token, ca_file=authority),
                despite=(OSError,),
                timeout=120,
            )
            yield _kubeconfig(directory / "kubeconfig", url, authority, token)


@contextmanager
def etcd(program: Path, directory: Path) -> Iterator[str]:
    """Start etcd and yield its client URL."""
    client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    flags = {
        "data-dir": directory / "etcd",
        "listen-client-urls": client,
        "advertise-client-urls": client,
        "listen-peer-urls": peer,
        "initial-advertise-peer-urls": peer,
        "initial-cluster": f"default={peer}",
        "unsafe-no-fsync": "true",
        "log-level": "warn",
    }
    with running(program, flags, directory) as process:
        process.wait_until(lambda: _is_ready(f"{client}/health"), despite=(OSError,))
        yield client


def _flags(directory: Path, token: str) -> dict[str, object]:
    # The server generates a self-signed certificate, whose key also signs ServiceAccount tokens.
    key = directory / "apiserver.key"
    return {
        "bind-address": "127.0.0.1",
        "advertise-address": "127.0.0.1",
        "cert-dir": directory,
        "token-auth-file": _write_private(
            directory / "tokens.csv", f'{token},me,me,"system:masters"\n'
        ),
        "authorization-mode": "RBAC",
        # No controller creates the default ServiceAccount that Pods need.
        "disable-admission-plugins": "ServiceAccount",
        # A loopback address cannot be an endpoint of the `kubernetes` Service.
        "endpoint-reconciler-type": "none",
        "service-account-issuer": "https://kubernetes.default.svc.cluster.local",
        "service-account-key-file": key,
        "service-account-signing-key-file": key,
        "service-cluster-ip-range": "10.0.0.0/24",
    }


def _program(name: str) -> Path:
    assets = os.environ.get(ASSETS, "")  # noqa: TID251  envtest's convention
    found = shutil.which(name, path=os.pathsep.join([assets, os.environ.get("PATH", "")]))  # noqa: TID251  the same
    if found is None:
        raise NoControlPlane(
            f"{name} was not found in {ASSETS} or PATH; install it with"
            f' `export {ASSETS}="$(setup-envtest use -p path)"`'
        )
    return Path(found).absolute()


@contextmanager
def running(program: Path, flags: Mapping[str, object], directory: Path) -> Iterator[Process]:
    """Run a control plane binary, with its log in the directory."""
    process = Process(
        [str(program), *(f"--{flag}={value}" for flag, value in flags.items())],
        log=directory / f"{program.name}.log",
        env={"PATH": os.defpath, "HOME": str(directory)},
    )
    try:
        yield process
    finally:
        process.stop()


def _is_ready(url: str, *, token: str = "", ca_file: Path | None = None) -> bool:
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    verify = str(ca_file) if ca_file else True
    with requests.Session() as session:
        session.trust_env = False  # a proxy cannot reach loopback
        return bool(session.get(url, headers=headers, verify=verify, timeout=5).ok)


def _kubeconfig(path: Path, url: str, ca_file: Path, token: str) -> Path:
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [
            {"name": "local", "cluster": {"server": url, "certificate-authority": str(ca_file)}}
        ],
        "users": [{"name": "local", "user": {"token": token}}],
        "contexts": [{"name": "local", "context": {"cluster": "local", "user": "local"}}],
        "current-context": "local",
    }
    return _write_private(path, yaml.safe_dump(config))


def _write_private(path: Path, text: str) -> Path:
    path.touch(mode=0o600)
    path.write_text(text)
    return path

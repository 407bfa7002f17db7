"""Locates test binaries in KUBEBUILDER_ASSETS or conda-forge."""

import os
import shlex
import sys
from functools import cache
from pathlib import Path

from hooks_demo.servers.programs import programs

PYTHON = shlex.quote(sys.executable)
"""The running interpreter, as a word of a shell command."""

_KUBERNETES_VERSION = "1.34.3"
_KUBERNETES = f"kubernetes={_KUBERNETES_VERSION}"
_PACKAGES = {
    "actionlint": "actionlint=1.7.12",
    "coredns": "coredns=1.8.4",
    "etcd": "etcd=3.4.16",
    "helm": "kubernetes-helm=4.2.0",
    "kube-apiserver": _KUBERNETES,
    "kube-controller-manager": _KUBERNETES,
    "kube-proxy": _KUBERNETES,
    "kube-scheduler": _KUBERNETES,
    "kubectl": f"kubernetes-client={_KUBERNETES_VERSION}",
    "kubelet": _KUBERNETES,
}


@cache
def program(name: str) -> Path:
    """Return the path of a binary, which is downloaded on first use."""
    assets = path_from_env("KUBEBUILDER_ASSETS")
    if assets and (assets / name).exists():
        return assets / name
    return programs(_PACKAGES[name]) / name


def older_kubectl() -> Path:
    """Return a kubectl of the last minor version that drops the server's path for `--raw`."""
    return programs("kubernetes-client=1.33.4") / "kubectl"


def path_from_env(variable: str) -> Path | None:
    """Return the path in an environment variable, None when it is not set."""
    value = os.environ.get(variable)  # noqa: TID251  a setting of the test suite
    return Path(value).resolve() if value else None

"""Runs a real kube-state-metrics with the shipped values."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import requests
import yaml

from metalocal.processes import Process, free_port
from tests.support.cluster.administrator import Administrator
from tests.support.cluster.control_plane import ControlPlane
from tests.support.docs.pages import ROOT
from tests.support.tools.programs import path_from_env

PROGRAM = path_from_env("KUBE_STATE_METRICS_BIN")
needs_kube_state_metrics = pytest.mark.skipif(not PROGRAM, reason="set KUBE_STATE_METRICS_BIN")

VALUES = yaml.safe_load((ROOT / "metacontroller" / "kube-state-metrics.yaml").read_text())
CRD_RULE = {
    "apiGroups": ["apiextensions.k8s.io"],
    "resources": ["customresourcedefinitions"],
    "verbs": ["list", "watch"],
}
"""The chart adds this rule when customResourceState is enabled."""


@contextmanager
def kube_state_metrics(
    directory: Path, control_plane: ControlPlane, administrator: Administrator
) -> Iterator[str]:
    """Run it with the permissions and configuration from the values; yield its address."""
    values = VALUES["kube-state-metrics"]
    assert values["customResourceState"]["enabled"]
    name = "kube-state-metrics"
    role = {
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "ClusterRole",
        "metadata": {"name": name},
        "rules": [CRD_RULE, *values["rbac"]["extraRules"]],
    }
    administrator.apply(role)
    administrator.kubectl("create", "serviceaccount", name)
    account = f"--serviceaccount=default:{name}"
    administrator.kubectl("create", "clusterrolebinding", name, f"--clusterrole={name}", account)
    token = administrator.kubectl("create", "token", name)
    config = directory / "config.yaml"
    config.write_text(yaml.safe_dump(values["customResourceState"]["config"]))
    port = free_port()
    flags = {
        "kubeconfig": control_plane.kubeconfig_of(directory / "kubeconfig", token),
        "custom-resource-state-config-file": config,
        "custom-resource-state-only": "true",
        "host": "127.0.0.1",
        "port": port,
        "telemetry-host": "127.0.0.1",
        "telemetry-port": free_port(),
    }
    process = Process(
        [str(PROGRAM), *(f"--{flag}={value}" for flag, value in flags.items())],
        log=directory / "kube-state-metrics.log",
        env={"PATH": os.defpath, "HOME": str(directory)},
    )
    try:
        url = f"http://127.0.0.1:{port}"
        process.wait_until(
            lambda: requests.get(f"{url}/healthz", timeout=5).ok,
            despite=(requests.RequestException,),
        )
        yield f"{url}/metrics"
    finally:
        process.stop()

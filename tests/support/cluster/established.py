"""Waits for the CRDs of a real API server."""

import json
import subprocess

from hooks.shared import manifests
from tests.support.server.process import until
from tests.support.tools.programs import program

_CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


def await_crds(kubeconfig):
    """Wait until every CRD is established.

    `kubectl wait` cannot do it: that fails for a new CRD, whose conditions are still null.
    """
    command = [program("kubectl"), f"--kubeconfig={kubeconfig}", "get", "--raw", _CRDS]

    def are_established():
        crds = json.loads(subprocess.check_output(command))["items"]
        return all(manifests.condition(crd, "Established").get("status") == "True" for crd in crds)

    until(are_established, seconds=30)

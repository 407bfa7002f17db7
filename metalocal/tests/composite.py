"""A CompositeController for the tests."""

from typing import Any

from hooks.shared.manifests import Manifest


def controller(*hooks: str, method: str = "InPlace", **spec: Any) -> Manifest:
    """Return a CompositeController with Thing parents, and ConfigMap and Part children."""
    service = {"name": "hooks", "namespace": "hooks", "port": 8080}
    strategy = {"updateStrategy": {"method": method}}
    return {
        "apiVersion": "metacontroller.k8s.io/v1alpha1",
        "kind": "CompositeController",
        "metadata": {"name": "things"},
        "spec": {
            "parentResource": {"apiVersion": "example.com/v1", "resource": "things"},
            "childResources": [
                {"apiVersion": "v1", "resource": "configmaps"} | strategy,
                {"apiVersion": "example.com/v1", "resource": "parts"} | strategy,
            ],
            "generateSelector": True,
            "hooks": {
                name: {
                    "version": "v2",
                    "webhook": {"service": service, "path": f"/{name}", "timeout": "120s"},
                }
                for name in hooks
            },
        }
        | spec,
    }

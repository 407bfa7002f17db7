"""A DecoratorController for the tests."""

from typing import Any

from hooks.shared.manifests import Manifest


def controller(*hooks: str, method: str = "InPlace", **spec: Any) -> Manifest:
    """Return a DecoratorController that attaches ConfigMaps to Things."""
    return {
        "apiVersion": "metacontroller.k8s.io/v1alpha1",
        "kind": "DecoratorController",
        "metadata": {"name": "things"},
        "spec": {
            "resources": [{"apiVersion": "example.com/v1", "resource": "things"}],
            "attachments": [
                {
                    "apiVersion": "v1",
                    "resource": "configmaps",
                    "updateStrategy": {"method": method},
                }
            ],
            "hooks": {
                name: {"version": "v2", "webhook": {"url": f"http://hooks/{name}"}}
                for name in hooks
            },
        }
        | spec,
    }

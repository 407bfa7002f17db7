"""Read an ingestion spec from a ConfigMap in the object's namespace.

The copy in the hook request only detects changes. What is submitted is read from the API server.
"""

from hooks.clients import Kubernetes, Resource
from hooks.core.contract import Request
from hooks.core.errors import Denied
from hooks.ingestion.reasons import SPEC_NOT_FOUND, Fault
from hooks.shared import config_maps, manifests
from hooks.shared.manifests import Manifest

CONFIG_MAPS = Resource("", "v1", "configmaps")

Text = str | Fault | None
"""The text, or why it is unavailable; None if the object does not use `specFrom`."""


def rules(parent: Manifest) -> list[Manifest]:
    """Return the rule by which the ConfigMap is related, so that its changes trigger a sync."""
    name, _ = config_maps.of_ingestion(parent)
    if not name:
        return []
    namespace = manifests.namespace(parent)
    return [{"apiVersion": "v1", "resource": "configmaps", "namespace": namespace, "names": [name]}]


def from_request(request: Request) -> Text:
    """Return the text from the request's related objects."""
    name, key = config_maps.of_ingestion(request.parent)
    related = request.related.get("ConfigMap.v1", {}).values()
    return _text(next((one for one in related if manifests.name(one) == name), None), name, key)


def read(parent: Manifest, kubernetes: Kubernetes) -> Text:
    """Return the text from the API server.

    Raises:
        EffectError: the read failed.
    """
    name, key = config_maps.of_ingestion(parent)
    if not name:
        return None
    try:
        config_map = kubernetes.get(CONFIG_MAPS, name, manifests.namespace(parent))
    except Denied as error:
        return Fault(error.reason, str(error))
    return _text(config_map, name, key)


def _text(config_map: Manifest | None, name: str, key: str) -> Text:
    if not name:
        return None
    where = "spec.ingestion.specFrom"
    if config_map is None:
        return Fault(SPEC_NOT_FOUND, f"{where}: ConfigMap {name} not found. Create it")
    text = (config_map.get("data") or {}).get(key)
    if isinstance(text, str):
        return text
    if key in (config_map.get("binaryData") or {}):
        why = f"key {key!r} of ConfigMap {name} is not UTF-8 text. Save the file as UTF-8"
        return Fault(SPEC_NOT_FOUND, f"{where}: {why}")
    return Fault(SPEC_NOT_FOUND, f"{where}: ConfigMap {name} has no key {key!r}. Add it")

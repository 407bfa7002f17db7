"""Tell from an object alone which finalizers of other controllers hold up its deletion."""

from hooks.commands import kinds
from hooks.core import messages
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

PAGE = "docs/operate/troubleshooting.md#another-controllers-finalizer"


def of_others(manifest: Manifest) -> list[str]:
    """Return the finalizers of other controllers, if the object is being deleted."""
    if not manifests.deleting(manifest):
        return []
    crd = kinds.BY_NAME[manifest["kind"]].resource
    return [name for name in _all(manifest) if not _is_ours(name, crd)]


def waits_only_for_others(manifest: Manifest) -> bool:
    """Return whether a deletion is held up, although this controller has no part in it any more."""
    others = of_others(manifest)
    return bool(others) and others == _all(manifest)


def describe(manifest: Manifest) -> str:
    """Name the finalizers of other controllers, and the next step."""
    return (
        "the deletion waits for another controller to remove the finalizer"
        f" {messages.few(of_others(manifest))}: check that controller"
    )


def _all(manifest: Manifest) -> list[str]:
    return list(manifests.metadata(manifest).get("finalizers") or ())


def _is_ours(finalizer: str, crd: str) -> bool:
    """Metacontroller names a finalizer after its controller, and ours are named after the CRD."""
    return finalizer.startswith("metacontroller.io/compositecontroller-") and crd in finalizer

"""Read the parent of a request from the API server.

The parent in a request may be stale, delayed or forged. Before a Secret is used or anything is
created or deleted, the parent is therefore read by name. The result replaces the parent in the
request, including its status.
"""

from dataclasses import replace

from hooks.clients import Services
from hooks.clients.kubernetes.values import Resource
from hooks.core.contract import Request
from hooks.core.errors import EffectError
from hooks.shared import manifests


class ParentDeleted(Exception):
    """The parent no longer exists or is being deleted, so nothing is changed on its behalf."""


class ParentVanished(ParentDeleted):
    """No object has the parent's UID, but another one may have taken its name."""


class ParentUnreadable(Exception):
    """The parent could not be read, so nothing may change; the text is safe to log."""


def live(request: Request, resource: Resource, services: Services) -> Request:
    """Return the request with the live parent, which becomes the subject of its Events.

    Raises:
        ParentVanished: no object has this UID.
        ParentDeleted: it is being deleted and this is a sync request.
        ParentUnreadable: the read failed.
    """
    sent = request.parent
    try:
        parent = services.kubernetes.get(resource, manifests.name(sent), manifests.namespace(sent))
    except EffectError as error:
        raise ParentUnreadable(str(error)) from error
    if parent is None or manifests.uid(parent) != manifests.uid(sent):
        raise ParentVanished("the parent is not in the cluster with this UID")
    if manifests.deleting(parent) and not request.finalizing:
        raise ParentDeleted("the parent is being deleted")
    services.events.subject = parent
    return replace(request, parent=parent)


def is_unchanged(request: Request, resource: Resource, services: Services) -> bool:
    """Read the parent again, and return whether it still asks for what the request has.

    Raises:
        ParentUnreadable: the read failed.
    """
    try:
        current = live(request, resource, services)
    except ParentDeleted:
        return False
    parts = (manifests.generation, manifests.annotations, manifests.deleting)
    return all(part(current.parent) == part(request.parent) for part in parts)

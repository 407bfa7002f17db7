"""The fields of CompositeControllers and DecoratorControllers, and their types."""

from typing import TYPE_CHECKING, Any

from metalocal.schema.validation import PRESERVE, ObjectSchema

if TYPE_CHECKING:
    from collections.abc import Mapping

    from hooks.shared.manifests import Manifest

_STRING, _BOOLEAN, _INTEGER = {"type": "string"}, {"type": "boolean"}, {"type": "integer"}
_STRING_MAP = {"type": "object", "additionalProperties": _STRING}
_ANYTHING = {"type": "object", PRESERVE: True}


def _object(*required: str, **properties: Any) -> Manifest:  # noqa: ANN401 - schemas are untyped
    return {"type": "object", "required": list(required), "properties": properties}


def _list(items: Manifest) -> Manifest:
    return {"type": "array", "items": items}


def _secret(*required: str, **keys: Manifest) -> Manifest:
    """Return the schema of a field that refers to a Secret."""
    reference = _object(
        "name", "namespace", *required, name=_STRING, namespace=_STRING, key=_STRING
    )
    return _object("secretRef", secretRef=reference, **keys)


_EXPRESSIONS = _list(
    _object("key", "operator", key=_STRING, operator=_STRING, values=_list(_STRING))
)
_LABELS = _object(matchLabels=_STRING_MAP, matchExpressions=_EXPRESSIONS)
_ANNOTATIONS = _object(matchAnnotations=_STRING_MAP, matchExpressions=_EXPRESSIONS)
_RESOURCE = {"apiVersion": _STRING, "resource": _STRING}
_CREDENTIALS = {
    "caBundle": _object(
        inline=_STRING,
        **dict.fromkeys(
            ("secretRef", "configMapRef"),
            _object("name", "namespace", name=_STRING, namespace=_STRING, key=_STRING),
        ),
    ),
    "clientTLS": _secret(certKey=_STRING, privateKeyKey=_STRING),
    "authorization": _secret("key", type=_STRING),
    "basicAuth": _secret(usernameKey=_STRING, passwordKey=_STRING),
}
_WEBHOOK = _object(
    url=_STRING,
    path=_STRING,
    timeout=_STRING,
    responseUnMarshallMode=_STRING | {"enum": ["loose", "strict"]},
    service=_object(
        *("name", "namespace"), name=_STRING, namespace=_STRING, port=_INTEGER, protocol=_STRING
    ),
    etag=_object(enabled=_BOOLEAN, cacheTimeoutSeconds=_INTEGER, cacheCleanupSeconds=_INTEGER),
    **_CREDENTIALS,
)
_HOOK = _object(version=_STRING, webhook=_WEBHOOK)
_HOOKS = ("sync", "finalize", "customize")
_STATUS_CHECK = _object("type", type=_STRING, status=_STRING, reason=_STRING)


def _controller(*required: str, hooks: tuple[str, ...], **fields: Manifest) -> ObjectSchema:
    spec = _object(
        *required,
        hooks=_object(**dict.fromkeys(hooks, _HOOK)),
        resyncPeriodSeconds=_INTEGER,
        endpointConfigs=_list(_object("host", host=_STRING, **_CREDENTIALS)),
        **fields,
    )
    return ObjectSchema(_object("spec", spec=spec, status=_ANYTHING))


CONTROLLERS: Mapping[str, ObjectSchema] = {
    "CompositeController": _controller(
        "parentResource",
        hooks=(*_HOOKS, "preUpdateChild", "postUpdateChild"),
        generateSelector=_BOOLEAN,
        parentResource=_object(
            *_RESOURCE,
            **_RESOURCE,
            labelSelector=_LABELS,
            ignoreStatusChanges=_BOOLEAN,
            revisionHistory=_object(fieldPaths=_list(_STRING)),
        ),
        childResources=_list(
            _object(
                *_RESOURCE,
                **_RESOURCE,
                updateStrategy=_object(
                    method=_STRING, statusChecks=_object(conditions=_list(_STATUS_CHECK))
                ),
            )
        ),
    ),
    "DecoratorController": _controller(
        "resources",
        hooks=_HOOKS,
        resources=_list(
            _object(
                *_RESOURCE,
                **_RESOURCE,
                labelSelector=_LABELS,
                annotationSelector=_ANNOTATIONS,
                ignoreStatusChanges=_BOOLEAN,
            )
        ),
        attachments=_list(_object(*_RESOURCE, **_RESOURCE, updateStrategy=_object(method=_STRING))),
    ),
}
"""By kind."""

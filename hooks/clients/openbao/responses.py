"""Tell the responses of OpenBao's API from those of an ingress, a proxy or another server."""

import json
from http import HTTPStatus
from typing import Any

from hooks.clients.http import HttpResponse
from hooks.core.errors import Unavailable

SYSTEM = "OpenBao"

_WITHOUT_JSON = frozenset({HTTPStatus.NO_CONTENT, HTTPStatus.TEMPORARY_REDIRECT})

_NOT_FROM_API = "the response is not from its API"
_FIX = "check OPENBAO_ADDRESS, which must not end in /v1, and any ingress or proxy in between"


class ForeignResponse(Unavailable):
    """The response is not from OpenBao's API, so it reveals nothing about what is stored."""


def foreign(response: HttpResponse | None = None) -> ForeignResponse:
    """Return the error for a foreign response; None stands for one that is not even HTTP."""
    if response is None:
        return ForeignResponse(SYSTEM, _NOT_FROM_API, fix=_FIX)
    code = str(response.status)
    return ForeignResponse(
        SYSTEM, _NOT_FROM_API, fix=_FIX, code=code, retry_after=response.retry_after
    )


def is_outage(response: HttpResponse) -> bool:
    """Return whether the status is a 429 or a 5xx, which mean the same from any sender."""
    is_server_error = response.status >= HTTPStatus.INTERNAL_SERVER_ERROR
    return is_server_error or response.status == HTTPStatus.TOO_MANY_REQUESTS


def require_own(response: HttpResponse) -> None:
    """Raise ForeignResponse unless the response is an outage, or has a form that OpenBao sends."""
    if response.status in _WITHOUT_JSON or is_outage(response):
        return
    document = body(response)
    # The 404 of a deleted version is a result, without errors.
    is_result = "request_id" in document and "data" in document
    is_health = "initialized" in document
    is_error = response.status >= HTTPStatus.BAD_REQUEST and _is_text_list(document.get("errors"))
    if not (is_result or is_health or is_error):
        raise foreign(response)


def body(response: HttpResponse) -> dict[str, Any]:
    """Return the JSON object of a response.

    Raises:
        ForeignResponse: it has none.
    """
    try:
        parsed = json.loads(response.content)
    except ValueError, RecursionError:
        parsed = None
    if not isinstance(parsed, dict):
        raise foreign(response)
    return parsed


def _is_text_list(value: object) -> bool:
    return isinstance(value, list) and all(isinstance(each, str) for each in value)

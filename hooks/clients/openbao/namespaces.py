"""The states in which a namespace refuses every request, although the server is healthy.

Health and the seal status describe only the server, so the text of a refusal is the only evidence.
"""

from http import HTTPStatus
from typing import NamedTuple

from hooks.clients.http import HttpResponse
from hooks.clients.openbao.responses import SYSTEM
from hooks.core.errors import EffectError, Refused, Unavailable


class _State(NamedTuple):
    status: HTTPStatus
    text: bytes
    kind: type[EffectError]
    problem: str
    fix: str


_STATES = (
    _State(
        HTTPStatus.SERVICE_UNAVAILABLE,
        b"namespace is sealed",
        Unavailable,
        "the namespace is sealed",
        "unseal it with `bao namespace unseal`",
    ),
    _State(
        HTTPStatus.SERVICE_UNAVAILABLE,
        b"namespace has been locked",
        Unavailable,
        "the namespace or a parent is locked",
        "unlock it with `bao namespace unlock`",
    ),
    # The children of a sealed namespace are not found either.
    _State(
        HTTPStatus.NOT_FOUND,
        b"namespace not found",
        Refused,
        "the namespace does not exist, or a parent is sealed",
        "check OPENBAO_NAMESPACE, or unseal the parent with `bao namespace unseal`",
    ),
    _State(
        HTTPStatus.NOT_FOUND,
        b"namespace is tainted",
        Refused,
        "the namespace or the mount is being removed",
        "check OPENBAO_NAMESPACE and OPENBAO_MOUNT",
    ),
)


def refusal(response: HttpResponse) -> EffectError | None:
    """Return the error if the namespace's state has caused this response."""
    for state in _STATES:
        if response.status == state.status and state.text in response.content:
            return state.kind(SYSTEM, state.problem, fix=state.fix, code=str(response.status))
    return None

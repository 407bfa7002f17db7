"""Basic authentication for the simulator, with a real Druid's error responses."""

import base64
import binascii
import json
from collections.abc import Mapping

from hooks_demo.druid.behaviour import User
from hooks_demo.druid.responses import Document, ErrorResponse, page
from metalocal.http_server import Response


def authenticate(users: Mapping[str, User], header: str) -> User | None:
    """Return the user in an Authorization header; None if authentication is disabled.

    Raises:
        ErrorResponse: the user is unknown or the password is wrong.
    """
    if not users:
        return None
    scheme, _, encoded = header.partition(" ")
    if scheme != "Basic":
        raise ErrorResponse(_challenge())
    try:
        name, _, password = base64.b64decode(encoded, validate=True).decode().partition(":")
    except binascii.Error, UnicodeDecodeError:
        raise ErrorResponse(page(401, "User authentication failed.")) from None
    user = users.get(name)
    if user is None:
        raise ErrorResponse(page(401, "Unauthorized"))
    if password not in {user.password, *user.other_passwords}:
        raise ErrorResponse(page(401, "User authentication failed."))
    return user


def _challenge() -> Response:
    error: Document = dict.fromkeys(("error", "errorMessage", "errorClass", "host"))
    error["error"] = "Unauthorized request"
    body = json.dumps(error).encode()
    headers = {"Content-Type": "application/json;charset=utf-8", "WWW-Authenticate": "Basic"}
    return Response(401, body, headers)

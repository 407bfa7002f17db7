"""Compares a status with the one that the troubleshooting page shows."""

import re

from tests.support.docs.pages import TROUBLESHOOTING
from tests.support.docs.quotes import assert_quoted
from tests.support.results import Status

_TENANT_NAME = re.compile(r"\b(NAME|t[0-9a-f]{10})\b")


def assert_status_shown(title, status, index=0):
    """Assert that the page quotes this reason and message, for a Tenant named `orders`."""
    reason, message = status
    printed = _TENANT_NAME.sub("orders", f"{reason}: {message}")
    assert_quoted(TROUBLESHOOTING, title, printed, index)


def status_of(response):
    """Return the reason and message of Ready in a hook's response."""
    return Status(response.ready["reason"], response.ready["message"])

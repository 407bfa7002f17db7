"""The naming rules of Kubernetes and PostgreSQL."""

import hashlib
import re

IDENTIFIER = re.compile(r"[a-z][a-z0-9_]{0,62}\Z")
"""A PostgreSQL identifier that is neither case-folded nor truncated."""
IDENTIFIER_RULE = "use at most 63 lowercase letters, digits and underscores, starting with a letter"

DNS_SUBDOMAIN = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\Z")
"""The name of a Kubernetes object, such as `team-a.orders`, without the length limit."""

MAX_NAME = 253
"""Characters of a DNS subdomain."""

_MAX_IDENTIFIER = 63


def with_suffix(identifier: str, suffix: str) -> str:
    """Append a suffix that PostgreSQL will not cut off; a digest keeps shortened names distinct.

    The names of slots are derived this way, so the result is a stored format.
    """
    if len(identifier) + len(suffix) <= _MAX_IDENTIFIER:
        return f"{identifier}{suffix}"
    digest = hashlib.sha256(identifier.encode()).hexdigest()[:8]
    ending = f"_{digest}{suffix}"
    return identifier[: _MAX_IDENTIFIER - len(ending)] + ending

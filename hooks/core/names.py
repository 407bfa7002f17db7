"""The naming rules of Kubernetes and PostgreSQL."""

import re

IDENTIFIER = re.compile(r"[a-z][a-z0-9_]{0,62}\Z")
"""A PostgreSQL identifier that is neither case-folded nor truncated."""
IDENTIFIER_RULE = "use at most 63 lowercase letters, digits and underscores, starting with a letter"

DNS_SUBDOMAIN = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\Z")
"""The name of a Kubernetes object, such as `team-a.orders`, without the length limit."""

MAX_NAME = 253
"""Characters of a DNS subdomain."""

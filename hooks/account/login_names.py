"""The default names of a PostgreSQLLogin, which its syncs and an adoption must agree on."""

from __future__ import annotations

import re


def default_role(tenant_role: str, login: str) -> str:
    """Return the role of a PostgreSQLLogin without spec.loginRole."""
    return f"{tenant_role}_{re.sub('[^a-z0-9]', '_', login)}"

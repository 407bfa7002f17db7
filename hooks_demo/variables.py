"""Keeps the user's environment variables away from the local servers.

Those of the servers' clients describe the user's own servers, so they are removed. Those of
proxies stay, because downloads need them, but no longer apply to loopback.
"""

import os
import re
from collections.abc import MutableMapping

# Matches PGHOST, PG_COLOR and VAULT_ADDR, but not PGO_BIN. Both Python and sed read it.
_CLIENT_VARIABLE = "(PG[A-Z]{2}|PG_|VAULT_|BAO_|OPENBAO_|KUBECONFIG|KUBERNETES_)[A-Z0-9_]*"
_PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy")
_LOOPBACK = ("localhost", "127.0.0.1", "::1")

SHELL_UNSET = f"unset $(env | sed -nE 's/^({_CLIENT_VARIABLE})=.*/\\1/p')"
"""Removes the clients' variables in a script, which the user may run from any shell."""


def isolate(environment: MutableMapping[str, str] = os.environ) -> None:  # noqa: TID251  not a controller setting
    """Change the environment, by default that of this process and its future children."""
    for name in list(environment):
        if re.fullmatch(_CLIENT_VARIABLE, name):
            del environment[name]
    if any(name.lower() in _PROXY_VARIABLES for name in environment):
        # Programs differ in which spelling they prefer, and fall back to the other.
        lower = environment.get("no_proxy", "")
        upper = environment.get("NO_PROXY", "")
        environment["no_proxy"] = _with_loopback(lower or upper)
        environment["NO_PROXY"] = _with_loopback(upper or lower)


def _with_loopback(no_proxy: str) -> str:
    if no_proxy == "*":  # a wildcard only if it stands alone
        return no_proxy
    hosts = no_proxy.split(",") if no_proxy else []
    missing = [each for each in _LOOPBACK if each not in hosts]
    return ",".join(hosts + missing)

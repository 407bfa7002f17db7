"""Deprecated and unknown environment variables."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from difflib import get_close_matches

_SETTING_BY_RESOURCE = {
    "tenant": "SERVE_POSTGRESQL",
    "instance": "SERVE_POSTGRESQL",
    "initsql": "SERVE_INIT_SQL",
    "ingestion": "SERVE_DRUID",
}
_DEPRECATED = {
    "RESOURCES": "use SERVE_POSTGRESQL, SERVE_DRUID and SERVE_INIT_SQL; it still applies where"
    " these are not set",
    "THREADS": "remove it: the number of threads is derived from MAX_IN_FLIGHT",
    "DRUID_SECRET_NAMESPACES": "it no longer grants access: annotate each Secret that"
    " DruidIngestions of other namespaces may use with druid.apache.org/allowed-ingestions",
}
_SETTING_PREFIX = re.compile("(OPENBAO|DRUID|INIT_SQL|SERVE|HOOK_TOKEN|SECRET_STORE|REGISTRY)_")
_SERVICE_VARIABLE = re.compile(
    r".*_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT|PORT_\d+_(TCP|UDP|SCTP)(_.*)?)"
)
"""The variables that Kubernetes sets for each Service, such as `OPENBAO_PORT_8200_TCP_ADDR`."""


def translate_resources(given: Mapping[str, str]) -> dict[str, str]:
    """Return the variables with RESOURCES translated; explicit SERVE_* values take precedence."""
    if "RESOURCES" not in given:
        return dict(given)
    named = {name.strip() for name in given["RESOURCES"].split(",")}
    served = dict.fromkeys(_SETTING_BY_RESOURCE.values(), "false")
    served |= {_SETTING_BY_RESOURCE[name]: "true" for name in named & _SETTING_BY_RESOURCE.keys()}
    return served | dict(given)


def variable_warnings(given: Collection[str], known: Collection[str]) -> Iterator[str]:
    """Yield a warning for each deprecated variable, and each that resembles a setting.

    Args:
        given: the names of all variables.
        known: the names of all settings.
    """
    for name in sorted(given):
        if name in _DEPRECATED:
            yield f"{name}: deprecated setting: {_DEPRECATED[name]}"
        elif name not in known and not _SERVICE_VARIABLE.fullmatch(name):
            similar = get_close_matches(name, known, n=1, cutoff=0.85)
            if similar or _SETTING_PREFIX.match(name):
                hint = f": did you mean {similar[0]}?" if similar else ""
                yield f"{name}: unknown setting{hint}"
